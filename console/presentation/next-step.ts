/** What follows an operation that is done: the next step, or the way back. */
import { type WorkflowStep, wordsOfStep } from '../../messaging/rules/health/advise/workflow-step.js';
import { attemptOf, safetyBackupName } from '../../messaging/rules/operations/attempts.js';
import { isKnown, type OperationView } from '../../messaging/wire/schemas/operations.js';

const repairs = ['join', 'promote', 'replace', 'remove'];

/**
 * Empty if there is neither.
 * @param hint spells a command of the palette
 * @param step the next step of the plan of repair
 */
export function nextStepOf(operation: OperationView, hint: (command: string) => string, step?: WorkflowStep): string {
  const { id, parameters, after } = operation;
  if (!isKnown(parameters)) return '';
  // The statuses may not show the operation's own effect yet.
  if (step !== undefined && repairs.includes(parameters.workflow) && !Object.values(parameters).includes(step.node))
    return `${step.kind === 'remove' || step.kind === 'replace' ? `If ${step.node} will not return` : 'Next'}: ${hint(wordsOfStep(step))}`;
  const joinTwo = `Join two more voters, so that the cluster survives a failure: ${hint('join')}`;
  switch (parameters.workflow) {
    case 'restore':
      return `To go back: ${hint(`restore ${safetyBackupName('restore', id, attemptOf(operation))}`)}`;
    case 'migrate':
      return `${joinTwo}. To go back: ${hint('rollback')}`;
    case 'recover':
    case 'new-cluster':
      return joinTwo;
    case 'adopt':
      return `Next, see what else needs attention: ${hint('attention')}`;
    case 'rollback':
      return `To make it a cluster again: ${hint('migrate')}`;
    case 'promote':
      return `To go back: ${hint(`demote ${parameters.node}`)}`;
    case 'demote':
      return `To go back: ${hint(`promote ${parameters.node}`)}`;
    case 'join':
      if (parameters.role === 'learner') return `To make it a voter: ${hint(`promote ${parameters.node}`)}`;
      if (after.healthyVoters < after.voters)
        return `Next, start or remove the voter that is not healthy: ${hint('attention')}`;
      return after.voters % 2 === 0 ? `One more voter lets the cluster survive another failure: ${hint('join')}` : '';
    case 'remove':
    case 'replace':
      return `${parameters.node} keeps its data. To use it again, reset it, and then ${hint(`join ${parameters.node}`)}`;
    default:
      return '';
  }
}
