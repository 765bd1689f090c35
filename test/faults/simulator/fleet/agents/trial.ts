/** Plays a plan: each round has troubles and a change, and ends with a good change on a fleet without troubles. */

import { dataReader } from '../../../../../messaging/rules/rollout/targets.js';
import type { Fleet } from '../fleet.js';
import { clusterName } from '../site.js';
import { AgentRouter } from './agent-router.js';
import { bakeMs, HarmWatch } from './harm-watch.js';
import { apply, diff, type FleetFiles, quorate } from './pipeline.js';
import { type AgentPlan, type Change, everyRouter, type Quality, type Round, type Trouble } from './plan.js';
import { type Part, versionsOf } from './program.js';
import { falseVerdict, runsNow } from './verdicts.js';

/** A run may be refused while the routers of an earlier change still count against the policy. */
const goodRunsMax = 3;

/** A harmless change must complete at its first run if the only trouble is a rejected site config, or another program. */
function mustComplete({ before = [], during = [], change: { shared = 'good', sites, pruned } }: Round): boolean {
  const isHarmless = shared === 'good' && (sites?.quality ?? 'good') === 'good' && pruned === undefined;
  return (
    isHarmless && during.length === 0 && before.every(({ kind }) => kind === 'rejecting' || kind === 'exporter is down')
  );
}

export class AgentTrial {
  readonly #fleet: Fleet;
  readonly #plan: AgentPlan;
  readonly #deadBackends = new Set<string>();
  readonly #routers: readonly AgentRouter[];
  readonly #watch: HarmWatch;
  /** The routers that have had a trouble in this round. */
  readonly #troubled = new Set<AgentRouter>();
  #files: FleetFiles;
  #commits = 0;
  #backends = 0;
  #isApplying = false;

  constructor(fleet: Fleet, plan: AgentPlan) {
    this.#fleet = fleet;
    this.#plan = plan;
    const [backend, deadBackends] = [this.#liveBackend, this.#deadBackends];
    const { hasExporter = false } = plan;
    const handWritten = plan.isTakeover ? { parts: [{ version: 'hand-written', backend }] } : undefined;
    this.#routers = everyRouter.map((number) => {
      const isMetered = plan.metered?.includes(number) === true;
      return new AgentRouter(fleet.site, `edge-${number}`, { isMetered, hasExporter, handWritten, deadBackends });
    });
    for (const { program } of this.#numbered(plan.dependents))
      program.peers = this.#routers.map((router) => router.program).filter((each) => each !== program);
    this.#watch = new HarmWatch(fleet.site, this.#routers, Number.parseInt(plan.stages, 10));
    this.#files = {
      hasExporter,
      shared: { ...this.#part('shared', 'good'), backend },
      sites: new Map(this.#routers.map(({ id }) => [id, plan.isTakeover ? null : this.#part(id, 'good')])),
    };
  }

  async play(): Promise<void> {
    const { site, clients } = this.#fleet;
    await this.#fleet.until(async () => {
      const { gates } = await clients.api.request('status.get', {}, { node: 'leader' });
      return gates.includes('rollout-policy') ? undefined : 'policies are not enabled';
    });
    void this.#watch.watch();
    await this.#applyGood();
    await this.#endTroubles();
    const policy = ['--stages', this.#plan.stages, '--bake', `${bakeMs}ms`];
    const { code, output } = await quorate(site, 'rollout', 'policy', 'set', ...policy);
    if (code !== 0) throw new Error(output);
    for (const round of this.#plan.rounds) {
      site.trace?.(`round: ${JSON.stringify(round)}`);
      await this.#playRound(round);
      await this.#endTroubles();
      // A rollout stands still if its undo could take a fix away. The operator then follows the command's advice.
      const { rollout } = await clients.api.request('status.get', {}, { node: 'leader' });
      if (rollout !== undefined) await quorate(site, 'rollout', 'resume');
      await this.#fleet.until(() => this.#falseReport(), 1_000);
      if (this.#plan.asks) await this.#fleet.until(() => falseVerdict(this.#fleet, this.#routers, runsNow), 1_000);
      await this.#repair(round);
      if (this.#plan.asks) await this.#fleet.until(() => this.#falseDifference(), 1_000);
    }
  }

  async #playRound(round: Round): Promise<void> {
    const { before = [], delaySeconds = 0, change, runs, during = [] } = round;
    const fleet = this.#fleet;
    for (const { program } of this.#routers) program.isAttended = false;
    for (const trouble of before) await this.#cause(trouble);
    await fleet.wait(delaySeconds, delaySeconds);
    this.#commit(change);
    this.#watch.beginChange(this.#numbered(change.pruned));
    const disturb = async (): Promise<void> => {
      for (const [at, trouble] of during.entries()) {
        // A trouble follows the end of the old backend soon, so that it falls into the same stage.
        const delayMaxSeconds =
          at > 0 && during[0]?.kind === 'old backend is switched off' ? 4 : fleet.site.random.pick([1, 15]);
        await ('moved' in trouble ? this.#untilMoved(trouble.moved) : fleet.wait(0, delayMaxSeconds));
        await this.#cause(trouble);
      }
    };
    const repeat = async (): Promise<void> => {
      for (let run = 1; run <= runs; run += 1) {
        await this.#run(run === 1 && mustComplete(round));
        if (run < runs) await fleet.wait(0, (2 * bakeMs) / 1_000);
      }
      this.#isApplying = false;
    };
    this.#isApplying = true;
    const ask = async (): Promise<void> => {
      while (this.#isApplying && this.#plan.asks) {
        await fleet.wait(0, 3);
        const problem = await falseVerdict(fleet, this.#routers, ({ hasRun }, version) => hasRun.has(version));
        if (problem !== undefined) fleet.site.violate('false verdict', problem);
        if (!this.#isApplying || (await diff(fleet.site, this.#files)).code !== 0) continue;
        const lacking = this.#neverReached();
        if (lacking !== undefined) fleet.site.violate('false verdict', `diff --routers succeeds without ${lacking}`);
      }
    };
    await Promise.all([disturb(), repeat(), ask()]);
  }

  async #run(mustSucceed: boolean): Promise<void> {
    const { site } = this.#fleet;
    const harmed = this.#watch.harmedFromNow();
    const { code, output } = await apply(site, this.#files);
    // A program that rejects its site config cannot load the shared one either, and the exit code must say so.
    const lacksShared = this.#routers.some(({ program }) => !program.hasRun.has(this.#files.shared.version));
    const isExcused = lacksShared && output.includes('the rollout is complete, but');
    if (code !== 0) return mustSucceed && !isExcused ? site.violate('harmless change fails', output) : undefined;
    if (mustSucceed && lacksShared) site.violate('false verdict', `a program lacks the change: ${output}`);
    this.#checkSuccess();
    const down = harmed().filter((router) => !this.#troubled.has(router));
    // Indirect harm to one router among three or more is only named.
    const isBackground =
      down.length === 1 && this.#routers.length > 2 && output.includes(`without the change (${down[0]?.id}`);
    if (down.length > 0 && !isBackground)
      site.violate('success despite harm', `${down.map(({ id }) => id).join(', ')} served before`);
  }

  async #untilMoved(count: number): Promise<void> {
    const hasMoved = ({ program }: AgentRouter) => program.running?.parts[0]?.backend === this.#liveBackend;
    while (this.#isApplying && this.#routers.filter(hasMoved).length < count) await this.#fleet.wait(1, 1);
  }

  async #cause(trouble: Trouble): Promise<void> {
    const fleet = this.#fleet;
    fleet.site.trace?.(`trouble: ${JSON.stringify(trouble)}`);
    if (trouble.kind === 'backend dies') this.#backends += 1;
    if (trouble.kind === 'backend dies' || trouble.kind === 'old backend is switched off')
      for (let old = 0; old < this.#backends; old += 1) this.#deadBackends.add(`backend-${old}`);
    if (trouble.kind === 'leader changes') await fleet.restartLeader();
    if (!('routers' in trouble)) return;
    if (trouble.kind === 'exporter is down') {
      for (const router of this.#numbered(trouble.routers)) router.isExporterDown = true;
      // The leader learns of it before the change.
      return fleet.wait(10, 10);
    }
    if (trouble.kind === 'rejecting') {
      for (const router of this.#numbered(trouble.routers)) this.#troubled.add(router);
      this.#commit({ sites: { quality: 'invalid', routers: trouble.routers } });
      return void (await apply(fleet.site, this.#files, '--stages', 'none', '--i-understand', clusterName));
    }
    const afflict = async (router: AgentRouter): Promise<void> => {
      this.#troubled.add(router);
      if (trouble.kind === 'sick') router.program.isSick = true;
      else if (trouble.kind === 'offline') router.setConnected(false);
      else if (trouble.kind === 'stopped') await router.stop();
      else router.kill();
      if (trouble.kind === 'restarting') await fleet.wait(0, 3).then(() => router.start());
    };
    await Promise.all(this.#numbered(trouble.routers).map(afflict));
  }

  /** A dead backend stays dead. Routers get the time to return, and to suffer from whatever they have missed. */
  async #endTroubles(): Promise<void> {
    const { site } = this.#fleet;
    site.trace?.('the troubles end');
    for (const router of this.#routers) {
      router.program.isSick = false;
      router.isExporterDown = false;
      router.program.isAttended = true;
      router.setConnected(true);
      await router.start();
    }
    await this.#fleet.until(async () => {
      const { routers } = await this.#fleet.clients.api.request('routers.list', {}, { node: 'leader' });
      const away = routers.find(({ id, online }) => !online && this.#files.sites.has(id));
      return away && `${away.id} stays offline`;
    }, 1_000);
    await site.time.sleep(2 * bakeMs);
    await this.#fleet.until(() => (this.#watch.hasOutage ? 'a router keeps a harmful file' : undefined));
    this.#troubled.clear();
  }

  /** Commits a change that corrects the previous one. It must reach every router, and stay there. */
  async #repair({ before = [], change: { sites, pruned = [] } }: Round): Promise<void> {
    const rejecting = before.flatMap((trouble) => (trouble.kind === 'rejecting' ? trouble.routers : []));
    const { site } = this.#fleet;
    this.#commit({
      shared: 'good',
      sites: { quality: 'good', routers: [...(sites?.routers ?? pruned), ...rejecting] },
    });
    await this.#applyGood();
    // A router that was deleted is offline until its next attempt to connect.
    if (pruned.length > 0) await this.#fleet.until(() => this.#otherFile());
    this.#checkSuccess();
    await site.time.sleep(bakeMs);
    const down = this.#routers.find(({ program }) => !program.isServing);
    const problem = this.#otherFile() ?? (down && `${down.id} does not serve`);
    if (problem !== undefined) site.violate('good change does not stay', problem);
  }

  async #applyGood(): Promise<void> {
    const { site } = this.#fleet;
    for (let run = 1; ; run += 1) {
      const { code, output } = await apply(site, this.#files);
      if (code === 0) return;
      if (run === goodRunsMax) return site.violate('good change fails', output.slice(output.indexOf('error')));
      await site.time.sleep(bakeMs);
    }
  }

  /** Names a router whose program has never run what the files say. */
  #neverReached(): string | undefined {
    const { shared, sites } = this.#files;
    return this.#routers.find(({ id, program: { hasRun } }) => {
      const own = sites.get(id);
      return own != null && !(hasRun.has(own.version) && hasRun.has(shared.version));
    })?.id;
  }

  /** For a fleet whose programs all run the files. */
  async #falseDifference(): Promise<string | undefined> {
    const { code, output } = await diff(this.#fleet.site, this.#files);
    return code === 0 ? undefined : output;
  }

  #checkSuccess(): void {
    const problem = this.#otherFile();
    if (problem !== undefined) this.#fleet.site.violate('success without effect', problem);
  }

  /** Names a router without troubles whose program does not run what the files say. */
  #otherFile(): string | undefined {
    const { shared, sites } = this.#files;
    for (const { id, program } of this.#routers.filter((router) => !this.#troubled.has(router))) {
      const [own, running] = [sites.get(id), versionsOf(program.running?.parts)];
      if (own != null && running !== versionsOf([shared, own]))
        return `${id} runs ${running || 'nothing'} instead of ${versionsOf([shared, own])}`;
    }
    return undefined;
  }

  /** Names a router that reports no rejection, although its program does not run the configs in the model. */
  async #falseReport(): Promise<string | undefined> {
    const { api } = this.#fleet.clients;
    const { routers } = await api.request('routers.list', {}, { node: 'leader' });
    const { entities } = await api.request('model.list', { kind: 'config' });
    for (const { id, program } of this.#routers) {
      const configs = ['shared', `site-${id}`].flatMap((name) => entities.filter((each) => each.name === name));
      if (configs.length < 2 || routers.find((view) => view.id === id)?.applied?.rejectedCount !== 0) continue;
      // A rollout that stands still has staged data for some routers.
      const applied = configs.map((config) => JSON.parse(dataReader(config)(id)) as Part);
      const running = program.running?.parts;
      if (versionsOf(applied) !== versionsOf(running))
        return `${id} reports ${versionsOf(applied)} as applied, and runs ${versionsOf(running) || 'nothing'}`;
    }
    return undefined;
  }

  #commit({ shared, movesBackend, sites, pruned }: Change): void {
    if (movesBackend) this.#backends += 1;
    this.#commits += 1;
    const next = new Map(this.#files.sites);
    if (sites) for (const { id } of this.#numbered(sites.routers)) next.set(id, this.#part(id, sites.quality));
    for (const { id } of this.#numbered(pruned)) next.delete(id);
    this.#files = {
      ...this.#files,
      shared: shared ? { ...this.#part('shared', shared), backend: this.#liveBackend } : this.#files.shared,
      sites: next,
    };
  }

  #part(name: string, quality: Quality): Part {
    return { version: `${name}.${this.#commits}.${quality}`, flaw: quality === 'good' ? undefined : quality };
  }

  get #liveBackend(): string {
    return `backend-${this.#backends}`;
  }

  #numbered(numbers: readonly number[] = []): readonly AgentRouter[] {
    return this.#routers.filter((_router, at) => numbers.includes(at + 1));
  }
}
