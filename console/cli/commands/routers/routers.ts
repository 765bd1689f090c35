/** `quorate routers`: shows the routers as the controllers see them. */

import type { ApiClient } from '../../../../messaging/api-client.js';
import { formatPosition } from '../../../../messaging/position.js';
import type { RouterView } from '../../../../messaging/schemas/router.js';
import { byText, formatDuration, plural } from '../../../presentation/format.js';
import { clientSettings, setting, watchSetting } from '../../config/common.js';
import { anyText, onOff } from '../../config/setting.js';
import type { Output } from '../../output/output.js';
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
  return [
    { title: 'ID', value: (row) => row.id, widthMin: 8 },
    {
      title: 'STATE',
      value: stateOf,
      paint: (row, text) => out.style(row.refused !== null ? 'bad' : row.online ? 'good' : 'warn', text),
    },
    {
      title: 'SYNC',
      value: syncOf,
      paint: (row, text) => out.style(row.inSync ? 'good' : row.online ? 'warn' : 'dim', text),
    },
    { title: 'POSITION', value: (row) => formatPosition(row.position), align: 'right' },
    { title: 'CONTACT', value: (row) => formatDuration(row.lastContactMs), align: 'right' },
    { title: 'CONTROLLER', value: (row) => row.connectedTo ?? '-', dropOrder: 2 },
    {
      title: 'PROTOCOL',
      value: (row) => (row.protocolVersion === null ? '-' : String(row.protocolVersion)),
      align: 'right',
      dropOrder: 4,
    },
    { title: 'VERSION', value: (row) => row.version, widthMin: 5, dropOrder: 3 },
    { title: 'REFUSED', value: (row) => row.refused?.message ?? '', widthMin: 10, dropOrder: 1 },
  ];
}

/** The position of an offline router is unknown. */
function syncOf(row: RouterView): string {
  if (row.inSync) return 'in sync';
  return row.online ? (row.contents ?? 'behind') : 'unknown';
}

function stateOf(row: RouterView): string {
  if (row.refused !== null) return 'refused';
  return row.online ? 'online' : 'offline';
}
