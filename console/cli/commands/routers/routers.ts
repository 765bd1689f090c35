/** `quorate routers`: shows the routers as the controllers see them. */

import type { ApiClient } from '../../../../messaging/api-client.js';
import type { RouterView } from '../../../../messaging/schemas/router.js';
import { pickColumns } from '../../../presentation/columns/column.js';
import { routerColumns } from '../../../presentation/columns/routers.js';
import { byText, plural } from '../../../presentation/format.js';
import { clientSettings, setting, watchSetting } from '../../config/common.js';
import { anyText, onOff } from '../../config/setting.js';
import type { Output } from '../../output/output.js';
import { printedColumns } from '../../output/shared-columns.js';
import { type Column, tableLines } from '../../output/table.js';
import { printList } from '../../output/watch.js';
import { defineCommand } from '../command.js';
import { withSession } from '../session.js';

const pageLimit = 500;

export const routersCommand = defineCommand({
  path: ['routers'],
  summary: 'List the routers with their sync state',
  settings: {
    filter: setting({
      flag: 'filter',
      placeholder: 'TEXT',
      group: 'Options',
      describe: 'Only routers whose id or version contains this text',
      schema: anyText.optional(),
    }),
    offline: setting({
      flag: 'offline',
      group: 'Options',
      describe: 'Only routers that are offline, refused or not in sync',
      schema: onOff,
    }),
    watch: watchSetting,
    ...clientSettings,
  },
  examples: [
    { comment: 'All of them', line: 'quorate routers' },
    { comment: 'Those that need attention, refreshed every second', line: 'quorate routers --offline --watch' },
    { comment: 'How many are in sync', line: "quorate routers --json | jq '[.routers[] | select(.inSync)] | length'" },
  ],
  async run(context, given) {
    return withSession(context, given, async ({ client }) => {
      await printList(context, given, async () => shown(context.out, await allRouters(client), given));
    });
  },
});

async function allRouters(client: ApiClient): Promise<readonly RouterView[]> {
  const found: RouterView[] = [];
  for (;;) {
    const page = await client.request('routers.list', { after: found.at(-1)?.id, limit: pageLimit });
    found.push(...page.routers);
    if (!page.more || page.routers.length === 0) return found;
  }
}

function shown(
  out: Output,
  all: readonly RouterView[],
  given: { readonly filter: string | undefined; readonly offline: boolean },
): { json: unknown; lines: readonly string[] } {
  const routers = all.filter(
    (each) =>
      (given.filter === undefined || `${each.id} ${each.version}`.includes(given.filter)) &&
      (!given.offline || !each.online || !each.inSync || each.refused !== null),
  );
  const online = all.filter((each) => each.online).length;
  const inSync = all.filter((each) => each.online && each.inSync).length;
  const json = { known: all.length, online, inSync, routers };
  const head =
    all.length === 0
      ? 'No router has connected yet.'
      : `${plural(all.length, 'router')}, ${online} online, ${inSync} in sync`;
  const table =
    routers.length === 0
      ? []
      : tableLines(
          out,
          routers.toSorted((a, b) => byText(a.id, b.id)),
          columns(out),
        );
  if (out.format === 'name') return { json, lines: table };
  return { json, lines: [head, ...(table.length === 0 ? [] : ['', ...table])] };
}

function columns(out: Output): readonly Column<RouterView>[] {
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
  ]);
  return printedColumns(out, shared, { now, routers: { readAt: now } });
}
