/** Screens that consist of one list: controllers, routers, the model by kind, events, operations. */
import { Box, useIsScreenReaderEnabled } from 'ink';
import { configurationOf } from '../../messaging/health/members.js';
import { formatPosition } from '../../messaging/position.js';
import { formatAge, formatCount, formatDuration, formatTime, listed, plural } from '../presentation/format.js';
import { knownIncidents } from '../state/data/history.js';
import { kindsOf } from '../state/data/model-data.js';
import { keyHere } from '../state/input/keys.js';
import { isDetailed, listRows } from '../state/layout.js';
import { entitiesMax } from '../state/limits.js';
import type { ListName, State } from '../state/state.js';
import { glyphs } from '../theme.js';
import { Heading, roomTaken } from './components/heading.js';
import { Line, type Span, type Spans } from './components/line.js';
import { filterSpans, moreSpans, TableView, useRowsInSight } from './components/table.js';
import { ageSpans, routersInfo } from './overview.js';
import { Selected } from './selected.js';

interface ScreenProps {
  readonly state: State;
}

interface ListScreenProps extends ScreenProps {
  readonly name: ListName;
  readonly title: string;
  readonly info: Spans;
}

function ListScreen({ state, name, title, info }: ListScreenProps) {
  const { columns } = state.size;
  const height = useRowsInSight(state, name, listRows(state, name));
  // Screen readers get whole rows from the list, so leave out the details.
  const spoken = useIsScreenReaderEnabled();
  return (
    <Box flexDirection="column">
      <Heading title={title} info={[...info, ...filterSpans(state, name)]} width={columns} active />
      <TableView state={state} name={name} width={columns} height={height} active />
      {isDetailed(name) && !spoken ? <Selected state={state} name={name} /> : null}
    </Box>
  );
}

export function Members({ state }: ScreenProps) {
  const known = configurationOf(state);
  const info =
    known === null
      ? 'no controller reports the members'
      : `${plural(known.configuration.voters.length, 'voter')}, according to ${known.by.status.node}`;
  return <ListScreen state={state} name="members" title="Controllers" info={[{ text: info, tone: 'dim' }]} />;
}

export function Routers({ state }: ScreenProps) {
  return <ListScreen state={state} name="routers" title="Routers" info={routersInfo(state)} />;
}

export function Changes({ state }: ScreenProps) {
  const { of } = state.changes;
  const title = of === null ? 'Changes of the model' : `Changes of ${of.kind} ${of.name}`;
  return <ListScreen state={state} name="changes" title={title} info={changesInfo(state)} />;
}

function changesInfo(state: State): Spans {
  const { readAt, error, more, forgotten } = state.changes;
  if (readAt === null)
    return error === null ? [] : [{ text: `${glyphs.bad} ${error.message} ${error.remedy}`, tone: 'bad' }];
  const reach = more ? 'only the newest' : `all after ${formatPosition(forgotten)}`;
  return [{ text: reach, tone: 'dim' }, ...(error === null ? [] : ageSpans(state, readAt, error.message))];
}

export function Events({ state }: ScreenProps) {
  const { rows, heard } = state.events;
  const kept = `${formatCount(heard)} heard, ${formatCount(rows.length)} kept, newest first`;
  return (
    <ListScreen
      state={state}
      name="events"
      title="Events"
      info={[{ text: kept, tone: 'dim' }, ...pausedSpans(state)]}
    />
  );
}

export function History({ state }: ScreenProps) {
  const { keptSince, error } = state.history;
  const info: Spans = [
    { text: plural(knownIncidents(state).length, 'incident'), tone: 'dim' },
    ...(keptSince === null ? [] : [{ text: `, kept since ${formatTime(keptSince)}`, tone: 'dim' as const }]),
    ...(error === null ? [] : [{ text: `  ${glyphs.warn} ${error.message}`, tone: 'warn' as const }]),
  ];
  return <ListScreen state={state} name="history" title="History" info={info} />;
}

function pausedSpans(state: State): Spans {
  const { paused, rows } = state.events;
  if (paused === null) return [];
  const first = paused[0]?.key;
  const since = first === undefined ? rows.length : rows.findIndex((row) => row.key === first);
  const count = since === -1 ? `more than ${formatCount(rows.length)}` : formatCount(since);
  return [{ text: `  ${glyphs.warn} paused, ${count} new`, tone: 'warn' }];
}

export function Operations({ state }: ScreenProps) {
  const { readAt, error, byId } = state.operations;
  const running = [...byId.values()].filter((each) => each.operation.finishedAt === null).length;
  const info: Span[] = [
    { text: `${formatCount(byId.size)} known, ${formatCount(running)} running`, tone: running > 0 ? 'info' : 'dim' },
  ];
  // While connected, the console hears of each step of an operation, so an age would say nothing.
  if (error !== null || !state.connection.up) {
    const age = readAt === null ? 'never read' : `read ${formatDuration(state.now - readAt)} ago`;
    info.push({ text: `  ${glyphs.warn} ${age}${error === null ? '' : `: ${error.message}`}`, tone: 'warn' });
  }
  return <ListScreen state={state} name="operations" title="Operations" info={info} />;
}

export function Backups({ state }: ScreenProps) {
  const planned = [...state.nodes.values()].filter(({ status }) => status.backup !== null);
  const failed = planned.filter(({ status }) => status.backup?.failure != null).length;
  const info: Spans =
    planned.length === 0
      ? [{ text: 'no controller makes backups: quorate node --backup-every 1h', tone: 'warn' }]
      : [
          { text: `${plural(planned.length, 'controller')} make backups`, tone: 'dim' },
          ...(failed > 0 ? [{ text: `  ${glyphs.bad} ${failed} failed`, tone: 'bad' as const }] : []),
        ];
  const { columns } = state.size;
  const height = useRowsInSight(state, 'backups', listRows(state, 'backups'));
  return (
    <Box flexDirection="column">
      <Heading
        title="Schedules"
        info={[...info, ...moreSpans(state, 'backups', height, 2, columns - roomTaken('Schedules', info))]}
        width={columns}
      />
      <TableView state={state} name="backups" width={columns} height={height} active={false} />
      <Line spans={[]} width={columns} />
      <ListScreen state={state} name="snapshots" title="Snapshots" info={snapshotsInfo(state)} />
    </Box>
  );
}

export function Contexts({ state }: ScreenProps) {
  const { context, from } = state.origin;
  const info = `this is cluster ${state.cluster}, from ${from}`;
  return (
    <ListScreen
      state={state}
      name="contexts"
      title="Contexts"
      info={[{ text: context === null ? info : `${keyHere(state, 'enter')} switches to one; ${info}`, tone: 'dim' }]}
    />
  );
}

function snapshotsInfo(state: State): Spans {
  const { byNode, readAt } = state.snapshots;
  const silent = [...byNode].filter(([, { error }]) => error !== null).map(([node]) => node);
  // This list is read only every few seconds, so its age is always shown instead of appearing and disappearing.
  const age = readAt === null ? '' : `, read ${formatAge(state.now - readAt)} ago`;
  return [
    { text: `on ${plural(byNode.size, 'controller')}${age}`, tone: 'dim' },
    ...(silent.length > 0
      ? [{ text: `  ${glyphs.warn} no answer from ${listed(silent)}`, tone: 'warn' as const }]
      : []),
  ];
}

export function Model({ state }: ScreenProps) {
  const { columns } = state.size;
  return (
    <Box flexDirection="column">
      <Line spans={kindTabs(state)} width={columns} />
      <Line spans={[]} width={columns} />
      <ListScreen state={state} name="model" title={state.model.kind} info={modelInfo(state)} />
    </Box>
  );
}

function modelInfo(state: State): Spans {
  const { readAt, error, position, more } = state.model;
  if (readAt === null)
    return error === null ? [] : [{ text: `${glyphs.bad} ${error.message} ${error.remedy}`, tone: 'bad' }];
  return [
    { text: `at ${formatPosition(position)}`, tone: 'dim' },
    ...(more
      ? [{ text: `  ${glyphs.warn} only the first ${formatCount(entitiesMax)}; narrow with /`, tone: 'warn' as const }]
      : []),
    ...ageSpans(state, readAt, error?.message ?? null),
  ];
}

function kindTabs(state: State): Spans {
  return kindsOf(state).flatMap(({ kind, count }): Span[] => {
    const chosen = kind === state.model.kind;
    return [
      { text: chosen ? ' ▸' : '  ', tone: 'accent' },
      { text: kind, tone: chosen ? 'heading' : 'plain' },
      { text: ` ${count === null ? '-' : formatCount(count)} `, tone: 'dim' },
    ];
  });
}
