/** The lines above every screen: the path and the clock, the cluster's health, the tabs, and a warning if NATS is insecure. */

import { useIsScreenReaderEnabled } from 'ink';
import type { Health } from '../../../../messaging/rules/health/judge/judge.js';
import { wallTime } from '../../../../messaging/util/steady-time.js';
import type { ContextMark } from '../../../presentation/context-mark.js';
import { formatClock } from '../../../presentation/format.js';
import { cells } from '../../../presentation/text.js';
import { glyphs } from '../../../presentation/tones.js';
import { toneOfMark } from '../../state/data/contexts.js';
import { mainScreens, screenTitles } from '../../state/input/navigation.js';
import { moreTabs, type Tab } from '../../state/tabs.js';
import { badgeTone } from '../../theme.js';
import { dim, justify, type Span, type Spans } from './line.js';
import { Lines } from './lines.js';
import { useViewport } from './viewport.js';

export interface HeaderProps {
  readonly cluster: string;
  readonly mark: ContextMark;
  /** Titles of the screens that lead to the current screen, followed by its own title. */
  readonly crumbs: readonly string[];
  readonly operator: string;
  readonly restriction: 'read-only' | 'deploy' | 'locked' | null;
  readonly health: Health;
  readonly tabs: readonly Tab[];
  readonly height: number;
  /** Why the connection is insecure; null if it is not. */
  readonly insecurity: string | null;
}

export function Header({
  cluster,
  mark,
  crumbs,
  operator,
  restriction,
  health,
  tabs,
  height,
  insecurity,
}: HeaderProps) {
  const viewport = useViewport();
  const { width } = viewport;
  // Hide the clock from screen readers, because reading it every second would drown out everything else.
  const spoken = useIsScreenReaderEnabled();
  const clock = spoken ? '' : `  ${formatClock(wallTime(viewport))} `;
  const left: Spans = [{ text: ' Quorate ', tone: 'heading' }, ...clusterSpans(cluster, mark), ...crumbSpans(crumbs)];
  const right: Spans = [
    dim(operator),
    { text: restriction === null ? '' : `  ${restriction}`, tone: 'warn' },
    dim(clock),
  ];
  const more: Span = dim(tabs.length < mainScreens.length ? moreTabs : '');
  const lines = [
    justify(left, right, width),
    healthSpans(health, width),
    spoken ? spokenTabs(tabs) : [...tabs.flatMap(tabSpans), more],
    insecuritySpans(insecurity, width),
  ];
  return <Lines lines={lines} width={width} height={height} />;
}

function tabSpans({ width, key, title, badge, active }: Tab): Spans {
  const spans: Spans = [
    { text: ' ' },
    { text: key, tone: active ? 'badge-info' : 'key' },
    { text: key === '' || title === '' ? title : ` ${title}`, tone: active ? 'badge-info' : 'dim' },
    ...(badge === null ? [] : [{ text: badge.text, tone: badge.level }]),
  ];
  return [...spans, { text: ' '.repeat(width - cells(spans.map(({ text }) => text).join(''))) }];
}

/** Screen readers get only the tabs with a badge, because the whole bar would be read before every screen. */
function spokenTabs(tabs: readonly Tab[]): Spans {
  const texts = tabs.flatMap(({ key, screen, badge }) =>
    badge === null ? [] : `${key} ${screenTitles[screen]} ${badge.text}`,
  );
  return [{ text: texts.join(', ') }];
}

/** The cluster's name with its label and colour, so that it is not mistaken for another one. */
function clusterSpans(cluster: string, mark: ContextMark): Spans {
  const tone = toneOfMark(mark);
  if (mark.label === undefined) return [{ text: mark.color === undefined ? cluster : ` ${cluster} `, tone }];
  return [
    { text: ` ${mark.label} `, tone },
    { text: ` ${cluster}`, tone: 'strong' },
  ];
}

function crumbSpans(crumbs: readonly string[]): Spans {
  return crumbs.flatMap((text, index): Span[] => [
    dim(' › '),
    { text, tone: index === crumbs.length - 1 ? 'strong' : 'dim' },
  ]);
}

function healthSpans({ level, sentence, stableSentence, brief = sentence }: Health, width: number): Spans {
  const whole = ` ${glyphs[level]} ${sentence} `;
  // On a narrow screen, the number of failures that the cluster survives matters more than the name of its leader.
  const text = cells(whole) < width ? whole : ` ${glyphs[level]} ${brief} `;
  return [{ text: ' ' }, { text, stableText: stableSentence, tone: badgeTone(level) }];
}

/** The warning about an insecure connection. It cannot be dismissed. */
function insecuritySpans(sentence: string | null, width: number): Spans {
  return sentence === null ? [] : [{ text: ` ${glyphs.bad} ${sentence} `.padEnd(width), tone: 'badge-bad' }];
}
