/** The file of an edit is deleted when the edit is stored. In every other case, the operator is told where it is. */
import { submitCommand } from '../../../presentation/kept-edit.js';
import { flash } from '../input/navigation.js';
import type { Effect } from '../messages.js';
import type { State } from '../state.js';

/** The file of the edit that the open dialog would store. */
export function editFileOf({ view: { overlay } }: State): string | undefined {
  const dialog = overlay?.kind === 'stages' && overlay.aim.type === 'start' ? overlay.aim.edit : overlay;
  return dialog?.kind === 'change' ? dialog.keptIn : undefined;
}

export function discardEdit(path: string | undefined): readonly Effect[] {
  return path === undefined ? [] : [{ type: 'discard-edit', path }];
}

export function withKeptEdit(state: State, path: string): State {
  return flash(state, 'warn', 'Your edit is kept in a file. To submit it:', `\`${submitCommand(path)}\``);
}
