/** The machines of the controllers, each with its NATS server, disk, certificates and backups. */

import type { HostRow } from '../../../../messaging/rules/health/judge/hosts.js';
import { countNatsServers, natsServersOf } from '../../../../messaging/rules/health/judge/nats-servers.js';
import { lostRoutesOf } from '../../../../messaging/rules/health/word/route-reasons.js';
import { pickColumns } from '../../../presentation/columns/column.js';
import { hostColumns } from '../../../presentation/columns/hosts.js';
import { listed, plural } from '../../../presentation/format.js';
import { glyphs } from '../../../presentation/tones.js';
import { healthOf } from '../../state/health.js';
import type { Facts } from '../../state/state.js';
import { unheardText } from '../../state/unknown.js';
import { headingSpans } from '../components/heading.js';
import { dim, type Spans } from '../components/line.js';
import { ListScreen, type Pane } from '../components/list-screen.js';
import type { Viewport } from '../components/viewport.js';
import { type Field, fieldLines, reasonLines } from './text.js';

export function Hosts({ pane, facts }: { readonly pane: Pane; readonly facts: Facts }) {
  return <ListScreen pane={pane} title="Hosts" info={hostsInfo(facts)} />;
}

/** Counts all NATS servers, including those that run on no controller's host. */
export function hostsInfo(facts: Facts): Spans {
  const unheard = unheardText(facts);
  if (unheard !== null) return [{ text: unheard, tone: 'warn' }];
  const servers = natsServersOf(facts);
  if (servers.length === 0) return [dim('no controller reports its NATS servers')];
  const missing = servers.flatMap(({ address, state }) => (state === 'up' ? [] : address));
  const lost = lostRoutesOf(facts).map((route) => route.map(({ node }) => node).join(' to '));
  const { up, all } = countNatsServers(facts);
  return [
    dim(
      all === 'unknown'
        ? `${plural(up, 'NATS server')} up, any others unknown`
        : `${up} of ${plural(all, 'NATS server')} up`,
    ),
    { text: missing.length === 0 ? '' : `  ${glyphs.bad} ${listed(missing)}`, tone: 'bad' },
    { text: lost.length === 0 ? '' : `  ${glyphs.warn} no route: ${lost.join(', ')}`, tone: 'warn' },
  ];
}

export function hostFields(facts: Facts, row: HostRow): readonly Field[] {
  const columns = pickColumns(hostColumns, ['host', 'server', 'address', 'disk', 'certificate', 'authority']);
  return columns.map(({ title, cell }) => {
    const value = cell(row, facts);
    return { name: title, value, tone: value.tone };
  });
}

/** Problems of NATS servers and certificates, which belong to no single controller. */
export const hostCodes: readonly string[] = [
  'nats-route-lost',
  'nats-server-missing',
  'certificate-expires',
  'authority-expires',
];

export function hostLines({ width, keyOf }: Viewport, facts: Facts, row: HostRow): readonly Spans[] {
  const { reasons } = healthOf(facts, keyOf('palette'));
  return [
    headingSpans({ title: `Host of ${row.controller}`, width }),
    ...fieldLines(hostFields(facts, row), width),
    [],
    ...reasonLines(
      reasons.filter(({ code, node }) => node === row.controller || hostCodes.includes(code)),
      width,
    ),
  ];
}
