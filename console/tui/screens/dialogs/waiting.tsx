/** The dialog of a typed command that waits for its list. */
import { glyphs } from '../../../presentation/tones.js';
import { commandHint } from '../../key-bindings.js';
import type { WaitingOverlay } from '../../state/overlays.js';
import { dialogHeading, waitingSpan } from '../components/heading.js';
import { useViewport } from '../components/viewport.js';
import { keyLine, remedyLines, sentenceLines, TextScreen } from '../pages/text.js';

export function Waiting({ dialog: { query, list, since, problem, similar } }: { readonly dialog: WaitingOverlay }) {
  const { width, now, keyOf } = useViewport();
  const hint = (command: string): string => commandHint(keyOf('palette'), command);
  const title = dialogHeading(hint(query.trim()), width);
  if (problem === null) return <TextScreen lines={[title(waitingSpan(`reading ${list}`, now - since))]} top={0} />;
  const lines = [
    title('nothing was changed', 'warn'),
    ...sentenceLines(
      glyphs.warn,
      `Unknown: no match so far, but ${list} could not be read completely: ${problem}`,
      width,
      'warn',
    ),
    ...(similar ? sentenceLines(' ', similar, width, 'plain') : []),
    ...remedyLines(`${hint('attention')} says how to bring the controllers back.`, width),
    keyLine(keyOf('again'), 'try again'),
  ];
  return <TextScreen lines={lines} top={0} />;
}
