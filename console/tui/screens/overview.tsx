/** The overview of the cluster: reasons for attention, controllers, rates, routers and recent events. */
import { Box, useIsScreenReaderEnabled } from 'ink';
import { configurationOf, lastLeaderOf, leaderOf, membersOf } from '../../../messaging/health/members.js';
import { joinPhrases, volatile } from '../../../messaging/util/phrase.js';
import { isRejecting } from '../../presentation/columns/routers.js';
import { formatCount, formatDuration, formatLatency, formatRate, plural } from '../../presentation/format.js';
import { glyphs } from '../../presentation/tones.js';
import type { QuickFix } from '../state/actions/quick-fixes.js';
import type { LastIncident } from '../state/data/history.js';
import { newest, slots } from '../state/data/series.js';
import { type OverviewLayout, reasonTexts } from '../state/layout.js';
import { staleAfterMs } from '../state/limits.js';
import type { ShownList } from '../state/lists/shown-list.js';
import type { EventData, Facts, RouterData, View } from '../state/state.js';
import { quickFixSpans } from './attention.js';
import { Heading, roomTaken } from './components/heading.js';
import { justify, Line, type Span, type Spans } from './components/line.js';
import { Lines } from './components/lines.js';
import { chart, sparkline } from './components/spark.js';
import { moreSpans, TableView, useRowsInSight } from './components/table.js';
import { useViewport, type Viewport } from './components/viewport.js';

const gapColumns = 3;

type PanelName = View['panel'];

export interface OverviewData {
  readonly layout: OverviewLayout;
  readonly quickFixes: readonly QuickFix[];
  readonly lists: Readonly<Record<PanelName, ShownList>>;
  /** The panel with the cursor. */
  readonly panel: PanelName;
  readonly routers: RouterData;
  readonly events: EventData;
  readonly lastIncident: LastIncident | null;
}

export function Overview({ facts, data }: { readonly facts: Facts; readonly data: OverviewData }) {
  const viewport = useViewport();
  const columns = viewport.width;
  const { layout, lists, events } = data;
  // Hide the rates from screen readers, which would keep repeating them. They are available on the metrics screen.
  const spoken = useIsScreenReaderEnabled();
  const ratesWidth = layout.ratesPanel ? Math.floor(columns / 3) : 0;
  const membersWidth = layout.ratesPanel ? columns - ratesWidth - gapColumns : columns;
  const rates = ratesOf(facts, events);
  const infos = { members: membersInfo(facts), routers: routersInfo(facts, data.routers), events: eventsInfo(events) };
  const panel = (name: PanelName, width: number, height: number, titles = true) => (
    <Panel
      name={name}
      list={lists[name]}
      info={infos[name]}
      active={data.panel === name}
      width={width}
      height={height}
      titles={titles}
    />
  );
  return (
    <Box flexDirection="column">
      <Reasons quickFixes={data.quickFixes} layout={layout} />
      <Box gap={gapColumns}>
        {panel('members', membersWidth, layout.membersHeight)}
        {layout.ratesPanel && !spoken ? (
          <RatesPanel
            rates={rates}
            latency={latencySpans(facts)}
            width={ratesWidth}
            height={layout.membersHeight + 2}
          />
        ) : null}
      </Box>
      <Line spans={incidentSpans(viewport, data.lastIncident)} width={columns} />
      {layout.ratesPanel || spoken ? null : (
        <Lines lines={[ratesSpans(rates, latencySpans(facts), columns), []]} width={columns} height={2} />
      )}
      {layout.beside ? (
        <Box gap={gapColumns} flexDirection={spoken ? 'column' : 'row'}>
          {panel('routers', Math.floor((columns - gapColumns) / 2), layout.routers)}
          {panel('events', Math.ceil((columns - gapColumns) / 2), layout.events)}
        </Box>
      ) : (
        <>
          {panel('routers', columns, layout.routers)}
          <Line spans={[]} width={columns} />
          {panel('events', columns, layout.events, false)}
        </>
      )}
    </Box>
  );
}

interface PanelProps {
  readonly name: PanelName;
  readonly list: ShownList;
  readonly info: Spans;
  readonly active: boolean;
  readonly width: number;
  /** Number of list rows; 0 shows only the heading. */
  readonly height: number;
  readonly titles: boolean;
}

const panelTitles = { members: 'Controllers', routers: 'Routers', events: 'Events' } as const;
/** The action that opens the screen with the whole list. */
const panelScreens = { members: 'screen-2', routers: 'screen-3', events: 'screen-5' } as const;

function Panel({ name, list, info, active, width, height, titles }: PanelProps) {
  const { keyOf } = useViewport();
  const rows = useRowsInSight(list, height);
  const more = moreSpans(list, rows, keyOf(panelScreens[name]), width - roomTaken(panelTitles[name], info));
  return (
    <Box flexDirection="column" width={width}>
      <Heading title={panelTitles[name]} info={[...info, ...more]} width={width} active={active} />
      {height > 0 ? <TableView list={list} width={width} height={rows} titles={titles} active={active} /> : null}
    </Box>
  );
}

/** Wide enough that nothing is cut for screen readers. */
const spokenWidth = 1_000;

function Reasons({
  quickFixes,
  layout,
}: {
  readonly quickFixes: readonly QuickFix[];
  readonly layout: OverviewLayout;
}) {
  const viewport = useViewport();
  const spoken = useIsScreenReaderEnabled();
  const width = spoken ? spokenWidth : viewport.width;
  if (layout.reasons === 0) return null;
  const hidden = quickFixes.length - layout.reasons;
  const texts = quickFixes.slice(0, layout.reasons).flatMap((quickFix) => reasonLines(viewport, quickFix, width));
  const more: Spans[] =
    hidden === 0
      ? []
      : [
          [
            { text: `   … ${formatCount(hidden)} more (key `, tone: 'dim' },
            { text: viewport.keyOf('screen-7'), tone: 'key' },
            { text: ')', tone: 'dim' },
          ],
        ];
  const lines = [...(spoken ? texts : texts.slice(0, layout.reasonRows)), ...more, []];
  return <Lines lines={lines} width={width} height={lines.length} />;
}

function reasonLines(viewport: Viewport, { reason, number }: QuickFix, width: number): readonly Spans[] {
  const { sentence, remedy } = reasonTexts(reason, width);
  const tone = reason.level === 'info' ? 'plain' : reason.level;
  return [
    ...sentence.map((line, index): Spans => {
      if (index > 0) return [{ ...joinPhrases(['   ', line]), tone }];
      const first: Spans = [
        { text: ` ${glyphs[reason.level]} `, tone: reason.level },
        { ...line, tone },
      ];
      return justify(first, quickFixSpans(viewport, number), width);
    }),
    ...remedy.map((text): Spans => [{ text: `   ${text}`, tone: 'dim' }]),
  ];
}

/** Describes the last incident and how it ended. It uses the otherwise empty line below the controllers. */
function incidentSpans({ keyOf }: Viewport, last: LastIncident | null): Spans {
  if (last === null) return [];
  const tone = last.lasts ? 'warn' : 'dim';
  const key = keyOf('history');
  const hint: Spans = [
    { text: ' (key ', tone },
    { text: key, tone: 'key' },
    { text: ')', tone },
  ];
  return [{ ...joinPhrases([' ', last]), tone }, ...(key === '' ? [] : hint)];
}

function membersInfo(facts: Facts): Spans {
  const rows = membersOf(facts);
  const configuration = configurationOf(facts)?.configuration;
  const learners = configuration?.learners.length ?? 0;
  const blank = rows.filter(
    (row) => row.membership === 'none' && row.record?.status.state === 'blank' && !row.silent,
  ).length;
  const leader = leaderOf(facts);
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
    ...(moving === null
      ? []
      : [{ text: `  ${glyphs.warn} transferring leadership to ${moving}`, tone: 'warn' as const }]),
  ];
}

export function routersInfo(facts: Facts, { views, readAt, error }: RouterData): Spans {
  if (readAt === null) {
    if (error !== null) return [{ text: `${glyphs.warn} ${error.message}`, tone: 'warn' }];
    const routers = leaderOf(facts)?.record.status.routers;
    return routers === undefined
      ? []
      : [{ text: `${formatCount(routers.online)} of ${formatCount(routers.known)} online`, tone: 'dim' }];
  }
  const { online, inSync, refused, rejecting } = countRouters(views);
  const well = online === views.length && inSync === views.length;
  const counts: Span[] = [
    {
      text: `${formatCount(online)} of ${formatCount(views.length)} online, ${formatCount(inSync)} in sync`,
      tone: well ? 'dim' : 'warn',
    },
  ];
  if (refused > 0) counts.push({ text: `  ${glyphs.bad} ${formatCount(refused)} refused`, tone: 'bad' });
  if (rejecting > 0) counts.push({ text: `  ${glyphs.bad} ${formatCount(rejecting)} rejecting`, tone: 'bad' });
  return [...counts, ...ageSpans(facts, readAt, error?.message ?? null)];
}

interface RouterCounts {
  readonly online: number;
  readonly inSync: number;
  readonly refused: number;
  readonly rejecting: number;
}

/** Caches the counts for each list of routers, so that they are not recomputed for every frame. */
const routerCounts = new WeakMap<RouterData['views'], RouterCounts>();

function countRouters(views: RouterData['views']): RouterCounts {
  const known = routerCounts.get(views);
  if (known !== undefined) return known;
  const counts = {
    online: views.filter((view) => view.online).length,
    inSync: views.filter((view) => view.inSync).length,
    refused: views.filter((view) => view.refused !== null).length,
    rejecting: views.filter(isRejecting).length,
  };
  routerCounts.set(views, counts);
  return counts;
}

/** Shows the age of data once it exceeds two seconds, and the `problem` that prevented a refresh. */
export function ageSpans({ now }: { readonly now: number }, readAt: number, problem: string | null): Spans {
  const age = now - readAt;
  if (age <= staleAfterMs) return [];
  const cause = problem === null ? '' : `: ${problem}`;
  return [{ ...volatile(formatDuration(age), (time) => `  ${time} old${cause}`), tone: 'warn' }];
}

function eventsInfo({ rows }: EventData): Spans {
  return rows.length === 0 ? [] : [{ text: `newest first, ${formatCount(rows.length)} kept`, tone: 'dim' }];
}

interface Rate {
  readonly title: string;
  readonly values: (count: number) => readonly (number | null)[];
  readonly now: number | null;
}

function ratesOf(facts: Facts, { perSecond }: EventData): readonly Rate[] {
  // The current second is incomplete, so show the one before as the newest.
  const second = Math.floor(facts.now / 1_000) - 1;
  const commits = facts.nodes.get(lastLeaderOf(facts)?.record.status.node ?? '')?.measured.series.commits ?? [];
  return [
    { title: 'Commits/s', values: (count) => slots(commits, second, count), now: newest(commits, second) },
    { title: 'Events/s', values: (count) => slots(perSecond, second, count), now: newest(perSecond, second) },
  ];
}

function latencySpans(facts: Facts): Spans {
  const latency = leaderOf(facts)?.record.status.latency;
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
function ratesSpans(rates: readonly Rate[], latency: Spans, width: number): Spans {
  const points = Math.min(60, Math.max(5, Math.floor((width - ratesTextWidth) / 2)));
  const left = rates
    .slice(0, width < 80 ? 1 : undefined)
    .flatMap((rate): Span[] => [
      { text: ` ${rate.title} `, tone: 'dim' },
      { text: sparkline(rate.values(points)), tone: 'chart' },
      { text: ` ${rate.now === null ? '-' : formatRate(rate.now)}`.padEnd(8) },
    ]);
  return justify(left, latency, width);
}

interface RatesProps {
  readonly rates: readonly Rate[];
  readonly latency: Spans;
  readonly width: number;
  readonly height: number;
}

function RatesPanel({ rates, latency, width, height }: RatesProps) {
  const rows = Math.max(1, Math.floor((height - 3) / 2) - 1);
  const lines = rates.flatMap((rate): readonly Spans[] => [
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
      <Lines lines={[...lines, [], latency]} width={width} height={height - 1} />
    </Box>
  );
}
