/**
 * One staged rollout to a few routers, with the production planner and driver, and the checks that hold throughout. The
 * checks take the stages so far from the rollout's record, and compare them with what the routers run.
 */

import { driveRollout } from '../../../../console/change/rollout/drive/drive.js';
import { prepareRollout } from '../../../../console/change/rollout/drive/start.js';
import { inputOfEdits, stepsOfEdits } from '../../../../console/change/rollout/plan/edit-plan.js';
import { planStages } from '../../../../console/change/rollout/plan/stage-plan.js';
import { type ApiClient, createApiClient } from '../../../../messaging/clients/api/client.js';
import { parseStages } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { isRetryable, toQuorateError } from '../../../../messaging/wire/errors.js';
import {
  isMoving,
  isUnfinished,
  type StagedRollout,
  stageTimeoutDefaultMs,
} from '../../../../messaging/wire/schemas/stages.js';
import { subjectsOf } from '../../../../messaging/wire/subjects.js';
import { rolloutWithId } from '../../../../node/model/index.js';
import { configType, type EdgeData, EdgeRouter, type Program } from './edge-router.js';
import type { Fleet } from './fleet.js';
import { clusterName } from './site.js';
import { SimulatedProcess } from './virtual-time.js';

/** Events after which even a change without a flaw need not be completed, or one with a flaw need not be undone. */
type Excuse = 'router lost' | 'aborted' | 'promoted' | 'restored';

/** A router repeats a failed health check for two seconds before it counts, so a shorter bake may miss a flaw. */
const bakeMinMs = 3_500;

const observeEveryMs = 20;

export class RolloutTrial {
  readonly routers: readonly EdgeRouter[];
  readonly excuses = new Set<Excuse>();
  /** Called when the writes of a stage begin, or a command asks for writes. */
  onWrite: () => void = () => undefined;
  readonly #fleet: Fleet;
  readonly #configs: readonly string[];
  readonly #data: EdgeData;
  readonly #bakeMs: number;
  /** Callbacks that kill the running commands. */
  readonly #commands = new Set<() => void>();
  readonly #offered = new Set<EdgeRouter>();
  #id = '';
  #stages: readonly (readonly string[])[] = [];
  /** The newest stage that has begun. */
  #stage = 0;
  #isFinished = false;

  constructor(fleet: Fleet, flaw: EdgeData['flaw']) {
    const { site, clients } = fleet;
    const { random } = site;
    this.#fleet = fleet;
    this.#data = { revision: 'new', ...(flaw && { flaw }) };
    this.#bakeMs = random.between(bakeMinMs, 6_000);
    const name = `edge${clients.requests}`;
    const programs = random.shuffle<Program>(['onConfig', 'onConfig', 'onConfig', 'onConfig', 'onApply', 'events']);
    // Most routers share one config. Some have their own, which the same rollout changes.
    this.routers = programs.map((program, at) => {
      const id = `${name}-${at + 1}`;
      return new EdgeRouter(site, id, program, random.chance(0.2) ? `${id}-own` : `${name}-shared`);
    });
    this.#configs = [...new Set(this.routers.map(({ config }) => config))];
    for (const router of this.routers) router.onOffer = (data) => this.#checkOffer(router, data);
  }

  /** Creates the routers and their configs, and records the rollout. */
  async start(): Promise<void> {
    const { site, clients } = this.#fleet;
    const { api } = clients;
    await this.#createRouters();
    const edits = this.#configs.map((id) => ({ kind: 'config', id, patch: { spec: { data: this.#data } } }));
    const change = await stepsOfEdits(api, edits, new AbortController().signal);
    const sizes = parseStages(site.random.pick(['1,50%,100%', '1,2,4', '2'])) ?? [];
    const planned = planStages({ ...change, routers: (await api.request('routers.list', {})).routers, sizes });
    if (planned === null) throw new Error('the change has no stages');
    this.#stages = planned.plan.stages;
    site.trace?.(`rollout of ${JSON.stringify(this.#data)}: ${JSON.stringify(planned.plan)}`);
    const start = await prepareRollout(api, {
      steps: change.steps,
      planned,
      input: inputOfEdits(edits),
      bakeMs: this.#bakeMs,
    });
    this.#id = (await start()).id;
    void this.#observe();
  }

  async #createRouters(): Promise<void> {
    const fleet = this.#fleet;
    const { api } = fleet.clients;
    const create = (kind: string, id: string, spec: Record<string, unknown>) =>
      api.request('model.create', { kind, id, name: id, spec });
    await fleet.until(async () => {
      const { gates } = await api.request('status.get', {}, { node: 'leader' });
      return gates.includes('staged-rollouts') ? undefined : 'stages are not enabled';
    });
    const { entities } = await api.request('model.list', { kind: 'configType' });
    if (!entities.some(({ id }) => id === configType))
      await create('configType', configType, { schema: { type: 'object' } });
    for (const id of this.#configs) await create('config', id, { type: configType, data: { revision: 'old' } });
    for (const { id, config } of this.routers) await create('router', id, { configs: [config] });
    await this.#recoverRouters();
    await fleet.until(() => this.#routerProblem());
  }

  /** Starts `quorate rollout resume`. */
  drive(): void {
    const detach = this.#fleet.site.random.chance(0.4);
    this.#command(async (client, signal) => {
      const { rollout } = await client.request('rollout.get', {});
      if (rollout?.id === this.#id)
        await driveRollout(client, rollout, { detach, resume: true, timeoutMs: stageTimeoutDefaultMs, signal });
    });
  }

  /** Starts `quorate rollout pause`, or sends the request of an interrupted command. */
  pause(): void {
    const interrupted = this.#fleet.site.random.chance(0.5);
    this.#command((client) => client.request('rollout.pause', { id: this.#id, interrupted }));
  }

  /** Starts `quorate rollout promote` or `abort`. */
  end(as: 'completed' | 'undone'): void {
    this.excuses.add(as === 'completed' ? 'promoted' : 'aborted');
    this.#command((client) => client.request('rollout.end', { id: this.#id, as }));
  }

  killCommands(): void {
    for (const kill of this.#commands) kill();
  }

  /** Ends all faults, drives the rollout to its end, and checks the result. Stops the routers. */
  async finish(): Promise<void> {
    const fleet = this.#fleet;
    await this.#recoverRouters();
    await fleet.settle();
    await fleet.until(async () => {
      const rollout = await this.#record();
      if (this.#commands.size > 0) return 'a command does not end';
      if (rollout === null || !isUnfinished(rollout)) return undefined;
      if (rollout.state === 'running' && !isMoving(rollout)) this.drive();
      return `the rollout is ${rollout.state}`;
    });
    await fleet.settle();
    await this.#checkEnd(await this.#record());
    await fleet.until(() => this.#routerProblem());
    this.#isFinished = true;
    // The rollout must have released its entities.
    for (const id of this.#configs)
      await fleet.clients.api.request('model.update', { kind: 'config', id, patch: { tags: { checked: 'yes' } } });
    await Promise.all(this.routers.map((router) => router.stop()));
  }

  async #record(): Promise<StagedRollout | null> {
    return (await this.#fleet.clients.api.request('rollout.get', {})).rollout;
  }

  async #recoverRouters(): Promise<void> {
    for (const router of this.routers) router.setConnected(true);
    await Promise.all(this.routers.map((router) => router.start()));
  }

  /** Runs `work` in a process of its own, with its own connection. */
  #command(work: (client: ApiClient, signal: AbortSignal) => Promise<unknown>): void {
    const { time, bus, trace, violate } = this.#fleet.site;
    const owner = new SimulatedProcess((error) => violate('command crashes', String(error)));
    const connection = bus.connect({ owner, inbox: subjectsOf(clusterName).inbox('operator', 'ann') });
    const kill = (): void => {
      owner.isAlive = false;
      void connection.close();
      this.#commands.delete(kill);
    };
    this.#commands.add(kill);
    const client = createApiClient({ connection: connection.asNats, cluster: clusterName, from: 'ann' });
    const request: ApiClient['request'] = (verb, params, options) => {
      if (owner.isAlive && (verb === 'rollout.advance' || verb === 'rollout.end')) this.onWrite();
      return client.request(verb, params, options);
    };
    const failed = (error: unknown): void => {
      const { code, message } = toQuorateError(error);
      trace?.(`the command fails: ${code}: ${message}`);
      const isEnded = this.excuses.has('restored') && (code === 'rollout-failed' || code === 'not-found');
      if (!isEnded && !isRetryable(error)) violate('command fails', `${code}: ${message}`);
    };
    void time.within(owner, () =>
      work({ ...client, request }, new AbortController().signal)
        .catch(failed)
        .finally(kill),
    );
  }

  async #observe(): Promise<void> {
    while (!this.#isFinished) {
      this.#noteStage();
      await this.#fleet.site.time.sleep(observeEveryMs);
    }
  }

  #noteStage(): void {
    for (const { model } of this.#fleet.machines) {
      const rollout = model && rolloutWithId(model, this.#id);
      const stage = rollout ? rollout.stage + Number(rollout.state === 'completed') : 0;
      if (stage <= this.#stage) continue;
      if (this.#stage > 0 && !this.excuses.has('promoted')) this.#checkPassed();
      this.#stage = stage;
      this.onWrite();
    }
  }

  #isInStages({ id }: EdgeRouter): boolean {
    return this.#stages.slice(0, this.#stage).some((stage) => stage.includes(id));
  }

  #checkOffer(router: EdgeRouter, { revision }: EdgeData): void {
    this.#noteStage();
    if (revision !== 'new') return;
    this.#offered.add(router);
    // The leader replaces a canary that was lost before it got the change, with one router for each.
    const planned = this.routers.filter((each) => this.#isInStages(each));
    const isSubstitute = this.excuses.has('router lost') && this.#offered.size <= planned.length;
    if (!planned.includes(router) && !isSubstitute)
      this.#fleet.site.violate('change outside the stages', `${router.id} got the change in stage ${this.#stage}`);
  }

  /** The leader has found that the current stage has passed. */
  #checkPassed(): void {
    const { time, violate } = this.#fleet.site;
    const { flaw } = this.#data;
    if (flaw !== undefined)
      violate('stage passes without evidence', `stage ${this.#stage} passed data that is ${flaw}`);
    if (this.excuses.size > 0) return;
    for (const router of this.routers.filter((each) => this.#isInStages(each))) {
      const { running } = router;
      if (running?.data.revision !== 'new' || time.now - running.sinceMs < this.#bakeMs)
        violate('stage passes without evidence', `${router.id} has not run the change for the bake time`);
    }
  }

  async #checkEnd(rollout: StagedRollout | null): Promise<void> {
    const { site, members } = this.#fleet;
    const { excuses } = this;
    site.trace?.(`the rollout is ${rollout?.state ?? 'gone'}: ${rollout?.reason ?? ''}`);
    if ((rollout === null) !== excuses.has('restored'))
      site.violate('rollout ends wrongly', rollout === null ? 'its record is lost' : 'its record outlives a restore');
    if (rollout?.state === 'undone' && this.#data.flaw === undefined && excuses.size === 0)
      site.violate('rollout fails without cause', rollout.reason ?? '');
    const expected = rollout && (rollout.state === 'completed' ? 'new' : 'old');
    for (const { id: member, model } of members)
      for (const id of this.#configs) {
        const { data, next } = model?.get('config', id)?.spec ?? {};
        if (next !== undefined) site.violate('staged data left', `${member} holds ${id} with ${JSON.stringify(next)}`);
        if (expected !== null && (data as EdgeData | undefined)?.revision !== expected)
          site.violate('rollout ends wrongly', `it is ${rollout?.state}, but ${id} has ${JSON.stringify(data)}`);
      }
  }

  /** Names a router that neither runs the stable data of its config, nor reports that it has rejected that data. */
  async #routerProblem(): Promise<string | undefined> {
    const { api } = this.#fleet.clients;
    const { routers } = await api.request('routers.list', {});
    for (const { id, program, config, running } of this.routers) {
      const { online, applied } = routers.find((view) => view.id === id) ?? {};
      if (online !== true || (program !== 'events' && applied?.position == null)) return `${id} does not report`;
      const { entity } = await api.request('model.get', { kind: 'config', id: config });
      const stable = entity.spec['data'] as EdgeData;
      const mayReject = stable.flaw !== undefined || this.excuses.has('router lost');
      if (running?.data.revision !== stable.revision && !(mayReject && applied?.rejectedCount))
        return `${id} runs the ${running?.data.revision} data, and its config has the ${stable.revision} data`;
    }
    return undefined;
  }
}
