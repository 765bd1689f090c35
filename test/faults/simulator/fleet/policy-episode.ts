/**
 * Two clients make random writes under a rollout policy, while the leader changes. The check uses only what the routers'
 * programs run: within one bake time, no more routers than the first stage has get an untested version or are stopped. Each
 * rollout has that allowance for itself.
 */

import { prepareRollout } from '../../../../console/change/rollout/drive/start.js';
import { inputOfEdits, stepsOfEdits } from '../../../../console/change/rollout/plan/edit-plan.js';
import { planStages } from '../../../../console/change/rollout/plan/stage-plan.js';
import { type ApiClient, createApiClient } from '../../../../messaging/clients/api/client.js';
import { parseStages } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { subjectsOf } from '../../../../messaging/wire/subjects.js';
import { configType, EdgeRouter } from './edge-router.js';
import type { Episode, Fleet } from './fleet.js';
import { clusterName, type Site } from './site.js';
import { SimulatedProcess } from './virtual-time.js';

const bakeMs = 20_000;
/** An election can delay the delivery of a change, so routers may get two changes closer together than they were made. */
const windowMs = bakeMs / 2;
/** A router that was refused catches up on the changes that were made while it was offline. Those do not count. */
const catchUpMs = 1_000;
const lookEveryMs = 100;

export const writesUnderPolicy: Episode = async (fleet) => {
  const { site } = fleet;
  const { api } = fleet.clients;
  const name = `guarded${fleet.clients.requests}`;
  const routers = [1, 2, 3, 4, 5].map(
    (at) => new EdgeRouter(site, `${name}-${at}`, 'onConfig', `${name}-${Math.max(3, at)}`),
  );
  const limit = site.random.pick([1, 2]);
  await createRouters(fleet, routers);
  await api.request('rollout.set-policy', { policy: { stages: `${limit},100%`, bakeMs } });
  const endMs = site.time.now + 4 * bakeMs;
  const repeat = async (step: () => Promise<unknown>): Promise<void> => {
    while (site.time.now < endMs) await step();
  };
  const watch = new ExposureWatch(site, routers, limit);
  const writers = ['ann', 'bob'].map((from) => new Writer(site, routers, from));
  // Random writes rarely leave enough of the allowance for the rollout of the shared config.
  await writers[0]?.write('start a rollout', routers.slice(0, 1));
  await Promise.all([
    repeat(() => watch.look()),
    repeat(() => fleet.wait(5, 40).then(() => fleet.restartLeader())),
    ...writers.map((writer) => repeat(() => writer.write().then(() => fleet.wait(0, 3)))),
  ]);
  await Promise.all(writers.map((writer) => writer.close()));
  // Converging changes a router, which the policy may refuse.
  await api.request('rollout.set-policy', { policy: null });
  await fleet.converge();
  const { rollout } = await api.request('rollout.get', {});
  if (rollout !== null) await api.request('rollout.end', { id: rollout.id, as: 'undone' });
  await Promise.all(routers.map((router) => router.stop()));
};

async function createRouters(fleet: Fleet, routers: readonly EdgeRouter[]): Promise<void> {
  const { api } = fleet.clients;
  const create = (kind: string, id: string, spec: Record<string, unknown>) =>
    api.request('model.create', { kind, id, name: id, spec });
  await fleet.until(async () => {
    const { gates } = await api.request('status.get', {}, { node: 'leader' });
    return gates.includes('rollout-policy') ? undefined : 'policies are not enabled';
  });
  const { entities } = await api.request('model.list', { kind: 'configType' });
  if (!entities.some(({ id }) => id === configType))
    await create('configType', configType, { schema: { type: 'object' } });
  for (const id of new Set(routers.map(({ config }) => config)))
    await create('config', id, { type: configType, data: { revision: 'old' } });
  for (const { id, config } of routers) await create('router', id, { configs: [config] });
  await Promise.all(routers.map((router) => router.start()));
  await fleet.until(() => (routers.every(({ running }) => running) ? undefined : 'a router does not serve'));
}

class ExposureWatch {
  readonly #site: Site;
  readonly #limit: number;
  /** The revisions that each router has run, in order. Undefined stands for a time without a config. */
  readonly #runs: ReadonlyMap<EdgeRouter, (string | undefined)[]>;
  /** The revisions that some router has run for a whole bake time. */
  readonly #tested = new Set<string | undefined>(['old']);
  readonly #resumedAtMs = new Map<string, number>();
  /** By router. `staged` is the revision of a rollout. */
  readonly #exposed = new Map<string, { readonly atMs: number; readonly staged: string | undefined }>();

  constructor(site: Site, routers: readonly EdgeRouter[], limit: number) {
    this.#site = site;
    this.#limit = limit;
    this.#runs = new Map(routers.map((router) => [router, ['old']]));
  }

  look(): Promise<void> {
    const { time, violate } = this.#site;
    for (const { running } of this.#runs.keys())
      if (running !== undefined && time.now - running.sinceMs >= bakeMs) this.#tested.add(running.data.revision);
    for (const [{ id, running }, runs] of this.#runs) {
      const [revision, last] = [running?.data.revision, runs.at(-1)];
      if (revision === last) continue;
      const isAbort = last?.startsWith('staged') && revision !== undefined && revision === runs.at(-2);
      if (last === undefined) this.#resumedAtMs.set(id, time.now);
      const wasServing = time.now - (this.#resumedAtMs.get(id) ?? -Infinity) > catchUpMs;
      const staged = revision?.startsWith('staged') ? revision : undefined;
      if (wasServing && !isAbort && !this.#tested.has(revision)) this.#exposed.set(id, { atMs: time.now, staged });
      runs.push(revision);
    }
    const exposed = [...this.#exposed].filter(([, { atMs }]) => time.now - atMs < windowMs);
    const countWith = (own: string | undefined) => exposed.filter(([, { staged = own }]) => staged === own).length;
    if (exposed.some(([, { staged }]) => countWith(staged) > this.#limit))
      violate('policy exceeded', `${JSON.stringify(exposed)} with the limit ${this.#limit}`);
    return time.sleep(lookEveryMs);
  }
}

/** A client that ignores the policy, and uses the API directly. */
class Writer {
  readonly close: () => Promise<void>;
  readonly #site: Site;
  readonly #routers: readonly EdgeRouter[];
  readonly #api: ApiClient;

  constructor(site: Site, routers: readonly EdgeRouter[], from: string) {
    const owner = new SimulatedProcess((error) => site.violate('command crashes', String(error)));
    const connection = site.bus.connect({ owner, inbox: subjectsOf(clusterName).inbox('operator', from) });
    this.#site = site;
    this.#routers = routers;
    this.#api = createApiClient({ connection: connection.asNats, cluster: clusterName, from });
    this.close = () => connection.close();
  }

  /** Makes one kind of write for one router, or for all at the same time. */
  async write(given?: string, routers = this.#routers): Promise<void> {
    const { random, trace } = this.#site;
    const [name, write] = random.pick(Object.entries(this.#writes()).filter(([each]) => each === (given ?? each)));
    const attempt = async (router: EdgeRouter): Promise<void> => {
      try {
        await write(router);
        trace?.(`${name} ${router.id}: done`);
      } catch (error) {
        if (!(error instanceof QuorateError) || error.code === 'internal') throw error;
        trace?.(`${name} ${router.id}: ${error.code}`);
      }
    };
    await Promise.all((random.chance(0.3) ? routers : [random.pick(routers)]).map(attempt));
  }

  #writes(): Readonly<Record<string, (router: EdgeRouter) => Promise<unknown>>> {
    const [api, { random, time }] = [this.#api, this.#site];
    const set = (kind: string, id: string, spec: Record<string, unknown>) =>
      api.request('model.update', { kind, id, patch: { spec } });
    const draft = ({ id, config }: EdgeRouter) => ({
      kind: 'router',
      id,
      name: id,
      tags: {},
      spec: { configs: [config], disabled: random.chance(0.3) },
    });
    return {
      edit: ({ config }) => set('config', config, { data: { revision: `direct ${time.now}` } }),
      assign: ({ id }) => set('router', id, { configs: [random.pick(this.#routers).config] }),
      strip: ({ id }) => set('router', id, { configs: [] }),
      disable: ({ id }) => set('router', id, { disabled: true }),
      repair: ({ id, config }) => set('router', id, { configs: [config], disabled: false }),
      delete: ({ id }) => api.request('model.delete', { kind: 'router', id }),
      create: (router) => api.request('model.create', draft(router)),
      import: (router) =>
        api.request('model.import', { entity: { ...draft(router), version: 1, createdAt: 0, updatedAt: 0 } }),
      undo: async ({ id }) => {
        const { changes, position } = await api.request('model.history', {
          kind: random.pick(['router', 'config']),
          ref: id,
        });
        await api.request('model.undo', { change: random.pick(changes).requestId, overwrite: position.index });
      },
      'start a rollout': ({ config }) => this.#start(config),
      'push the rollout': () => this.#push(),
    };
  }

  async #start(id: string): Promise<void> {
    const [api, { random, time }] = [this.#api, this.#site];
    const edits = [{ kind: 'config', id, patch: { spec: { data: { revision: `staged ${id} ${time.now}` } } } }];
    const change = await stepsOfEdits(api, edits, new AbortController().signal);
    const sizes = parseStages(random.pick(['1', '1', '2', '100%'])) ?? [];
    const planned = planStages({ ...change, routers: (await api.request('routers.list', {})).routers, sizes });
    if (planned === null) return;
    const start = await prepareRollout(api, {
      steps: change.steps,
      planned,
      input: inputOfEdits(edits),
      bakeMs: random.chance(0.8) ? bakeMs : 0,
    });
    await api.request('rollout.advance', { id: (await start()).id, stage: 1 });
  }

  /** Advances or ends the rollout, whether its stage has passed or not. */
  async #push(): Promise<void> {
    const [api, { random, time }] = [this.#api, this.#site];
    const ask = () => api.request('rollout.get', {});
    const untilMs = time.now + (random.chance(0.4) ? 1.5 * bakeMs : 0);
    while (time.now < untilMs && (await ask()).progress?.state === 'baking') await time.sleep(1_000);
    const { rollout } = await ask();
    if (rollout === null) return;
    const { id, stage } = rollout;
    if (random.chance(0.5)) await api.request('rollout.advance', { id, stage: stage + 1 });
    else await api.request('rollout.end', { id, as: random.chance(0.6) ? 'completed' : 'undone' });
  }
}
