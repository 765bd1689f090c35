/** Decides when a router gives up a model that the controllers dispute. It first keeps that model in a file. */
import { isSameMark, type KeptModel, markRefusalSchema } from '../../../wire/history-mark.js';
import { isSamePosition, type Position, relateTimelines } from '../../../wire/position.js';
import type { RouterDirect } from '../../../wire/schemas/router.js';
import * as following from './follow.js';
import { helloSoon } from './greeting.js';
import { follow, type RouterState, type Turn } from './turn.js';

/** Why a model is not known to be a past state of the cluster. */
export type Doubt = KeptModel['reason'] | 'unverified';

export interface Dispute {
  readonly doubt: Doubt;
  /** If true, a router that cannot write the file stays on its model. */
  readonly mustKeep: boolean;
}

/** The dispute in the answer to a sync request, if it concerns the router's present model. */
export function disputeInAnswer({ follow: own }: RouterState, outcome: following.SyncOutcome): Dispute | null {
  const refusal = outcome.what === 'refused' ? markRefusalSchema.safeParse(outcome.error.details).data : undefined;
  if (refusal === undefined || !isSameMark(refusal.history, own.history)) return null;
  const known = own.held?.timeline ?? own.anchor ?? refusal.timeline;
  // A controller on an abandoned or rival timeline cannot judge this router.
  if (!['same', 'newer'].includes(relateTimelines(known, refusal.timeline))) return null;
  return { doubt: refusal.verdict === 'pruned' ? 'unverified' : 'lost', mustKeep: refusal.verdict === 'lost' };
}

/** The dispute in the leader's request to reload, if it concerns the router's present model. */
export function disputeInRequest(state: RouterState, { lost }: RouterDirect & { what: 'reload' }): Dispute | null {
  const { held, history } = state.follow;
  if (state.session === null || held === null) return null;
  if (lost !== undefined) return isSameMark(lost, history) ? { doubt: 'lost', mustKeep: true } : null;
  return { doubt: 'differs', mustKeep: true };
}

/** Fetches the whole model, although it may be at a lower index than the router's own. */
export function startOver(turn: Turn): void {
  // The list of controllers may come from the lost history too.
  outdateEndpoints(turn, turn.state.endpoints?.position);
  follow(turn, following.startOver);
  helloSoon(turn);
}

/**
 * Lets the router accept a list of controllers with a lower index than its own, if its own is at `lost`. The router uses
 * its list until then.
 */
export function outdateEndpoints(turn: Turn, lost: Position | undefined): void {
  const { endpoints } = turn.state;
  if (endpoints === null || lost === undefined || !isSamePosition(endpoints.position, lost)) return;
  turn.state = { ...turn.state, endpoints: { ...endpoints, position: { ...lost, index: 0 } } };
}
