/** The line that asks for the confirmation before a change. */

import { type Confirmation, quotedConfirmation } from '../../../presentation/confirmation.js';
import { cells, cutMiddle } from '../../../presentation/text.js';
import { glyphs } from '../../../presentation/tones.js';
import { clusterText } from '../../state/data/contexts.js';
import type { TextInput } from '../../state/input/text-input.js';
import type { State } from '../../state/state.js';
import { inputSpans } from './input.js';
import type { Spans } from './line.js';
import type { Viewport } from './viewport.js';

/** The cluster that a dialog would change. */
export interface Target extends Pick<State, 'cluster' | 'origin'> {
  /** Why this operator may not make changes, regardless of the cluster's state; null if the operator may. */
  readonly withheld: string | null;
  /** Why nothing can be changed now; null if changes are possible. */
  readonly barred: string | null;
}

/** Minimum width for the origin of the cluster's name. A shorter fragment of a path would be meaningless. */
const sourceWidthMin = 12;

/** The confirmation prompt. It is shortened on a narrow screen, so that the operator's input stays visible. */
export function confirmationSpans(
  { width }: Viewport,
  target: Target,
  confirmation: Confirmation,
  purpose: string,
  input: TextInput,
  barred = target.barred,
  /** What the typed words leave out. If no question fits, it is shown for as long as the input leaves room. */
  detail?: string,
): Spans {
  if (barred !== null) return [{ text: ` ${glyphs.warn} Nothing can be changed now: ${barred}`, tone: 'warn' }];
  const room =
    width -
    cells(` Type ${quotedConfirmation(confirmation)}: ▏`) -
    Math.max(cells(confirmation.words), cells(input.text));
  const inCluster = ` to ${purpose} in cluster ${target.cluster}`;
  const source = cutMiddle(target.origin.from, Math.max(sourceWidthMin, room - cells(`${inCluster} ()`)));
  const questions = [
    ` to ${purpose} in ${clusterText(target)}`,
    `${inCluster} (${source})`,
    inCluster,
    ` in cluster ${target.cluster}`,
    ` to ${purpose}`,
  ].filter((each) => each.includes(detail ?? '') && cells(each) <= room);
  const unused = Math.max(0, cells(confirmation.words) - cells(input.text));
  const short = detail !== undefined && cells(detail) < room + unused ? ` ${detail}` : '';
  return [
    { text: ' Type ' },
    { text: quotedConfirmation(confirmation), tone: 'key' },
    { text: `${questions[0] ?? short}: ` },
    ...inputSpans(input),
  ];
}
