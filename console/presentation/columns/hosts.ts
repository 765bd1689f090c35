/** Columns of the table of hosts. `?` stands for a value that is unknown, and `-` for one that does not exist. */
import type { HostRow } from '../../../messaging/rules/health/judge/hosts.js';
import { certificateWarnDays } from '../../../messaging/rules/health/judge/limits.js';
import type { ClusterFacts } from '../../../messaging/rules/health/judge/members.js';
import { volatile } from '../../../messaging/util/phrase.js';
import { wallTime } from '../../../messaging/util/steady-time.js';
import { formatAge, formatBytes, plural } from '../format.js';
import { glyphs } from '../tones.js';
import { backupState } from './backups.js';
import { type Cell, type Columns, keyedByName, none, stateCell } from './column.js';
import { memberState } from './members.js';

const unknown: Cell = { text: '?', tone: 'dim' };
const textCell = (text: string | null | undefined): Cell => (text == null ? unknown : { text });

/** The controller's id, marked if its state is not normal. */
function controllerCell({ controller, member }: HostRow, facts: ClusterFacts): Cell {
  const { tone } = memberState(member, facts.connection.up);
  return tone === 'ok' || tone === 'warn' || tone === 'bad'
    ? stateCell(tone, controller)
    : stateCell('info', controller, 'dim');
}

function serverCell({ natsServer, noRouteTo }: HostRow, { connection }: ClusterFacts): Cell {
  if (connection.up && noRouteTo.length > 0) return stateCell('warn', 'no route');
  if (natsServer === null || !connection.up) return unknown;
  return stateCell(natsServer.state === 'up' ? 'ok' : 'bad', natsServer.state);
}

function diskCell({ freeBytes, member }: HostRow): Cell {
  if (freeBytes === null) return unknown;
  const alarm = member.record?.status.alarms.find(({ code }) => code === 'storage-full');
  if (alarm === undefined) return volatile(formatBytes(freeBytes));
  const tone = alarm.severity === 'error' ? 'bad' : 'warn';
  return { ...volatile(formatBytes(freeBytes), (size) => `${glyphs[tone]} ${size}`), tone };
}

/** A server that is up and shows no certificate does not use TLS. */
function daysCell(days: number | null, { natsServer, certificateDays }: HostRow): Cell {
  if (days === null) return natsServer?.state === 'up' && certificateDays === null ? none : unknown;
  if (days < 0) return stateCell('bad', 'expired');
  return days <= certificateWarnDays ? stateCell('warn', plural(days, 'day')) : { text: plural(days, 'day') };
}

function backupCell({ backup, member }: HostRow, facts: ClusterFacts): Cell {
  if (backup === null) return unknown;
  if (backup === 'off') return { text: 'off', tone: 'dim' };
  const state = backupState(member, wallTime(facts));
  if (backup.ageMs === null) return state;
  const { tone } = state;
  const age = formatAge(backup.ageMs);
  return tone === 'bad' || tone === 'warn'
    ? { ...volatile(age, (text) => `${glyphs[tone]} ${text}`), tone }
    : volatile(`${age} ago`);
}

export const hostColumns = keyedByName({
  host: {
    title: 'Host',
    names: true,
    width: 10,
    widthMax: 24,
    cell: ({ host }) => ({ tone: 'strong', ...textCell(host) }),
    by: ({ host }) => host ?? '',
  },
  controller: {
    title: 'Controller',
    names: true,
    width: 10,
    widthMax: 20,
    cell: controllerCell,
    by: ({ controller }) => controller,
  },
  version: {
    title: 'Version',
    width: 7,
    widthMax: 14,
    dropOrder: 3,
    cell: ({ version }) => textCell(version),
    by: ({ version }) => version ?? '',
  },
  server: {
    title: 'NATS server',
    width: 11,
    cell: serverCell,
    by: ({ natsServer }) => natsServer?.state ?? '',
  },
  address: {
    title: 'NATS address',
    width: 20,
    widthMax: 40,
    dropOrder: 5,
    cell: ({ natsServer }) => ({ ...textCell(natsServer?.address), tone: 'dim' }),
  },
  disk: {
    title: 'Free disk',
    width: 11,
    align: 'right',
    dropOrder: 1,
    cell: diskCell,
    by: ({ freeBytes }) => freeBytes ?? -1,
  },
  certificate: {
    title: 'Certificate',
    width: 11,
    align: 'right',
    cell: (row) => daysCell(row.certificateDays, row),
    by: ({ certificateDays }) => certificateDays ?? Number.MAX_SAFE_INTEGER,
  },
  authority: {
    title: 'Authority',
    width: 10,
    align: 'right',
    dropOrder: 4,
    cell: (row) => daysCell(row.authorityDays, row),
  },
  backup: {
    title: 'Backup',
    width: 10,
    align: 'right',
    dropOrder: 2,
    cell: backupCell,
    by: ({ backup }) => (backup === 'off' ? null : backup?.ageMs) ?? Number.MAX_SAFE_INTEGER,
  },
} satisfies Columns<HostRow, ClusterFacts>);
