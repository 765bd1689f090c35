/** The progress of one change across all routers: a bar with the counts, and the state on each router. */

import { Box, useIsScreenReaderEnabled } from 'ink';
import type { WireError } from '../../../messaging/errors.js';
import { isWithoutHistory } from '../../../messaging/history/read.js';
import { formatPosition } from '../../../messaging/position.js';
import type { Rollout } from '../../../messaging/schemas/rollout.js';
import { isUnfinished, type RolloutView, type StagedRollout } from '../../../messaging/schemas/stages.js';
import { formatCount, plural } from '../../presentation/format.js';
import { causeText, sparedText, stageStateText, stageText, undoneText } from '../../presentation/stages.js';
import { glyphs } from '../../presentation/tones.js';
import { type RolloutState, rolloutLevels } from '../state/lists/rollout-rows.js';
import type { RolloutData, RouterData } from '../state/state.js';
import { Heading } from './components/heading.js';
import { Line, type Span, type Spans } from './components/line.js';
import { ListScreen, type Pane } from './components/list-screen.js';
import { useViewport } from './components/viewport.js';
import { ageSpans } from './overview.js';

interface RolloutProps {
  readonly pane: Pane;
  readonly rollout: RolloutData;
  /** Description of the change; empty if the console does not know it. */
  readonly what: string;
  readonly routers: RouterData;
}

export function RolloutScreen({ pane, rollout, what, routers }: RolloutProps) {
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
      text: running === null ? (of === null && what === '' ? 'the newest change' : what) : `by ${running.startedBy}`,
      tone: 'dim',
    },
    ...(readAt === null ? [] : ageSpans(viewport, readAt, error?.message ?? null)),
  ];
  const routersInfo = routers.readAt === null ? [] : ageSpans(viewport, routers.readAt, routers.error?.message ?? null);
  const overall = value === null ? problemSpans(error) : spoken ? [] : barSpans(value, width - 2);
  return (
    <Box flexDirection="column">
      <Heading
        title={
          running === null && position === null ? 'Rollout' : `Rollout of ${running?.title ?? formatPosition(position)}`
        }
        info={info}
        width={width}
      />
      <Line spans={running === null ? overall : stageSpans(running)} width={width} />
      <Line spans={value === null ? [] : countSpans(value, spoken)} width={width} />
      <Line spans={rollout.staged === undefined ? [] : stateSpans(rollout.staged)} width={width} />
      <ListScreen pane={pane} title="Routers" info={routersInfo} />
    </Box>
  );
}

/** One item for each stage, such as `✔ 1 router  ▶ 49 routers  · 150 routers`. */
function stageSpans({ stage, stages }: StagedRollout): Spans {
  const items = stages.map((count, at): Span => {
    const [mark, tone] =
      at + 1 < stage
        ? ([glyphs.ok, 'ok'] as const)
        : at + 1 === stage
          ? (['▶', 'strong'] as const)
          : (['·', 'dim'] as const);
    return { text: `  ${mark} ${plural(count, 'router')}`, tone };
  });
  return [{ text: ` ${stageText(stage, stages.length)}:` }, ...items];
}

/** What the rollout is doing, or how it has ended. */
function stateSpans({ rollout, driven, progress }: RolloutView): Spans {
  if (rollout === null) return [];
  const line = (level: 'ok' | 'info' | 'warn', text: string): Spans => [
    { text: ` ${glyphs[level]} ${text}`, tone: level },
  ];
  if (rollout.state === 'completed') return line('ok', `The rollout of ${rollout.title} was completed.`);
  if (rollout.state === 'undone')
    return line('warn', `Rollout ${undoneText(rollout)}, ${sparedText(rollout)}: ${causeText(rollout)}`);
  if (rollout.state === 'undoing') return line('warn', `Being undone: ${causeText(rollout)}`);
  if (!driven) return line('warn', 'Standing still: no command is driving it. The palette can continue or abort it.');
  return line('info', progress === null ? 'writing' : stageStateText(progress));
}

function problemSpans(error: WireError | null): Spans {
  if (error === null) return [];
  // A leader of an older release rejects this request with the same error as a request for the history.
  const text = isWithoutHistory(error)
    ? 'The leader runs an older version, which does not track rollouts.'
    : error.message;
  return [{ text: ` ${glyphs.bad} ${text}`, tone: 'bad' }];
}

/** Each state has a character of its own, so that the bar can be read without colours. */
const fills: readonly (readonly [RolloutState, string])[] = [
  ['applied', '█'],
  ['received', '▓'],
  ['superseded', '~'],
  ['rejected', '▒'],
  ['lost', '×'],
  ['pending', '░'],
  ['offline', '·'],
];

/** The bar of the counts. Every state that occurs gets at least one cell, even for a single router among thousands. */
function barSpans(rollout: Rollout, width: number): Spans {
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

function countSpans(rollout: Rollout, spoken: boolean): Spans {
  const counts = countsOf(rollout);
  const present = fills.filter(([state]) => counts[state] > 0);
  const { unconcerned } = rollout.counts;
  if (present.length === 0 && unconcerned === undefined) return [{ text: ' There are no routers.', tone: 'dim' }];
  const spans = present.map(([state, fill]) => ({
    text: ` ${spoken ? '' : `${fill} `}${formatCount(counts[state])} ${state} `,
    tone: rolloutLevels[state],
  }));
  return unconcerned === undefined
    ? spans
    : [...spans, { text: ` ${formatCount(unconcerned)} not concerned`, tone: 'dim' }];
}

function countsOf({ counts }: Rollout): Readonly<Record<RolloutState, number>> {
  return { ...counts, superseded: counts.superseded ?? 0, lost: counts.lost ?? 0, waiting: 0 };
}
