/** The line that asks for a name before a change. */

import { quotedConfirmation } from '../../presentation/confirmation.js';
import { cells, cutMiddle } from '../../presentation/text.js';
import { clusterText } from '../../state/data/contexts.js';
import type { TextInput } from '../../state/input/text-input.js';
import type { State } from '../../state/state.js';
import { inputSpans } from './input.js';
import type { Spans } from './line.js';
import type { Viewport } from './viewport.js';

/** The cluster that a dialog would change. */
export interface Target extends Pick<State, 'cluster' | 'origin'> {
  /** Why this operator may change nothing, whatever the state of the cluster; null if there is no such reason. */
  readonly withheld: string | null;
  /** Why nothing can be changed now; null if changes are possible. */
  readonly barred: string | null;
}

/** A shorter piece of a path says nothing. */
const sourceWidthMin = 12;

/** On a narrow screen the question gets shorter, so that the operator still sees the answer. */
export function confirmationSpans(
  { width }: Viewport,
  target: Target,
  word: string,
  purpose: string,
  input: TextInput,
): Spans {
  const room = width - cells(` Type ${quotedConfirmation(word)}: ▏`) - Math.max(cells(word), cells(input.text));
  const inCluster = ` to ${purpose} in cluster ${target.cluster}`;
  const source = cutMiddle(target.origin.from, Math.max(sourceWidthMin, room - cells(`${inCluster} ()`)));
  const questions = [
    ` to ${purpose} in ${clusterText(target)}`,
    `${inCluster} (${source})`,
    inCluster,
    ` to ${purpose}`,
  ];
  return [
    { text: ' Type ' },
    { text: quotedConfirmation(word), tone: 'key' },
    { text: `${questions.find((each) => cells(each) <= room) ?? ''}: ` },
    ...inputSpans(input),
  ];
}
