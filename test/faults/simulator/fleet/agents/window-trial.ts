/**
 * Two teams commit to shops in two regions, whose windows open in turn for a few minutes. The schedule crosses midnight in Berlin,
 * or the beginning of summer time there. The checks know the windows as instants, and use what the programs load.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Random } from '../../../../support/random.js';
import type { Fleet } from '../fleet.js';
import { bakeMs } from './harm-watch.js';
import { quorate } from './pipeline.js';
import { type Part, type Program, type ProgramFile, types } from './program.js';
import { probationMs, Shop, type Team } from './shop.js';

const minuteMs = 60_000;
const [cycleMinutes, openMinutes, cycles] = [6, 2, 16];
/** The minute of each cycle in which a shop's window opens. One shop has none. */
const opensIn = [2, 2, 2, 5, 5, undefined];
const zones = ['Europe/Berlin', 'Europe/Berlin', 'UTC', 'America/New_York', 'Europe/Berlin'];
/** Each lies in the second window of the first region. */
const crossings = { midnight: Date.UTC(2030, 0, 6, 23), 'summer time': Date.UTC(2030, 2, 31, 1) };
/** A trial that has begun in the window is completed. */
const graceMs = 3_000;
const commandMaxMs = 2 * minuteMs;

type Step =
  | {
      readonly kind: 'commit' | 'commit with --now' | 'commit without stages';
      readonly team: Team;
      readonly flaw?: 'broken' | 'leaking' | 'fatal';
    }
  | { readonly kind: 'restart' | 'night off'; readonly shop: number }
  | { readonly kind: 'leader changes' }
  | { readonly kind: 'abort' }
  | { readonly kind: 'a window passes' };

export interface WindowPlan {
  readonly crosses: keyof typeof crossings;
  readonly hasPolicy: boolean;
  readonly steps: readonly Step[];
}

export function randomWindowPlan(random: Random): WindowPlan {
  const step = (): Step =>
    random.pick<Step>([
      { kind: 'commit', team: random.pick(types) },
      { kind: 'commit', team: types[0], flaw: random.pick(['broken', 'leaking', 'fatal'] as const) },
      { kind: random.pick(['commit with --now', 'commit without stages'] as const), team: random.pick(types) },
      { kind: random.pick(['restart', 'night off'] as const), shop: random.between(0, 4) },
      random.chance(0.7) ? { kind: 'leader changes' } : { kind: 'abort' },
      { kind: 'a window passes' },
    ]);
  const steps = [...types.map((team) => ({ kind: 'commit', team }) as const), ...Array.from({ length: 6 }, step)];
  return { crosses: random.pick(['midnight', 'summer time'] as const), hasPolicy: random.chance(0.5), steps };
}

export class WindowTrial {
  readonly #fleet: Fleet;
  readonly #plan: WindowPlan;
  readonly #shops: readonly Shop[];
  readonly #files = new Map<Team, Part>();
  /** The versions that need not wait. */
  readonly #urgent = new Set<string>();
  readonly #loaded = new Map<
    Program,
    { readonly atMs: number; readonly versions: ReadonlySet<string>; readonly isFlawed: boolean }
  >();
  readonly #harmed = new Map<string, Set<string>>();
  /** The rollouts of harmless commits, by id. */
  readonly #harmless = new Set<string>();
  #commits = 0;

  constructor(fleet: Fleet, plan: WindowPlan) {
    this.#fleet = fleet;
    this.#plan = plan;
    fleet.site.time.beganAt = crossings[plan.crosses] - (cycleMinutes + 3) * minuteMs;
    this.#shops = opensIn.map((_, at) => new Shop(fleet.site, `shop-${at}`));
    for (const [at, { programs }] of this.#shops.entries())
      for (const program of programs.values())
        program.onLoad = (file, wasServing) => this.#judgeLoad(at, program, file, wasServing);
  }

  async play(): Promise<void> {
    const fleet = this.#fleet;
    const { site, clients } = fleet;
    await fleet.until(async () =>
      (await clients.api.request('status.get', {}, { node: 'leader' })).gates.includes('windows')
        ? undefined
        : 'no gate',
    );
    for (const team of types) this.#urgent.add(this.#commit(team).version);
    await this.#apply();
    for (const shop of this.#shops) await shop.start();
    await fleet.until(() => this.#lacking());
    await site.time.sleep(probationMs + bakeMs);
    if (this.#plan.hasPolicy)
      await quorate(site, 'rollout', 'policy', 'set', '--stages', '1,50%,100%', '--bake', `${bakeMs}ms`);
    for (const step of this.#plan.steps) {
      site.trace?.(`step: ${JSON.stringify(step)}`);
      await this.#take(step);
      await this.#judgeEnds();
      await fleet.wait(0, 30);
    }
    // A last good commit of each team reaches every shop.
    for (const team of types) this.#commit(team);
    while (this.#lacking() !== undefined || (await this.#rollouts()).length > 0) {
      if (site.time.now > (cycles - 1) * cycleMinutes * minuteMs)
        throw new Error(this.#lacking() ?? 'a rollout never ends');
      if ((await this.#apply()) === 0) for (const { id = '' } of await this.#rollouts()) this.#harmless.add(id);
      await fleet.wait(60, 60);
      await this.#judgeEnds();
    }
    const { code, output } = await quorate(site, 'diff', '-f', this.#write(), '--routers');
    if (code !== 0) site.violate('false verdict', output);
  }

  async #take(step: Step): Promise<void> {
    const fleet = this.#fleet;
    const { site } = fleet;
    if (step.kind === 'leader changes') return fleet.restartLeader();
    if (step.kind === 'a window passes') return fleet.wait(180, 180);
    if (step.kind === 'abort')
      return void (await quorate(
        site,
        'rollout',
        'abort',
        ...(await this.#rollouts()).slice(0, 1).map(({ name = '' }) => name),
      ));
    if ('shop' in step) {
      // Outside its window, while the rollouts wait, a shop may do as it likes.
      const isCalm = async () =>
        this.#minuteOfCycle() % 3 === 1 &&
        site.time.now % minuteMs < 10_000 &&
        (await this.#rollouts()).every(({ waiting }) => waiting);
      for (let tries = 0; !(await isCalm()); tries += 1) {
        if (tries > 100) return;
        await fleet.wait(5, 5);
      }
      this.#shops[step.shop]?.kill();
      await (step.kind === 'restart' ? fleet.wait(0, 3) : fleet.wait(25, 30));
      await this.#shops[step.shop]?.start();
      return fleet.wait(5, 5);
    }
    const known = new Set((await this.#rollouts()).map(({ id }) => id));
    const { version } = this.#commit(step.team, step.flaw);
    if (step.kind === 'commit with --now') this.#urgent.add(version);
    const flags = { commit: [], 'commit with --now': ['--now'], 'commit without stages': ['--stages', 'none'] }[
      step.kind
    ];
    const code = await this.#apply('--only', step.team, ...flags);
    if (step.flaw === undefined)
      for (const { id = '' } of await this.#rollouts()) if (!known.has(id)) this.#harmless.add(id);
    const lacking =
      code === 0 &&
      step.kind === 'commit with --now' &&
      (await this.#rollouts()).length === 0 &&
      this.#lacking(step.team);
    if (lacking) site.violate('success without effect', lacking);
  }

  async #apply(...flags: readonly string[]): Promise<number> {
    const { site } = this.#fleet;
    const beganMs = site.time.now;
    const bake = flags.includes('none') ? [] : ['--bake', `${bakeMs}ms`];
    const { code, output } = await quorate(
      site,
      'apply',
      '-f',
      this.#write(),
      '--wait-timeout',
      '30s',
      ...bake,
      ...flags,
    );
    if (site.time.now - beganMs > commandMaxMs) site.violate('command waits for a window', output);
    const isHarmless = !this.#files
      .values()
      .some(({ flaw, version }) => flaw && (!flags.includes('--only') || version.startsWith(flags[1] ?? '')));
    if (isHarmless && output.includes('stopped and undone')) site.violate('harmless change fails', output);
    return code;
  }

  async #judgeEnds(): Promise<void> {
    for (const id of this.#harmless) {
      const { rollout } = await this.#fleet.clients.api.request('rollout.get', { id }, { timeoutMs: 30_000 });
      if (rollout?.reason !== undefined)
        this.#fleet.site.violate('harmless change fails', `${rollout.title}: ${rollout.reason}`);
    }
  }

  #judgeLoad(shop: number, program: Program, { parts: [part] }: ProgramFile, wasServing: boolean): void {
    const { time, trace, violate } = this.#fleet.site;
    const { version = 'nothing', flaw } = part ?? {};
    const last = this.#loaded.get(program);
    this.#loaded.set(program, {
      atMs: time.now,
      versions: new Set(last?.versions).add(version),
      isFlawed: flaw !== undefined,
    });
    trace?.(`shop-${shop} loads ${version}`);
    if (flaw && this.#harmed.getOrInsert(version, new Set()).add(`shop-${shop}`).size > 1)
      violate('harm beyond the first stage', `${[...(this.#harmed.get(version) ?? [])]} have loaded ${version}`);
    const opens = opensIn[shop];
    if (opens === undefined || !wasServing || this.#urgent.has(version)) return;
    const sinceMs = (time.now + (cycleMinutes - opens) * minuteMs) % (cycleMinutes * minuteMs);
    const goesBack = last?.versions.has(version) && (last.isFlawed || time.now - last.atMs < probationMs + graceMs);
    if (sinceMs > openMinutes * minuteMs + graceMs && !goesBack)
      violate('reload outside the window', `shop-${shop} has loaded ${version}`);
  }

  #minuteOfCycle(): number {
    return Math.floor(this.#fleet.site.time.now / minuteMs) % cycleMinutes;
  }

  async #rollouts() {
    return (
      (await this.#fleet.clients.api.request('status.get', {}, { node: 'leader', timeoutMs: 30_000 })).rollouts ?? []
    );
  }

  #lacking(only?: Team): string | undefined {
    for (const { id, programs } of this.#shops)
      for (const [team, { running }] of programs)
        if (team === (only ?? team) && running?.parts[0]?.version !== this.#files.get(team)?.version)
          return `${id} runs ${running?.parts[0]?.version} instead of ${this.#files.get(team)?.version}`;
    return undefined;
  }

  #commit(team: Team, flaw?: Part['flaw']): Part {
    this.#commits += 1;
    const part = { version: `${team}.${this.#commits}.${flaw ?? 'good'}`, backend: 'alive', flaw };
    this.#files.set(team, part);
    return part;
  }

  #write(): string {
    const { directory, time } = this.#fleet.site;
    const windowsOf = (opens: number, timeZone: string | undefined) =>
      Array.from({ length: cycles }, (_, cycle) => {
        const [from, to] = [0, openMinutes].map((minutes) =>
          new Date(
            time.beganAt + ((cycle - Number(opens > 4)) * cycleMinutes + opens + minutes) * minuteMs,
          ).toLocaleString('en-GB', { timeZone, weekday: 'short', hour: '2-digit', minute: '2-digit' }),
        );
        return `${from?.slice(0, 3)} ${from?.slice(-5)}-${to?.slice(-5)} ${timeZone}`;
      });
    const entities = [
      ...types.flatMap((name) => [
        { kind: 'configType', name, spec: { schema: {} } },
        { kind: 'config', name, spec: { type: name, data: this.#files.get(name) } },
      ]),
      ...opensIn.map((opens, at) => ({
        kind: 'router',
        name: `shop-${at}`,
        spec: { configs: types, window: opens && windowsOf(opens, zones[at]) },
      })),
    ];
    const path = join(directory, 'fleet.json');
    writeFileSync(path, JSON.stringify(entities));
    return path;
  }
}
