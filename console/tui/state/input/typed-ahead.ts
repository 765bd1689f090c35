/**
 * A refused command opens no dialog, but the operator may have typed its confirmation already. That phrase begins with the
 * command's verb, and is dropped, so that its letters do not act as hotkeys.
 */
import { type State, withView } from '../state.js';

/** Lasts as long as the refusal is shown. @param rest what is still to come of the verb */
export function expectingConfirmation(state: State, rest: string | undefined): State {
  const { flash } = state.view;
  return flash === null ? state : withView(state, { flash: { ...flash, expects: rest } });
}

/** Undefined if the key is not part of such a phrase. */
export function dropTypedAhead(state: State, name: string, text: string): State | undefined {
  const rest = state.view.flash?.expects;
  if (rest === '' && name === 'enter') return expectingConfirmation(state, undefined);
  const isPart = rest !== undefined && text !== '' && (rest === '' || rest.startsWith(text));
  return isPart ? expectingConfirmation(state, rest.slice(text.length)) : undefined;
}
