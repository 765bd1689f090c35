/**
 * Runs operations on the leader, one at a time. Every accepted operation runs to an end, even if leaders change,
 * because a new leader resumes the operation of the previous one. It either succeeds and is verified, or its steps are
 * undone as far as possible and the reason is recorded. The caller provides `Actions`, and calls `resume` and `stop`
 * when leadership begins and ends.
 */

import { refuseChanged } from '../../../messaging/rules/operations/confirmed-plan.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import type { ApiResult } from '../../../messaging/wire/schemas/api.js';
import {
  type ConfirmedPlan,
  isAsked,
  type Operation,
  type OperationPlan,
  type WorkflowParameters,
} from '../../../messaging/wire/schemas/operations.js';
import { isUnderWay, type OperationRecord } from '../../model/index.js';
import type { Actions } from '../actions.js';
import { workflowOf, workflows } from '../all.js';
import { type Check, cluster } from '../checks/index.js';
import type { Workflow } from '../definition.js';
import type { Facts } from '../facts.js';
import { leaderlessWorkflows } from '../leaderless.js';
import { pollIntervalMs } from '../steps/waits.js';
import { judgeCancel, judgeResume, type Requester, resumed } from './control.js';
import { handOn, isKnown } from './hand-on.js';
import { checkFailed, leftOf, planFrom } from './plan.js';
import { newOperation } from './record.js';
import { isRetryOf } from './retry.js';
import { Run } from './run.js';

export type ResumePlan = ApiResult<'operation.plan-resume'>;

/** Delay before an operation is run again if its run stopped early, although this controller is still the leader. */
const resumePauseMs = 100;

export class OperationEngine {
  private run: Run | undefined;
  private driving: { readonly stopper: AbortController; readonly ended: Promise<void> } | undefined;
  private readonly actions: Actions;
  private readonly self: string;
  /** The workflows that this build knows. */
  private readonly known: Partial<Record<string, Workflow>>;

  constructor(
    actions: Actions,
    self: string,
    known: Partial<Record<string, Workflow>> = { ...workflows, ...leaderlessWorkflows },
  ) {
    this.actions = actions;
    this.self = self;
    this.known = known;
  }

  /** Id of the operation that this controller is running, or null. */
  running(): string | null {
    return this.run?.id ?? null;
  }

  /** Runs all checks and describes the changes, without making any. */
  async plan(parameters: WorkflowParameters): Promise<OperationPlan> {
    return planFrom(parameters, await this.gather(parameters));
  }

  /**
   * Starts an operation, and resolves to its record once that is replicated. The operation then runs in the background.
   * `by.id` is the request id, so that a retry finds the operation that the first request began.
   * @throws QuorateError `check-failed` with the findings, `plan-changed`, `operation-running`, or the error that
   * prevented the record from being written
   */
  async start(
    given: WorkflowParameters,
    by: Requester & { readonly id: string },
    confirmed?: ConfirmedPlan,
  ): Promise<Operation> {
    const known = this.actions.operationRecord(by.id);
    if (known !== undefined) return repeated(known.operation, given);
    const facts = await this.gather(given);
    // A retry of the same request may have begun the operation while the facts were gathered.
    const begun = this.actions.operationRecord(by.id);
    if (begun !== undefined) return repeated(begun.operation, given);
    const plan = planFrom(given, facts);
    if (!plan.mayRun) throw checkFailed(plan);
    refuseChanged(confirmed, plan);
    const { parameters, findings, before, after } = plan;
    const at = this.actions.now();
    const operation = newOperation({
      ...by,
      workflow: workflowOf(parameters),
      parameters,
      target: plan.confirmation,
      runner: this.self,
      at,
      findings,
      before,
      after,
    });
    try {
      await this.actions.putOperation({ revision: 0, operation });
    } catch (error) {
      const other = this.actions.operationRecord(by.id);
      if (other === undefined || toQuorateError(error).code !== 'version-mismatch') throw error;
      return repeated(other.operation, given);
    }
    this.resume();
    return operation;
  }

  /**
   * Continues the unfinished operation, if any. Call this when the controller becomes leader; other calls are harmless.
   */
  resume(): void {
    if (this.driving !== undefined && !this.driving.stopper.signal.aborted) return;
    const before = this.driving?.ended;
    const stopper = new AbortController();
    const ended = (async () => {
      await before;
      await this.drive(stopper.signal);
    })()
      .catch((error: unknown) => this.actions.reportError(error, this.running()))
      .finally(() => {
        if (this.driving?.stopper === stopper) this.driving = undefined;
      });
    this.driving = { stopper, ended };
  }

  /**
   * Call this when leadership is lost, and before shutdown. Resolves when this controller no longer runs an operation.
   */
  async stop(): Promise<void> {
    this.driving?.stopper.abort();
    await this.driving?.ended;
  }

  /** Resolves when this controller no longer runs an operation. */
  async idle(): Promise<void> {
    await this.driving?.ended;
  }

  /**
   * Resolves to the record once the request to cancel is replicated. The operation then undoes its steps, even after a
   * change of leader.
   * @throws QuorateError `not-found`, `not-cancellable`
   */
  async cancel(id: string, by: Requester): Promise<Operation> {
    for (;;) {
      const record = this.recordOf(id);
      const verdict = judgeCancel(this.workflowOf(record.operation), record.operation, {
        ...by,
        at: this.actions.now(),
      });
      if (verdict.type === 'refused') throw verdict.error;
      if (verdict.type === 'nothing-to-do') return record.operation;
      if (await this.replaced({ revision: record.revision, operation: verdict.operation })) return verdict.operation;
    }
  }

  /**
   * Describes how a failed operation would be resumed, with the present findings of the checks.
   * @throws QuorateError `not-found`, `not-resumable`
   */
  async planResume(id: string): Promise<ResumePlan> {
    const { operation } = this.recordOf(id);
    const verdict = judgeResume(this.workflowOf(operation), operation, '');
    if (verdict.type === 'refused') throw verdict.error;
    if (verdict.type !== 'nothing-to-do') return this.resumePlan(operation, verdict.type);
    const { parameters, findings, before, after } = operation;
    if (!isAsked(parameters)) throw new QuorateError('not-resumable', `${parameters.workflow} cannot be resumed`);
    return {
      parameters,
      findings,
      before,
      after,
      how: 'none',
      steps: leftOf(operation),
      mayRun: true,
      confirmation: '',
    };
  }

  /**
   * Resumes a failed operation, or restarts the run of an unfinished one that has halted. A retry with the same
   * `by.requestId` has no further effect.
   * @throws QuorateError `not-found`, `not-resumable`, `check-failed`, `plan-changed`, `operation-running`
   */
  async resumeOperation(
    id: string,
    by: Requester & { readonly requestId: string },
    confirmed?: ConfirmedPlan,
  ): Promise<Operation> {
    for (;;) {
      const record = this.recordOf(id);
      const verdict = judgeResume(this.workflowOf(record.operation), record.operation, by.requestId);
      if (verdict.type === 'refused') throw verdict.error;
      if (verdict.type === 'nothing-to-do') {
        this.resume();
        return record.operation;
      }
      const plan = await this.resumePlan(record.operation, verdict.type);
      if (!plan.mayRun) throw checkFailed(plan);
      refuseChanged(confirmed, plan);
      const operation = resumed(record.operation, verdict.type, { ...by, at: this.actions.now() }, plan);
      if (!(await this.replaced({ revision: record.revision, operation }))) continue;
      this.resume();
      return operation;
    }
  }

  private async resumePlan(operation: Operation, how: 'anew' | 'forward' | 'back'): Promise<ResumePlan> {
    const { parameters } = operation;
    if (!isAsked(parameters)) throw new QuorateError('not-resumable', `${parameters.workflow} cannot be resumed`);
    const facts = await this.gather(parameters);
    // Completed steps would make the workflow's own checks fail, so a partial resume runs only the checks of the cluster as a
    // whole.
    const plan = planFrom(parameters, facts, how === 'anew' ? undefined : generalChecks);
    return { ...plan, how, steps: how === 'anew' ? plan.steps : leftOf(operation) };
  }

  /**
   * Gathers the facts for the checks. Only a leader knows the progress of the members, so the facts are valid only if
   * this controller was the leader the whole time.
   * @throws QuorateError `not-leader`, after which the client retries with the current leader
   */
  private async gather(parameters: WorkflowParameters): Promise<Facts> {
    const { term } = this.actions.leadership();
    const facts = await this.actions.gather(parameters);
    const now = this.actions.leadership();
    if (!now.leading || now.term !== term) throw new QuorateError('not-leader');
    return facts;
  }

  private recordOf(id: string): OperationRecord {
    const record = this.actions.operationRecord(id);
    if (record === undefined) throw new QuorateError('not-found', `there is no operation ${id}`);
    return record;
  }

  /** Writes the record; returns false if another writer has changed it meanwhile. */
  private async replaced(record: OperationRecord): Promise<boolean> {
    try {
      await this.actions.putOperation(record);
      return true;
    } catch (error) {
      if (toQuorateError(error).code === 'version-mismatch') return false;
      throw error;
    }
  }

  private async drive(signal: AbortSignal): Promise<void> {
    try {
      while (!signal.aborted && this.actions.leadership().leading) {
        await this.settle(signal);
        if (signal.aborted) return;
        const record = this.actions.operationRecords().find(({ operation }) => isUnderWay(operation));
        if (record === undefined) return;
        await this.carryOn(record, signal);
        if (!signal.aborted) await this.actions.sleep(resumePauseMs, signal);
      }
    } finally {
      this.actions.tellUnknown(null);
    }
  }

  /**
   * Waits until the whole log is applied, because it may contain operation records that were proposed by an earlier
   * leader, or by an earlier run on this controller.
   */
  private async settle(signal: AbortSignal): Promise<void> {
    const goal = this.actions.log().lastIndex;
    while (!signal.aborted && this.actions.log().applied < goal && this.actions.leadership().leading) {
      await this.actions.sleep(pollIntervalMs, signal);
    }
  }

  private async carryOn(record: OperationRecord, signal: AbortSignal): Promise<void> {
    const workflow = this.workflowOf(record.operation);
    if (workflow === undefined) return handOn(this.actions, this.self, record.operation, signal);
    this.actions.tellUnknown(null);
    this.run = new Run(this.actions, this.self, workflow, record, signal);
    try {
      await this.run.finish();
    } finally {
      this.run = undefined;
    }
  }

  /** The workflow of an operation; undefined if only a newer version knows it. */
  private workflowOf(operation: Operation): Workflow | undefined {
    const { workflow: name } = operation.parameters;
    const workflow = Object.hasOwn(this.known, name) ? this.known[name] : undefined;
    return workflow !== undefined && isKnown(workflow, operation) ? workflow : undefined;
  }
}

/** Checks about the cluster as a whole, which are repeated when an operation is resumed. */
const generalChecks: ReadonlySet<Check> = new Set([
  cluster.leaderCommittedInTerm,
  cluster.quorumHealthy,
  ...cluster.nothingInProgress,
]);

/**
 * Returns the existing operation for a repeated request.
 * @throws QuorateError `invalid-request` if another request has used the id
 */
function repeated(operation: Operation, given: WorkflowParameters): Operation {
  if (isRetryOf(operation.parameters, given)) return operation;
  throw new QuorateError(
    'invalid-request',
    `the request id ${operation.id} was used before, for another operation (${operation.parameters.workflow})`,
  );
}
