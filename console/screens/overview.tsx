/** The overview of the cluster: reasons for attention, controllers, rates, routers and recent events. */
import { Box, useIsScreenReaderEnabled } from 'ink';
import { configurationOf, lastLeaderOf, leaderOf, membersOf } from '../../messaging/health/members.js';
import { keyFor } from '../keys.js';
import { formatCount, formatDuration, formatLatency, formatRate, plural } from '../presentation/format.js';
import { type Mend, mendsOf } from '../state/actions/quick-fixes.js';
import { lastIncidentOf } from '../state/data/history.js';
import { newest, slots } from '../state/data/series.js';
import { type OverviewLayout, overviewLayoutOf, reasonTexts } from '../state/layout.js';
import { staleAfterMs } from '../state/limits.js';
import type { State } from '../state/state.js';
import { glyphs } from '../theme.js';
import { Heading, roomTaken } from './components/heading.js';
import { justify, Line, type Span, type Spans } from './components/line.js';
import { Lines } from './components/lines.js';
import { chart, sparkline } from './components/spark.js';
import { moreSpans, TableView, useRowsInSight } from './components/table.js';

const gapColumns = 3;

export function Overview({ state }: { readonly state: State }) {
  const { columns } = state.size;
  const layout = overviewLayoutOf(state);
  // Screen readers would repeat the constantly changing rates; the metrics screen has them.
  const spoken = useIsScreenReaderEnabled();
  const ratesWidth = layout.ratesPanel ? Math.floor(columns / 3) : 0;
  const membersWidth = layout.ratesPanel ? columns - ratesWidth - gapColumns : columns;
  return (
    <Box flexDirection="column">
      <Attention state={state} layout={layout} />
      <Box gap={gapColumns}>
        <Panel state={state} panel="members" width={membersWidth} height={layout.membersHeight} />
        {layout.ratesPanel && !spoken ? (
          <RatesPanel state={state} width={ratesWidth} height={layout.membersHeight + 2} />
        ) : null}
      </Box>
      <Line spans={incidentSpans(state)} width={columns} />
      {layout.ratesPanel || spoken ? null : (
        <Lines lines={[ratesSpans(state, columns), []]} width={columns} height={2} />
      )}
      {layout.beside ? (
        <Box gap={gapColumns}>
          <Panel state={state} panel="routers" width={Math.floor((columns - gapColumns) / 2)} height={layout.routers} />
          <Panel state={state} panel="events" width={Math.ceil((columns - gapColumns) / 2)} height={layout.events} />
        </Box>
      ) : (
        <>
          <Panel state={state} panel="routers" width={columns} height={layout.routers} />
          <Line spans={[]} width={columns} />
          <Panel state={state} panel="events" width={columns} height={layout.events} titles={false} />
        </>
      )}
    </Box>
  );
}

interface PanelProps {
  readonly state: State;
  readonly panel: State['view']['panel'];
  readonly width: number;
  /** Number of list rows; 0 shows only the heading. */
  readonly height: number;
  readonly titles?: boolean;
}

const panelTitles = { members: 'Controllers', routers: 'Routers', events: 'Events' } as const;
/** Number of the screen that shows the whole list. */
const panelScreens = { members: 2, routers: 3, events: 5 } as const;
const panelInfos = { members: membersInfo, routers: routersInfo, events: eventsInfo } as const;

function Panel({ state, panel, width, height, titles = true }: PanelProps) {
  const active = state.view.panel === panel;
  const info = panelInfos[panel](state);
  const room = width - roomTaken(panelTitles[panel], info);
  const rows = useRowsInSight(state, `overview.${panel}`, height);
  const more = moreSpans(state, `overview.${panel}`, rows, panelScreens[panel], room);
  return (
    <Box flexDirection="column" width={width}>
      <Heading title={panelTitles[panel]} info={[...info, ...more]} width={width} active={active} />
      {height > 0 ? (
        <TableView
          state={state}
          name={`overview.${panel}`}
          width={width}
          height={rows}
          titles={titles}
          active={active}
        />
      ) : null}
    </Box>
  );
}

/** Wide enough that nothing is cut for screen readers. */
const spokenWidth = 1_000;

function Attention({ state, layout }: { readonly state: State; readonly layout: OverviewLayout }) {
  const spoken = useIsScreenReaderEnabled();
  const width = spoken ? spokenWidth : state.size.columns;
  if (layout.reasons === 0) return null;
  const mends = mendsOf(state);
  const hidden = mends.length - layout.reasons;
  const texts = mends.slice(0, layout.reasons).flatMap((mend) => reasonLines(state, mend, width));
  const more: Spans[] =
    hidden === 0
      ? []
      : [
          [
            { text: `   … ${formatCount(hidden)} more (key `, tone: 'dim' },
            { text: keyFor(state.keymap, 'screen-7'), tone: 'key' },
            { text: ')', tone: 'dim' },
          ],
        ];
  const lines = [...(spoken ? texts : texts.slice(0, layout.reasonRows)), ...more, []];
  return <Lines lines={lines} width={width} height={lines.length} />;
}

function reasonLines(state: State, { reason, number }: Mend, width: number): readonly Spans[] {
  const { sentence, remedy } = reasonTexts(reason, width);
  const tone = reason.level === 'info' ? 'plain' : reason.level;
  return [
    ...sentence.map((text, index): Spans => {
      if (index > 0) return [{ text: `   ${text}`, tone }];
      const first: Spans = [
        { text: ` ${glyphs[reason.level]} `, tone: reason.level },
        { text, tone },
      ];
      return justify(first, mendSpans(state, number), width);
    }),
    ...remedy.map((text): Spans => [{ text: `   ${text}`, tone: 'dim' }]),
  ];
}

/** Keys of the remedy: the menu, and the command's number in it. */
export function mendSpans({ keymap }: State, number: number | null): Spans {
  return number === null ? [] : [{ text: ` ${keyFor(keymap, 'mend')}${number} `, tone: 'key' }];
}

/** The last incident and how it ended, in the line below the controllers, which is empty otherwise. */
function incidentSpans(state: State): Spans {
  const last = lastIncidentOf(state);
  if (last === null) return [];
  const tone = last.lasts ? 'warn' : 'dim';
  const key = keyFor(state.keymap, 'history');
  const hint: Spans = [
    { text: ' (key ', tone },
    { text: key, tone: 'key' },
    { text: ')', tone },
  ];
  return [{ text: ` ${last.text}`, tone }, ...(key === '' ? [] : hint)];
}

function membersInfo(state: State): Spans {
  const rows = membersOf(state);
  const configuration = configurationOf(state)?.configuration;
  const learners = configuration?.learners.length ?? 0;
  const blank = rows.filter(
    (row) => row.membership === 'none' && row.record?.status.state === 'blank' && !row.silent,
  ).length;
  const leader = leaderOf(state);
  const standalone = rows.filter((row) => row.record?.status.state === 'standalone' && !row.silent).length;
  const parts = [
    ...(configuration === undefined ? [] : [plural(configuration.voters.length, 'voter')]),
    ...(standalone === 0 ? [] : [`${formatCount(standalone)} standalone`]),
    ...(learners === 0 ? [] : [plural(learners, 'learner')]),
    ...(blank === 0 ? [] : [`${formatCount(blank)} blank`]),
    ...(leader === null ? [] : [`term ${formatCount(leader.raft.term)}`]),
  ];
  const moving = leader?.raft.transferringTo ?? null;
  return [
    ...(parts.length === 0 ? [] : [{ text: parts.join(', '), tone: 'dim' as const }]),
    ...(moving === null ? [] : [{ text: `  ${glyphs.warn} handing leadership to ${moving}`, tone: 'warn' as const }]),
  ];
}

export function routersInfo(state: State): Spans {
  const { views, readAt, error } = state.routers;
  if (readAt === null) {
    if (error !== null) return [{ text: `${glyphs.warn} ${error.message}`, tone: 'warn' }];
    const routers = leaderOf(state)?.record.status.routers;
    return routers === undefined
      ? []
      : [{ text: `${formatCount(routers.online)} of ${formatCount(routers.known)} online`, tone: 'dim' }];
  }
  const { online, inSync, refused } = countRouters(views);
  const well = online === views.length && inSync === views.length;
  const counts: Span[] = [
    {
      text: `${formatCount(online)} of ${formatCount(views.length)} online, ${formatCount(inSync)} in sync`,
      tone: well ? 'dim' : 'warn',
    },
  ];
  if (refused > 0) counts.push({ text: `  ${glyphs.bad} ${formatCount(refused)} refused`, tone: 'bad' });
  return [...counts, ...ageSpans(state, readAt, error?.message ?? null)];
}

interface RouterCounts {
  readonly online: number;
  readonly inSync: number;
  readonly refused: number;
}

/** Caches the counts for each list that was read, so that they are not repeated for every frame. */
const routerCounts = new WeakMap<State['routers']['views'], RouterCounts>();

function countRouters(views: State['routers']['views']): RouterCounts {
  const known = routerCounts.get(views);
  if (known !== undefined) return known;
  const counts = {
    online: views.filter((view) => view.online).length,
    inSync: views.filter((view) => view.inSync).length,
    refused: views.filter((view) => view.refused !== null).length,
  };
  routerCounts.set(views, counts);
  return counts;
}

/** Shows the age of data once it exceeds two seconds, and why it was not read again. */
export function ageSpans({ now }: { readonly now: number }, readAt: number, problem: string | null): Spans {
  const age = now - readAt;
  if (age <= staleAfterMs) return [];
  return [{ text: `  ${formatDuration(age)} old${problem === null ? '' : `: ${problem}`}`, tone: 'warn' }];
}

function eventsInfo(state: State): Spans {
  const { rows } = state.events;
  return rows.length === 0 ? [] : [{ text: `newest first, ${formatCount(rows.length)} kept`, tone: 'dim' }];
}

interface Rate {
  readonly title: string;
  readonly values: (count: number) => readonly (number | null)[];
  readonly now: number | null;
}

function ratesOf(state: State): readonly Rate[] {
  // The current second is incomplete, so show the one before as the newest.
  const second = Math.floor(state.now / 1_000) - 1;
  const commits = state.nodes.get(lastLeaderOf(state)?.record.status.node ?? '')?.measured.series.commits ?? [];
  const { perSecond } = state.events;
  return [
    { title: 'Commits/s', values: (count) => slots(commits, second, count), now: newest(commits, second) },
    { title: 'Events/s', values: (count) => slots(perSecond, second, count), now: newest(perSecond, second) },
  ];
}

function latencySpans(state: State): Spans {
  const latency = leaderOf(state)?.record.status.latency;
  return [
    { text: 'Commit p50 ', tone: 'dim' },
    { text: formatLatency(latency?.commitP50Ms ?? null) },
    { text: '  p99 ', tone: 'dim' },
    { text: `${formatLatency(latency?.commitP99Ms ?? null)} ` },
  ];
}

/** Width of the texts between the bars in the row of rates. */
const ratesTextWidth = 70;

/** All rates in one row, each as a small chart with its newest value. */
function ratesSpans(state: State, width: number): Spans {
  const points = Math.min(60, Math.max(5, Math.floor((width - ratesTextWidth) / 2)));
  const left = ratesOf(state)
    .slice(0, width < 80 ? 1 : undefined)
    .flatMap((rate): Span[] => [
      { text: ` ${rate.title} `, tone: 'dim' },
      { text: sparkline(rate.values(points)), tone: 'chart' },
      { text: ` ${rate.now === null ? '-' : formatRate(rate.now)}`.padEnd(8) },
    ]);
  return justify(left, latencySpans(state), width);
}

function RatesPanel({
  state,
  width,
  height,
}: {
  readonly state: State;
  readonly width: number;
  readonly height: number;
}) {
  const rows = Math.max(1, Math.floor((height - 3) / 2) - 1);
  const lines = ratesOf(state).flatMap((rate): readonly Spans[] => [
    justify(
      [{ text: rate.title, tone: 'dim' }],
      [{ text: rate.now === null ? '-' : formatRate(rate.now), tone: 'strong' }],
      width,
    ),
    ...chart(rate.values(width), rows).map((row): Spans => [{ text: row, tone: 'chart' }]),
  ]);
  return (
    <Box flexDirection="column" width={width}>
      <Heading title="Rates" info={[{ text: `the last ${width} seconds`, tone: 'dim' }]} width={width} />
      <Lines lines={[...lines, [], latencySpans(state)]} width={width} height={height - 1} />
    </Box>
  );
}
