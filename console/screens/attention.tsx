/** Everything that needs attention, worst first, with the remedies and their keys. */
import { formatAge } from '../presentation/format.js';
import type { Mend } from '../state/actions/quick-fixes.js';
import { glyphs } from '../theme.js';
import { headingSpans } from './components/heading.js';
import { justify, type Spans } from './components/line.js';
import { useViewport, type Viewport } from './components/viewport.js';
import { remedyLines, sentenceLines, TextScreen } from './text.js';

export function Attention({ mends }: { readonly mends: readonly Mend[] }) {
  const viewport = useViewport();
  const count =
    mends.length === 0 ? 'no problems' : `${mends.length}, worst first; ${viewport.keyOf('mend')} shows fixes`;
  const title = headingSpans({ title: 'Attention', info: [{ text: count, tone: 'dim' }], width: viewport.width });
  return <TextScreen lines={[title, ...mends.flatMap((mend) => mendLines(viewport, mend))]} />;
}

/** A reason with its code and age, the remedy, and the keys for it. */
function mendLines(viewport: Viewport, { reason, number }: Mend): readonly Spans[] {
  const { width, now } = viewport;
  const tone = reason.level === 'info' ? 'plain' : reason.level;
  const [first = [], ...rest] = sentenceLines(glyphs[reason.level], reason.sentence, width - 4, tone, reason.level);
  const since = reason.since == null ? '' : `, raised ${formatAge(Math.max(0, now - reason.since))} ago`;
  return [
    justify(first, mendSpans(viewport, number), width),
    ...rest,
    ...remedyLines(reason.remedy === '' ? 'Nothing needs to be done.' : reason.remedy, width),
    [{ text: `   ${reason.code}${since}`, tone: 'dim' }],
    [],
  ];
}

/** Keys of the remedy: the menu, and the command's number in it. */
export function mendSpans({ keyOf }: Viewport, number: number | null): Spans {
  return number === null ? [] : [{ text: ` ${keyOf('mend')}${number} `, tone: 'key' }];
}
