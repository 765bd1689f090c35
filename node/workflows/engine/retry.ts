/** Tells the retry of a request from another request with the same id. Pure. */
import { canonicalJson } from '../../../messaging/wire/model/entity-hash.js';
import type { OperationParameters, WorkflowParameters } from '../../../messaging/wire/schemas/operations.js';
import { workflowOf } from '../all.js';

/** The parameters must match, apart from those that the request left open, and those that the leader sets. */
export function isRetryOf(recorded: OperationParameters, given: WorkflowParameters): boolean {
  const held: Readonly<Record<string, unknown>> = recorded;
  const { setByLeader = [] } = workflowOf(given);
  return Object.entries(given).every(
    ([key, value]) => setByLeader.includes(key) || value == null || canonicalJson(value) === canonicalJson(held[key]),
  );
}
