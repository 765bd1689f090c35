/**
 * Finds routers that hold data which the cluster lacks, as after a start from older copies.
 *
 * The mark of a router's last change proves a loss (`node/model/history.ts`). That router keeps its model in a file and
 * reloads, and no other router is affected. A router without a mark is never reloaded. Each finding is recorded in the
 * model, and its alarm stays until it is settled (`node/model/divergences.ts`).
 */

import { boundedCache } from '../../../../messaging/util/caches.js';
import type { HistoryMark } from '../../../../messaging/wire/history-mark.js';
import { comparable } from '../../../../messaging/wire/position.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { areWritesPaused } from '../../../member/callers/pause.js';
import { readBarrier } from '../../../member/callers/requests.js';
import type { Replica } from '../../../member/replica.js';
import {
  type Divergence,
  divergenceKey,
  judgeMark,
  type MarkVerdict,
  openDivergences,
  settled,
} from '../../../model/index.js';
import { divergenceOfFile, recordDivergences } from '../../cluster/operations/divergence-actions.js';
import type { Context } from '../../context/index.js';
import {
  filterRouters,
  isBeyond,
  mayReload,
  type Objection,
  type ReportedModel,
  type RouterModelReader,
  type RouterService,
  readerOf,
} from '../routers/index.js';
import { DivergedRouters } from './diverged-routers.js';
import { RouterContents } from './router-contents.js';

export interface LostHistoryDeps {
  readonly replica: Replica;
  /** A getter, because the router service depends on this class for verdicts, and is constructed later. */
  readonly routers: () => RouterService | undefined;
  /** Whether another cluster with this name is present, or an operation is running that may begin a timeline. */
  readonly mustWait: () => boolean;
  /** Whether findings may be committed now. Routers keep reporting theirs, so none is lost by waiting. */
  readonly mayRecord: () => boolean;
}

const reportedMax = 100_000;
const lookEveryMs = 500;
/** A check reads the record of every router, so a large fleet is checked less often while nothing is amiss. */
const restMsPerRouter = 2;
const restMsMax = 5_000;
/** A new leader first takes this time to hear from other controllers and their routers. */
const firstLookMs = 5_000;

export class LostHistory {
  readonly #context: Context;
  readonly #deps: LostHistoryDeps;
  readonly #reader: RouterModelReader;
  readonly #contents: RouterContents;
  readonly #diverged: DivergedRouters;
  /** The routers that still had changes beyond the model after a read barrier, each with its `generation`. */
  #beyond = new Map<string, number>();
  /** The kept files that were reported in time, by history id and router. A record names only a few routers. */
  readonly #reported = boundedCache<string, true>(reportedMax);
  #stopLooking: (() => void) | undefined;
  #startedAtMs = 0;
  #looking = false;
  #restsUntilMs = 0;

  constructor(context: Context, deps: LostHistoryDeps) {
    this.#context = context;
    this.#deps = deps;
    this.#reader = readerOf(context.storage.model);
    const now = (): number => context.clock.monotonicMs();
    this.#contents = new RouterContents({ routers: deps.routers, reader: this.#reader, now });
    this.#diverged = new DivergedRouters(context, deps);
  }

  /** Starts the periodic checks. Call this when this controller becomes the leader. */
  start(): void {
    const { clock, storage } = this.#context;
    this.stop();
    this.#startedAtMs = clock.monotonicMs();
    this.#contents.start();
    this.#diverged.report(openDivergences(storage.model), []);
    this.#stopLooking = clock.every(lookEveryMs, () => {
      if (clock.monotonicMs() >= this.#restsUntilMs) void this.look();
    });
  }

  stop(): void {
    this.#stopLooking?.();
    this.#stopLooking = undefined;
    this.#beyond.clear();
    this.#contents.stop();
    this.#diverged.stop();
  }

  /** Returns why a router is not in sync regardless of its position, or undefined if there is no such reason. */
  contentsOf(claim: ReportedModel): RouterView['contents'] {
    if (this.#beyond.get(claim.id) === claim.generation && this.#isBeyond(claim)) return 'differs';
    return this.#judge(claim.history) === 'lost' ? 'checking' : this.#contents.of(claim);
  }

  async look(): Promise<void> {
    const routers = this.#deps.routers();
    if (this.#looking || routers === undefined) return;
    this.#looking = true;
    try {
      await this.#look(routers);
    } catch {
      // Nothing can be decided without a quorum. The next check tries again.
    } finally {
      this.#looking = false;
    }
  }

  async #look(routers: RouterService): Promise<void> {
    const { clock, storage } = this.#context;
    const { replica, mustWait } = this.#deps;
    const leadership = this.#stopLooking;
    const hasListened = clock.monotonicMs() - this.#startedAtMs >= firstLookMs;
    const comparables = Iterator.from(routers.positions()).filter(({ id }) => !this.#beyond.has(id));
    const isComparing = await this.#contents.look(comparables, hasListened && !mustWait());
    // Read the claims before the barrier. A later claim may come from a follower that is ahead of this leader.
    let online = 0;
    const claims = await filterRouters(routers.positions(), (claim) => {
      online += 1;
      return Boolean(claim.kept?.length) || this.#isBeyond(claim) || this.#contents.of(claim) === 'differs';
    });
    const objected = routers.objections();
    const suspects = claims.filter((claim) => this.#isBeyond(claim));
    if (suspects.length + objected.length > 0) await readBarrier(replica);
    if (this.#stopLooking !== leadership) return;
    const beyond = suspects.filter((claim) => this.#isBeyond(claim));
    this.#beyond = new Map(beyond.map(({ id, generation }) => [id, generation]));
    const objections = objected.filter((each) => this.#stillObjects(each));
    const strangers = new Set(objections.flatMap(({ id, reason }) => (reason === 'ahead' ? [] : id)));
    const own = claims.filter(({ id }) => !strangers.has(id));
    const disputed = own.filter((claim) => this.contentsOf(claim) === 'differs');
    const found = [...disputed.flatMap((claim) => this.#divergenceOf(claim) ?? []), ...this.#keptBy(own, routers)];
    if (!isComparing && claims.length + objected.length === 0)
      this.#restsUntilMs = clock.monotonicMs() + Math.min(restMsMax, online * restMsPerRouter);
    if (!mustWait()) this.#reload(disputed);
    const mayRecord = this.#deps.mayRecord() && !areWritesPaused(storage.model);
    const open = await recordDivergences({ storage, replica }, mayRecord ? [...found, ...this.#resolved()] : []);
    if (this.#stopLooking === leadership) this.#diverged.report(open, hasListened ? objections : []);
  }

  #judge(mark: HistoryMark | undefined): MarkVerdict | undefined {
    const { storage, state } = this.#context;
    return mark && judgeMark(storage.model, mark, state.leadershipId(this.#deps.replica.leadership().term));
  }

  #isBeyond({ position, history }: Pick<ReportedModel, 'position' | 'history'>): boolean {
    const held = this.#reader.position();
    return held !== null && (isBeyond(position, held) || this.#judge(history) === 'lost');
  }

  /** A router with a lost mark on this timeline has no objection, because it reloads. */
  #stillObjects({ reason, position, history }: Objection): boolean {
    if (reason === 'other-cluster') return true;
    return this.#isBeyond({ position }) && (reason !== 'ahead' || this.#judge(history) !== 'lost');
  }

  #divergenceOf(claim: ReportedModel): Divergence | undefined {
    const { id, position, history } = claim;
    if (history !== undefined && this.#judge(history) === 'lost') return { kind: 'lost', ...history, routers: [id] };
    const at = { id: position.timeline.id, index: position.index, routers: [id] };
    if (this.#beyond.has(id)) return history === undefined ? { kind: 'ahead', ...at } : undefined;
    return mayReload(claim) && !this.#diverged.isStuck(id) ? undefined : { kind: 'differs', ...at };
  }

  /** Returns the kept files that still need an operator, and tells the routers to stop reporting the others. */
  #keptBy(claims: readonly ReportedModel[], routers: RouterService): readonly Divergence[] {
    const open: Divergence[] = [];
    for (const { id, scope, kept = [] } of claims) {
      for (const each of kept) {
        const found = divergenceOfFile(id, each);
        if (!this.#isSettled(found)) this.#reported.set(`${found.id}/${id}`, true);
        const divergence: Divergence = scope === 'own' && this.#isLate(id, found) ? { ...found, isLate: true } : found;
        if (this.#isSettled(divergence) || this.#isRestored(divergence)) routers.settle(id, each.file);
        else open.push(divergence);
      }
    }
    return open;
  }

  #recordOf(divergence: Divergence): Divergence | undefined {
    return this.#context.storage.model.record('divergence', divergenceKey(divergence));
  }

  #isSettled(divergence: Divergence): boolean {
    return divergence.index <= (this.#recordOf(divergence)?.settledThrough ?? -1);
  }

  /**
   * Whether the operator has dealt with the files of other routers, but not with this one. The part of a scoped router
   * can hold a change that those files lack, even if their index is higher.
   */
  #isLate(router: string, found: Divergence): boolean {
    const record = this.#recordOf(found);
    if (found.kind !== 'lost' || record?.file === undefined) return false;
    return !record.routers.includes(router) && !this.#reported.has(`${found.id}/${router}`);
  }

  /** Settles the records that an operator has resolved with a restore, or by repairing a router. */
  #resolved(): readonly Divergence[] {
    const isRepaired = ({ kind, routers, id }: Divergence): boolean =>
      kind === 'differs' && routers.every((router) => this.#contents.isSame(router, id));
    return openDivergences(this.#context.storage.model)
      .filter((each) => this.#isRestored(each) || isRepaired(each))
      .map(settled);
  }

  #isRestored(divergence: Divergence): boolean {
    return divergence.kind === 'lost' && this.#judge(divergence) === 'known';
  }

  #reload(disputed: readonly ReportedModel[]): void {
    const held = this.#reader.position();
    const reloads = disputed.flatMap((claim) => {
      const lost = this.#judge(claim.history) === 'lost' ? claim.history : undefined;
      // A router on an earlier timeline asks for the model by itself, and the answer carries the verdict.
      if (held === null || !comparable(claim.position, held)) return [];
      return lost !== undefined || (mayReload(claim) && !this.#beyond.has(claim.id)) ? { ...claim, lost } : [];
    });
    this.#diverged.reload(reloads);
  }
}
