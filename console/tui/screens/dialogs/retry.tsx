/** The checks, the confirmation and the outcome of a retry. */
import { glyphs } from '../../../presentation/tones.js';
import { mayTypeRetry, retryConfirmation } from '../../state/actions/retry.js';
import type { RetryOverlay } from '../../state/overlays.js';
import { confirmationSpans, type Target } from '../components/confirmation.js';
import { Dialog } from '../components/dialog.js';
import { dialogHeading, waitingSpan } from '../components/heading.js';
import type { Spans } from '../components/line.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { errorLines } from '../pages/details.js';
import { keyLine, sentenceLines } from '../pages/text.js';

export function Retry({ dialog, target }: { readonly dialog: RetryOverlay; readonly target: Target }) {
  const viewport = useViewport();
  const prompt = mayTypeRetry(dialog)
    ? confirmationSpans(viewport, target, retryConfirmation(dialog), 'confirm', dialog.input)
    : null;
  return <Dialog lines={retryLines(viewport, dialog)} top={dialog.top} prompt={prompt} />;
}

function retryLines({ width, now, keyOf }: Viewport, dialog: RetryOverlay): readonly Spans[] {
  const { phase } = dialog;
  const title = dialogHeading(`Retry ${dialog.name}`, width);
  switch (phase.step) {
    case 'shown':
      return [
        mayTypeRetry(dialog) ? title('nothing was changed yet', 'dim') : title('there is nothing to retry', 'bad'),
        ...phase.checks.flatMap(({ level, sentence }) => sentenceLines(glyphs[level], sentence, width, 'plain', level)),
      ];
    case 'waiting':
      return [title(waitingSpan('waiting for its report', now - phase.since))];
    case 'failed':
      return [
        title('some trouble remains', 'bad'),
        ...errorLines(phase.error, width),
        keyLine(keyOf('again'), 'check again'),
      ];
  }
}
