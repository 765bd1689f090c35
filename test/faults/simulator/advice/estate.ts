/** The machines of one situation, the writes that they must keep, and what an operator can do to them by hand. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import type { QuorateError } from '../../../../messaging/wire/errors.js';
import type { ControllerConfig } from '../../../../node/server/config.js';
import { Clients } from '../fleet/clients.js';
import { Machine } from '../fleet/machine.js';
import type { Site } from '../fleet/site.js';
import type { Condition, Situation } from './situations.js';

type Settings = Partial<ControllerConfig>;

export class Estate {
  readonly site: Site;
  readonly clients: Clients;
  readonly members: readonly Machine[];
  readonly spare: Machine;
  #hasAddedSpare = false;
  /** Machines that the operator cannot reach until they return. */
  readonly away = new Set<Machine>();
  /** The errors with which controllers have exited, until the operator reads them. */
  readonly exits = new Map<Machine, QuorateError>();
  readonly backup: string;
  /** The writes that the backup and the old copies hold. */
  early: readonly string[] = [];
  readonly #situation: Situation;
  /** The settings in each machine's service definition. */
  readonly #settings = new Map<Machine, Settings>();

  constructor(site: Site, situation: Situation) {
    this.site = site;
    this.#situation = situation;
    this.clients = new Clients(site);
    this.members = situation.conditions.map((_, at) => new Machine(site, `n${at + 1}`));
    this.spare = new Machine(site, 'x1');
    this.backup = join(site.directory, 'early.snapshot');
    for (const machine of this.machines) machine.onExit = (error) => this.exits.set(machine, error);
  }

  get machines(): readonly Machine[] {
    return this.#situation.spare === 'none' && !this.#hasAddedSpare ? this.members : [...this.members, this.spare];
  }

  get reachable(): readonly Machine[] {
    return this.machines.filter((machine) => !this.away.has(machine));
  }

  start(machine: Machine, settings = this.#settings.get(machine) ?? {}): void {
    this.#settings.set(machine, settings);
    machine.start({ ...settings, backup: undefined });
  }

  async reset(machine: Machine, settings: Settings = {}): Promise<void> {
    await machine.kill();
    machine.erase();
    this.start(machine, settings);
  }

  /** The acknowledged writes that a running machine has applied. */
  heldBy({ model }: Machine): readonly string[] {
    return [...this.clients.acknowledged.keys()].filter((id) => model?.get('service', id) !== undefined);
  }

  /** Gives up all other writes, because the failure has destroyed them or a confirmation has named their loss. */
  keepOnly(ids: readonly string[]): void {
    for (const id of this.clients.acknowledged.keys()) if (!ids.includes(id)) this.clients.acknowledged.delete(id);
  }

  /** Founds the cluster, and makes writes before and after a backup and a copy of each directory. */
  async found(): Promise<void> {
    const { members, clients, site } = this;
    const founding = this.#situation.isStandalone ? { standalone: true } : { bootstrapExpect: members.length };
    for (const machine of members) this.start(machine, founding);
    await clients.write();
    await site.time.sleep(1_000);
    this.early = [...clients.acknowledged.keys()];
    copyFileSync(
      (await clients.api.request('snapshot.create', { name: 'early.snapshot' }, { node: 'n1' })).path,
      this.backup,
    );
    await Promise.all(members.map((machine) => machine.kill()));
    const settings = site.random.pick([founding, {}]);
    for (const machine of members) {
      machine.copy();
      this.start(machine, settings);
    }
    await clients.write();
  }

  /** Brings every member into its condition. A minority may have missed the last write. */
  async fail(): Promise<void> {
    const { random, time } = this.site;
    const behind = random.shuffle(this.members).slice(0, random.between(0, (this.members.length - 1) / 2));
    for (const machine of behind) machine.setConnected(false);
    await this.clients.write();
    await time.sleep(500);
    const conditions = random.shuffle(this.#situation.conditions);
    const isOutageLong = random.chance(0.5);
    const kept = await Promise.all(
      this.members.map((machine, at) => this.#strike(machine, conditions[at], isOutageLong)),
    );
    this.keepOnly(kept.flat());
  }

  /** Returns the writes that remain on the machine's disk. */
  async #strike(machine: Machine, condition: Condition | undefined, isOutageLong: boolean): Promise<readonly string[]> {
    const held = this.heldBy(machine);
    machine.setConnected(condition !== 'cut off');
    if (condition === 'cut off' || (condition === 'stopped' && isOutageLong)) this.away.add(machine);
    if (condition === 'running' || condition === 'cut off') return held;
    await machine.kill();
    if (condition === 'stopped') return held;
    if (condition === 'wiped') machine.erase();
    else machine.restoreCopy(false);
    this.start(machine);
    return condition === 'wiped' ? [] : this.early;
  }

  /** Starts a blank controller on a new machine. Returns false if the situation has its spare already. */
  addSpare(): boolean {
    if (this.machines.includes(this.spare)) return false;
    this.#hasAddedSpare = true;
    this.start(this.spare);
    return true;
  }

  async bootstrapSpare(): Promise<void> {
    const { spare, site } = this;
    this.start(spare, { bootstrap: true });
    spare.setLinked(false);
    await site.time.sleep(4_000);
    spare.setLinked(true);
  }

  letAllReturn(): void {
    this.away.clear();
    for (const machine of this.machines) {
      machine.setConnected(true);
      this.start(machine);
    }
  }
}
