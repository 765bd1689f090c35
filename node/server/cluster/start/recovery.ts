/**
 * Recovery after a permanent loss of quorum. It runs on the survivor that the operator has chosen, which continues
 * alone on a new timeline. The survivor checks the other controllers' statuses itself, and refuses if there is a leader
 * or a quorum, or if a reachable controller has a more up-to-date log. A removed controller recovers only if the
 * operator confirms knowing that it was removed.
 *
 * Two operators may choose two survivors at the same time. Each survivor therefore first asks all reachable controllers
 * for a promise. A controller refuses if it has promised another survivor, or wants to recover itself. Two survivors
 * that cannot reach each other begin two timelines with the same epoch, and any controller that sees both raises an
 * alarm (`node/server/cluster/watch/timelines.ts`).
 *
 * The intention to recover is not persisted. Nothing changes before the storage commits, and afterwards the recovery is
 * complete. If a later start acted on a persisted intention, it could destroy a quorum that has come back in the
 * meantime.
 */

import { recoveryRefusal, viewOfRecovery } from '../../../../messaging/rules/operations/recovery.js';
import { asLasting, isRetryable, QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import type { ApiResult } from '../../../../messaging/wire/schemas/api.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { createTimelineUnasked } from '../../../member/start/timeline.js';
import type { Begun, DirectoryStorage, RecoverRequest } from '../../../storage/index.js';
import type { Requester } from '../../../workflows/engine/control.js';
import type { Context } from '../../context/index.js';
import { recoveryRecord } from './recovery-record.js';

export interface RecoveryDeps {
  readonly report: { status(): NodeStatus };
  /** Stops all components that serve requests or write. */
  readonly pause: () => void;
  /** Starts serving as a member again, with the current contents of the storage. */
  readonly resume: (outcome: 'recovered' | 'as-before') => void;
  /** Generates timeline ids. Default: `randomUUID`. */
  readonly newId?: () => string;
}

/** Lifetime of a promise. It is long enough to recover a model with a million entities. */
const claimMs = 120_000;
const claimTimeoutMs = 2_000;
/** A controller that is about to recover alone listens this long for others. */
const listenMs = 1_000;

export class Recovery {
  readonly #context: Context;
  readonly #deps: RecoveryDeps;
  /** The survivor that this controller has promised to support (possibly itself), and when the promise expires. */
  #claim: { readonly by: string; readonly untilMs: number } | undefined;

  constructor(context: Context, deps: RecoveryDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  /** Gives the promise to the survivor `by`. @throws QuorateError `quorum-present`, `recovery-running` */
  promise(by: string): void {
    const leader = this.#deps.report.status().raft?.leader ?? null;
    if (leader !== null) throw new QuorateError('quorum-present', `${leader} leads the cluster`);
    this.#take(by);
  }

  /**
   * Runs the recovery. `by` is the user who requested it, for the operation record. The simulator omits `by`, and then
   * no record is written.
   */
  async begin(
    {
      leaveBehind,
      fromRemoved = false,
    }: Pick<RecoverRequest, 'fromRemoved'> & { readonly leaveBehind: readonly string[] },
    by?: Requester & { readonly id: string },
  ): Promise<ApiResult<'recovery.begin'>> {
    const { nodeId, events, clock } = this.#context;
    const startedAt = clock.now();
    this.#take(nodeId);
    try {
      const { view, timelines } = await this.#judge(leaveBehind, fromRemoved);
      const others = view.survivors.flatMap(({ node, outOfService }) => (node === nodeId || outOfService ? [] : node));
      await this.#askForPromises(others);
      // A leader may have been elected meanwhile.
      if (this.#deps.report.status().raft?.leader != null) throw new QuorateError('quorum-present');
      const timeline = createTimelineUnasked(timelines, this.#deps.newId);
      const record =
        by === undefined
          ? undefined
          : (begun: Begun) =>
              recoveryRecord({
                begun,
                by,
                nodeId,
                view,
                leaveBehind,
                promised: others,
                startedAt,
                now: clock.now(),
              });
      const request = { timeline, leftBehind: [...leaveBehind, ...others], fromRemoved, record };
      const { meta, lastIndex, uncommittedKept, backup } = await this.#recover(request);
      const removed = [...meta.configuration.removed];
      events.cluster('cluster.recovered', {
        position: meta.position,
        peers: removed.map((id) => ({ id })),
        message: `${nodeId} continues alone, on a timeline of epoch ${timeline.epoch}; ${removed.join(', ')} cannot rejoin without a reset`,
      });
      return { position: meta.position, lastIndex, uncommittedKept, removed, backup };
    } finally {
      if (this.#claim?.by === nodeId) this.#claim = undefined;
    }
  }

  #take(by: string): void {
    const { clock, nodeId } = this.#context;
    const held = this.#claim;
    const leftSeconds = Math.ceil(((held?.untilMs ?? 0) - clock.monotonicMs()) / 1_000);
    if (held !== undefined && held.by !== by && leftSeconds > 0) {
      // The promise stays in effect even if that recovery was refused, so tell the operator when it expires.
      const promise = `${nodeId} has already agreed to the recovery of ${held.by}`;
      throw new QuorateError('recovery-running', `${promise}, and refuses any other for ${leftSeconds} s`);
    }
    if (held?.by === nodeId && by === nodeId) throw new QuorateError('recovery-running');
    this.#claim = { by, untilMs: clock.monotonicMs() + claimMs };
  }

  async #judge(leaveBehind: readonly string[], fromRemoved: boolean) {
    const { nodeId, client } = this.#context;
    const { report } = this.#deps;
    const own = report.status();
    const heard = [...(await client.collectStatus(listenMs)).filter((each) => each.node !== nodeId), report.status()];
    const view = viewOfRecovery(heard, own.clusterId ?? '');
    const self = view.survivors.find(({ node }) => node === nodeId);
    if (own.state === 'removed' && (self === undefined || !fromRemoved)) throw new QuorateError('removed');
    if (self === undefined)
      throw new QuorateError('not-a-member', `${nodeId} is ${own.state}: it has no log to recover`);
    if (view.obstacle !== null) throw new QuorateError(view.obstacle.code, view.obstacle.message);
    const refusal = recoveryRefusal(view, self, leaveBehind);
    if (refusal !== null) throw refusal;
    const timelines = heard
      .filter((each) => each.clusterId === own.clusterId)
      .flatMap((each) => [each.position?.timeline ?? null, each.logTimeline])
      .filter((each) => each !== null);
    return { view, timelines };
  }

  async #askForPromises(others: readonly string[]): Promise<void> {
    const { transport } = this.#context;
    await Promise.all(
      others.map((node) =>
        transport.request(node, 'recovery.claim', new Uint8Array(), claimTimeoutMs).catch((error: unknown) => {
          const { code, message } = toQuorateError(error);
          if (code === 'quorum-present' || code === 'recovery-running') throw error;
          throw new QuorateError(
            'recovery-running',
            `${node} is reachable, but did not agree to the recovery: ${message}`,
          );
        }),
      ),
    );
  }

  async #recover(
    request: Pick<RecoverRequest, 'timeline' | 'leftBehind' | 'fromRemoved' | 'record'>,
  ): ReturnType<DirectoryStorage['recover']> {
    const { timeline, leftBehind } = request;
    const { nodeId, cluster, storage, log, clock, onFatal } = this.#context;
    const { pause, resume } = this.#deps;
    log.warn('recovery-begun', 'the quorum is permanently lost: continuing as the only voter', {
      epoch: timeline.epoch,
      leftBehind,
    });
    let committed = false;
    pause();
    try {
      const recovered = await storage.recover({
        clusterName: cluster,
        nodeId,
        ...request,
        now: clock.now(),
        onStep: (step) => {
          log.info('recovering', { step });
          committed ||= step === 'commit';
        },
      });
      resume('recovered');
      return recovered;
    } catch (error) {
      // After the commit, only reopening the storage at the next start can finish the recovery.
      if (committed) onFatal(error);
      else resume('as-before');
      const outcome = committed ? 'the recovery was interrupted' : 'the recovery failed; nothing was changed';
      const { code, message } = toQuorateError(error);
      log.error('recovery-failed', outcome, { error: message });
      if (!isRetryable(error)) throw error;
      // Mark the error as lasting. Otherwise, the client would retry silently, although only an operator can remove the cause.
      const cure =
        code === 'storage-full' ? `Free space on the data disk of ${nodeId}` : `Remove that cause on ${nodeId}`;
      const remedy = committed
        ? `${cure}, and restart it, which completes the recovery.`
        : `${cure}, and then repeat the command.`;
      throw asLasting(QuorateError.fromWire({ code, message: `${outcome}: ${message}`, remedy }));
    }
  }
}
