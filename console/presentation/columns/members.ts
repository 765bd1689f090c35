/** Columns of the table of controllers. */
import { lagEntriesMax, staleAfterMs } from '../../../messaging/rules/health/judge/limits.js';
import { type ClusterFacts, isFresh, lagOf, type MemberRow } from '../../../messaging/rules/health/judge/members.js';
import { isFullBy, isRecovering, isStalled, lacksSpace } from '../../../messaging/rules/health/judge/voters.js';
import { formatDuration } from '../format.js';
import { type Cell, type Columns, keyedByName, none, numberCell, sortedText, stateCell } from './column.js';

/** Dims a value from a status that is older than two seconds. The last column shows the age of the status. */
const said = (row: MemberRow, facts: ClusterFacts, cell: Cell): Cell =>
  row.record === null ? none : isFresh(facts, row.record) ? cell : { ...cell, tone: 'dim' };

/** The state cell of a member. It is `unknown` while the console is disconnected. */
export function memberState(row: MemberRow, connected = true): Cell {
  if (!connected) return stateCell('info', 'unknown', 'dim');
  const status = row.record?.status;
  const state = status?.state;
  if (row.membership !== 'none' && row.silent) return stateCell('bad', 'silent');
  if (state === 'damaged') return stateCell('bad', 'damaged');
  if (row.membership === 'none') {
    if (row.silent) return stateCell('info', 'gone', 'dim');
    if (state === 'blank') return stateCell('info', 'blank');
    if (state === 'removed') return stateCell('info', 'removed', 'dim');
    return stateCell('warn', state ?? 'unknown');
  }
  if (state !== undefined && state !== 'member') return stateCell('warn', state);
  if (row.progress !== null && !row.progress.active) return stateCell('bad', 'no contact');
  if ((row.progress?.full ?? isFullBy(status)) || lacksSpace(status)) return stateCell('bad', 'disk full');
  if (row.progress?.state === 'snapshot') return stateCell('warn', 'snapshot');
  if (isRecovering(status)) return stateCell('warn', 'recovering');
  return isStalled(row.progress) ? stateCell('warn', 'stalled') : stateCell('ok', 'up');
}

export function memberRole(row: MemberRow): Cell {
  if (row.membership === 'none') return none;
  if (row.leads) return { text: 'leader', tone: 'strong' };
  if (row.led) return { text: 'old leader', tone: 'dim' };
  if (row.membership === 'learner') return { text: 'learner', tone: 'info' };
  if (row.membership === 'joining' || row.membership === 'leaving') return { text: row.membership, tone: 'info' };
  return { text: roleWords(row.raft?.role ?? 'voter') };
}

/** Both phases of an election look the same to an operator. */
export function roleWords(role: string): string {
  return role === 'pre-candidate' ? 'candidate' : role;
}

/**
 * The role cell. If the controller's status is stale, the role is shown in the past tense, because it may have changed.
 */
function roleAsHeard(row: MemberRow, facts: ClusterFacts): Cell {
  const cell = memberRole(row);
  const stale =
    row.record !== null && row.raft !== null && row.membership !== 'none' && !row.led && !isFresh(facts, row.record);
  return stale ? { text: `was ${cell.text}`, tone: 'dim' } : cell;
}

/** Role and state in one cell. A controller outside the cluster shows its state instead of a role. */
export function memberStanding(row: MemberRow): Cell {
  if (row.leads) return { text: 'leader', tone: 'ok' };
  if (row.membership === 'none') return { text: row.record?.status.state ?? '-', tone: 'dim' };
  if (row.silent) return { text: `${row.membership}, silent`, tone: 'bad' };
  const role = row.raft?.role;
  return { text: role === 'candidate' || role === 'pre-candidate' ? role : row.membership, tone: 'accent' };
}

/**
 * Time since the leader's last contact with the member. For the leader itself, the command line prints the age of its
 * status.
 */
function contactCell({ progress, leads, ageMs }: MemberRow): Cell {
  const cell = progress?.lastContactMs == null ? none : { text: formatDuration(progress.lastContactMs) };
  return leads && ageMs !== null ? { ...cell, plain: formatDuration(ageMs) } : cell;
}

/** A number of the Raft state. Only the command line lists these; the console has them in the details. */
function raftColumn(title: string, field: 'term' | 'commit' | 'applied', dropOrder: number) {
  return {
    title,
    width: 8,
    dropOrder,
    align: 'right',
    cell: (row: MemberRow) => numberCell(row.raft?.[field]),
  } as const;
}

export const memberColumns = keyedByName({
  id: {
    title: 'Controller',
    header: 'ID',
    names: true,
    width: 10,
    widthMax: 24,
    ...sortedText((row) => row.id, 'strong'),
  },
  state: {
    title: 'State',
    width: 12,
    cell: (row, facts) => memberState(row, facts.connection.up),
    by: (row) => memberState(row).text,
  },
  role: { title: 'Role', width: 13, cell: roleAsHeard, by: (row) => memberRole(row).text },
  standing: { title: 'Role', width: 13, cell: memberStanding },
  term: raftColumn('Term', 'term', 1),
  commit: raftColumn('Commit', 'commit', 2),
  applied: raftColumn('Applied', 'applied', 3),
  lag: {
    title: 'Lag',
    width: 6,
    widthMax: 9,
    align: 'right',
    cell: (row) => {
      const lag = lagOf(row.progress);
      const cell = numberCell(lag, (lag ?? 0) > lagEntriesMax ? 'warn' : 'plain');
      return row.leads ? { ...cell, plain: '0' } : cell;
    },
    by: (row) => lagOf(row.progress) ?? -1,
  },
  contact: { title: 'Contact', width: 7, align: 'right', dropOrder: 6, cell: contactCell },
  version: {
    title: 'Version',
    width: 9,
    widthMax: 14,
    dropOrder: 5,
    cell: (row) => (row.record === null ? none : { text: row.record.status.version }),
    by: (row) => row.record?.status.version ?? '',
  },
  name: {
    title: 'Name',
    names: true,
    width: 14,
    widthMax: 28,
    dropOrder: 8,
    cell: (row) => ({ text: row.name === '' ? '-' : row.name, tone: 'dim' }),
    by: (row) => row.name,
  },
  routers: {
    title: 'Routers',
    width: 7,
    dropOrder: 7,
    align: 'right',
    cell: (row) => numberCell(row.record?.status.routers.online),
  },
  up: {
    restless: true,
    title: 'Running',
    header: 'UP',
    width: 8,
    dropOrder: 7,
    align: 'right',
    cell: (row, facts) =>
      row.record === null
        ? none
        : said(row, facts, { text: formatDuration(row.record.status.at - row.record.status.startedAt) }),
    by: (row) => row.record?.status.startedAt ?? 0,
  },
  age: {
    restless: true,
    title: 'Last seen',
    width: 9,
    align: 'right',
    dropOrder: 4,
    cell: (row) => heard(row.ageMs),
    by: (row) => row.ageMs ?? Number.MAX_SAFE_INTEGER,
  },
} satisfies Columns<MemberRow, ClusterFacts>);

function heard(ageMs: number | null): Cell {
  // Show a dash instead of "never", because the controller may have been running until just before this console
  // started.
  if (ageMs === null) return none;
  return ageMs <= staleAfterMs ? { text: 'now', tone: 'dim' } : { text: `${formatDuration(ageMs)}`, tone: 'warn' };
}
