/**
 * One run of an operation on one leader: from the first unfinished step to the end, or until this controller may no longer
 * run it. The record holds all state that must survive, and is replicated before and after every step, so the next leader
 * needs nothing else.
 */

import { attemptOf } from '../../../messaging/rules/operations/attempts.js';
import { undoneDetail } from '../../../messaging/rules/operations/undone-step.js';
import { withOperationId } from '../../../messaging/rules/remedy-placeholders.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { isAsked, type Operation } from '../../../messaging/wire/schemas/operations.js';
import type { OperationRecord } from '../../model/index.js';
import type { Actions } from '../actions.js';
import { type RecheckName, rechecks, rechecksInPause } from '../checks/rechecks.js';
import {
  Cancelled,
  progressIntervalMs,
  type Step,
  type Verification,
  type Work,
  type Workflow,
} from '../definition.js';
import { type Facts, withAnswersOnly } from '../facts.js';
import { failed, isPassing, memberProgress, waitUntil } from '../steps/waits.js';
import { evaluate } from './plan.js';
import { finished, type Phase, stepOf, stepsOf, withStep } from './record.js';

/**
 * Ends a run because this controller may no longer run the operation: it lost leadership, was told to stop, or another run
 * wrote the record.
 */
class OwnershipLost extends Error {
  override readonly name = 'OwnershipLost';
}

/** Delay before retrying a failed write of the record. Retries continue as long as this controller is the leader. */
export const putRetryMs = 100;
/** A recheck waits this long, plus an election timeout, for a voter. It covers two syncs of the slowest supported disk. */
const answerMaxMs = 5_000;

export class Run {
  readonly id: string;
  private readonly target: string;
  private readonly work: Work;
  private operation: Operation;
  private revision: number;
  private writtenAt = Number.NEGATIVE_INFINITY;
  /** The `updatedAt` values of all writes with an unknown outcome since the last successful write. */
  private readonly unsure = new Set<number>();
  /** The `updatedAt` of the last write attempt. Each attempt uses a higher value, which identifies it. */
  private stampedAt: number;
  /** Whether a cancellation may interrupt the present step. */
  private cancellable = false;
  private readonly actions: Actions;
  private readonly self: string;
  private readonly workflow: Workflow;
  private readonly signal: AbortSignal;

  constructor(actions: Actions, self: string, workflow: Workflow, record: OperationRecord, signal: AbortSignal) {
    this.actions = actions;
    this.self = self;
    this.workflow = workflow;
    this.signal = signal;
    this.operation = record.operation;
    this.revision = record.revision;
    this.stampedAt = record.operation.updatedAt;
    this.id = record.operation.id;
    this.target = workflow.controller(record.operation.parameters) ?? '';
    this.work = {
      actions,
      target: this.target,
      parameters: record.operation.parameters,
      operation: {
        id: record.operation.id,
        startedAt: record.operation.startedAt,
        attempt: attemptOf(record.operation),
      },
      checkpoint: () => this.checkpoint(),
      say: (detail) => this.say(detail),
      recheck: (name) => this.recheck(name),
      pause: (durationMs) => actions.sleep(durationMs, signal),
    };
  }

  /** Resolves when the record has the final result, or this run has stopped. */
  async finish(): Promise<void> {
    try {
      if (this.operation.runner !== this.self) await this.write({ ...this.operation, runner: this.self });
      if (this.operation.state === 'running') await this.forward();
      if (this.operation.state === 'rolling-back') await this.back();
    } catch (error) {
      if (!(error instanceof OwnershipLost)) throw error;
    }
  }

  private steps(): readonly Step[] {
    return stepsOf(this.workflow, this.operation.parameters);
  }

  private async forward(): Promise<void> {
    try {
      for (const step of this.steps()) await this.perform('steps', step, step.noReturn === undefined);
      // Report success only after each effect has been verified.
      for (const verification of this.workflow.verifications) await this.perform('verifications', verification, false);
      await this.write(finished(this.operation, 'done', this.actions.now()));
    } catch (error) {
      if (error instanceof OwnershipLost) throw error;
      const failure = error instanceof Cancelled ? null : withOperationId(this.id, toQuorateError(error));
      await this.write({ ...this.operation, state: 'rolling-back', error: failure });
    }
  }

  private async perform(phase: Phase, one: Step | Verification, cancellable: boolean): Promise<void> {
    const before = stepOf(this.operation, phase, one.name);
    if (before === undefined || before.state === 'done') return;
    // A cancellation that is accepted before this step begins takes effect. The log decides the order: the step and the
    // cancellation both write a successor of the same record, and only the first of them is accepted.
    this.cancellable = before.state === 'pending' || cancellable;
    this.checkpoint();
    this.cancellable = cancellable;
    const startedAt = before.startedAt ?? this.actions.now();
    await this.write(withStep(this.operation, phase, one.name, { state: 'running', startedAt, detail: '' }));
    try {
      const detail = await this.guard(one.run(this.work));
      await this.write(
        withStep(this.operation, phase, one.name, { state: 'done', detail, finishedAt: this.actions.now() }),
      );
    } catch (error) {
      if (error instanceof OwnershipLost) throw error;
      const detail = error instanceof Cancelled ? 'cancelled' : toQuorateError(error).message;
      // Update only the local copy. The caller writes it together with the change to `rolling-back`.
      this.operation = withStep(this.operation, phase, one.name, {
        state: 'failed',
        detail,
        finishedAt: this.actions.now(),
      });
      throw error;
    }
  }

  /** Undoes the steps in reverse order. Each step checks for itself whether there is anything to undo. */
  private async back(): Promise<void> {
    this.cancellable = false;
    try {
      for (const step of this.steps().toReversed()) await this.undo(step);
      await this.write(
        finished(this.operation, this.operation.error === null ? 'cancelled' : 'failed', this.actions.now()),
      );
    } catch (error) {
      if (error instanceof OwnershipLost) throw error;
      const { message, remedy } = toQuorateError(error);
      const because = this.operation.error?.message ?? 'it was cancelled';
      const failure = new QuorateError(
        'operation-failed',
        `${because}; the finished steps could not be undone: ${message}`,
        // `takenBack: false` tells a later resume that the operation was not completely undone.
        { remedy, details: { takenBack: false } },
      );
      await this.write(finished(this.operation, 'failed', this.actions.now(), withOperationId(this.id, failure)));
    }
  }

  private async undo(step: Step): Promise<void> {
    const state = stepOf(this.operation, 'steps', step.name)?.state;
    if (state === undefined || state === 'pending' || state === 'skipped') return;
    // A cancelled step without an effect to undo is still marked as ended.
    if (step.undo === undefined && state !== 'running') return;
    const detail = step.undo === undefined ? 'cancelled' : undoneDetail(await this.guard(step.undo(this.work)));
    // A failed step keeps the reason of its failure.
    if (state !== 'failed')
      await this.write(withStep(this.operation, 'steps', step.name, { state: 'skipped', detail }));
  }

  private checkpoint(): void {
    if (this.signal.aborted || !this.actions.leadership().leading) throw new OwnershipLost();
    if (!this.cancellable) return;
    if (this.operation.cancellation !== undefined) throw new Cancelled();
    // A cancellation was written into the stored record. End this run, so that the next one starts from that record.
    if (this.actions.operationRecord(this.id)?.operation.cancellation !== undefined) throw new OwnershipLost();
  }

  /** Awaits a step. If it fails after leadership was lost, the run ends, and the step is not recorded as failed. */
  private async guard<Result>(work: Promise<Result>): Promise<Result> {
    try {
      return await work;
    } catch (error) {
      if (this.signal.aborted || !this.actions.leadership().leading) throw new OwnershipLost();
      throw error;
    }
  }

  private async recheck(name: RecheckName): Promise<void> {
    const { parameters } = this.operation;
    if (!isAsked(parameters)) throw new TypeError(`${parameters.workflow} has no checks that a leader runs`);
    const facts = await this.actions.gather(parameters, 'quick');
    this.checkpoint();
    const failureIn = (known: Facts) =>
      rechecks[name].map((check) => evaluate(check, known, parameters)).find(({ outcome }) => outcome === 'fail');
    let failure = failureIn(facts);
    if (failure === undefined && !rechecksInPause.includes(name))
      failure = failureIn(await this.awaitAnswers(facts, (known) => failureIn(known) === undefined));
    if (failure !== undefined)
      throw failed(`the check ${failure.check} fails now: ${failure.sentence}`, failure.remedy);
  }

  /**
   * A member that was heard recently may have died since. So this appends an entry, and returns facts in which only the
   * members that stored it are healthy. It waits only until those suffice.
   */
  private async awaitAnswers(facts: Facts, suffice: (known: Facts) => boolean): Promise<Facts> {
    await this.write(this.operation);
    const { lastIndex } = this.actions.log();
    const members = facts.progress.map(({ id }) => id);
    const stored = memberProgress(this.work, members);
    const known = () =>
      withAnswersOnly(facts, (id) => {
        const progress = this.actions.progress(id);
        return progress?.active === true && progress.match >= lastIndex;
      });
    await waitUntil(this.work, {
      forMs: answerMaxMs + facts.leader.electionTimeoutMs,
      progress: () => ({ ...stored(), isWorking: false }),
      until: () => suffice(known()) || 'waiting for the voters to answer',
      otherwise: 'continue',
    });
    return known();
  }

  // ------------------------------------------------------------------------------------------------------ the record

  private async say(detail: string): Promise<void> {
    const phase = this.operation.verifications.some(({ state }) => state === 'running') ? 'verifications' : 'steps';
    const running = this.operation[phase].find(({ state }) => state === 'running');
    if (running === undefined || running.detail === detail) return;
    const now = this.actions.now();
    if (now - this.writtenAt < progressIntervalMs(now - (running.startedAt ?? now))) return;
    await this.attempt(withStep(this.operation, phase, running.step, { detail }));
  }

  /** Writes the record, and retries until the write succeeds or this controller may no longer write it. */
  private async write(next: Operation): Promise<void> {
    while (!(await this.attempt(next))) await this.actions.sleep(putRetryMs, this.signal);
  }

  /**
   * Makes one attempt to write the record. Returns false if the write was refused temporarily, or if its outcome is
   * unknown. The revision prevents this run from overwriting the record of another run. An earlier write of this run
   * whose outcome was unknown is recognised by its timestamp.
   */
  private async attempt(next: Operation): Promise<boolean> {
    if (this.signal.aborted || !this.actions.leadership().leading) throw new OwnershipLost();
    this.stampedAt = Math.max(this.actions.now(), this.stampedAt + 1);
    const operation = { ...next, updatedAt: this.stampedAt };
    try {
      this.revision = await this.actions.putOperation({ revision: this.revision, operation });
    } catch (error) {
      if (toQuorateError(error).code === 'version-mismatch') {
        this.recognise();
        return false;
      }
      if (!isPassing(error)) this.actions.reportError(error, this.id);
      this.unsure.add(operation.updatedAt);
      return false;
    }
    this.operation = operation;
    this.unsure.clear();
    this.writtenAt = this.actions.now();
    return true;
  }

  private recognise(): void {
    const stored = this.actions.operationRecord(this.id);
    const ours = stored?.operation.runner === this.self && this.unsure.has(stored.operation.updatedAt);
    if (stored === undefined || !ours) throw new OwnershipLost();
    this.revision = stored.revision;
    this.unsure.clear();
  }
}
