/** The rows of `npm run bench sites` for models with policies, on one standalone controller with a capped heap. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connectRouter, type EntityDraft } from '../../../messaging/index.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { costOf, peakMbOf } from '../costs.js';
import { type Figures, forEachInFlight, keys, patienceMs } from '../fleet/common.js';

const loadsAtOnce = 10;

async function startController(heapMb: number) {
  const cluster = await startCluster({
    timing: 'shipped',
    standalone: true,
    env: { NODE_OPTIONS: `--max-semi-space-size=8 --max-old-space-size=${heapMb}` },
  });
  return {
    cluster,
    pid: cluster.node('n1').process?.pid ?? Number.NaN,
    create: (kind: string, ids: readonly string[], rest: (id: string) => Partial<EntityDraft> = () => ({})) =>
      forEachInFlight(ids, (id) =>
        cluster.api.request('model.create', { kind, id, name: id, spec: {}, ...rest(id) }, { timeoutMs: patienceMs }),
      ),
    async connect(id: string) {
      const place = { cluster: cluster.name, servers: [cluster.natsUrl], dataDirectory: temporaryDirectory('site') };
      const router = await connectRouter({ ...place, id, scope: 'own', saveModel: false });
      await router.whenLive(patienceMs);
      return router;
    },
  };
}

/** Creates a policy for each service, all for the same 500 identities, while an unrelated router keeps changing. */
export async function measurePolicies(count: number, heapMb: number): Promise<Figures> {
  const { cluster, pid, create, connect } = await startController(heapMb);
  await create('router', ['other']);
  await create('router', keys(10), () => ({ spec: { roleAttributes: ['edge'] } }));
  await create('identity', keys(500), () => ({ spec: { roleAttributes: ['staff'] } }));
  await create('service', keys(count));
  const [other, edge] = [await connect('other'), await connect('key-0')];
  async function longestWait(): Promise<number> {
    let longest = 0;
    for (let round = 0; edge.model.list('policy').length < count; round += 1) {
      const [name, sentAt] = [`other-${round}`, performance.now()];
      await cluster.api.request('model.update', { kind: 'router', id: 'other', patch: { name } });
      while (other.model.get('router', 'other')?.name !== name) await sleep(2);
      longest = Math.max(longest, performance.now() - sentAt);
      await sleep(20);
    }
    return longest;
  }
  const before = costOf(pid);
  const roles = { type: 'Dial', routerRoles: ['#edge'], identityRoles: ['#staff'] };
  const creating = create('policy', keys(count), (id) => ({ spec: { ...roles, serviceRoles: [`@${id}`] } }));
  const [waitMs] = await Promise.all([longestWait(), creating]);
  const cpuMs = costOf(pid).cpuMs - before.cpuMs;
  await Promise.all([other.close(), edge.close()]);
  await cluster.end();
  return { "controller's CPU time, ms": cpuMs, "longest wait of another router's change, ms": waitMs };
}

/** Routers that each have a policy of their own load the same 3 MB of services. */
export async function measureSitePolicies(count: number, heapMb: number): Promise<Figures> {
  const { cluster, pid, create, connect } = await startController(heapMb);
  await create('router', keys(count));
  await create('service', keys(2_500), () => ({ tags: { note: 'x'.repeat(1_000) } }));
  await create('policy', keys(count), (id) => ({
    spec: { type: 'Dial', routerRoles: [`@${id}`], serviceRoles: ['#all'] },
  }));
  const [before, waiting] = [costOf(pid), keys(count).values()];
  async function load(): Promise<void> {
    for (const id of waiting) {
      const router = await connect(id);
      if (router.model.size !== 2_502) throw new Error(`${id} holds ${router.model.size} entities`);
      await router.close();
    }
  }
  await Promise.all(Array.from({ length: loadsAtOnce }, load));
  const figures = {
    "controller's CPU time, ms": costOf(pid).cpuMs - before.cpuMs,
    "controller's memory before the loads, MiB": before.rssMb,
    "controller's peak memory, MiB": peakMbOf(pid),
  };
  await cluster.end();
  return figures;
}
