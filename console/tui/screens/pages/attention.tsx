/** Everything that needs attention, worst first, with the remedies and their keys. */

import { phraseOf } from '../../../../messaging/rules/health/word/reason.js';
import { volatile } from '../../../../messaging/util/phrase.js';
import { wallTime } from '../../../../messaging/util/steady-time.js';
import { formatAge } from '../../../presentation/format.js';
import { glyphs } from '../../../presentation/tones.js';
import type { QuickFix } from '../../state/actions/quick-fixes.js';
import type { Facts } from '../../state/state.js';
import { unheardText } from '../../state/unknown.js';
import { headingSpans } from '../components/heading.js';
import { dim, justify, type Spans } from '../components/line.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { remedyLines, sentenceLines, TextScreen } from './text.js';

export function Attention({ facts, quickFixes }: { readonly facts: Facts; readonly quickFixes: readonly QuickFix[] }) {
  const viewport = useViewport();
  const count =
    quickFixes.length === 0
      ? (unheardText(facts) ?? 'no problems')
      : `${quickFixes.length}, worst first; ${viewport.keyOf('mend')} shows fixes`;
  const title = headingSpans({ title: 'Attention', info: [dim(count)], width: viewport.width });
  return <TextScreen lines={[title, ...quickFixes.flatMap((quickFix) => quickFixLines(viewport, quickFix))]} />;
}

/** A reason with its code and age, the remedy, and the keys for it. */
function quickFixLines(viewport: Viewport, { reason, hint }: QuickFix): readonly Spans[] {
  const { width } = viewport;
  const tone = reason.level === 'info' ? 'plain' : reason.level;
  const [first = [], ...rest] = sentenceLines(
    glyphs[reason.level],
    phraseOf(reason),
    width - hint.length - 2,
    tone,
    reason.level,
  );
  const since = reason.since == null ? '' : `, raised ${formatAge(Math.max(0, wallTime(viewport) - reason.since))} ago`;
  return [
    justify(first, [{ text: `${hint} `, tone: 'key' }], width),
    ...rest,
    ...remedyLines(reason.remedy === '' ? 'Nothing needs to be done.' : reason.remedy, width),
    [{ ...volatile(since, (age) => `   ${reason.code}${age}`), tone: 'dim' }],
    [],
  ];
}
