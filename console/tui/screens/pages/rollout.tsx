/** The running rollout or the outcome of the last one, and the progress of one change across all routers. */

import { Box, useIsScreenReaderEnabled } from 'ink';
import { excusedText } from '../../../../messaging/rules/rollout/report-verdict.js';
import { withoutChangeText } from '../../../../messaging/rules/rollout/reports.js';
import { awaitedText } from '../../../../messaging/rules/rollout/windows.js';
import type { WireError } from '../../../../messaging/wire/errors.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { ReportSummary } from '../../../../messaging/wire/schemas/rollout.js';
import {
  type EndedRollout,
  hasStagePassed,
  isReturning,
  isShownAsPaused,
  isUnfinished,
  type RolloutSummary,
  type RolloutView,
  type StagedRollout,
} from '../../../../messaging/wire/schemas/stages.js';
import { formatCount, formatTime, plural } from '../../../presentation/format.js';
import { messageText } from '../../../presentation/past-changes.js';
import {
  causeText,
  heldText,
  pausedText,
  returnText,
  rollCallText,
  stageStateText,
  stageText,
} from '../../../presentation/stages.js';
import { glyphs } from '../../../presentation/tones.js';
import { outcomeRows } from '../../state/layout.js';
import { type RolloutState, rolloutLevels } from '../../state/lists/rollout-rows.js';
import type { RolloutData, RouterData } from '../../state/state.js';
import { Heading, headingSpans } from '../components/heading.js';
import { cutSpans, dim, Line, type Span, type Spans } from '../components/line.js';
import { Lines } from '../components/lines.js';
import { ListScreen, type Pane } from '../components/list-screen.js';
import { useViewport } from '../components/viewport.js';
import { ageSpans } from './overview.js';
import { sentenceLines } from './text.js';

interface RolloutProps {
  readonly pane: Pane;
  readonly rollout: RolloutData;
  /** The unfinished rollouts, if there are several. */
  readonly all: readonly RolloutSummary[];
  /** Description of the change; empty if the console does not know it. */
  readonly what: string;
  readonly routers: RouterData;
  readonly ended: EndedRollout | null;
  /** Whether the followed change is the undo of `ended`. */
  readonly isUndo: boolean;
  /** A note about the rollout policy. */
  readonly policy: string | null;
}

export function RolloutScreen({ pane, rollout, all, what, routers, ended, isUndo, policy }: RolloutProps) {
  const viewport = useViewport();
  const { width } = viewport;
  // The bar and its legend mean nothing when they are read aloud.
  const spoken = useIsScreenReaderEnabled();
  const { of, value, readAt, error } = rollout;
  const position = value?.position ?? of;
  const staged = rollout.staged?.rollout;
  const running = staged != null && isUnfinished(staged) ? staged : null;
  const info: Spans = [
    {
      text:
        running === null
          ? of === null && ended === null && what === ''
            ? 'the newest change'
            : what
          : `${messageText(running)}by ${running.startedBy}`,
      tone: 'dim',
    },
    ...(readAt === null ? [] : ageSpans(viewport, readAt, error?.message ?? null)),
  ];
  const routersInfo = routers.readAt === null ? [] : ageSpans(viewport, routers.readAt, routers.error?.message ?? null);
  const overall = value === null ? problemSpans(error) : isUndo ? undoSpans : spoken ? [] : barSpans(value, width - 2);
  const policySpans: Spans = policy === null ? [] : [dim(` ${policy}`)];
  const subject = running?.title ?? (position === null ? null : formatPosition(position));
  const title =
    ended === null
      ? `Rollout${subject === null ? '' : ` of ${subject}`}`
      : `${isUndo ? 'Its undo' : 'Newest change'} ${subject ?? ''}`;
  return (
    <Box flexDirection="column">
      {ended === null ? null : <Lines lines={outcomeLines(ended, width)} width={width} height={outcomeRows} />}
      {all.map((each) => (
        <Line key={each.id} spans={listedSpans(each, each.id === running?.id, viewport.keyOf('next'))} width={width} />
      ))}
      <Heading title={title} info={info} width={width} />
      <Line spans={running === null ? overall : stageSpans(running)} width={width} />
      <Line spans={value === null ? [] : countSpans(value, !spoken && !isUndo, isUndo)} width={width} />
      <Line
        spans={
          running === null || rollout.staged === undefined ? policySpans : stateSpans(rollout.staged, viewport.now)
        }
        width={width}
      />
      <ListScreen pane={pane} title="Routers" info={routersInfo} />
    </Box>
  );
}

function listedSpans(rollout: RolloutSummary, isShown: boolean, nextKey: string | null | undefined): Spans {
  const { title, startedBy, stage, stages, undoing, driven, paused, waiting } = rollout;
  const how = undoing
    ? 'being undone'
    : paused
      ? 'paused'
      : waiting
        ? `waiting for ${awaitedText(waiting)}`
        : driven
          ? 'running'
          : 'standing still';
  return [
    { text: ` ${isShown ? '▶' : ' '} ${title}`, ...(isShown && { tone: 'strong' }) },
    { text: `  ${how}`, tone: undoing || !driven ? 'warn' : 'info' },
    dim(`, ${stageText(stage, stages)}, by ${startedBy}${isShown && nextKey ? `  (${nextKey}: next)` : ''}`),
  ];
}

const undoSpans: Spans = [dim(' The routers below show the progress of the undo, not of the change.')];

function outcomeLines(ended: EndedRollout, width: number): readonly Spans[] {
  const { title, outcome, message, startedBy, startedAt } = ended;
  const level = outcome === 'completed' ? 'ok' : outcome === 'failed' ? 'bad' : 'warn';
  const info: Spans = [
    { text: outcome, tone: level },
    dim(`  ${messageText({ message: ended.changeMessage })}started by ${startedBy}, ${formatTime(startedAt)}`),
  ];
  const lines = [
    headingSpans({ title: `Rollout of ${title}`, info, width }),
    stageSpans(ended, { text: glyphs[level], tone: level }),
    ...sentenceLines(glyphs[level], message, width, level),
  ];
  // The text can be cut, because the screen of the failed router shows the whole reason.
  const last = lines
    .slice(outcomeRows - 1)
    .flatMap((spans, at) => (at === 0 ? spans : [{ text: ' ' }, ...spans.slice(1)]));
  return [...lines.slice(0, outcomeRows - 1), cutSpans(last, width)];
}

/** One item for each stage, such as `✔ 1 router  ▶ 49 routers  · 150 routers`. `current` marks the newest stage. */
function stageSpans(
  { stage, stages }: Pick<StagedRollout, 'stage' | 'stages'>,
  current: Span = { text: '▶', tone: 'strong' },
): Spans {
  const items = stages.map((count, at): Span => {
    const mark: Span = at + 1 < stage ? { text: glyphs.ok, tone: 'ok' } : at + 1 === stage ? current : dim('·');
    return { ...mark, text: `  ${mark.text} ${plural(count, 'router')}` };
  });
  return [{ text: ` ${stageText(stage, stages.length)}:` }, ...items];
}

/** What the unfinished rollout is doing. */
function stateSpans({ rollout, driven, progress }: RolloutView, nowMs: number): Spans {
  if (rollout === null || !isUnfinished(rollout)) return [];
  const line = (level: 'info' | 'warn', text: string): Spans => [{ text: ` ${glyphs[level]} ${text}`, tone: level }];
  if (rollout.state === 'undoing') return line('warn', `Being undone: ${causeText(rollout)}`);
  const excused = progress?.excused ? `; ${excusedText(progress.excused)}` : '';
  if (isShownAsPaused({ rollout, driven })) {
    const cause = rollout.pausedBy ? ` by ${rollout.pausedBy}` : driven ? '' : ' by an interruption';
    const state = rollout.stage > 0 && hasStagePassed(rollout) ? ': the stage has passed' : '';
    const text = `Paused${cause}${pausedText(rollout, nowMs)}${state}${excused}. The palette can continue it.`;
    return line(driven ? 'info' : 'warn', text);
  }
  if (!driven) return line('warn', 'Standing still: the stage has failed. The palette can continue or abort it.');
  if (isReturning(rollout)) return line('info', returnText(rollout.returning));
  if (rollout.heldBy !== undefined) return line('info', heldText(rollout.heldBy));
  if (rollout.stage === 0) return line('info', rollCallText);
  if (progress === null) return line('info', 'writing');
  return line('info', [stageStateText(progress) + excused, ...withoutChangeText(progress.routers)].join('; '));
}

function problemSpans(error: WireError | null): Spans {
  return error === null ? [] : [{ text: ` ${glyphs.bad} ${error.message}`, tone: 'bad' }];
}

/** Each state has a character of its own, so that the bar can be read without colours. */
const fills: readonly (readonly [RolloutState, string])[] = [
  ['applied', '█'],
  ['as before', '-'],
  ['received', '▓'],
  ['superseded', '~'],
  ['rejected', '▒'],
  ['lost', '×'],
  ['pending', '░'],
  ['waiting', ':'],
  ['disabled', '/'],
  ['offline', '·'],
];

/** The bar of the counts. Every state that occurs gets at least one cell, even for a single router among thousands. */
function barSpans(rollout: ReportSummary, width: number): Spans {
  const counts = countsOf(rollout);
  const present = fills.filter(([state]) => counts[state] > 0);
  const total = present.reduce((sum, [state]) => sum + counts[state], 0);
  const shared = width - present.length;
  let before = 0;
  const parts = present.map(([state, fill]): Span => {
    const from = Math.round((shared * before) / total);
    before += counts[state];
    return { text: fill.repeat(1 + Math.round((shared * before) / total) - from), tone: rolloutLevels[state] };
  });
  return [{ text: ' ' }, ...parts];
}

function countSpans(rollout: ReportSummary, hasLegend: boolean, isUndo: boolean): Spans {
  const counts = { ...countsOf(rollout), ...(isUndo && { applied: 0, 'as before': rollout.counts.applied }) };
  const present = fills.filter(([state]) => counts[state] > 0);
  const { unconcerned } = rollout.counts;
  if (present.length === 0 && unconcerned === undefined) return [dim(' There are no routers.')];
  const spans = present.map(([state, fill]) => ({
    text: ` ${hasLegend ? `${fill} ` : ''}${formatCount(counts[state])} ${state} `,
    tone: rolloutLevels[state],
  }));
  return unconcerned === undefined ? spans : [...spans, dim(` ${formatCount(unconcerned)} not concerned`)];
}

function countsOf({ counts }: ReportSummary): Readonly<Record<RolloutState, number>> {
  const { superseded = 0, lost = 0, disabled = 0, waiting = 0 } = counts;
  return { ...counts, superseded, lost, disabled, offline: counts.offline - disabled, waiting, 'as before': 0 };
}
