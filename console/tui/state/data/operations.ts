/**
 * The operations of the cluster. Updates are received as they are published, and the list is also polled, because a
 * message may be lost.
 */
import type { OperationView } from '../../../../messaging/wire/schemas/operations.js';
import { operationsMax, operationsPollMs } from '../limits.js';
import type { AnswerTo, Step } from '../messages.js';
import { answered, failed, isDue, pollRequest } from '../poll.js';
import { mayAsk, type State } from '../state.js';

export function takeOperation(state: State, operation: OperationView): State {
  const held = state.operations.byId.get(operation.id)?.operation;
  if (held !== undefined && held.updatedAt > operation.updatedAt) return state;
  const byId = new Map(state.operations.byId);
  byId.set(operation.id, { operation, heardAt: state.now });
  if (byId.size > operationsMax) {
    const oldest = [...byId.values()].reduce((a, b) => (b.operation.startedAt < a.operation.startedAt ? b : a));
    byId.delete(oldest.operation.id);
  }
  return { ...state, operations: { ...state.operations, byId } };
}

export function pollOperations(state: State): Step<State> {
  if (!mayAsk(state) || !isDue(state.operations, state.now)) return [state, []];
  const operations = { ...state.operations, pending: 1 };
  return [{ ...state, operations }, [pollRequest({ verb: 'operation.list', params: { limit: 100 } })]];
}

export function takeOperations(state: State, { outcome }: AnswerTo<'operation.list'>): State {
  if (!outcome.ok) return { ...state, operations: failed(state.operations, state.now, outcome.error) };
  const taken = outcome.value.operations.reduce(takeOperation, state);
  return { ...taken, operations: answered(taken.operations, state.now, operationsPollMs) };
}
