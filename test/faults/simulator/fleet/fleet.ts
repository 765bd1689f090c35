/** Three controllers, their routers and their clients, with the checks that hold throughout a schedule. */

import { toQuorateError } from '../../../../messaging/wire/errors.js';
import { entitiesSha256 } from '../../../../messaging/wire/model/entity-hash.js';
import type { ApiParams } from '../../../../messaging/wire/schemas/api.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { openDivergences } from '../../../../node/model/index.js';
import { Clients, patienceMs } from './clients.js';
import { LossChecks } from './loss-checks.js';
import { Machine } from './machine.js';
import { differenceAmong, PartRouters } from './part-routers.js';
import { type RouterKind, SimulatedRouter } from './router.js';
import type { Site } from './site.js';

/** A new cluster or timeline, which only an operator may cause. */
export type Change = 'cluster' | 'timeline';

/** A scenario that begins on a settled fleet. The fleet must settle again afterwards. */
export type Episode = (fleet: Fleet) => Promise<void>;

const lookEveryMs = 250;
const everything = { limit: Number.MAX_SAFE_INTEGER };

export class Fleet {
  readonly site: Site;
  readonly members: readonly [Machine, Machine, Machine];
  readonly spares: readonly Machine[];
  /** Machines with the data directories of removed members. */
  readonly retired: Machine[] = [];
  /** Ids of the members that have run with a clock in the future. */
  readonly wereAhead = new Set<string>();
  readonly routers: readonly SimulatedRouter[];
  readonly clients: Clients;
  /** Set by an episode in which a router is faulty. The alarm about it stays until the fleet settles. */
  hasFaultyRouter = false;
  readonly #parts: PartRouters;
  readonly #losses: LossChecks;
  readonly #seen: Readonly<Record<Change, Set<string>>> = { cluster: new Set(), timeline: new Set() };
  readonly #allowed: Record<Change, number> = { cluster: 0, timeline: 0 };

  constructor(site: Site) {
    this.site = site;
    this.members = [new Machine(site, 'n1'), new Machine(site, 'n2'), new Machine(site, 'n3')];
    this.spares = ['x1', 'x2', 'x3'].map((id) => new Machine(site, id));
    this.clients = new Clients(site);
    this.#losses = new LossChecks(site, this.clients);
    const mustKeep = (id: string): boolean => this.clients.acknowledged.has(id);
    const create = (id: string, kind?: RouterKind): SimulatedRouter =>
      new SimulatedRouter(site, id, mustKeep, (dropped) => this.#losses.dropped(id, dropped), kind);
    const whole = Array.from({ length: site.random.between(1, 2) }, (_, place) => create(`r${place + 1}`));
    this.#parts = new PartRouters(site, this.clients, create);
    this.routers = [...whole, ...this.#parts.routers];
    this.clients.alsoWrite = (timeoutMs) => this.#parts.change(timeoutMs);
  }

  /**
   * Allows one more new cluster or timeline for each argument. A new cluster also needs a new timeline to be allowed.
   */
  allow(...changes: readonly Change[]): void {
    for (const change of changes) this.#allowed[change] += 1;
  }

  /** Checks continuously that no cluster or timeline begins unless an episode has allowed it. */
  async watch(): Promise<never> {
    for (;;) {
      this.#look();
      await this.site.time.sleep(lookEveryMs);
    }
  }

  #look(): void {
    const open = this.#divergences();
    this.#losses.checkAlarm(open.includes('lost'));
    if (!this.hasFaultyRouter && open.some((kind) => kind !== 'lost'))
      this.site.violate('alarm without a loss', `a sound router is recorded as ${open.join(', ')}`);
    for (const { id, model } of this.machines) {
      const meta = model?.meta();
      if (meta === undefined) continue;
      this.#note('cluster', meta.clusterId, id);
      this.#note('timeline', meta.position.timeline.id, id);
    }
  }

  /** The kinds of the open records behind the alarms about routers. Reading them is cheaper than building a status. */
  #divergences(): readonly string[] {
    return this.members
      .flatMap(({ model }) => (model === undefined ? [] : openDivergences(model)))
      .map(({ kind }) => kind);
  }

  #note(change: Change, id: string, machine: string): void {
    if (this.#seen[change].add(id).size > this.#allowed[change])
      this.site.violate(`${change} begun on a guess`, `${machine} is in the ${change} ${id}`);
  }

  get machines(): readonly Machine[] {
    return [...this.members, ...this.spares];
  }

  /** The members in random order. */
  shuffled(): readonly [Machine, Machine, Machine] {
    return this.site.random.shuffle(this.members) as [Machine, Machine, Machine];
  }

  isAlarmed(code: string): boolean {
    return this.members.some((each) => each.hasAlarm(code));
  }

  async stopRouters(): Promise<void> {
    await Promise.all(this.routers.map((router) => router.stop()));
  }

  /**
   * Erases machines whose ids were removed, and joins them again. They must wait for the operator's join, although they
   * run with `--bootstrap-expect`.
   */
  async rejoin(machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) machine.erase();
    this.startAll(machines);
    await this.wait(3, 5);
    const early = machines.find(({ facts }) => facts?.status.clusterId !== null);
    if (early !== undefined) this.site.violate('joined on a guess', `${early.id} joined under a removed id by itself`);
    for (const { id } of machines) await this.run({ workflow: 'join', node: id });
  }

  async killAll(machines: readonly Machine[] = this.members): Promise<void> {
    await Promise.all(machines.map((each) => each.kill()));
  }

  startAll(machines: readonly Machine[] = this.members): void {
    for (const each of machines) each.start();
  }

  get leader(): Machine {
    return this.members.find(({ facts }) => facts?.status.raft?.role === 'leader') ?? this.members[0];
  }

  async restartLeader(): Promise<void> {
    const { leader } = this;
    await leader.kill();
    await this.wait(0, 2);
    leader.start();
  }

  wait(secondsMin: number, secondsMax: number): Promise<void> {
    return this.site.time.sleep(this.site.random.between(secondsMin * 1_000, secondsMax * 1_000));
  }

  /** Polls until `problem` returns undefined. On timeout, throws the last problem as the error message. */
  async until(problem: () => string | undefined | Promise<string | undefined>, everyMs = lookEveryMs): Promise<void> {
    const { time } = this.site;
    const deadline = time.now + patienceMs;
    for (let found = await problem(); found !== undefined; found = await problem()) {
      if (time.now > deadline) throw new Error(found);
      await time.sleep(everyMs);
    }
  }

  /** Runs a workflow as soon as its checks pass. */
  async run(parameters: ApiParams<'operation.start'>): Promise<void> {
    const { api } = this.clients;
    if (parameters.workflow === 'adopt') this.#losses.giveUp();
    let id = '';
    await this.until(async () => {
      try {
        ({ id } = await api.request('operation.start', parameters));
        return undefined;
      } catch (error) {
        return `${parameters.workflow}: ${toQuorateError(error).message}`;
      }
    }, 1_000);
    await this.until(async () => {
      const { state, error } = await api.request('operation.get', { id });
      if (state === 'failed') throw new Error(`${parameters.workflow} failed: ${error?.message}`);
      return state === 'done' ? undefined : `${parameters.workflow} is ${state}`;
    });
  }

  /** Converges, and then acts as an operator who deals with the alarms about routers. */
  async settle(): Promise<void> {
    await this.converge();
    if (this.#losses.needsOperator || this.hasFaultyRouter) await this.wait(8, 8);
    this.#losses.checkFiles();
    if (this.#losses.needsOperator && !this.isAlarmed('history-lost'))
      this.site.violate('status silent', 'routers have dropped lost writes, and no alarm says so');
    if (this.#divergences().length > 0) {
      this.allow('timeline');
      await this.run({ workflow: 'adopt' });
      await this.converge();
    }
    this.#losses.giveUp();
    this.hasFaultyRouter = false;
  }

  /** Ends all faults, and waits until every member and router holds every acknowledged write. */
  async converge(): Promise<void> {
    await this.clients.stop();
    for (const each of [...this.members, ...this.routers]) each.setConnected(true);
    this.startAll();
    await Promise.all(this.routers.map((router) => router.start()));
    await this.clients.write();
    await this.until(() => this.#difference());
    await this.#parts.prepare((kind, id) => this.members[0].model?.get(kind, id) !== undefined);
    await this.#parts.change();
    await this.until(() => this.#difference() ?? differenceAmong(this.routers, entitiesOf(this.members[0])));
    await this.clients.checkOne(patienceMs);
    // Drop unused allowances, so that they cannot hide an unjustified cluster or timeline in the next episode.
    this.#look();
    for (const change of ['cluster', 'timeline'] as const) this.#allowed[change] = this.#seen[change].size;
  }

  #difference(): string | undefined {
    const hashes = new Map<string, string>();
    for (const { id, model, facts } of this.members) {
      const missing = [...this.clients.acknowledged.keys()].find((key) => model?.get('service', key) === undefined);
      if (missing !== undefined) return `${id} lacks ${missing}`;
      if (facts?.status.alarms.some(({ code }) => code === 'past-lost')) return `${id} may not vote`;
      hashes.set(id, entitiesSha256(entitiesOf({ model })));
    }
    const shown = [...hashes].map(([id, hash]) => `${id} ${hash.slice(0, 6)}`).join(', ');
    return new Set(hashes.values()).size === 1 ? undefined : `the models differ: ${shown}`;
  }
}

function entitiesOf({ model }: Pick<Machine, 'model'>): readonly Entity[] {
  return Object.keys(model?.countsByKind() ?? {}).flatMap((kind) => model?.list(kind, everything) ?? []);
}
