/** Chooses the member that should lead, by priority and health. Pure; the core acts on the choice (`considerPreferred`). */
import type { NodeStatus } from '../../../messaging/schemas/status.js';
import type { NodeId } from '../../raft/index.js';

/** A member whose disk was slow gets no preference for this long; the time doubles with each relapse. */
const probationFirstMs = 30_000;
const probationLastMs = 3_600_000;

const isSlow = ({ alarms }: NodeStatus): boolean => alarms.some(({ code }) => code === 'disk-slow');

/** Remembers slow disks, so that a member whose disk is slow now and then does not take leadership back each time. */
export class Probation {
  #members = new Map<NodeId, { readonly isSlow: boolean; readonly forMs: number; readonly untilMs: number }>();

  /** Takes the present statuses, and returns the members on probation. */
  update(statuses: readonly NodeStatus[], nowMs: number): ReadonlySet<NodeId> {
    const before = this.#members;
    this.#members = new Map();
    for (const status of statuses) {
      const held = before.get(status.node);
      if (isSlow(status)) {
        const doubledMs = Math.min(probationLastMs, held === undefined ? probationFirstMs : 2 * held.forMs);
        const forMs = held?.isSlow === true ? held.forMs : doubledMs;
        this.#members.set(status.node, { isSlow: true, forMs, untilMs: nowMs + forMs });
      } else if (held !== undefined && nowMs < held.untilMs + probationLastMs)
        this.#members.set(status.node, { ...held, isSlow: false });
    }
    return new Set([...this.#members].flatMap(([id, { untilMs }]) => (nowMs < untilMs ? [id] : [])));
  }
}

/**
 * Priorities by id. A member with a slow disk ranks below all others. One with an alarm of severity error, or on probation,
 * gets no preference. While an operation runs, nobody gets one, so that leadership stays where the operation has put it: an
 * upgrade moves it off the member that is about to stop.
 */
export function prioritiesOf(
  statuses: readonly NodeStatus[],
  isOperationRunning: boolean,
  onProbation: ReadonlySet<NodeId> = new Set(),
): ReadonlyMap<NodeId, number> {
  if (isOperationRunning) return new Map();
  const priorityOf = (status: NodeStatus): number => {
    if (isSlow(status)) return -1;
    return onProbation.has(status.node) || status.alarms.some(({ severity }) => severity === 'error')
      ? 0
      : status.priority;
  };
  return new Map(statuses.map((status) => [status.node, priorityOf(status)]));
}
