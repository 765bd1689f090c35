/**
 * How an operation records a step that was undone. The step is `skipped`, and its detail begins with a marker. The marker
 * is part of the stored format, and must not change.
 */
import type { StepRecord } from '../../wire/schemas/operations.js';

const marker = 'undone: ';

export const undoneDetail = (result: string): string => `${marker}${result}`;

/** Undefined if the step was not undone. */
export function undoResultOf({ state, detail }: Pick<StepRecord, 'state' | 'detail'>): string | undefined {
  return state === 'skipped' && detail.startsWith(marker) ? detail.slice(marker.length) : undefined;
}
