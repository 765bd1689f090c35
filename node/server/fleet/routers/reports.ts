/**
 * Handles the reports in routers' heartbeats on the leader. It publishes events when a router rejects a change, and
 * prompts routers whose report a client is waiting for.
 */

import { unservedTypesOf } from '../../../../messaging/rules/rollout/programs.js';
import {
  type ApplyState,
  isUnhealthyAgent,
  needsRetry,
  unhealthyOf,
  unhealthyPrograms,
} from '../../../../messaging/rules/rollout/reports.js';
import { boundedCache } from '../../../../messaging/util/caches.js';
import { formatCount } from '../../../../messaging/util/words.js';
import { entityKey } from '../../../../messaging/wire/model/entity-key.js';
import { protocolVersion } from '../../../../messaging/wire/protocol.js';
import type { RouterEvent } from '../../../../messaging/wire/schemas/events.js';
import type { Rejection } from '../../../../messaging/wire/schemas/rollout.js';
import type { RouterDirect } from '../../../../messaging/wire/schemas/router.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { DirectedDelivery } from './directed/index.js';
import type { ChangeSet } from './directed/part-log.js';
import { HealthEvents } from './health-events.js';
import { serviceLimits as limits } from './limits.js';
import type { RouterModelReader } from './model-reader.js';
import type { Presence } from './presence/presence.js';
import type { Standing } from './presence/router-record.js';
import type { Progress } from './presence/router-views.js';
import { WindowWatch } from './window-watch.js';

export interface RouterReportsOptions {
  readonly presence: Presence;
  readonly directed?: Pick<DirectedDelivery, 'untouchedBy'>;
  readonly standing: () => Standing;
  readonly model: Pick<RouterModelReader, 'entity'>;
  readonly publishEvent: (
    event: Pick<RouterEvent, 'namespace' | 'event_type' | 'router_id' | 'router_online' | 'message'>,
  ) => void;
  /** Asks a router to send a new hello. Routers of all versions report their position in it. */
  readonly nudge: (router: string, reason: string) => void;
  readonly tell: (router: string, direct: RouterDirect) => void;
  readonly now: () => number;
}

/** A router is prompted at most once in this time, however many clients wait. */
const promptEveryMs = 1_000;
/** The protocol version from which a router answers a `current` message with `prompt`. */
const promptedHeartbeatSince = 10;
/** Maximum number of routers that one request prompts. The next request continues with the others. */
const promptsAtOnceMax = 1_000;
/** Number of affected routers that the status names. */
const namedInStatusMax = 3;

/** Bounds the series of each metric that names routers. */
const namedInMetricsMax = 500;

export class RouterReports {
  readonly healthEvents = new HealthEvents();
  readonly #options: RouterReportsOptions;
  /** The published rejections of each router that has any. A new leader publishes unresolved rejections again. */
  readonly #published = boundedCache<string, readonly Rejection[]>(limits.routersMax);
  readonly #promptedAtMs = new Map<string, number>();
  readonly #windows = new WindowWatch();
  #rejections = 0;

  constructor(options: RouterReportsOptions) {
    this.#options = options;
  }

  /** Number of events about new rejections that this controller has published. */
  get rejections(): number {
    return this.#rejections;
  }

  progress(among?: ReadonlySet<string>): Iterable<Progress> {
    return this.#options.presence.views.progress(this.#options.standing(), among);
  }

  /** The ids of the known routers. The list stays the same object until a router is added or forgotten. */
  ids(): readonly string[] {
    return this.#options.presence.views.ids();
  }

  /** Those of these routers that are directed, and that none of the changes concerned. `changes` is called only if needed. */
  async unconcerned(among: ReadonlySet<string>, changes: () => Promise<ChangeSet>): Promise<ReadonlySet<string>> {
    return (await this.#options.directed?.untouchedBy(among, changes)) ?? new Set();
  }

  get presence(): Pick<
    Presence,
    'online' | 'mayBeOnline' | 'requests' | 'census' | 'isPlainOnly' | 'isRefused' | 'ignoresWindow'
  > {
    return this.#options.presence;
  }

  readonly isInService = (router: string): boolean => this.#options.presence.isInService(router, this.#options.now());

  states(): Readonly<Record<ApplyState, number>> {
    return this.#options.presence.views.applyStates(this.#options.standing());
  }

  /** The routers that are stuck or report a problem, for the leader's status. */
  troubles(missing: readonly string[] = []): Omit<NodeStatus['routers'], 'online' | 'known'> {
    const all = [...this.#options.presence.views.reporting('troubled')];
    const rejecting = all.filter(({ applied }) => applied.rejectedCount > 0).length;
    const stuck = all.filter((each) => each.stuck).map(({ id }) => id);
    const unhealthy = unhealthyOf(all, namedInStatusMax);
    const notServing = all
      .map(({ id, applied }) => ({ router: id, types: [...unservedTypesOf(applied)] }))
      .filter(({ types }) => types.length > 0);
    const drifted = all.flatMap(({ id, applied: { drift } }) =>
      drift ? { router: id, files: [...drift.files], count: drift.count } : [],
    );
    const stalled = this.#options.presence.views.stalled();
    const duplicated = this.#options.presence.duplicates.duplicated(this.#options.now());
    const offWindow = this.#windows.troubles(this.#options.presence.views, this.#options.model, this.#options.now());
    return {
      ...(offWindow.length > 0 && { offWindow: summaryOf(offWindow) }),
      ...(missing.length > 0 && { missing: summaryOf(missing) }),
      ...(duplicated.length > 0 && { duplicated: summaryOf(duplicated) }),
      ...(stalled.length > 0 && { stalled: summaryOf(stalled) }),
      ...(rejecting > 0 && { rejecting }),
      ...(stuck.length > 0 && { stuck: summaryOf(stuck) }),
      ...(unhealthy && { unhealthy }),
      ...(notServing.length > 0 && { notServing: summaryOf(notServing) }),
      ...(drifted.length > 0 && { drifted: summaryOf(drifted) }),
    };
  }

  /** Number of online routers with a health check, by its result. */
  health(): { readonly healthy: number; readonly unhealthy: number } {
    const counts = { healthy: 0, unhealthy: 0 };
    for (const { applied } of this.#options.presence.views.reporting('all'))
      if (applied.health !== undefined) counts[applied.health.healthy ? 'healthy' : 'unhealthy'] += 1;
    return counts;
  }

  /** The unhealthy programs of the online routers, each named by its config types. */
  unhealthyPrograms(): readonly Readonly<Record<'router' | 'types', string>>[] {
    const all = [...this.#options.presence.views.reporting('troubled')].flatMap(({ id, applied }) => {
      const isBare = applied.programs.length === 0 && applied.health?.healthy === false;
      const names = isBare ? [''] : unhealthyPrograms(applied).map(({ types }) => types.join());
      return names.map((types) => ({ router: id, types }));
    });
    return all.slice(0, namedInMetricsMax);
  }

  /** The enabled routers that have been in this state longest, with the seconds. */
  longest(state: 'away' | 'unhealthy', missing: readonly [router: string, forMs: number][]): Record<string, number> {
    const { presence, model, now } = this.#options;
    // Sites that were never installed come last, so that they cannot hide an outage.
    const all = [presence.views.durations(state, now()), state === 'away' ? missing : []].flatMap((group) =>
      group.toSorted(([, one], [, other]) => other - one),
    );
    const enabled = all.values().filter(([id]) => model.entity('router', id)?.spec['disabled'] !== true);
    return Object.fromEntries(enabled.take(namedInMetricsMax).map(([id, forMs]) => [id, Math.round(forMs / 1_000)]));
  }

  /**
   * Sends a retry to each of these online routers that rejects a change, has drifted, waits for its window or is an unhealthy
   * agent. Returns their ids.
   */
  retry(routers: readonly string[]): string[] {
    const asked = [...new Set(routers)].filter((id) => {
      const applied = this.#options.presence.appliedOf(id);
      return needsRetry(applied) || isUnhealthyAgent(applied) || applied?.window?.waiting !== undefined;
    });
    for (const router of asked) this.#options.tell(router, { v: protocolVersion, what: 'retry' });
    return asked;
  }

  /** Tells a router to apply its changes of these types without waiting for its window. */
  hurry(router: string, types: readonly string[]): void {
    this.#options.tell(router, { v: protocolVersion, what: 'now', types: [...types] });
  }

  answersPrompts(router: string): boolean {
    return this.#options.presence.protocolOf(router) >= promptedHeartbeatSince;
  }

  /** A hello also fetches what a router has missed. A heartbeat is cheaper, but older routers cannot be asked for one. */
  prompt(routers: readonly string[], wanted: 'hello' | 'heartbeat' = 'hello'): void {
    const position = wanted === 'heartbeat' ? this.#options.standing().model : null;
    const nowMs = this.#options.now();
    for (const [router, atMs] of this.#promptedAtMs)
      if (nowMs - atMs >= promptEveryMs) this.#promptedAtMs.delete(router);
    for (const router of routers.filter((each) => !this.#promptedAtMs.has(each)).slice(0, promptsAtOnceMax)) {
      this.#promptedAtMs.set(router, nowMs);
      this.#options.presence.requests.ask(router, 'sent');
      if (position !== null && this.answersPrompts(router))
        this.#options.tell(router, { v: protocolVersion, what: 'current', position, prompt: true });
      else this.#options.nudge(router, 'an operator is waiting for the report of this router');
    }
  }

  /**
   * Publishes an event if the router's health or its rejections have changed. The leader calls this after each heartbeat.
   */
  heard(router: string): void {
    const applied = this.#options.presence.appliedOf(router);
    // A program that is still applying its first model has not yet reported whether its earlier rejections persist.
    if (applied === undefined || applied.position === null) return;
    const event = this.healthEvents.take(router, applied, this.#options.now());
    if (event !== undefined)
      this.#publish(router, event.type, event.message, event.programs && { programs: event.programs });
    const before = this.#published.get(router);
    if (applied.rejected.length === 0) {
      if (before === undefined) return;
      this.#published.delete(router);
      return this.#publish(router, 'router-rejection-cleared', `router ${router} no longer rejects anything`);
    }
    this.#published.set(router, applied.rejected);
    const known = new Set(before?.map(versionKeyOf));
    const [first, ...others] = applied.rejected.filter((each) => !known.has(versionKeyOf(each)));
    if (first === undefined) return;
    const name = this.#options.model.entity(first.kind, first.id)?.name ?? first.id;
    const more = others.length === 0 ? '' : ` (and ${formatCount(others.length)} more)`;
    this.#rejections += 1;
    const message = `router ${router} rejected the ${first.kind} ${name}${more}: ${first.reason}`;
    const rejected = [first, ...others].map(({ kind, id, version, reason }) => ({ kind, id, version, reason }));
    this.#publish(router, 'router-change-rejected', message, { rejected });
  }

  #publish(
    router: string,
    type: string,
    message: string,
    details: Pick<RouterEvent, 'rejected' | 'programs'> = {},
  ): void {
    this.#options.publishEvent({
      namespace: 'router',
      event_type: type,
      router_id: router,
      router_online: true,
      message,
      ...details,
    });
  }
}

function summaryOf<Router>(routers: readonly Router[]): { count: number; routers: Router[] } {
  return { count: routers.length, routers: routers.slice(0, namedInStatusMax) };
}

function versionKeyOf(rejection: Rejection): string {
  return `${entityKey(rejection)}/${rejection.version}`;
}
