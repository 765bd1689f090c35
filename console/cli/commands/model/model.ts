/** `quorate model`: reads and changes the entities of the model. */

import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { entityCountsOf } from '../../../../messaging/rules/health/judge/members.js';
import { parseSelector } from '../../../../messaging/rules/model/selector.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { getEntity, isKnownKind, kinds, listAll } from '../../../client/read-entities.js';
import { loadAllFiles } from '../../../contents/download.js';
import { withFiles } from '../../../contents/views.js';
import { didYouMean } from '../../../formats/suggest.js';
import { integer } from '../../../formats/value-schemas.js';
import { entityYaml } from '../../../model-files/entity-document.js';
import { entityFieldColumns, labelColumn } from '../../../presentation/columns/entities.js';
import { byText, formatCount } from '../../../presentation/format.js';
import { clean } from '../../../presentation/text.js';
import { readCluster } from '../../../session/cluster-view.js';
import { withSession } from '../../../session/session.js';
import { usageError } from '../../../terminal/context.js';
import type { Output } from '../../../terminal/output.js';
import { type Column, printedColumns, tableLines } from '../../../terminal/table.js';
import { printList, type Shown } from '../../../terminal/watch.js';
import { clientSettings, setting, switchSetting, textFlag, watchSetting } from '../../config/common.js';
import {
  kindArgument,
  optionalKindArgument,
  refArgument,
  selectorSetting,
  tagColumnsOf,
  tagColumnsSetting,
} from '../../flags/model.js';
import { defineCommand, defineGroup, defineSessionCommand } from '../../framework/command.js';

const staleSetting = switchSetting({
  flag: 'stale',
  describe: 'Allow a faster answer that may be out of date',
});

export const modelGroup = defineGroup({
  path: ['model'],
  summary: 'Read and change the model: routers, services, identities, policies, configs',
  examples: {
    'Count the entities of each kind': 'quorate model list',
    'Add a service': 'quorate model create service --name web --set terminatorStrategy=weighted',
  },
});

export const modelListCommand = defineCommand({
  path: ['model', 'list'],
  summary: 'List the entities of a kind; without a kind, count them',
  args: { kind: optionalKindArgument },
  settings: {
    filter: textFlag('filter', 'TEXT', 'Only entities whose name or id contains this text'),
    selector: selectorSetting(
      "Only entities with these tags, role attributes or fields, such as site=berlin,tier!=db or '#edge'",
    ),
    tagColumns: tagColumnsSetting,
    limit: setting({
      flag: 'limit',
      placeholder: 'N',
      describe: 'Show at most this many',
      defaultText: 'all',
      schema: integer(1, 10_000_000).optional(),
    }),
    stale: staleSetting,
    watch: watchSetting,
    ...clientSettings,
  },
  examples: {
    'How many of each kind': 'quorate model list',
    'The services': 'quorate model list service',
    'The routers of one site, with their racks': 'quorate model list router -l site=berlin -L rack',
    'The terminator strategy of each service':
      "quorate model list service --json | jq '.entities[] | {name, strategy: .spec.terminatorStrategy}'",
  },
  async run(context, given) {
    const selects = given.selector.length === 0 ? () => true : parseSelector(given.selector.join(','));
    const labels = tagColumnsOf(given);
    if (given.kind === undefined && given.selector.length + labels.length > 0)
      throw usageError('-l and -L need a kind', 'Name it: quorate model list router -l site=berlin');
    return withSession(context, given, async ({ client }) => {
      const { out } = context;
      const { kind } = given;
      if (kind === undefined)
        return printList(context, given, () => countedKinds(out, client, given.cluster), 'Asking the controllers');
      return printList(context, given, async () => {
        const { entities, position } = await listAll(client, { ...given, kind }, selects);
        if (entities.length === 0 && !isKnownKind(kind))
          throw new QuorateError('unknown-kind', `there is no kind "${kind}"`, { remedy: didYouMean(kind, kinds) });
        const hasFiles = out.json && kind === 'config';
        if (hasFiles) await loadAllFiles(client, entities);
        const json = { entities: hasFiles ? withFiles(entities) : entities, position };
        const none = `There is no ${kind}${given.filter === undefined ? '' : ` whose name or id contains "${given.filter}"`}${given.selector.length === 0 ? '' : ` with ${given.selector.join(',')}`}.`;
        if (entities.length === 0) return { json, lines: [], notes: [none] };
        // A table of a million rows takes long to format, so it is made only if it is shown.
        const sorted = out.json ? [] : entities.toSorted((a, b) => byText(a.name, b.name));
        return { json, lines: tableLines(out, sorted, columns(out, labels)) };
      });
    });
  },
});

async function countedKinds(out: Output, client: ApiClient, cluster: string): Promise<Shown> {
  const { facts } = await readCluster(client, cluster);
  const heard = entityCountsOf(facts);
  // Wait for a read, because a blank controller answers for the leader's status while it founds a cluster.
  if (heard === null) await client.request('model.list', { kind: 'router', limit: 1 });
  const known = heard ?? (await client.request('status.get', {}, { node: 'leader' })).storage?.entities;
  if (known === undefined) throw new QuorateError('no-leader');
  const counts = { ...Object.fromEntries(kinds.map((kind) => [kind, 0])), ...known };
  const lines = tableLines(out, Object.entries(counts), [
    { title: 'KIND', value: ([kind]) => kind },
    { title: 'COUNT', value: ([, count]) => formatCount(count), align: 'right' },
  ]);
  return { json: { counts }, lines };
}

function columns(out: Output, labels: readonly string[]): readonly Column<Entity>[] {
  const { name, id, version, updated, tags, spec } = entityFieldColumns;
  const shown = [
    name,
    { ...id, dropOrder: 2 },
    { ...version, dropOrder: 3 },
    { ...updated, dropOrder: 4 },
    { ...tags, dropOrder: 5 },
    { ...spec, dropOrder: 1 },
    ...labels.map((key) => labelColumn(key, key, undefined, (entity: Entity) => entity)),
  ];
  return printedColumns(out, shown, undefined);
}

export const modelGetCommand = defineSessionCommand({
  path: ['model', 'get'],
  summary: 'Show one entity, as YAML',
  args: { kind: kindArgument, ref: refArgument },
  settings: { stale: staleSetting, ...clientSettings },
  examples: {
    'By name or by id': 'quorate model get service web',
    'Into a file, to be edited and used for an update': 'quorate model get service web > web.yaml',
  },
  async run(context, given, { client }) {
    const { out } = context;
    const found = await out.during('Asking the leader', getEntity(client, given.kind, given.ref, given.stale));
    if (out.format === 'name') return out.print(clean(found.entity.name));
    await out.during('Fetching its files', loadAllFiles(client, found.entity));
    const shown = withFiles(found);
    out.result(shown, () => (out.json ? '' : entityYaml(shown.entity).trimEnd()));
  },
});
