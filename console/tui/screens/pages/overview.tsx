/** The overview of the cluster: reasons for attention, controllers, rates, routers and recent events. */

import { Box, useIsScreenReaderEnabled } from 'ink';
import {
  configurationOf,
  lastLeaderOf,
  leaderOf,
  membersOf,
} from '../../../../messaging/rules/health/judge/members.js';
import { phraseOf } from '../../../../messaging/rules/health/word/reason.js';
import { joinPhrases, volatile } from '../../../../messaging/util/phrase.js';
import { isNotServing } from '../../../presentation/columns/routers.js';
import { formatCount, formatDuration, formatRate, plural } from '../../../presentation/format.js';
import { glyphs } from '../../../presentation/tones.js';
import type { QuickFix } from '../../state/actions/quick-fixes.js';
import type { LastIncident } from '../../state/data/history.js';
import { countRouters } from '../../state/data/routers.js';
import { newest, slots } from '../../state/data/series.js';
import { type OverviewLayout, reasonTexts } from '../../state/layout.js';
import { staleAfterMs } from '../../state/limits.js';
import type { ShownList } from '../../state/lists/shown-list.js';
import type { EventData, Facts, RouterData, View } from '../../state/state.js';
import { Heading, roomTaken } from '../components/heading.js';
import { cutSpans, dim, justify, Line, type Span, type Spans, widthOf } from '../components/line.js';
import { Lines } from '../components/lines.js';
import { sparklineSpans } from '../components/spark.js';
import {
  filterSpans,
  keyHintSpans,
  moreSpans,
  type TableProps,
  TableView,
  useRowsInSight,
} from '../components/table.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { hostsInfo } from './hosts.js';

const gapColumns = 3;
/** From this width, the hosts are shown beside the controllers. */
const hostsColumnsMin = 160;

/** The cursor never enters the panel of hosts, which only a large terminal shows. */
type PanelName = View['panel'] | 'hosts';

export interface OverviewData {
  readonly layout: OverviewLayout;
  readonly quickFixes: readonly QuickFix[];
  /** The reasons that are collapsed into one line. */
  readonly notes: readonly QuickFix[];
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
  const hostsWidth = columns >= hostsColumnsMin && !spoken ? Math.floor(columns * 0.55) : 0;
  const infos = {
    members: membersInfo(facts),
    routers: routersInfo(facts, data.routers),
    events: eventsInfo(events),
    hosts: hostsInfo(facts),
  };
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
      <Reasons quickFixes={data.quickFixes} notes={data.notes} layout={layout} />
      <Box gap={gapColumns}>
        {panel('members', hostsWidth === 0 ? columns : columns - hostsWidth - gapColumns, layout.members)}
        {hostsWidth === 0 ? null : panel('hosts', hostsWidth, layout.members)}
      </Box>
      <Line spans={incidentSpans(viewport, data.lastIncident)} width={columns} />
      {spoken ? null : <Lines lines={[rateSpans(facts, columns)]} width={columns} height={1 + layout.spacing} />}
      {layout.beside ? (
        <Box gap={gapColumns} flexDirection={spoken ? 'column' : 'row'}>
          {panel('routers', Math.floor((columns - gapColumns) / 2), layout.routers)}
          {panel('events', Math.ceil((columns - gapColumns) / 2), layout.events)}
        </Box>
      ) : (
        <>
          {panel('routers', columns, layout.routers)}
          <Box height={layout.spacing} />
          {panel('events', columns, layout.events, false)}
        </>
      )}
    </Box>
  );
}

/** A panel with a height of 0 shows only its heading. */
interface PanelProps extends TableProps {
  readonly name: PanelName;
  readonly info: Spans;
}

const panelTitles = { members: 'Controllers', routers: 'Routers', events: 'Events', hosts: 'Hosts' } as const;
/** The action that opens the screen with the whole list. */
const panelScreens = { members: 'screen-2', routers: 'screen-3', events: 'screen-5', hosts: 'hosts' } as const;

function Panel({ name, list, info, active, width, height, titles }: PanelProps) {
  const { keyOf } = useViewport();
  const rows = useRowsInSight(list, height);
  const more = moreSpans(list, rows, keyOf(panelScreens[name]), width - roomTaken(panelTitles[name], info));
  return (
    <Box flexDirection="column" width={width}>
      <Heading
        title={panelTitles[name]}
        info={[...info, ...filterSpans(list), ...more]}
        width={width}
        active={active}
      />
      {height > 0 ? <TableView list={list} width={width} height={rows} titles={titles} active={active} /> : null}
    </Box>
  );
}

/** Wide enough that nothing is cut for screen readers. */
const spokenWidth = 1_000;

function Reasons({ quickFixes, notes, layout }: Pick<OverviewData, 'quickFixes' | 'notes' | 'layout'>) {
  const viewport = useViewport();
  const spoken = useIsScreenReaderEnabled();
  const width = spoken ? spokenWidth : viewport.width;
  if (layout.attentionRows === 0) return null;
  const hidden = quickFixes.length - layout.reasons;
  const texts = quickFixes.slice(0, layout.reasons).flatMap((quickFix) => reasonLines(quickFix, width));
  const others = othersSpans(viewport, hidden, notes);
  // Without a line for the others, the last row says that the text is cut.
  const kept = layout.reasonRows - Number(others.length === 0);
  const more = [
    plural(texts.length - kept, 'more line'),
    hidden + notes.length === 0 ? [] : `${formatCount(hidden + notes.length)} more`,
  ];
  const cut = [dim(`   … ${more.flat().join(', and ')}`), ...keyHintSpans(viewport.keyOf('screen-7'))];
  const lines = spoken || texts.length <= layout.reasonRows ? [...texts, others] : [...texts.slice(0, kept), cut];
  return <Lines lines={lines} width={width} height={spoken ? lines.length : layout.attentionRows} />;
}

/** One line for the problems that did not fit and for the notes, with the key that shows them all. */
function othersSpans({ width, keyOf }: Viewport, hidden: number, notes: readonly QuickFix[]): Spans {
  const hint = keyHintSpans(keyOf('screen-7'));
  if (hidden > 0) return [dim(`   … ${formatCount(hidden + notes.length)} more`), ...hint];
  if (notes.length === 0) return [];
  const title = ` ${glyphs.info} ${plural(notes.length, 'note')}:`;
  const summary = joinPhrases([title, ...notes.map(({ reason }) => phraseOf(reason))], ' ');
  return [...cutSpans([{ ...summary, tone: 'dim' }], width - widthOf(hint) - 1), ...hint];
}

function reasonLines(quickFix: QuickFix, width: number): readonly Spans[] {
  const { reason, hint } = quickFix;
  const { sentence, remedy } = reasonTexts(quickFix, width);
  const tone = reason.level === 'info' ? 'plain' : reason.level;
  return [
    ...sentence.map((line, index): Spans => {
      if (index > 0) return [{ ...joinPhrases(['   ', line]), tone }];
      const first: Spans = [
        { text: ` ${glyphs[reason.level]} `, tone: reason.level },
        { ...line, tone },
      ];
      return justify(first, [{ text: `${hint} `, tone: 'key' }], width);
    }),
    ...remedy.map((text): Spans => [dim(`   ${text}`)]),
  ];
}

/** Describes the last incident and how it ended. It uses the otherwise empty line below the controllers. */
function incidentSpans({ keyOf, width }: Viewport, last: LastIncident | null): Spans {
  if (last === null) return [];
  const tone = last.lasts ? 'warn' : 'dim';
  const key = keyOf('history');
  const told = { ...joinPhrases([' ', last]), tone } as const;
  const withKey = [told, ...keyHintSpans(key, tone)];
  return key !== '' && withKey.map(({ text }) => text).join('').length <= width ? withKey : [told];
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
    ...(parts.length === 0 ? [] : [dim(parts.join(', '))]),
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
      : [dim(`${formatCount(routers.online)} of ${formatCount(routers.known + (routers.missing?.count ?? 0))} online`)];
  }
  const { online, inSync, refused, rejecting, missing } = countRouters(views);
  const well = online === views.length && inSync === views.length;
  const counts: Span[] = [
    {
      text: `${formatCount(online)} of ${formatCount(views.length)} online, ${formatCount(inSync)} in sync`,
      tone: well ? 'dim' : 'warn',
    },
  ];
  const notServing = views.filter(isNotServing).length;
  if (notServing > 0) counts.push({ text: `  ${glyphs.bad} ${formatCount(notServing)} not serving`, tone: 'bad' });
  if (missing > 0) counts.push({ text: `, ${formatCount(missing)} missing`, tone: 'warn' });
  if (refused > 0) counts.push({ text: `  ${glyphs.bad} ${formatCount(refused)} refused`, tone: 'bad' });
  if (rejecting > 0) counts.push({ text: `  ${glyphs.bad} ${formatCount(rejecting)} rejecting`, tone: 'bad' });
  return [...counts, ...ageSpans(facts, readAt, error?.message ?? null)];
}

/** Shows the age of data once it exceeds two seconds, and the `problem` that prevented a refresh. */
export function ageSpans({ now }: { readonly now: number }, readAt: number, problem: string | null): Spans {
  const age = now - readAt;
  if (age <= staleAfterMs) return [];
  const cause = problem === null ? '' : `: ${problem}`;
  return [{ ...volatile(formatDuration(age), (time) => `  ${time} old${cause}`), tone: 'warn' }];
}

/** Marks a copy of the model that no leader has confirmed. */
export function staleSpans(from: string | undefined): Spans {
  return from === undefined ? [] : [{ text: `${glyphs.warn} stale: no leader, read from ${from}  `, tone: 'warn' }];
}

function eventsInfo({ rows }: EventData): Spans {
  return rows.length === 0 ? [] : [dim(`newest first, ${formatCount(rows.length)} kept`)];
}

/** Width of the texts around the bars of the rate. */
const rateTextWidth = 37;

/** The rate of commits, with a small chart of the last minute. */
function rateSpans(facts: Facts, width: number): Spans {
  // The current second is incomplete, so show the one before as the newest.
  const second = Math.floor(facts.now / 1_000) - 1;
  const commits = facts.nodes.get(lastLeaderOf(facts)?.record.status.node ?? '')?.measured.series.commits ?? [];
  const now = newest(commits, second);
  return [
    dim(' Commits/s '),
    { text: `${now === null ? '-' : formatRate(now)} `.padEnd(4) },
    ...sparklineSpans(slots(commits, second, Math.min(60, width - rateTextWidth))),
  ];
}
