/** Says why the journal does not reach back to the cluster's first change, so that no reader takes a gap for a quiet time. */

import { attemptOf, safetyBackupName } from '../../messaging/rules/operations/attempts.js';
import type { JournalCut } from '../../messaging/wire/schemas/history.js';
import type { Operation } from '../../messaging/wire/schemas/operations.js';
import { earlierTimelinesMax, journalIndexesMax, spansOf } from './journal.js';
import { switchStep } from './restore.js';
import type { ModelStore } from './store.js';

type Store = Pick<ModelStore, 'meta' | 'records' | 'journalAfter'>;

/** Refusals have no time, so this many rows are searched for a change. */
const rowsSearchedMax = 20;

function timeAfter(store: Store, row: number): number | null {
  return store.journalAfter(row, rowsSearchedMax).find((each) => each.type !== 'refused')?.at ?? null;
}

/** Undefined if the journal is complete. */
export function journalCutOf(store: Store): JournalCut | undefined {
  const meta = store.meta();
  if (meta === undefined) return undefined;
  const spans = spansOf(meta);
  const oldest = spans.at(-1) ?? spans[0];
  const indexes = spans.reduce((sum, { after, through }) => sum + through - after, 0);
  if (indexes >= journalIndexesMax || spans.length > earlierTimelinesMax)
    return { cause: 'limit', at: timeAfter(store, oldest.after) };
  if (oldest.timeline.epoch === 1) return undefined;
  const restores = store.records('operation').flatMap(({ value }) => cutBy(value.operation) ?? []);
  return (
    restores.sort((one, other) => other.at - one.at)[0] ?? { cause: 'unknown', at: timeAfter(store, oldest.after) }
  );
}

/** For a list that covers only the current timeline. */
export function timelineCutsOf(store: Store): JournalCut[] {
  const meta = store.meta();
  const hasEarlier = meta !== undefined && spansOf(meta).length > 1;
  return [
    journalCutOf(store) ?? [],
    hasEarlier ? { cause: 'timeline', at: timeAfter(store, meta.journalStart) } : [],
  ].flat();
}

function cutBy(operation: Operation): (JournalCut & { at: number }) | undefined {
  const { id, parameters, steps, startedAt } = operation;
  if (parameters.workflow === 'new-cluster') return { cause: 'restore', at: startedAt, file: parameters.name };
  const switched = steps.find(({ step, state }) => step === switchStep && state === 'done');
  if (parameters.workflow !== 'restore' || switched === undefined) return undefined;
  const backup = safetyBackupName('restore', id, attemptOf(operation));
  return { cause: 'restore', at: switched.finishedAt ?? startedAt, file: parameters.name, backup };
}
