/**
 * Handles an operation that a newer version began, and whose workflow this leader does not know. If the leader ignored
 * the operation, it would run forever and block all others. If the leader ran only the steps that it knows, it would
 * break the operation. So the leader transfers leadership to a voter that knows the workflow. If there is no such
 * voter, the leader raises an alarm and tries again later, while the operation waits.
 */
import { agreeVersion, type VersionRange } from '../../../messaging/wire/protocol.js';
import type { Operation } from '../../../messaging/wire/schemas/operations.js';
import type { Actions } from '../actions.js';
import type { Workflow } from '../definition.js';

/** Interval between searches for a voter that knows the workflow, and the time limit for a leadership transfer. */
const lookEveryMs = 1_000;
/** A voter whose last status is older than this may be down, and is not chosen. */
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
 * Chooses the voter that is most likely to know the workflow. This is the controller that last ran the operation,
 * unless its version is now older than this controller's. Otherwise it is the voter with the newest version, if that
 * version is newer than this controller's. With these rules, leadership never moves back and forth. Pure.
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

/** Makes one attempt to transfer leadership to a voter that knows the workflow, then waits until the next is due. */
export async function handOn(actions: Actions, self: string, operation: Operation, signal: AbortSignal): Promise<void> {
  const ours = { id: self, protocol: actions.protocol() };
  const to = likeliestToKnow(operation, ours, heardVoters(actions, self));
  if (to === null) actions.tellUnknown(operation);
  else await actions.transferLeadership(to).catch((error: unknown) => actions.reportError(error, handingOver(to)));
  await actions.sleep(lookEveryMs, signal);
  // If this controller still leads, no transfer has succeeded, so raise the alarm.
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
