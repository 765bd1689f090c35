import { shellOperands } from '../../../util/shell-word.js';
import { isDrivenByDeploy, isHostReservation } from '../../../wire/identifiers.js';
import { isKnown, type OperationView } from '../../../wire/schemas/operations.js';

/** The member that a person, or their command, must restart. Null if the operation continues by itself. */
export function awaitedRestart({ parameters, state, steps }: OperationView): string | null {
  const isRestarting = steps.some((each) => each.step === 'restart' && each.state === 'running');
  return state === 'running' && isKnown(parameters) && parameters.workflow === 'upgrade' && isRestarting
    ? parameters.node
    : null;
}

/** Who is to restart the member. */
export function restarterOf(operation: OperationView): string {
  return isDrivenByDeploy(operation)
    ? `the \`quorate deploy\` command of ${operation.requestedBy}`
    : operation.requestedBy;
}

/** Whether a host may stop its controller under this operation. A host's own reservation covers only the command that took it. */
export function mayShareRestart(operation: OperationView, node: string): boolean {
  return !isHostReservation(operation.id) && awaitedRestart(operation) === node;
}

/** The controller that must catch up before the operation can end. */
export function joinerOf({ parameters }: Pick<OperationView, 'parameters'>): string | undefined {
  const given: Readonly<Record<string, unknown>> = parameters;
  const id = ['join', 'promote', 'replace'].includes(parameters.workflow)
    ? (given['with'] ?? given['node'])
    : undefined;
  return typeof id === 'string' ? id : undefined;
}

/** The controllers that a workflow removes, replaces or adds. Undefined for other workflows. */
export function membersChangedBy(parameters: OperationView['parameters']): string[] | undefined {
  const given: Readonly<Record<string, unknown>> = parameters;
  if (!['join', 'remove', 'replace'].includes(parameters.workflow)) return undefined;
  return [given['node'], given['with']].filter((id) => typeof id === 'string');
}

export function silentJoinerRemedy(operation: OperationView, joiner: string): string {
  const start = `Start ${joiner}, or fix its network.`;
  return isCancellable(operation)
    ? `${start} If it will not return, or another change is urgent: \`quorate operations cancel ${shellOperands(operation.id)}\`.`
    : `${start} The operation can no longer be cancelled.`;
}

export function isCancellable({ state, cancellation, cancellable }: OperationView): boolean {
  return state === 'running' && cancellation === undefined && cancellable === true;
}
