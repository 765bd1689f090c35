/** The details of one controller: its own status, and the leader's view of it. */

import { hostsOf, placeOf } from '../../../../messaging/rules/health/judge/hosts.js';
import {
  lagOf,
  leaderOf,
  type MemberRow,
  membersOf,
  type RaftView,
} from '../../../../messaging/rules/health/judge/members.js';
import type { Reason } from '../../../../messaging/rules/health/word/reason.js';
import { replaceCommand, serviceCommand } from '../../../../messaging/rules/health/word/remedies.js';
import { behindLostRoute, routeLostCode } from '../../../../messaging/rules/health/word/route-reasons.js';
import { gateText } from '../../../../messaging/rules/health/word/version-reasons.js';
import { joinPhrases, volatile } from '../../../../messaging/util/phrase.js';
import { shellOption } from '../../../../messaging/util/shell-word.js';
import { wallTime } from '../../../../messaging/util/steady-time.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { NodeStatus, ProgressView } from '../../../../messaging/wire/schemas/status.js';
import { memberRole, memberState, roleWords } from '../../../presentation/columns/members.js';
import {
  countsInWords,
  formatAge,
  formatBytes,
  formatCount,
  formatDuration,
  formatLatency,
  formatRate,
  formatTime,
  inOrder,
  positionPhrase,
} from '../../../presentation/format.js';
import { cells, cutNames, fitted } from '../../../presentation/text.js';
import { glyphs, type Tone } from '../../../presentation/tones.js';
import { commandHint } from '../../key-bindings.js';
import { newest, slots } from '../../state/data/series.js';
import { healthOf } from '../../state/health.js';
import { findProcess } from '../../state/processes.js';
import { consoleRemedy } from '../../state/remedies.js';
import type { Facts } from '../../state/state.js';
import { headingSpans } from '../components/heading.js';
import { dim, type Spans } from '../components/line.js';
import { sparklineSpans } from '../components/spark.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { hostCodes, hostFields } from './hosts.js';
import { ageSpans } from './overview.js';
import { counterLines, type Field, fieldLines, reasonLines, sentenceLines, TextScreen } from './text.js';

export function Member({ facts, node }: { readonly facts: Facts; readonly node: string }) {
  const viewport = useViewport();
  const row = membersOf(facts).find((each) => each.id === node);
  const lines =
    row === undefined
      ? sentenceLines(glyphs.warn, `${node} is no longer known.`, viewport.width, 'warn')
      : memberLines(viewport, facts, row);
  return <TextScreen lines={lines} />;
}

export function memberLines(viewport: Viewport, facts: Facts, row: MemberRow): readonly Spans[] {
  const { width } = viewport;
  const { record, raft } = row;
  const standing = memberState(row, facts.connection.up);
  const info: Spans = [
    { text: standing.text, tone: standing.tone },
    dim(`  ${memberRole(row).text}`),
    ...(record === null ? [] : ageSpans(viewport, record.heardAt, null)),
  ];
  const title = headingSpans({ title: row.id, info, width });
  const { reasons } = healthOf(facts, viewport.keyOf('palette'));
  const isBehindRoute = behindLostRoute(facts, row.id) === 'runs';
  const isOwn = ({ code, node }: Reason): boolean => node === row.id || (isBehindRoute && code === routeLostCode);
  const attention = reasonLines(reasons.filter(isOwn), width);
  const ofHosts = reasonLines(
    reasons.filter((reason) => !isOwn(reason) && hostCodes.includes(reason.code)),
    width,
  );
  const bringBack =
    row.membership !== 'none' && row.silent && facts.connection.up && !isBehindRoute
      ? [[], ...section('To start it again', width, fieldLines(bringBackFields(viewport, facts, row.id), width))]
      : [];
  if (record === null) return [title, ...attention, ...bringBack, ...fieldLines(hearsayFields(facts, row), width)];
  const { status } = record;
  const host = status.host && hostsOf(facts).find(({ controller }) => controller === row.id);
  return [
    title,
    ...attention,
    ...bringBack,
    ...(raft === null ? [] : [...fieldLines(raftFields(row, raft), width), []]),
    ...section('Followers', width, raft === null || !row.leads ? [] : progressLines(raft, width)),
    ...section('Process', width, fieldLines(identityFields(status, wallTime(viewport)), width)),
    ...section('Rates and latency', width, [
      ...commitLines(facts, row, width),
      ...fieldLines(latencyFields(status), width),
    ]),
    ...section('Host', width, host === undefined ? [] : [...fieldLines(hostFields(facts, host), width), ...ofHosts]),
    ...section('Storage', width, fieldLines(storageFields(status), width)),
    ...section('Backups', width, fieldLines(backupFields(status, wallTime(viewport)), width)),
    ...section(
      'Feature gates',
      width,
      fieldLines([{ name: 'Enabled', value: gateText(status.gates) || 'none' }], width),
    ),
    ...section('Counters since its start', width, counterLines(status.counters, 'controller', width)),
  ];
}

/** The console cannot start a process on another machine, so it shows the command. */
function bringBackFields({ keyOf }: Viewport, facts: Facts, id: string): readonly Field[] {
  const managed = findProcess(facts.processes, id);
  if (managed !== undefined)
    return [
      { name: 'Start it', value: commandHint(keyOf('palette'), `start ${id}`) },
      { name: 'Why it stopped', value: managed.logFile },
    ];
  const place = placeOf(facts, id);
  const start = serviceCommand(place, 'restart');
  const replace = replaceCommand(place, id);
  return [
    ...(place === null ? [] : [{ name: 'Its machine', value: place.name }]),
    { name: 'Start it', value: start ?? 'systemctl restart quorate-controller' },
    ...(start === null
      ? [{ name: 'Or by hand', value: `quorate node ${shellOption('id', id)} --data-dir DIR, as before` }]
      : []),
    {
      name: 'Why it stopped',
      value: serviceCommand(place, 'log') ?? 'journalctl -u quorate-controller, or its stderr',
    },
    ...(replace === null
      ? []
      : [{ name: 'If the host is lost', value: consoleRemedy(replace, keyOf('palette'), facts.origin?.aim) }]),
  ].map((field) => ({ ...field, isAdvice: true }));
}

/** The leader's information about a controller from which this console has never received a status. */
function hearsayFields(facts: Facts, { id, progress }: MemberRow): readonly Field[] {
  const member = leaderOf(facts)?.record.status.members.find((each) => each.id === id);
  return [
    ...(member === undefined
      ? []
      : [
          { name: 'Name', value: member.name },
          { name: 'Version', value: `${member.version}, at the last contact` },
          { name: 'Member since', value: formatTime(member.addedAt) },
          { name: 'Reached at', value: member.addresses.join(', ') || '-' },
        ]),
    ...(progress === null ? [] : [progressField(progress)]),
  ];
}

/** A section with its heading; empty if it has no lines. */
export function section(title: string, width: number, lines: readonly Spans[]): readonly Spans[] {
  return lines.length === 0 ? [] : [headingSpans({ title, width }), ...lines, []];
}

function identityFields(status: NodeStatus, now: number): readonly Field[] {
  const { min, max } = status.protocol;
  return [
    { name: 'Name', value: status.name },
    { name: 'Version', value: `${status.version}, protocol ${min === max ? max : `${min} to ${max}`}` },
    {
      name: 'Started',
      value: volatile(formatDuration(now - status.startedAt), (age) => `${formatTime(status.startedAt)}, ${age} ago`),
    },
    { name: 'Cluster id', value: status.clusterId ?? '-' },
    { name: 'Position', value: positionPhrase(status.position) },
    { name: 'Reached at', value: status.addresses.join(', ') || '-' },
    ...(status.http === null ? [] : [{ name: 'Health at', value: `http://${status.http}/readyz, /metrics` }]),
    { name: 'Routers', value: `${formatCount(status.routers.online)} of ${formatCount(status.routers.known)} online` },
  ];
}

function raftFields(row: MemberRow, raft: RaftView): readonly Field[] {
  const { configuration } = raft;
  const group = (ids: readonly string[]): string => (ids.length === 0 ? 'none' : inOrder(ids));
  const leaving =
    configuration.votersOutgoing.length === 0 ? '' : `; changing from ${group(configuration.votersOutgoing)}`;
  const fields: Field[] = [
    {
      name: 'Role',
      value: `${roleWords(raft.role)} in term ${formatCount(raft.term)}, ${raft.hasQuorum ? 'has a quorum' : 'has no quorum'}`,
      tone: raft.hasQuorum ? undefined : 'bad',
    },
    { name: 'Leader', value: raft.leader ?? 'none known', tone: raft.leader === null ? 'bad' : undefined },
    {
      name: 'Log',
      value: `${formatCount(raft.firstIndex)} to ${formatCount(raft.lastIndex)}, committed ${formatCount(raft.commit)}, applied ${formatCount(raft.applied)}`,
    },
    { name: 'Voters', value: `${group(configuration.voters)}${leaving}` },
    { name: 'Learners', value: group([...configuration.learners, ...configuration.learnersNext]) },
  ];
  if (raft.transferringTo !== null) fields.push({ name: 'Transferring to', value: raft.transferringTo, tone: 'warn' });
  if (row.progress !== null) fields.push(progressField(row.progress));
  return fields;
}

function progressField(progress: ProgressView): Field {
  const { state, match, lastContactMs, active } = progress;
  const lag = lagOf(progress);
  const held = lag === null ? 'its log is unknown' : `match ${formatCount(match)}, ${formatCount(lag)} behind`;
  const contact =
    lastContactMs === null ? 'no contact in this term' : volatile(`last contact ${formatAge(lastContactMs)} ago`);
  return {
    name: 'Seen by the leader',
    value: joinPhrases([state, held, contact], ', '),
    tone: active ? undefined : 'bad',
  };
}

/** Width of a follower's line without its id. */
const progressWidth = 61;

function progressLines(raft: RaftView, width: number): readonly Spans[] {
  if (raft.progress.length === 0) return [];
  const followers = raft.progress.filter((each) => each.id !== raft.leader);
  const ids = followers.map(({ id }) => id);
  const idWidth = Math.max(16, Math.min(width - progressWidth, Math.max(...ids.map(cells))));
  const names = cutNames(ids, idWidth);
  const row = (id: string, state: string, ...numbers: readonly string[]): string =>
    `  ${fitted(id, idWidth)} ${fitted(state, 10)} ${numbers.map((text) => fitted(text, 11, 'right')).join(' ')}`;
  return [
    [dim(row('Controller', 'State', 'Match', 'Next', 'Behind', 'Contact'))],
    ...followers.map((each, at): Spans => {
      const tone: Tone = each.active ? 'plain' : 'bad';
      const contact = each.lastContactMs === null ? 'none yet' : formatDuration(each.lastContactMs);
      const state = each.active ? each.state : 'no contact';
      const lag = lagOf(each);
      const match = lag === null ? 'unknown' : formatCount(each.match);
      const behind = lag === null ? '-' : formatCount(lag);
      return [
        {
          ...volatile(contact, (age) => row(names[at] ?? '', state, match, formatCount(each.next), behind, age)),
          tone,
        },
      ];
    }),
  ];
}

function commitLines(facts: Facts, row: MemberRow, width: number): readonly Spans[] {
  const second = Math.floor(facts.now / 1_000) - 1;
  const series = facts.nodes.get(row.id)?.measured.series.commits ?? [];
  const now = newest(series, second);
  const points = Math.max(10, Math.min(120, width - 54));
  return [
    [
      dim(`  ${fitted('Commits/s', 20)} `),
      { text: fitted(now === null ? '-' : formatRate(now), 8) },
      ...sparklineSpans(slots(series, second, points)),
    ],
  ];
}

function latencyFields({ latency }: NodeStatus): readonly Field[] {
  return [
    { name: 'Commit', value: `p50 ${formatLatency(latency.commitP50Ms)}, p99 ${formatLatency(latency.commitP99Ms)}` },
    { name: 'Disk sync', value: `p50 ${formatLatency(latency.syncP50Ms)}, p99 ${formatLatency(latency.syncP99Ms)}` },
  ];
}

function backupFields({ backup, counters }: NodeStatus, now: number): readonly Field[] {
  const installed = counters['snapshotsInstalled'];
  const fields: Field[] =
    installed === undefined ? [] : [{ name: 'Snapshots received', value: formatCount(installed) }];
  if (backup === null) return [...fields, { name: 'Planned', value: 'none' }];
  const { last, failure } = backup;
  fields.push(
    {
      name: 'Planned',
      value: `every ${formatDuration(backup.everyMs)}, ${formatCount(backup.keep)} kept, in ${backup.directory}`,
    },
    {
      name: 'Last',
      value:
        last === null
          ? 'none yet'
          : volatile(
              formatAge(Math.max(0, now - last.at)),
              (age) => `${age} ago, ${formatBytes(last.sizeBytes)} at ${formatPosition(last.position)}: ${last.path}`,
            ),
    },
    { name: 'Next', value: formatTime(backup.nextAt) },
  );
  if (failure !== null)
    fields.push({
      name: 'Failed',
      value: `${formatTime(failure.at)}: ${failure.message} (${failure.code})`,
      tone: 'bad',
    });
  return fields;
}

function storageFields({ storage }: NodeStatus): readonly Field[] {
  if (storage === null) return [];
  return [
    { name: 'Log', value: formatBytes(storage.raftBytes) },
    {
      name: 'Model',
      value: `${formatBytes(storage.modelBytes)}, ${countsInWords(storage.entities) || 'empty'}`,
    },
  ];
}
