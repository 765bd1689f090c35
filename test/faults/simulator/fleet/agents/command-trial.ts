/**
 * An operator gives drawn commands with the default settings, one after another and without waiting for the rollouts. The checks
 * use what the programs have really loaded.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatPosition } from '../../../../../messaging/wire/position.js';
import type { Random } from '../../../../support/random.js';
import { restoreAfter } from '../episodes.js';
import type { Fleet } from '../fleet.js';
import { clusterName } from '../site.js';
import { type Ending, killedAfter, quorate } from './pipeline.js';
import { type Part, type Program, types } from './program.js';
import { probationMs, Shop, type Team } from './shop.js';
import { falseVerdict, runsNow } from './verdicts.js';

export const commandKinds = [
  'apply',
  'replacing apply',
  'killed apply',
  'apply with --now',
  'undo',
  'abort',
  'removal',
  'windows close',
  'windows open',
  'shops close',
  'restore',
  'leader changes',
] as const;

export interface CommandStep {
  readonly kind: (typeof commandKinds)[number];
  /** The first team has a shared config, and the second has one for each shop. */
  readonly team: Team;
  readonly flaw?: Part['flaw'];
  readonly shop: number;
}

const shopCount = 4;
const [shared, own] = types;

/** Each kind of step occurs once, and the applies once more. */
export function randomCommands(random: Random): readonly CommandStep[] {
  const kinds = [...commandKinds, ...commandKinds.filter((kind) => kind.includes('apply'))];
  const steps = kinds.map((kind) => ({
    at: random.between(0, 1_000_000),
    kind,
    team: random.pick(types),
    flaw: random.pick([undefined, undefined, undefined, 'broken', 'leaking', 'fatal'] as const),
    shop: random.between(0, shopCount - 1),
  }));
  return steps.sort((one, other) => one.at - other.at).map(({ at: _at, ...step }) => step);
}

export class CommandTrial {
  readonly #fleet: Fleet;
  readonly #steps: readonly CommandStep[];
  readonly #shops: readonly Shop[];
  /** The data of each config in the files. */
  readonly #files = new Map<string, Part>();
  /** By commit, the shops that have loaded it. The site configs of one commit are one change. */
  readonly #loaders = new Map<string, Set<string>>();
  /** By commit, the earliest time at which a program has loaded it. */
  readonly #firstLoadedMs = new Map<string, number>();
  /** The commits that a restore or an undo of a failure may give to all shops at once. */
  readonly #tried = new Set<string>();
  #isRemoved = false;
  #areClosed = false;
  #isRestoring = false;
  #commits = 0;

  constructor(fleet: Fleet, steps: readonly CommandStep[]) {
    this.#fleet = fleet;
    this.#steps = steps;
    this.#shops = Array.from({ length: shopCount }, (_, at) => new Shop(fleet.site, `shop-${at}`));
    for (const { id, programs } of this.#shops)
      for (const program of programs.values()) program.onLoad = ({ parts: [part] }) => this.#judgeLoad(id, part);
  }

  async play(): Promise<void> {
    const fleet = this.#fleet;
    const { site, clients } = fleet;
    await fleet.until(async () => {
      const { gates } = await clients.api.request('status.get', {}, { node: 'leader' });
      return gates.includes('default-policy') && gates.includes('leader-rollouts') ? undefined : 'no gate';
    });
    for (const team of types) this.#tried.add(this.#commit(team));
    await this.#apply();
    for (const shop of this.#shops) await shop.start();
    await fleet.until(() => this.#lacking());
    await site.time.sleep(2 * probationMs);
    for (const step of this.#steps) {
      site.trace?.(`step: ${JSON.stringify(step)}`);
      await this.#take(step);
      await fleet.until(() => this.#falseVerdict(), 1_000);
      await fleet.wait(0, 10);
    }
    // Once the windows are open, a good commit reaches every shop.
    [this.#areClosed, this.#isRemoved] = [false, false];
    for (const team of types) this.#commit(team);
    for (let runs = 0; (await this.#apply()).code !== 0 || this.#lacking(); runs += 1) {
      if (runs === 5) throw new Error(this.#lacking() ?? 'the last apply keeps failing');
      await fleet.wait(30, 30);
    }
  }

  async #take({ kind, team, flaw, shop }: CommandStep): Promise<unknown> {
    const fleet = this.#fleet;
    const { site, clients } = fleet;
    switch (kind) {
      case 'apply':
        this.#commit(team, flaw);
        return this.#apply();
      case 'replacing apply':
        this.#commit(team, flaw);
        await this.#apply('--detach');
        await fleet.wait(0, 40);
        this.#commit(team, undefined, site.random.chance(0.5) ? shop : undefined);
        return this.#apply('--detach');
      case 'killed apply':
        this.#commit(team, flaw);
        return killedAfter(site, site.random.between(0, 40_000), 'apply', ...this.#fileFlags());
      case 'apply with --now':
        this.#commit(own, flaw, site.random.chance(0.5) ? shop : undefined);
        return this.#apply('--now');
      case 'undo': {
        const [last] = (await clients.api.request('model.history', { limit: 1 })).changes;
        return last && quorate(site, 'model', 'undo', formatPosition(last.position), '--yes');
      }
      case 'abort': {
        this.#commit(team, flaw);
        await this.#apply('--detach');
        await fleet.wait(0, 70);
        const { rollouts = [] } = await clients.api.request('status.get', {}, { node: 'leader' });
        return quorate(site, 'rollout', 'abort', ...rollouts.slice(0, 1).map(({ id }) => id));
      }
      case 'removal':
        return this.#remove();
      case 'windows close':
      case 'windows open':
        this.#areClosed = kind === 'windows close';
        return this.#apply();
      case 'shops close':
        return this.#whileClosed(team, flaw);
      case 'restore':
        return this.#restore();
      case 'leader changes':
        return fleet.restartLeader();
    }
  }

  /** Takes the site configs from all shops, which only the flag allows. */
  async #remove(): Promise<void> {
    const { site, clients } = this.#fleet;
    const holders = async () =>
      (await clients.api.request('model.list', { kind: 'router' })).entities.filter(
        ({ spec }) => Array.isArray(spec['configs']) && spec['configs'].length > 1,
      ).length;
    this.#isRemoved = true;
    const before = await holders();
    const { output } = await this.#apply('--detach');
    if (before - (await holders()) > 1) site.violate('removal without its flag', output);
    const allowed = await this.#apply('--allow-removal', own, '--detach');
    if (before - (await holders()) > 1) site.violate('removal without stages', allowed.output);
    await this.#apply('--allow-removal', own);
    this.#isRemoved = false;
  }

  /** A commit arrives while all shops are switched off. */
  async #whileClosed(team: Team, flaw: Part['flaw']): Promise<void> {
    const fleet = this.#fleet;
    // A rollout that moves would lose its canary, and an offline shop would keep data that nobody can judge.
    await this.#settle();
    for (const shop of this.#shops) await shop.stop();
    await fleet.wait(20, 20);
    this.#commit(team, flaw);
    await this.#apply();
    for (const shop of this.#shops) await shop.start();
    await fleet.wait(10, 10);
  }

  /** A restore has no stages, so it must hold only data that has been tried. */
  async #restore(): Promise<void> {
    await this.#settle();
    await restoreAfter(this.#fleet, async () => {
      this.#commit(shared);
      await this.#apply('--detach');
      this.#isRestoring = true;
    });
    await this.#fleet.wait(10, 10);
    this.#isRestoring = false;
  }

  /** Lets the rollouts end, and aborts those that wait. */
  async #settle(): Promise<void> {
    const { site, clients } = this.#fleet;
    for (;;) {
      const { rollouts = [] } = await clients.api.request('status.get', {}, { node: 'leader' });
      if (rollouts.length === 0) return;
      for (const { id, driven, waiting, paused } of rollouts)
        if (!driven || waiting || paused) await quorate(site, 'rollout', 'abort', id);
      await this.#fleet.wait(10, 10);
    }
  }

  /** Exit code 0 of a command that has seen its change through means that every program runs the files, and keeps them. */
  async #apply(...flags: readonly string[]): Promise<Ending> {
    const { site } = this.#fleet;
    const ending = await quorate(site, 'apply', ...this.#fileFlags(), ...flags);
    const isThrough = !/continues on the leader|waiting for a window|is left to|nobody has confirmed/.test(
      ending.output,
    );
    if (ending.code !== 0 || flags.includes('--detach') || !isThrough) return ending;
    await site.time.sleep(5_000);
    const lacking = this.#lacking();
    if (lacking) site.violate('success without effect', `${lacking}\n${ending.output}`);
    return ending;
  }

  /** No second shop loads a commit before a first has run it for a probation, and none at all if it is harmful. */
  #judgeLoad(shop: string, part: Part | undefined): void {
    const { time, trace, violate } = this.#fleet.site;
    trace?.(`${shop} loads ${part?.version}`);
    if (part === undefined || this.#tried.has(part.version) || this.#isRestoring) return;
    const { version, flaw } = part;
    const loaders = this.#loaders.getOrInsert(version, new Set()).add(shop);
    const sinceMs = time.now - this.#firstLoadedMs.getOrInsert(version, time.now);
    if (loaders.size > 1 && (flaw !== undefined || sinceMs < probationMs))
      violate('untried data beyond the first stage', `${[...loaders]} have loaded ${version} within ${sinceMs} ms`);
  }

  async #falseVerdict(): Promise<string | undefined> {
    for (const team of types) {
      const agents = this.#shops.map(({ id, programs }) => ({ id, program: programs.get(team) as Program }));
      const found = await falseVerdict(this.#fleet, agents, runsNow, [team]);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  #lacking(): string | undefined {
    for (const { id, programs } of this.#shops)
      for (const team of this.#isRemoved ? [shared] : types) {
        const [program, wanted] = [programs.get(team), this.#files.get(team === shared ? team : id)?.version];
        const runs = program?.running?.parts[0]?.version;
        if (runs !== wanted || !program?.isServing) return `${id} runs ${runs} and does not serve ${wanted}`;
      }
    return undefined;
  }

  /** @param shop for the second team: the only shop whose config changes */
  #commit(team: Team, flaw?: Part['flaw'], shop?: number): string {
    this.#commits += 1;
    const part = { version: `${team}.${this.#commits}.${flaw ?? 'good'}`, backend: 'alive', flaw };
    const configs = team === shared ? [team] : this.#shops.flatMap(({ id }, at) => (at === (shop ?? at) ? id : []));
    for (const config of configs) this.#files.set(config, part);
    return part.version;
  }

  #fileFlags(): readonly string[] {
    const { directory, time } = this.#fleet.site;
    const clock = (hours: number) => new Date(time.beganAt + hours * 3_600_000).toISOString().slice(11, 16);
    const window = this.#areClosed ? `${clock(12)}-${clock(13)} UTC` : undefined;
    const entities = [
      ...types.map((name) => ({ kind: 'configType', name, spec: { schema: {} } })),
      ...Array.from(this.#files, ([name, data]) => ({
        kind: 'config',
        name,
        spec: { type: name === shared ? name : own, data },
      })),
      ...this.#shops.map(({ id }) => ({
        kind: 'router',
        name: id,
        spec: { configs: this.#isRemoved ? [shared] : [shared, id], window },
      })),
    ];
    const path = join(directory, `${clusterName}.json`);
    writeFileSync(path, JSON.stringify(entities));
    return ['-f', path];
  }
}
