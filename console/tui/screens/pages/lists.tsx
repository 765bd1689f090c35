/** Screens that consist of one list: controllers, routers, the model by kind, events, operations. */
import { Box } from 'ink';
import { configurationOf, membersOf } from '../../../../messaging/rules/health/judge/members.js';
import { joinPhrases, volatile } from '../../../../messaging/util/phrase.js';
import {
  formatAge,
  formatCount,
  formatDuration,
  formatTime,
  listed,
  plural,
  positionPhrase,
} from '../../../presentation/format.js';
import { glyphs } from '../../../presentation/tones.js';
import type { Origin } from '../../state/clusters.js';
import { knownIncidents } from '../../state/data/history.js';
import type { KindCount } from '../../state/data/model-data.js';
import { unlistedControllers } from '../../state/data/snapshots.js';
import type {
  ChangeList,
  EventData,
  Facts,
  HistoryData,
  ModelData,
  OperationData,
  RouterData,
  SnapshotData,
} from '../../state/state.js';
import { unheardText } from '../../state/unknown.js';
import { Heading, roomTaken } from '../components/heading.js';
import { dim, Line, type Span, type Spans } from '../components/line.js';
import { Lines } from '../components/lines.js';
import { ListScreen, type Pane } from '../components/list-screen.js';
import { moreSpans, TableView, useRowsInSight } from '../components/table.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { ageSpans, routersInfo, staleSpans } from './overview.js';

/** Every screen here gets its list, and the data for its heading. */
type Props<Data> = { readonly pane: Pane } & Readonly<Data>;

export function Members({ pane, facts }: Props<{ facts: Facts }>) {
  const known = configurationOf(facts);
  const info =
    known === null
      ? 'no controller reports the members'
      : `${plural(known.configuration.voters.length, 'voter')}, according to ${known.by.status.node}`;
  return <ListScreen pane={pane} title="Controllers" info={[dim(info)]} />;
}

export function Routers({ pane, facts, routers }: Props<{ facts: Facts; routers: RouterData }>) {
  return <ListScreen pane={pane} title="Routers" info={routersInfo(facts, routers)} />;
}

export function Changes({ pane, changes }: Props<{ changes: ChangeList }>) {
  const { of } = changes;
  const title = of === null ? 'Changes of the model' : `Changes of ${of.kind} ${of.name}`;
  return <ListScreen pane={pane} title={title} info={changesInfo(useViewport(), changes)} />;
}

function changesInfo(viewport: Viewport, { readAt, error, more, next, forgotten }: ChangeList): Spans {
  if (readAt === null)
    return error === null ? [] : [{ text: `${glyphs.bad} ${error.message} ${error.remedy}`, tone: 'bad' }];
  const reach = more
    ? { text: next === null ? 'only the newest' : 'reading older changes ...' }
    : joinPhrases(['all after ', positionPhrase(forgotten)]);
  return [{ ...reach, tone: 'dim' }, ...(error === null ? [] : ageSpans(viewport, readAt, error.message))];
}

export function Events({ pane, events }: Props<{ events: EventData }>) {
  const kept = `${formatCount(events.heard)} received, ${formatCount(events.rows.length)} kept, newest first`;
  return <ListScreen pane={pane} title="Events" info={[dim(kept), ...pausedSpans(events)]} />;
}

function pausedSpans({ paused, rows }: EventData): Spans {
  if (paused === null) return [];
  const first = paused[0]?.key;
  const since = first === undefined ? rows.length : rows.findIndex((row) => row.key === first);
  const count = since === -1 ? `more than ${formatCount(rows.length)}` : formatCount(since);
  return [{ text: `  ${glyphs.warn} paused, ${count} new`, tone: 'warn' }];
}

/** The history with all its events, or only its incidents. */
export function History({ pane, title, history }: Props<{ title: string; history: HistoryData }>) {
  const { keptSince, error } = history;
  const info: Spans = [
    dim(history.readAt === null ? 'not read yet' : plural(knownIncidents({ history }).length, 'incident')),
    ...(keptSince === null ? [] : [dim(`, kept since ${formatTime(keptSince)}`)]),
    ...(error === null ? [] : [{ text: `  ${glyphs.warn} ${error.message}`, tone: 'warn' as const }]),
  ];
  return <ListScreen pane={pane} title={title} info={info} />;
}

export function Operations({ pane, operations, connected }: Props<{ operations: OperationData; connected: boolean }>) {
  const { now } = useViewport();
  const { readAt, error, byId } = operations;
  const running = [...byId.values()].filter((each) => each.operation.finishedAt === null).length;
  const info: Span[] = [
    {
      text:
        readAt === null && byId.size === 0 ? '' : `${formatCount(byId.size)} known, ${formatCount(running)} running`,
      tone: running > 0 ? 'info' : 'dim',
    },
  ];
  // Show the age only after an error or a disconnect. Otherwise the console receives every step of an operation, so the
  // list is always current.
  if (error !== null || !connected) {
    const age = readAt === null ? 'never read' : volatile(`read ${formatDuration(now - readAt)} ago`);
    info.push({ ...joinPhrases([`  ${glyphs.warn} `, age, error === null ? '' : `: ${error.message}`]), tone: 'warn' });
  }
  return <ListScreen pane={pane} title="Operations" info={info} />;
}

export function Backups({
  pane,
  schedules,
  facts,
  snapshots,
  note,
}: Props<{ schedules: Pane; facts: Facts; snapshots: SnapshotData; note: readonly string[] }>) {
  const { width, keyOf } = useViewport();
  const info = schedulesInfo(facts);
  const height = useRowsInSight(schedules.list, schedules.height);
  const more = moreSpans(schedules.list, height, keyOf('screen-2'), width - roomTaken('Schedules', info));
  return (
    <Box flexDirection="column">
      <Heading title="Schedules" info={[...info, ...more]} width={width} />
      <TableView list={schedules.list} width={width} height={height} active={false} />
      <Lines lines={note.map((line) => [{ text: `  ${line}` }])} width={width} height={note.length + 1} />
      <ListScreen pane={pane} title="Snapshots" info={snapshotsInfo(facts, snapshots)} />
    </Box>
  );
}

function schedulesInfo(facts: Facts): Spans {
  const planned = [...facts.nodes.values()].filter(({ status }) => status.backup !== null);
  const isKnown = unheardText(facts) === null && membersOf(facts).every(({ record }) => record !== null);
  if (planned.length === 0 && !isKnown) return [dim('no schedule is known')];
  if (planned.length === 0) return [{ text: 'no backups are scheduled: quorate node --backup-every 1h', tone: 'warn' }];
  const failed = planned.filter(({ status }) => status.backup?.failure != null).length;
  return [
    dim(`scheduled on ${plural(planned.length, 'controller')}`),
    ...(failed > 0 ? [{ text: `  ${glyphs.bad} ${failed} failed`, tone: 'bad' as const }] : []),
  ];
}

function snapshotsInfo(facts: Facts, snapshots: SnapshotData): Spans {
  const { byNode, readAt } = snapshots;
  if (readAt === null) return [];
  const silent = facts.connection.up ? unlistedControllers(facts, snapshots) : [];
  // This list is read only every few seconds, so its age is always shown instead of appearing and disappearing.
  const age = `, read ${formatAge(facts.now - readAt)} ago`;
  return [
    dim(`on ${plural(byNode.size, 'controller')}`),
    { ...volatile(age), tone: 'dim' },
    ...(silent.length > 0
      ? [{ text: `  ${glyphs.warn} no answer from ${listed(silent)}`, tone: 'warn' as const }]
      : []),
  ];
}

export function Contexts({ pane, cluster, origin }: Props<{ cluster: string; origin: Origin }>) {
  const { keyOf } = useViewport();
  const here = `this is cluster ${cluster}, from ${origin.from}`;
  const info = origin.context === null ? here : `${keyOf('enter')} switches to one; ${here}`;
  return <ListScreen pane={pane} title="Contexts" info={[dim(info)]} />;
}

export function Model({ pane, model, kinds }: Props<{ model: ModelData; kinds: readonly KindCount[] }>) {
  const viewport = useViewport();
  return (
    <Box flexDirection="column">
      <Line spans={kindTabs(kinds, model.kind)} width={viewport.width} />
      <Line spans={[]} width={viewport.width} />
      <ListScreen pane={pane} title={model.kind} info={modelInfo(viewport, model)} />
    </Box>
  );
}

function modelInfo(viewport: Viewport, { readAt, error, more, entities, staleFrom }: ModelData): Spans {
  if (readAt === null)
    return error === null ? [] : [{ text: `${glyphs.bad} ${error.message} ${error.remedy}`, tone: 'bad' }];
  const cut = `  ${glyphs.warn} only the first ${formatCount(entities.length)}; narrow with ${viewport.keyOf('filter')}`;
  return [
    ...staleSpans(staleFrom),
    dim(`${formatCount(entities.length)} listed`),
    ...(more ? [{ text: cut, tone: 'warn' as const }] : []),
    ...ageSpans(viewport, readAt, error?.message ?? null),
  ];
}

function kindTabs(kinds: readonly KindCount[], chosen: string): Spans {
  return kinds.flatMap(({ kind, count }): Span[] => [
    { text: kind === chosen ? ' ▸' : '  ', tone: 'accent' },
    { text: kind, tone: kind === chosen ? 'heading' : 'plain' },
    dim(` ${count === null ? '-' : formatCount(count)} `),
  ]);
}
