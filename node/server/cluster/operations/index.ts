/** Operations on this controller: connects the workflow engine to a running member. */

import {
  awaitedRestart,
  mayShareRestart,
  membersChangedBy,
} from '../../../../messaging/rules/health/advise/operator-wait.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import type {
  ConfirmedPlan,
  KeyReport,
  Operation,
  OperationPlan,
  WorkflowParameters,
} from '../../../../messaging/wire/schemas/operations.js';
import type { ReservationState } from '../../../../messaging/wire/schemas/reservation.js';
import { type RequestContext, readBarrier } from '../../../member/callers/requests.js';
import type { AppliedEntry } from '../../../member/replica.js';
import { isUnderWay } from '../../../model/index.js';
import { checkFailed } from '../../../workflows/engine/plan.js';
import { OperationEngine, type ResumePlan, workflowOf } from '../../../workflows/index.js';
import type { Context } from '../../context/index.js';
import { createActions } from './actions.js';
import type { OperationDeps } from './sources.js';

/** A refusal is published again only if it has not occurred for this long. */
const sameRefusalMs = 60_000;

export class OperationService {
  readonly #context: Context;
  readonly #deps: OperationDeps;
  readonly #engine: OperationEngine;
  /** The most recent refusal, and when it last occurred. */
  #refusal = { message: '', atMs: 0 };
  #cancelResume: (() => void) | undefined;
  /**
   * The latest report from the command that revokes a key or holds a reservation. It is not replicated, because the
   * command keeps resending it.
   */
  #keyReport: { readonly id: string; readonly report: KeyReport; readonly atMs: number } | undefined;

  constructor(context: Context, deps: OperationDeps) {
    this.#context = context;
    this.#deps = deps;
    const actions = createActions({ ...context, ...deps }, (id) => {
      const held = this.#keyReport;
      return held?.id === id ? { report: held.report, ageMs: context.clock.monotonicMs() - held.atMs } : undefined;
    });
    this.#engine = new OperationEngine(actions, context.nodeId);
  }

  /** Id of the operation that runs here. */
  running(): string | null {
    return this.#engine.running();
  }

  /** The controllers that the running operation removes, replaces or adds. */
  changedMembers(): string[] | undefined {
    const id = this.running();
    const operation = id === null ? undefined : this.#context.storage.model.record('operation', id)?.operation;
    return operation && membersChangedBy(operation.parameters);
  }

  /**
   * Returns the plan for an operation, and publishes a refusal if its checks fail. The refusal is published here
   * because clients request a plan first, and do not start an operation whose checks fail.
   */
  async plan(parameters: WorkflowParameters, { from }: RequestContext): Promise<OperationPlan> {
    this.#checkMode(parameters);
    await readBarrier(this.#deps.replica);
    const plan = await this.#engine.plan(parameters);
    if (!plan.mayRun) this.#tellRefusal(parameters, from, checkFailed(plan));
    return plan;
  }

  /** Starts an operation. A retry with the same request id returns the operation that the first request started. */
  async start(
    { confirmed, ...parameters }: WorkflowParameters & { readonly confirmed?: ConfirmedPlan },
    { requestId, from, origin }: RequestContext,
  ): Promise<Operation> {
    this.#checkMode(parameters);
    await readBarrier(this.#deps.replica);
    try {
      return await this.#engine.start(parameters, { id: requestId, requestedBy: from, origin }, confirmed);
    } catch (error) {
      const refusal = toQuorateError(error);
      if (refusal.code === 'check-failed') this.#tellRefusal(parameters, from, refusal);
      throw error;
    }
  }

  /**
   * Publishes the event `operation.refused`. The operator may repeat the checks every second until they pass, so
   * repeats of the same refusal produce only one event.
   */
  #tellRefusal(parameters: WorkflowParameters, from: string, { message: why }: QuorateError): void {
    const message = `${from} was refused: ${workflowOf(parameters).title(parameters)}: ${why}`;
    const now = this.#context.clock.monotonicMs();
    if (message !== this.#refusal.message || now - this.#refusal.atMs > sameRefusalMs)
      this.#context.events.cluster('operation.refused', { message });
    this.#refusal = { message, atMs: now };
  }

  async cancel(id: string, { from, origin }: RequestContext): Promise<Operation> {
    await readBarrier(this.#deps.replica);
    return this.#engine.cancel(id, { requestedBy: from, origin });
  }

  async planResume(id: string): Promise<ResumePlan> {
    await readBarrier(this.#deps.replica);
    return this.#engine.planResume(id);
  }

  async resume(id: string, { requestId, from, origin }: RequestContext, confirmed?: ConfirmedPlan): Promise<Operation> {
    await readBarrier(this.#deps.replica);
    return this.#engine.resumeOperation(id, { requestId, requestedBy: from, origin }, confirmed);
  }

  /**
   * Stores a report from the command that revokes a key, and returns the current record of the operation.
   * @throws QuorateError `not-found` unless the sender started this operation
   */
  async reportKey(id: string, report: KeyReport, { from }: RequestContext): Promise<Operation> {
    const { storage, clock } = this.#context;
    await readBarrier(this.#deps.replica);
    if (this.#deps.replica.leadership().role !== 'leader') throw new QuorateError('not-leader');
    const operation = storage.model.record('operation', id)?.operation;
    if (operation?.requestedBy !== from) throw new QuorateError('not-found', `${from} has started no operation ${id}`);
    if (isUnderWay(operation)) this.#keyReport = { id, report, atMs: clock.monotonicMs() };
    return operation;
  }

  /** Takes or renews the reservation with which the host of `from` may stop its own controller, and no other. */
  async reserveStop(id: string, from: string): Promise<ReservationState> {
    const { model } = this.#context.storage;
    await readBarrier(this.#deps.replica);
    const running = model.record('operation', this.running() ?? '')?.operation;
    const isShared = running !== undefined && mayShareRestart(running, from);
    const context = { requestId: id, from, origin: null };
    const operation = isShared
      ? running
      : await this.start({ workflow: 'upgrade', node: from, from: null, restartOnly: true }, context);
    await this.reportKey(operation.id, { state: 'working', sentence: '' }, { ...context, from: operation.requestedBy });
    if (!isUnderWay(operation) || operation.cancellation !== undefined) return 'ended';
    if (isShared) return 'shared';
    return awaitedRestart(operation) === from ? 'held' : 'preparing';
  }

  /** @throws QuorateError `not-found` unless `from` holds this reservation */
  async releaseStop(id: string, from: string): Promise<ReservationState> {
    const context = { requestId: id, from, origin: null };
    if (isUnderWay(await this.reportKey(id, { state: 'working', sentence: '' }, context)))
      await this.cancel(id, context);
    return 'ended';
  }

  /** A new leader resumes the operation that the previous leader left. */
  setLeading(leading: boolean): void {
    if (!leading) return this.stop();
    this.#context.signals.off('applied', this.#applied).on('applied', this.#applied);
    this.#engine.resume();
  }

  /**
   * Resumes an operation that is recorded after this leader has checked for one. This happens if a former leader
   * forwards its proposal, or if a proposal is committed after its request has timed out. Without this listener, the
   * operation would never run, and would block all others.
   */
  readonly #applied = (entries: readonly AppliedEntry[]): void => {
    if (this.#engine.running() !== null || !entries.some(({ outcome }) => outcome.type === 'operation')) return;
    // Defer the resume, so that a local request that wrote the record can publish it first.
    this.#cancelResume?.();
    this.#cancelResume = this.#context.clock.after(0, () => this.#engine.resume());
  };

  /** @throws QuorateError `standalone` */
  #checkMode(parameters: WorkflowParameters): void {
    const { worksAlone = false } = workflowOf(parameters);
    if (this.#deps.replica.status() === null && !worksAlone) throw new QuorateError('standalone');
  }

  stop(): void {
    this.#context.signals.off('applied', this.#applied);
    this.#cancelResume?.();
    void this.#engine.stop();
  }
}
