/** Keeps the known routers in step with the disk and the model: it recalls them, finds out about them, and forgets them. */
import { retiredTag } from '../../../../../messaging/rules/registers/revocation.js';
import { isDisabledRouter } from '../../../../../messaging/wire/kinds/router.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import type { RouterServiceOptions } from '../contract.js';
import type { DirectedDelivery } from '../directed/index.js';
import { serviceLimits as limits } from '../limits.js';
import type { Keepalives } from './keepalives.js';
import type { KnownRouter } from './known.js';
import type { Presence } from './presence.js';

interface RosterOptions extends Pick<RouterServiceOptions, 'model' | 'known' | 'serves' | 'isLeader'> {
  readonly presence: Presence;
  readonly keepalives: Keepalives;
  readonly directed: DirectedDelivery;
  readonly now: () => number;
}

/** A controller without records of its routers gives them this long to show up. It is shorter than the range of the alert. */
const arrivalMaxMs = 120_000;

export class Roster {
  readonly #options: RosterOptions;
  #inModel = new Set<string>();
  /** Since when this process has known each router as enabled. */
  #enabled = new Map<string, number>();
  /** The circumstances in which the model's routers were last read. Undefined if messages were missed since. */
  #readIn: string | undefined;
  #hasServed = false;
  /** Number of known routers when they were last written to disk, and the time of that write. */
  #written: { readonly count: number; readonly changes: number; readonly atMs: number };

  constructor(options: RosterOptions) {
    this.#options = options;
    this.recall(options.known?.read() ?? []);
    this.#written = { count: options.presence.known, changes: options.presence.storedChanges, atMs: options.now() };
  }

  /** The last contact of those of these routers that this controller knows. */
  lastHeard(routers: readonly string[]): readonly KnownRouter[] {
    const ids = new Set(routers);
    return this.#options.presence.lastHeard(this.#options.now(), Date.now(), Infinity).filter(({ id }) => ids.has(id));
  }

  /** The enabled routers of the model that this controller has no record of. */
  missing(): string[] {
    return [...this.#enabled.keys()].filter((id) => !this.#options.presence.has(id));
  }

  isMissing(id: string): boolean {
    return this.#enabled.has(id) && !this.#options.presence.has(id);
  }

  /** For how many milliseconds each missing router has been missing. A restart of this controller does not begin that time anew. */
  missingFor(): [router: string, forMs: number][] {
    const { model, now } = this.#options;
    return this.missing().map((id) => {
      const watchedMs = now() - this.#enabledSince(id);
      const changedAt = watchedMs < arrivalMaxMs ? undefined : model.entity('router', id)?.updatedAt;
      return [id, Math.max(watchedMs, changedAt === undefined ? 0 : Date.now() - changedAt)];
    });
  }

  #enabledSince(id: string): number {
    return this.#enabled.get(id) ?? this.#options.now();
  }

  /** Takes over what an earlier run or another member knows. */
  recall(known: readonly KnownRouter[]): void {
    const { presence, directed, now } = this.#options;
    const recent = known.filter(({ heardAt }) => Date.now() - heardAt < limits.knownForgottenMs);
    presence.recall(recent, now(), Date.now());
    for (const each of recent) if (each.directed && presence.recipient(each.id)?.recalled) directed.arrived(each.id);
  }

  /** Call this when messages of routers may have been missed. */
  interrupted(): void {
    this.#readIn = undefined;
  }

  /** Call this when the entity of a router was written. */
  changed({ id, tags }: Entity): void {
    const { model, presence, keepalives, isLeader } = this.#options;
    if (isLeader() && presence.recipient(id) === undefined) presence.requests.findOut([id], false);
    const entity = model.entity('router', id);
    if (entity === undefined || isDisabledRouter(entity)) this.#enabled.delete(id);
    else this.#enabled.set(id, this.#enabledSince(id));
    if (entity !== undefined) return void this.#inModel.add(id);
    this.#inModel.delete(id);
    if (!(retiredTag in tags) && presence.mayBeOnline(id)) return presence.register(id);
    presence.forget(id);
    keepalives.forget(id);
  }

  tick(): void {
    const { model, presence, keepalives, serves, isLeader, now } = this.#options;
    const circumstances = [serves(), isLeader(), model.position()?.timeline.id].join();
    if (circumstances !== this.#readIn) {
      const entities = model.entities('router', undefined, limits.routersMax);
      this.#inModel = new Set(entities.map(({ id }) => id));
      this.#enabled = new Map(
        entities.filter((each) => !isDisabledRouter(each)).map(({ id }) => [id, this.#enabledSince(id)]),
      );
      // A member that is catching up does not have all routers yet.
      presence.requests.findOut(this.#inModel, this.#readIn === undefined || !this.#hasServed);
      this.#readIn = circumstances;
      this.#hasServed ||= serves();
    }
    if (serves()) for (const id of presence.forgetDeleted(this.#inModel, now())) keepalives.forget(id);
    const isNew = presence.known !== this.#written.count || presence.storedChanges !== this.#written.changes;
    if (now() - this.#written.atMs > (isNew ? limits.knownWriteSoonMs : limits.knownWriteEveryMs)) this.write();
  }

  write(): void {
    const { known, presence, now } = this.#options;
    if (known === undefined || presence.known + this.#written.count === 0) return;
    known.write(presence.lastHeard(now(), Date.now(), limits.knownWrittenMax));
    this.#written = { count: presence.known, changes: presence.storedChanges, atMs: now() };
  }
}
