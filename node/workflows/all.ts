/** All workflows by name. Add a new workflow to this list. */
import type {
  Operation,
  OperationParameters,
  OperationView,
  WorkflowName,
  WorkflowParameters,
} from '../../messaging/wire/schemas/operations.js';
import { adopt } from './adopt.js';
import type { ParametersOf, Workflow } from './definition.js';
import { judgeCancel } from './engine/control.js';
import { join } from './join.js';
import { leaderlessWorkflows } from './leaderless.js';
import { migrate } from './migrate.js';
import { rollback } from './migration-rollback.js';
import { remove } from './remove.js';
import { replace } from './replace.js';
import { restore } from './restore.js';
import { revokeKey } from './revoke-key.js';
import { demote, promote } from './roles.js';
import { rotateKey } from './rotate-key.js';
import { transfer } from './transfer.js';
import { upgrade } from './upgrade.js';

export const workflows: { readonly [Name in WorkflowName]: Workflow<ParametersOf<Name>> } = {
  join,
  remove,
  replace,
  promote,
  demote,
  transfer,
  restore,
  migrate,
  rollback,
  upgrade,
  adopt,
  'revoke-key': revokeKey,
  'rotate-key': rotateKey,
};

const known: { readonly [Name in OperationParameters['workflow']]: Workflow } = {
  ...workflows,
  ...leaderlessWorkflows,
};

export function workflowOf(parameters: WorkflowParameters): Workflow<WorkflowParameters>;
export function workflowOf(parameters: OperationParameters): Workflow;
export function workflowOf({ workflow }: OperationParameters): Workflow {
  return known[workflow];
}

/**
 * Adds a title and an outcome to a record, so that a console need not know the workflow. The record of an unknown workflow from
 * a newer version is returned unchanged.
 */
export function inWords(operation: Operation): OperationView {
  const { parameters } = operation;
  if (!Object.hasOwn(known, parameters.workflow)) return operation;
  const workflow = workflowOf(parameters);
  const cancellable = judgeCancel(workflow, operation, { requestedBy: '', origin: null, at: 0 }).type === 'cancel';
  return { ...operation, cancellable, title: workflow.title(parameters), outcome: workflow.outcome(parameters) };
}
