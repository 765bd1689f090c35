/**
 * Emulates what an older or newly started leader cannot do, so that callers can treat every leader alike.
 *
 * A leader of 0.3.0 knows neither lost routers nor replaced versions, and a leader that has started since the write does
 * not know who was online before it. The command therefore compares the routers with a list that it read earlier.
 */
import { isDeepStrictEqual } from 'node:util';
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { promotionRefusal } from '../../../messaging/rules/rollout/report-verdict.js';
import { hasReached, keepsChange } from '../../../messaging/rules/rollout/reports.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import { formatPosition, isSamePosition, type Position } from '../../../messaging/wire/position.js';
import type { ApiParams } from '../../../messaging/wire/schemas/api.js';
import type { UndoObstacle } from '../../../messaging/wire/schemas/changes.js';
import { type LostRouter, type ReportSummary, rolloutListedMax } from '../../../messaging/wire/schemas/rollout.js';
import type { RouterView } from '../../../messaging/wire/schemas/router.js';
import type { StagedRollout } from '../../../messaging/wire/schemas/stages.js';
import { allRouters } from '../../model-access/read-routers.js';

/** How long a router has to contact a leader that has not heard from it yet: three heartbeats. */
const unheardMaxMs = 15_000;

/** How often the routers are compared with the baseline while some are pending. */
const compareEveryMs = 1_000;

/** Reads the reports about one change repeatedly, and corrects the answers that are incomplete. */
export class ReportReader {
  readonly #client: ApiClient;
  readonly #baseline: Baseline | undefined;
  #comparedAtMs = 0;

  constructor(client: ApiClient, baseline: Baseline | undefined) {
    this.#client = client;
    this.#baseline = baseline;
  }

  /** The corrections are expensive, so most are made only for an answer that may be the last one (`isEnding`). */
  async read(
    params: ApiParams<'routers.rollout'>,
    {
      signal,
      elapsedMs,
      isEnding,
    }: { readonly signal: AbortSignal; readonly elapsedMs: number; readonly isEnding: boolean },
  ): Promise<ReportSummary> {
    let summary = await this.#client.request('routers.rollout', params, { signal });
    const isOlder = params.lost !== undefined && summary.lost === undefined;
    const mayEnd = isEnding || summary.counts.pending === 0;
    if (this.#baseline !== undefined && (mayEnd || (isOlder && elapsedMs - this.#comparedAtMs >= compareEveryMs))) {
      this.#comparedAtMs = elapsedMs;
      summary = await this.#baseline.addLostRouters(this.#client, summary, params.routers);
    }
    const needsHistory = isOlder && !params.allRejections && (mayEnd || summary.counts.rejected > 0);
    return needsHistory ? withoutLaterVerdicts(this.#client, summary) : summary;
  }
}

/**
 * Completes a rollout at once. A leader of 0.4.0 ignores `unlessFailing`, so the routers are also judged here.
 * @throws QuorateError `check-failed`
 */
export async function promoteRollout(
  client: ApiClient,
  id: string,
  unlessFailing: boolean,
  overridePolicy?: string,
): Promise<StagedRollout> {
  const refusal = unlessFailing ? promotionRefusal(await client.request('rollout.get', {})) : null;
  if (refusal !== null) throw refusal;
  return client.request('rollout.end', { id, as: 'completed', unlessFailing }, { overridePolicy });
}

/** The routers that were online before a write. */
export class Baseline {
  /** The routers that were online, and have not been seen to confirm the change. */
  readonly #awaited: Map<string, RouterView | null>;
  readonly #lost = new Map<string, LostRouter['cause']>();
  #unheardSinceMs: number | undefined;

  private constructor(online: readonly (readonly [string, RouterView | null])[]) {
    this.#awaited = new Map(online);
  }

  /**
   * Call this before the write.
   * @param listed the online routers, if the leader has named them. That saves reading the details of a whole fleet.
   */
  static async read(client: ApiClient, listed?: readonly string[]): Promise<Baseline> {
    if (listed !== undefined) return new Baseline(listed.map((id) => [id, null]));
    return new Baseline((await allRouters(client)).filter(({ online }) => online).map((view) => [view.id, view]));
  }

  /** Adds the lost routers that the leader does not know of. */
  async addLostRouters(client: ApiClient, summary: ReportSummary, only?: readonly string[]): Promise<ReportSummary> {
    const isOlder = summary.lost === undefined;
    const { counts } = summary;
    const total = Object.values(counts).reduce<number>((sum, count) => sum + (count ?? 0), 0);
    if (!isOlder && counts.offline === 0 && total >= (only?.length ?? this.#awaited.size)) return summary;
    const views = new Map((await allRouters(client)).map((view) => [view.id, view]));
    const wanted = only && new Set(only);
    const unheard: string[] = [];
    for (const [id, before] of this.#awaited) {
      if (wanted?.has(id) === false || this.#lost.has(id)) continue;
      const now = views.get(id);
      if (now === undefined || (!now.online && now.position === null && now.protocolVersion === null)) unheard.push(id);
      else if (now.refused !== null) this.#awaited.delete(id);
      else if (isOlder && before !== null && hasRestarted(before, now)) this.#lost.set(id, 'restarted');
      else if (hasConfirmed(now, summary.position)) this.#awaited.delete(id);
      else if (isOlder && !now.online) this.#lost.set(id, 'offline');
    }
    this.#unheardSinceMs = unheard.length === 0 ? undefined : (this.#unheardSinceMs ?? performance.now());
    if (performance.now() - (this.#unheardSinceMs ?? Infinity) > unheardMaxMs)
      for (const id of unheard.splice(0)) this.#lost.set(id, 'offline');
    return this.#recounted(summary, views, unheard);
  }

  #recounted(
    summary: ReportSummary,
    views: ReadonlyMap<string, RouterView>,
    unheard: readonly string[],
  ): ReportSummary {
    const counts = { ...summary.counts };
    const pending = new Set(summary.pending);
    const offline = new Set(summary.offline);
    const lost = [...(summary.lost ?? [])];
    const named = new Set([...lost, ...summary.rejections].map(({ router }) => router));
    const uncount = (id: string): void => {
      const view = views.get(id);
      const isOffline = offline.delete(id) || view?.online === false;
      if (pending.delete(id)) counts.pending -= 1;
      else if (isOffline) counts.offline = Math.max(0, counts.offline - 1);
      else if (view !== undefined) {
        const state = !hasConfirmed(view, summary.position) ? 'pending' : view.applied ? 'applied' : 'received';
        counts[state] = Math.max(0, counts[state] - 1);
      }
    };
    for (const [router, cause] of this.#lost) {
      if (named.has(router)) continue;
      uncount(router);
      counts.lost = (counts.lost ?? 0) + 1;
      lost.push({ router, cause });
    }
    for (const id of unheard) {
      uncount(id);
      counts.pending += 1;
      pending.add(id);
    }
    const listed = <T>(all: Iterable<T>): T[] => [...all].slice(0, rolloutListedMax);
    return { ...summary, counts, pending: listed(pending), offline: listed(offline), lost: listed(lost) };
  }
}

function hasConfirmed({ position, applied }: RouterView, target: Position): boolean {
  return hasReached(applied === undefined ? position : applied.position, target);
}

/** A router's counters and its applied position only grow, until it starts again. */
function hasRestarted(before: RouterView, now: RouterView): boolean {
  if (before.applied?.position != null && now.applied?.position === null) return true;
  return ['events', 'hellos'].some((name) => (now.counters[name] ?? 0) < (before.counters[name] ?? 0));
}

/**
 * Corrects the answer of a leader of 0.3.0, which gives the verdicts on an entity's newest version. They say nothing
 * about the command's version if a later change has replaced its values.
 */
async function withoutLaterVerdicts(client: ApiClient, summary: ReportSummary): Promise<ReportSummary> {
  const { position, counts } = summary;
  if (isSamePosition((await client.request('routers.rollout', { allRejections: true })).position, position))
    return summary;
  const plan = await client.request('model.plan-undo', { change: formatPosition(position) });
  const replaced = new Set<string>();
  for (const obstacle of plan.obstacles)
    if (
      obstacle.later !== undefined &&
      !(obstacle.kind === 'config' && (await keepsWrittenValues(client, position, obstacle, true)))
    )
      replaced.add(entityKey(obstacle));
  // An empty plan means that a later change has restored the earlier values.
  if (replaced.size === 0 && plan.counts.length > 0) return summary;
  const rejections = summary.rejections.filter(
    ({ kind, id }) => plan.counts.length > 0 && !replaced.has(entityKey({ kind, id })),
  );
  const rejected = rejections.length === 0 ? 0 : counts.rejected - (summary.rejections.length - rejections.length);
  const superseded = counts.applied + counts.rejected - rejected;
  return { ...summary, counts: { ...counts, applied: 0, rejected, ...(superseded > 0 && { superseded }) }, rejections };
}

/**
 * Whether the later changes of an entity have left the values that the command at `position` gave it.
 * @param needsSameSpec if true, they must also have left every other field of the spec
 */
export async function keepsWrittenValues(
  client: ApiClient,
  position: Position,
  { kind, id, later }: UndoObstacle,
  needsSameSpec: boolean,
): Promise<boolean> {
  if (later === undefined || later.type === 'deleted') return false;
  const through = formatPosition(position);
  const [own] = (await client.request('model.history', { kind, ref: id, through, limit: 1 })).changes;
  if (own?.before === undefined || own.type === 'deleted' || own.entity.id !== id) return false;
  const isSameSpec = isDeepStrictEqual(own.entity.spec, later.entity.spec);
  return keepsChange(own.before, own.entity, later.entity) && (isSameSpec || (!needsSameSpec && own.before !== null));
}
