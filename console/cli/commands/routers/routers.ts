/** `quorate routers`: lists the routers as the controllers see them, and retires, retries or adopts them. */

import { parseSelector } from '../../../../messaging/rules/model/selector.js';
import { namesText } from '../../../../messaging/rules/rollout/reports.js';
import { identifierSchema } from '../../../../messaging/wire/identifiers.js';
import { allOfKind, allRouters, pageLimit } from '../../../client/read-routers.js';
import { anyText, text } from '../../../formats/value-schemas.js';
import { showRunningConfigs } from '../../../inspect/routers-configs.js';
import { showSite } from '../../../inspect/site.js';
import { retireRouter } from '../../../operations/retire-router.js';
import { retryRouters } from '../../../operations/retry-routers.js';
import { runOperation } from '../../../operations/run.js';
import { pickColumns } from '../../../presentation/columns/column.js';
import { labelColumn } from '../../../presentation/columns/entities.js';
import {
  hasDrifted,
  isNotServing,
  isRejecting,
  isUnhealthy,
  type RouterReading,
  reportsHealth,
  routerColumns,
  unprovenConfigs,
} from '../../../presentation/columns/routers.js';
import { byText, formatCount, plural } from '../../../presentation/format.js';
import {
  type LabelledRouter,
  labelledRouters,
  selectedRouters,
  withoutEntity,
} from '../../../presentation/labelled-routers.js';
import { ruleDifferences, runsDeliveredRules } from '../../../presentation/rule-sets.js';
import { wrap } from '../../../presentation/text.js';
import { withSession } from '../../../session/session.js';
import type { Output } from '../../../terminal/output.js';
import { type Column, printedColumns, tableLines } from '../../../terminal/table.js';
import { printList, type Shown } from '../../../terminal/watch.js';
import {
  clientSettings,
  dryRunSetting,
  switchSetting,
  textFlag,
  verboseSetting,
  watchSetting,
  yesSetting,
} from '../../config/common.js';
import { acceptUntestedSetting, folderSetting } from '../../flags/deployment.js';
import { selectorSetting, tagColumnsOf, tagColumnsSetting } from '../../flags/model.js';
import { operationSettings, understoodSettings } from '../../flags/operations.js';
import { waitSettings } from '../../flags/rollout.js';
import {
  always,
  argument,
  defineCommand,
  defineFolderCommand,
  defineSessionCommand,
  requiredArgument,
} from '../../framework/command.js';

const routersCommand = defineCommand({
  path: ['routers'],
  summary: 'List the routers with their sync state',
  description: 'Asks the controllers about the whole fleet. To run a router on this machine, use `quorate router`.',
  settings: {
    filter: textFlag('filter', 'TEXT', 'Only routers whose id or version contains this text'),
    selector: selectorSetting(
      "Only routers whose entity has these tags or role attributes, such as site=berlin or '#edge'",
    ),
    tagColumns: tagColumnsSetting,
    offline: switchSetting({
      flag: 'offline',
      describe:
        'Only routers that are offline, refused, unhealthy, drifted, not serving or not in sync, that reject a change, or that lack a rule',
    }),
    watch: watchSetting,
    ...clientSettings,
  },
  examples: {
    'All of them': 'quorate routers',
    'Those at one site, with their racks': 'quorate routers -l site=berlin -L rack',
    'Those that need attention, refreshed every second': 'quorate routers --offline --watch',
    'How many are in sync': "quorate routers --json | jq '[.routers[] | select(.inSync)] | length'",
  },
  async run(context, given) {
    const selectors = given.selector.map(parseSelector);
    const needsEntities = selectors.length + given.tagColumns.length > 0;
    return withSession(context, given, async ({ client }) => {
      await printList(context, given, async () => {
        const routers = labelledRouters(
          await allRouters(client, { missing: true, verdicts: true }),
          needsEntities ? await allOfKind(client, 'router', pageLimit) : [],
        );
        return shown(context.out, selectedRouters(routers, selectors), given);
      });
    });
  },
});

function shown(
  out: Output,
  listed: readonly LabelledRouter[],
  given: {
    readonly filter: string | undefined;
    readonly offline: boolean;
    readonly selector: readonly string[];
    readonly tagColumns: readonly string[];
  },
): Shown {
  const isWanted = (each: LabelledRouter): boolean => `${each.id} ${each.version}`.includes(given.filter ?? '');
  // Missing routers stay out of the table and the counts, which scripts read.
  const all = listed.filter((each) => each.missing !== true);
  const missing = listed.filter((each) => each.missing === true && isWanted(each)).map(({ id }) => id);
  const routers = all.filter(
    (each) =>
      isWanted(each) &&
      (!given.offline ||
        !each.online ||
        !each.inSync ||
        each.refused !== null ||
        isRejecting(each) ||
        isUnhealthy(each) ||
        isNotServing(each) ||
        unprovenConfigs(each).length > 0 ||
        hasDrifted(each)),
  );
  const online = all.filter((each) => each.online).length;
  const inSync = all.filter((each) => each.online && each.inSync).length;
  const troubles = Object.entries({
    'not serving': all.filter(isNotServing).length,
    'rejecting a change': all.filter(isRejecting).length,
    stuck: all.filter((each) => each.stuck).length,
    unhealthy: all.filter(isUnhealthy).length,
    drifted: all.filter(hasDrifted).length,
  }).flatMap(([trouble, count]) => (count === 0 ? [] : [`, ${formatCount(count)} ${trouble}`]));
  const json = { known: all.length, online, inSync, routers: routers.map(withoutEntity), missing };
  const head =
    all.length === 0
      ? `No router ${given.selector.length === 0 ? '' : 'that matches the selector '}has connected yet.`
      : `${plural(all.length, 'router')}, ${formatCount(online)} online, ${formatCount(inSync)} in sync${troubles.join('')}`;
  const table =
    routers.length === 0
      ? []
      : tableLines(
          out,
          routers.toSorted((a, b) => byText(a.id, b.id)),
          columns(out, tagColumnsOf(given), all),
        );
  if (out.format === 'name') return { json, lines: table };
  const differences = ruleDifferences(all.filter(isWanted)).flatMap((each) => wrap(each, out.wrapWidth));
  const parts = [table, differences, missingLines(out, missing, given.offline)].filter(({ length }) => length > 0);
  return { json, lines: [head, ...parts.flatMap((lines) => ['', ...lines])] };
}

function missingLines(out: Output, missing: readonly string[], listsAll: boolean): readonly string[] {
  if (missing.length === 0) return [];
  const names =
    listsAll || missing.length <= 3
      ? missing.join(', ')
      : `${namesText(missing.slice(0, 3), missing.length)}; --offline lists all`;
  return wrap(`${plural(missing.length, 'router')} of the model missing: ${names}`, out.wrapWidth);
}

function columns(
  out: Output,
  tags: readonly string[],
  all: readonly LabelledRouter[],
): readonly Column<LabelledRouter>[] {
  const now = Date.now();
  const shared = pickColumns(routerColumns, [
    'id',
    'state',
    'sync',
    'position',
    'contact',
    'controller',
    'protocol',
    'version',
    'refused',
    // New columns come last, because scripts count the columns.
    'applied',
    'rejected',
  ]);
  const labels = tags.map((tag) => labelColumn(tag, tag, undefined, (row: LabelledRouter) => row.entity));
  return printedColumns<LabelledRouter, RouterReading>(
    out,
    [
      ...shared,
      ...labels,
      ...(all.some(runsDeliveredRules) ? [routerColumns.rules] : []),
      ...(all.some(reportsHealth) ? [routerColumns.health] : []),
    ],
    { now, routers: { readAt: now } },
  );
}

const routersConfigsCommand = defineSessionCommand({
  path: ['routers', 'configs'],
  summary: 'Show which change each router runs',
  description:
    'Has one row for each shared config, or type of site config, and each change that routers run. The state is current, staged, not yet received, gone back or unknown. An offline router shows what it last reported. JSON has the names of all routers.',
  args: {
    ref: argument({
      placeholder: 'ROUTER',
      required: false,
      describe: 'Name or id of a router, to list only its configs',
      schema: anyText.optional(),
    }),
  },
  settings: clientSettings,
  examples: {
    'The whole fleet': 'quorate routers configs',
    'One site': 'quorate routers configs edge-7',
  },
  run: showRunningConfigs,
});

const routersInspectCommand = defineSessionCommand({
  path: ['routers', 'inspect'],
  summary: 'Ask an agent about its programs, their last commands and their files',
  description:
    "For each program, it shows the change that it runs, its health, the last `render`, `check`, `reload` and `health`, the edits by hand, and the foreign files in its folder. The end of the agent's log follows. Private text is hidden. It needs an administrator's key. A router that is offline, or that cannot be asked, shows its last report.",
  args: { ref: requiredArgument('ID', 'Name or id of the router', anyText) },
  settings: clientSettings,
  examples: {
    'Why is this site in trouble?': 'quorate routers inspect edge-7',
    'Its foreign files': "quorate routers inspect edge-7 --json | jq '.inspection.programs[].foreign[].path'",
  },
  run: showSite,
});

const routersRetireCommand = defineFolderCommand({
  path: ['routers', 'retire'],
  summary: 'Remove a router permanently: its key, its entity, and its presence',
  description:
    'Revokes its keys and its token as `quorate auth revoke` does, and deletes its entity. The controllers then forget it: it is no longer listed or counted as offline, and alarms about it are cleared. If a NATS server has not received the revocation, the entity is only disabled; run the command again when that server is back.',
  changes: always,
  args: {
    id: requiredArgument('ID', 'Id of the router', text(identifierSchema)),
  },
  settings: {
    directory: folderSetting,
    keepKey: switchSetting({
      flag: 'keep-key',
      describe:
        'Revoke nothing, because `quorate auth` does not manage the keys; a router that is still running will then reappear',
    }),
    acceptsUntested: acceptUntestedSetting,
    dryRun: dryRunSetting('Run the checks, and change nothing'),
    yes: yesSetting,
    verbose: verboseSetting(),
    ...clientSettings,
  },
  examples: {
    'Asks for the id to be typed': 'quorate routers retire edge-7',
    'In a script, with keys that are managed elsewhere': 'quorate routers retire edge-7 --keep-key --yes',
  },
  run: retireRouter,
});

const routersRetryCommand = defineSessionCommand({
  path: ['routers', 'retry'],
  summary: 'Ask routers to try a rejected change again, or to repair drift',
  description:
    'A router does not keep retrying a config that has harmed it. Use this command after you have removed the cause. An agent also renders files again that were changed or deleted by hand, and keeps a copy of each edit. An unhealthy agent that you name reloads its program, and the command fails if it stays unhealthy. The command waits for the outcome, and does not change the model.',
  changes: always,
  args: {
    id: argument({
      placeholder: 'ID',
      required: false,
      describe: 'Id of the router; by default, all online routers that reject a change or have drifted',
      schema: text(identifierSchema).optional(),
    }),
  },
  settings: {
    waitTimeoutMs: { ...waitSettings.waitTimeoutMs, describe: 'Fail if the routers have not reported after this time' },
    ...clientSettings,
    yes: yesSetting,
  },
  examples: {
    'One router first': 'quorate routers retry edge-7',
    'All that reject a change or have drifted': 'quorate routers retry',
  },
  run: retryRouters,
});

const routersAdoptCommand = defineCommand({
  path: ['routers', 'adopt'],
  summary: 'Make routers discard their model and follow this cluster',
  description:
    'Routers keep their model when they connect to another cluster of the same name, or to one that lacks changes which they have. The alarm routers-not-following names them. Use this command if the earlier data is permanently lost: the checks show how many entities the routers would discard. To keep those entities, restore a backup instead. The command also ends the alarms history-lost and router-differs. It deletes no file that a router has kept.',
  changes: always,
  settings: { ...operationSettings, ...understoodSettings, ...clientSettings },
  examples: {
    'Only the checks: what would the routers lose?': 'quorate routers adopt --dry-run',
    'Adopt them, after a typed confirmation': 'quorate routers adopt',
    'In a script': 'quorate routers adopt --yes --i-understand prod',
  },
  run: (context, given) => runOperation(context, given, { workflow: 'adopt', clusterIds: [], epoch: null }),
});

export const routersCommands = [
  routersCommand,
  routersAdoptCommand,
  routersConfigsCommand,
  routersInspectCommand,
  routersRetireCommand,
  routersRetryCommand,
];
