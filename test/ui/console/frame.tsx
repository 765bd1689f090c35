/** A state as the terminal would show it, without colours. */
import { stripVTControlCharacters } from 'node:util';
import { renderToString } from 'ink';
import { cells } from '../../../console/presentation/text.js';
import { Screens } from '../../../console/tui/screens/index.js';
import type { State } from '../../../console/tui/state/state.js';

export function frameOf(state: State): string {
  return stripVTControlCharacters(renderToString(<Screens state={state} />, { columns: state.size.columns }));
}

/** Returns the layout errors of a frame: lines that are too wide, or too many or too few lines. */
export function formFaults(
  frame: string,
  size: { readonly columns: number; readonly rows: number },
): readonly string[] {
  const lines = frame.split('\n');
  const faults = lines.flatMap((line, index) =>
    cells(line) > size.columns ? [`line ${index + 1} is ${cells(line)} wide: ${line}`] : [],
  );
  return lines.length === size.rows ? faults : [...faults, `${lines.length} lines instead of ${size.rows}`];
}
