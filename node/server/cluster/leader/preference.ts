/** Chooses the member that should lead, by priority and health. Pure; the core acts on the choice (`considerPreferred`). */

import { extraVotersHeard, lacksMajority } from '../../../../messaging/rules/health/judge/routes.js';
import { backoffMs } from '../../../../messaging/util/backoff.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { NodeId } from '../../../raft/index.js';

/**
 * How long a member is not preferred as leader after its disk was slow. The time doubles each time the disk is slow
 * again.
 */
const probationFirstMs = 30_000;
const probationLastMs = 3_600_000;

const isSlow = ({ alarms }: NodeStatus): boolean => alarms.some(({ code }) => code === 'disk-slow');

/**
 * Remembers which members had a slow disk, so that a member whose disk is intermittently slow does not keep taking
 * leadership back.
 */
export class Probation {
  #members = new Map<NodeId, { readonly isSlow: boolean; readonly forMs: number; readonly untilMs: number }>();

  /** Updates the record from the current statuses, and returns the members on probation. */
  update(statuses: readonly NodeStatus[], nowMs: number): ReadonlySet<NodeId> {
    const before = this.#members;
    this.#members = new Map();
    for (const status of statuses) {
      const held = before.get(status.node);
      if (isSlow(status)) {
        const doubledMs = held === undefined ? probationFirstMs : backoffMs(1, held.forMs, probationLastMs);
        const forMs = held?.isSlow === true ? held.forMs : doubledMs;
        this.#members.set(status.node, { isSlow: true, forMs, untilMs: nowMs + forMs });
      } else if (held !== undefined && nowMs < held.untilMs + probationLastMs)
        this.#members.set(status.node, { ...held, isSlow: false });
    }
    return new Set([...this.#members].flatMap(([id, { untilMs }]) => (nowMs < untilMs ? [id] : [])));
  }
}

/**
 * Returns the effective priority of each member. A member with a slow disk, or without a majority, ranks below all others.
 * A member that has an alarm of severity error, or is on probation, gets priority 0. While an operation runs, no member is preferred, so
 * that leadership stays where the operation has put it. For example, an upgrade moves leadership off the member that is
 * about to stop.
 *
 * Between equal priorities, a fraction favours the member that hears more voters than `own`, the status of this member.
 */
export function prioritiesOf(
  statuses: readonly NodeStatus[],
  isOperationRunning: boolean,
  onProbation: ReadonlySet<NodeId> = new Set(),
  own?: NodeStatus,
): ReadonlyMap<NodeId, number> {
  if (isOperationRunning) return new Map();
  const priorityOf = (status: NodeStatus): number => {
    if (isSlow(status) || lacksMajority(status)) return -1;
    if (onProbation.has(status.node) || status.alarms.some(({ severity }) => severity === 'error')) return 0;
    const extra = own === undefined ? 0 : extraVotersHeard(status, own);
    return status.priority + extra / (extra + 1);
  };
  return new Map(statuses.map((status) => [status.node, priorityOf(status)]));
}
