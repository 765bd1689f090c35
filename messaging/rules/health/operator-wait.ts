import { isDrivenByDeploy, isHostReservation } from '../../wire/identifiers.js';
import { isKnown, type OperationView } from '../../wire/schemas/operations.js';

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
