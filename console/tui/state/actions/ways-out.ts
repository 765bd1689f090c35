/** The disasters whose advice is too long for the overview, as one sentence and a short menu. Attention has all steps. */

import { ifNeverRun } from '../../../../messaging/rules/health/advise/no-member.js';
import type { Reason } from '../../../../messaging/rules/health/word/reason.js';
import { keyFor } from '../../key-bindings.js';
import { paletteHint, type State } from '../state.js';

export interface WaysOut {
  readonly sentence: string;
  readonly lines: readonly string[];
}

export function waysOutOf(state: State, { code, sentence, remedy }: Reason): WaysOut | undefined {
  const hint = (command: string): string => paletteHint(state, command);
  const menu = (...ways: readonly string[]): readonly string[] => [
    `→ Do the first of these that is possible. Attention (key ${keyFor(state.keymap, 'screen-7')}) has the steps.`,
    ...ways.map((way) => `- ${way}`),
  ];
  if (code === 'history-lost')
    return {
      sentence: 'Routers have kept changes that this cluster lacks.',
      lines: menu(
        `Apply your files again, or a router's kept file; then ${hint('adopt')}.`,
        `Restore a backup that has them (${hint('backups')}); later changes are lost.`,
        `Give the changes up: ${hint('adopt')}.`,
      ),
    };
  if (code !== 'no-cluster') return undefined;
  const neverRunAt = remedy.indexOf(ifNeverRun);
  return {
    sentence: sentence.replace(/[:.] .*/u, '.'),
    lines: menu(
      'Start the members on their original data; nothing is lost.',
      'Save the newest disk to a file, and restore it like a backup.',
      `Restore a backup (${hint('backups')}, or ${hint('restore ./FILE')}); later changes are lost.`,
      `Begin an empty cluster, and import a router's model (${hint('import')}).`,
      ...(neverRunAt < 0 ? [] : [remedy.slice(neverRunAt)]),
    ),
  };
}
