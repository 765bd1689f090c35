/** The confirmation before a process is killed or reset. */
import { confirmationFor } from '../../../presentation/confirmation.js';
import { capital } from '../../../presentation/format.js';
import { glyphs } from '../../../presentation/tones.js';
import { commandHint } from '../../key-bindings.js';
import type { ProcessOverlay } from '../../state/overlays.js';
import { confirmationSpans, type Target } from '../components/confirmation.js';
import { Dialog } from '../components/dialog.js';
import { headingSpans } from '../components/heading.js';
import { dim } from '../components/line.js';
import { useViewport } from '../components/viewport.js';
import { sentenceLines } from '../pages/text.js';

export function ProcessDialog({ dialog, target }: { readonly dialog: ProcessOverlay; readonly target: Target }) {
  const viewport = useViewport();
  const { width, keyOf } = viewport;
  const { action, id, input } = dialog;
  const effect =
    action === 'kill'
      ? `The process ends at once (SIGKILL), as in a crash. Its data is kept, and ${commandHint(keyOf('palette'), `start ${id}`)} starts it again.`
      : 'The controller is stopped, and its data is moved to a backup in its data directory. It then starts blank, and can be joined.';
  const title = headingSpans({ title: `${capital(action)} ${id}`, info: [dim('nothing was changed yet')], width });
  return (
    <Dialog
      lines={[title, ...sentenceLines(glyphs.warn, effect, width, 'plain', 'warn')]}
      top={0}
      prompt={confirmationSpans(viewport, target, confirmationFor(action, id), 'confirm', input, null)}
    />
  );
}
