/**
 * Handles an operation of a newer version whose workflow this leader does not know. If the leader ignored it, it would run
 * for ever and block all others; if the leader carried out only the known part, it would break the operation. So leadership
 * moves to a voter that knows the workflow. If there is none, the operation waits, the operator is told, and the leader
 * looks again later.
 */
import { agreeVersion, type VersionRange } from '../../../messaging/protocol.js';
import type { Operation } from '../../../messaging/schemas/operations.js';
import type { Actions } from '../actions.js';
import type { Workflow } from '../definition.js';

/** Interval between searches for a voter that knows the workflow, and the time limit for a leadership transfer. */
const lookEveryMs = 1_000;
/** A voter that was not heard for longer may be gone. */
const heardWithinMs = 5_000;

/** Whether this build knows every step in the record, because an unknown step must not be skipped. */
export function isKnown(workflow: Workflow, { steps, verifications }: Operation): boolean {
  const names = new Set([...workflow.steps, ...workflow.verifications].map(({ name }) => name));
  return [...steps, ...verifications].every(({ step }) => names.has(step));
}

export interface Voter {
  readonly id: string;
  readonly protocol: VersionRange;
}

/**
 * Chooses the voter that is most likely to know the workflow. That is the last runner, unless its version is now older than
 * this controller's. Otherwise it is the voter with the newest version, if that is newer than this controller's. With these
 * rules, leadership never moves back and forth. Pure.
 */
export function likeliestToKnow(
  operation: Pick<Operation, 'runner'>,
  self: Voter,
  others: readonly Voter[],
): string | null {
  const able = others.filter(({ protocol }) => agreeVersion(protocol, self.protocol) !== null);
  const runner = able.find(({ id, protocol }) => id === operation.runner && protocol.max >= self.protocol.max);
  if (runner !== undefined) return runner.id;
  const newest = able
    .filter(({ protocol }) => protocol.max > self.protocol.max)
    .toSorted((a, b) => b.protocol.max - a.protocol.max || (a.id < b.id ? -1 : 1));
  return newest[0]?.id ?? null;
}

/** Makes one attempt, and waits until the next. */
export async function handOn(actions: Actions, self: string, operation: Operation, signal: AbortSignal): Promise<void> {
  const ours = { id: self, protocol: actions.protocol() };
  const to = likeliestToKnow(operation, ours, heardVoters(actions, self));
  if (to === null) actions.tellUnknown(operation);
  else await actions.transferLeadership(to).catch((error: unknown) => actions.reportError(error, handingOver(to)));
  await actions.sleep(lookEveryMs, signal);
  // The transfer was attempted, and this controller still leads.
  if (!signal.aborted && actions.leadership().leading) actions.tellUnknown(operation);
}

function heardVoters(actions: Actions, self: string): readonly Voter[] {
  return actions.configuration().voters.flatMap((id) => {
    const heard = id === self ? undefined : actions.status(id);
    const isThere = heard !== undefined && heard.ageMs <= heardWithinMs && heard.status.state === 'member';
    return isThere ? [{ id, protocol: heard.status.protocol }] : [];
  });
}

function handingOver(to: string): string {
  return `transferring leadership to ${to}, which knows an operation that this version does not know`;
}
