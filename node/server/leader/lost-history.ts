/**
 * Uses the routers to detect that a cluster has lost part of its history. If all controllers were restarted from older
 * copies, the cluster reuses indexes, and a router with a higher index ignores new changes as old ones. The leader then
 * commits one entry that begins a new timeline, with an epoch above all known ones. Every router reloads the whole
 * model, including routers that are currently away. The journal is kept.
 *
 * A single router may be faulty, so its report alone is never enough: see {@link witnessesOfLoss}. No timeline begins
 * while another cluster with this name is present, or within a day of the last one.
 */
import { comparable, formatPosition, type Position } from '../../../messaging/position.js';
import type { RouterView } from '../../../messaging/schemas/router.js';
import { readBarrier } from '../../member/callers/requests.js';
import type { Replica } from '../../member/replica.js';
import { createTimeline } from '../../member/start/timeline.js';
import { encodeCommand, isGateRaised } from '../../model/index.js';
import type { Context } from '../context/index.js';
import {
  type Claim,
  isBeyond,
  type Objection,
  RouterArrival,
  type RouterModelReader,
  type RouterService,
  readerOf,
} from '../routers/index.js';
import type { StatusBoard } from '../watch/status-board.js';
import { DivergedRouters, routersInWords } from './diverged-routers.js';

export interface LostHistoryParts {
  readonly replica: Replica;
  readonly board: Pick<StatusBoard, 'get'>;
  /**
   * A getter, because the router service depends on this class for verdicts on routers' contents and is constructed
   * later.
   */
  readonly routers: () => RouterService | undefined;
  /** Whether another cluster with this name is present, or an operation is running that may begin a timeline itself. */
  readonly mustWait: () => boolean;
}

type Witness = Pick<Claim, 'id' | 'position'>;

const lookEveryMs = 500;
/** Delay before the first decision, so that there is time to hear from other controllers and their routers. */
const firstLookMs = 5_000;
/**
 * Delay before the first reload. A reload destroys the evidence on a router, so all routers first get two heartbeat
 * intervals to report and be compared.
 */
const firstReloadMs = 12_000;
/**
 * After a timeline has begun because of a lost history, the alarm stays raised for this long, and no other such
 * timeline begins.
 */
const lossRememberedMs = 24 * 3_600_000;
/** Interval for comparing the contents of routers that are new or differed. */
const compareEveryMs = 60_000;
/** Verified routers are compared again after this time. It is long because each comparison copies the model. */
const verdictLastsMs = 600_000;
const compareForMs = 10_000;
const alarm = 'history-lost';

export class LostHistory {
  readonly #context: Context;
  readonly #parts: LostHistoryParts;
  readonly #reader: RouterModelReader;
  readonly #arrival: RouterArrival;
  readonly #diverged: DivergedRouters;
  #stopLooking: (() => void) | undefined;
  #startedAtMs = 0;
  #comparedAtMs = 0;
  #expiredAtMs = 0;
  #comparedTimeline: string | undefined;
  #isReloading = false;
  #looking = false;

  constructor(context: Context, parts: LostHistoryParts) {
    this.#context = context;
    this.#parts = parts;
    const { storage, clock } = context;
    const { routers } = parts;
    this.#reader = readerOf(storage.model);
    this.#arrival = new RouterArrival({ routers, reader: this.#reader, now: () => clock.monotonicMs() });
    this.#diverged = new DivergedRouters(context, parts);
  }

  /** Starts the periodic checks. Call this when this controller becomes the leader. */
  start(): void {
    this.stop();
    this.#startedAtMs = this.#context.clock.monotonicMs();
    this.#comparedAtMs = this.#expiredAtMs = this.#startedAtMs;
    this.#stopLooking = this.#context.clock.every(lookEveryMs, () => void this.look());
  }

  stop(): void {
    this.#stopLooking?.();
    this.#stopLooking = undefined;
    this.#arrival.end();
    this.#diverged.stop();
    this.#context.alarms.clear(alarm);
  }

  /**
   * Returns why a router is not in sync regardless of its position, or undefined if there is no such reason. This also
   * works while no new timeline may begin.
   */
  contentsOf({ id, position, isInherited }: Claim): RouterView['contents'] {
    const held = this.#reader.position();
    if (held === null) return undefined;
    if (isBeyond(position, held)) return 'differs';
    if (!comparable(position, held)) return undefined;
    const verdict = this.#arrival.verdictOf(id, position.timeline.id);
    if (verdict === 'differs') return verdict;
    return verdict === 'open' && isInherited ? 'checking' : undefined;
  }

  async look(): Promise<void> {
    const { clock } = this.#context;
    const { mustWait, replica } = this.#parts;
    // This comes first, so that a check that is beginning a timeline raises the alarm itself, together with its event.
    if (this.#looking) return;
    this.#reportLoss();
    const now = clock.monotonicMs();
    const hasListened = now - this.#startedAtMs >= firstLookMs;
    this.#looking = true;
    try {
      const isDue = hasListened && !mustWait() && (this.#isReloading || this.#isComparisonDue(now));
      if (isDue || this.#claims().some((claim) => this.#isChecked(claim))) await this.#compare();
      else this.#arrival.end();
      if (!hasListened) return;
      const isAnyDiverged = this.#objections().length > 0 || this.#differing().length > 0;
      // Confirm leadership first. A deposed leader may itself be behind the routers without knowing it.
      if (isAnyDiverged) await readBarrier(replica);
      if (this.#stopLooking === undefined) return;
      if (isAnyDiverged) await this.#decide(now);
      else {
        this.#diverged.stop();
        this.#isReloading = false;
      }
    } catch {
      // Nothing can be decided without a quorum. The next check tries again.
    } finally {
      this.#looking = false;
    }
  }

  async #decide(now: number): Promise<void> {
    const { model } = this.#context.storage;
    const { mustWait } = this.#parts;
    const meta = model.meta();
    if (meta === undefined) return;
    const [objections, differing] = [this.#objections(), this.#differing()];
    if (mustWait()) return this.#diverged.report(objections);
    const { voters } = meta.configuration;
    const isCopied = voters.filter((node) => this.#isCopy(node)).length * 2 > voters.length;
    // Two kinds of routers do not count as evidence of a lost history. A router that once matched this timeline has
    // become faulty since. For a router that is being reloaded, the verdict is about contents that it may no longer
    // have.
    const unverified = differing.filter(
      ({ id }) => !this.#arrival.wasVerified(id) && !this.#diverged.isReloading(id, now),
    );
    const witnesses = witnessesOfLoss({ clusterId: meta.clusterId, isCopied, objections, differing: unverified });
    const mayBegin = this.#recentLoss() === undefined && isGateRaised(model, 'lasting-journal');
    if (witnesses.length > 0 && mayBegin) return this.#begin(witnesses);
    this.#diverged.report(objections);
    if (now - this.#startedAtMs < firstReloadMs) return;
    const ids = differing.map(({ id }) => id);
    this.#isReloading = this.#diverged.reload(ids, now);
  }

  /** Whether a controller reports that, during the current timeline, its data directory was detected to be a copy. */
  #isCopy(node: string): boolean {
    const status = this.#parts.board.get(node)?.status;
    return status?.copied === true && status.position?.timeline.id === this.#context.state.timeline()?.id;
  }

  #isChecked(claim: Claim): boolean {
    return claim.isInherited && this.contentsOf(claim) === 'checking';
  }

  #claims(): readonly Claim[] {
    return [...(this.#parts.routers()?.positions() ?? [])];
  }

  #objections(): readonly Objection[] {
    return this.#parts.routers()?.objections() ?? [];
  }

  /** Returns the routers whose entities differ from those that the model had at their position. */
  #differing(): readonly Claim[] {
    if (!this.#arrival.anyDiffers) return [];
    const held = this.#reader.position();
    return this.#claims().filter(
      (claim) => held !== null && !isBeyond(claim.position, held) && this.contentsOf(claim) === 'differs',
    );
  }

  #isComparisonDue(now: number): boolean {
    // Compare immediately after a change of timeline, because a router carries any error in its model over to the new
    // one.
    const timeline = this.#reader.position()?.timeline.id;
    if (now - this.#comparedAtMs >= compareEveryMs || timeline !== this.#comparedTimeline) this.#beginComparison(now);
    this.#comparedTimeline = timeline;
    if (now - this.#comparedAtMs > compareForMs) return false;
    return this.#claims().some(({ id, position }) => this.#arrival.needsComparison(id, position.timeline.id));
  }

  #beginComparison(now: number): void {
    this.#comparedAtMs = now;
    if (now - this.#expiredAtMs < verdictLastsMs) return;
    this.#expiredAtMs = now;
    this.#arrival.expireVerdicts();
  }

  async #compare(): Promise<void> {
    const { waitingFor } = await this.#arrival.look([]);
    if (waitingFor.length === 0) this.#arrival.end();
  }

  async #begin(witnesses: readonly Witness[]): Promise<void> {
    const { clock } = this.#context;
    const { replica } = this.#parts;
    const held = this.#reader.position();
    if (held === null) return;
    const timeline = createTimeline([held.timeline, ...witnesses.map(({ position }) => position.timeline)]);
    const message = lossInWords(witnesses, held, timeline.epoch);
    const command = encodeCommand({ type: 'timeline.continue', timeline, lostHistory: { at: clock.now(), message } });
    const hasBegun = await new Promise<boolean>((resolve) =>
      replica.propose(command, (result) => resolve(result.ok && result.entry.outcome.type === 'timeline')),
    );
    if (hasBegun) this.#reportLoss(witnesses);
  }

  /**
   * Returns the message about a recent loss of history, if there was one. The record of the loss is replicated, and
   * lasts until its timeline ends. A record whose time is far in the future is ignored.
   */
  #recentLoss(): string | undefined {
    const loss = this.#context.storage.model.meta()?.lostHistory;
    const isRecent = loss !== undefined && Math.abs(this.#context.clock.now() - loss.at) < lossRememberedMs;
    return isRecent ? loss.message : undefined;
  }

  /** `witnesses` is given only when the timeline has just begun, so that later leaders do not repeat the event. */
  #reportLoss(witnesses?: readonly Witness[]): void {
    const { alarms } = this.#context;
    const message = this.#recentLoss();
    if (message === undefined) return alarms.clear(alarm);
    alarms.raise(alarm, {
      code: 'history-lost',
      severity: 'warning',
      message,
      remedy:
        'No action is needed on the routers. If data is missing in the cluster, make those changes again, or restore a backup that contains them. A restore discards all changes made since that backup, so check it first: `quorate restore FILE --dry-run`.',
      summary: 'routers had changes that this cluster does not have; a new timeline began',
      fields: {
        found: message,
        routers: witnesses?.slice(0, 10).map(({ id }) => id),
        epoch: this.#reader.position()?.timeline.epoch,
      },
      // Readers of events treat this like a restore, after which earlier positions no longer apply.
      event: witnesses && { type: 'model.restored' },
    });
  }
}

/**
 * Returns the routers that prove that the cluster was rolled back, or none if the evidence is too weak. Sufficient
 * evidence is two routers that have lost changes of the current timeline, or one router if a majority of the voters run
 * on copied directories (`isCopied`). A router on a later timeline counts only in the second case, because its timeline
 * may belong to a recovered survivor that is merely silent.
 */
export function witnessesOfLoss(evidence: {
  readonly clusterId: string;
  readonly isCopied: boolean;
  readonly objections: readonly Objection[];
  readonly differing: readonly Claim[];
}): readonly Witness[] {
  const { clusterId, isCopied, objections, differing } = evidence;
  const ofTimeline = [
    ...objections.filter(({ reason }) => reason === 'ahead'),
    ...differing.filter(({ isInherited }) => isInherited),
  ];
  if (!isCopied) return ofTimeline.length >= 2 ? ofTimeline : [];
  return [
    ...ofTimeline,
    ...objections.filter((each) => each.reason === 'other-timeline' && each.clusterId === clusterId),
  ];
}

function lossInWords(witnesses: readonly Witness[], held: Position, epoch: number): string {
  const routers = routersInWords(witnesses.map(({ id }) => id));
  const claimed = formatPosition(witnesses[0]?.position ?? held);
  return `${routers} held changes up to ${claimed} that this cluster, which stood at ${formatPosition(held)}, does not have: it was started from older copies. A new timeline began (epoch ${epoch}), and all routers reload the model`;
}
