/** The progress of one change across all routers: a bar with the counts, and the state on each router. */
import { Box, useIsScreenReaderEnabled } from 'ink';
import type { WireError } from '../../../messaging/errors.js';
import { isWithoutHistory } from '../../../messaging/history/read.js';
import { formatPosition } from '../../../messaging/position.js';
import type { Rollout } from '../../../messaging/schemas/rollout.js';
import { formatCount } from '../../presentation/format.js';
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
  const info: Spans = [
    { text: of === null && what === '' ? 'the newest change' : what, tone: 'dim' },
    ...(readAt === null ? [] : ageSpans(viewport, readAt, error?.message ?? null)),
  ];
  const routersInfo = routers.readAt === null ? [] : ageSpans(viewport, routers.readAt, routers.error?.message ?? null);
  return (
    <Box flexDirection="column">
      <Heading
        title={position === null ? 'Rollout' : `Rollout of ${formatPosition(position)}`}
        info={info}
        width={width}
      />
      <Line spans={value === null ? problemSpans(error) : spoken ? [] : barSpans(value, width - 2)} width={width} />
      <Line spans={value === null ? [] : countSpans(value, spoken)} width={width} />
      <Line spans={[]} width={width} />
      <ListScreen pane={pane} title="Routers" info={routersInfo} />
    </Box>
  );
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
  if (present.length === 0) return [{ text: ' There are no routers.', tone: 'dim' }];
  return present.map(([state, fill]) => ({
    text: ` ${spoken ? '' : `${fill} `}${formatCount(counts[state])} ${state} `,
    tone: rolloutLevels[state],
  }));
}

function countsOf({ counts }: Rollout): Readonly<Record<RolloutState, number>> {
  return { ...counts, superseded: counts.superseded ?? 0 };
}
