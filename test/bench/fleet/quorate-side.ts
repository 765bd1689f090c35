/** The rows of `npm run bench fleet` for Quorate: three controllers, one nats-server, and real router clients. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { EntityDraft } from '../../../messaging/index.js';
import type { OperationView } from '../../../messaging/wire/schemas/operations.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { CountedLoad, differences } from '../../support/counted-load.js';
import { createFleet, type Fleet, fleetRouterId, machineMs } from '../../support/fleet.js';
import { fileAt, stage } from '../../system/restore/support.js';
import {
  deliveryMs,
  type Figures,
  forEachInFlight,
  idleCpu,
  keys,
  memoryOf,
  patienceMs,
  quantile,
  type Sizes,
  valueBytes,
} from './common.js';

/** Number of entities that are written during an operation, and that the restore therefore changes. */
const written = 5;
/** Target rate of event deliveries during an operation. At this rate, the simulated routers use about half a core. */
const deliveriesPerSecond = 5_000;
/**
 * A leader compares the members' models half a minute after its election, and the models of new routers at each full
 * minute. Both comparisons then recur only every ten minutes, so idle CPU time is measured after them.
 */
export const membersComparedMs = 33_000;
const minuteMs = 60_000;
const routersComparedMs = 8_000;
const nodeArguments = ['--requests-per-second', '10000000'];

const say = (line: string): void => void process.stderr.write(`${line}\n`);

/** Generates the model: groups of routers, each with its own services and identities, and a few services for all. */
function* modelDrafts({ routers, entities, groups }: Sizes): Generator<EntityDraft> {
  const draft = (kind: string, id: string, spec: EntityDraft['spec']) => ({ kind, id, name: id, spec });
  yield draft('policy', 'everywhere', { type: 'Dial', routerRoles: ['#all'], serviceRoles: ['#public'] });
  for (let number = 0; number < written; number += 1)
    yield draft('service', `counted-${number}`, { roleAttributes: ['public'] });
  for (let group = 0; group < groups; group += 1) {
    const role = [`#group-${group}`];
    yield draft('policy', `group-${group}`, {
      type: 'Dial',
      routerRoles: role,
      serviceRoles: role,
      identityRoles: role,
    });
  }
  const inGroup = (number: number) => ({ roleAttributes: [`group-${number % groups}`] });
  for (let number = 0; number < routers; number += 1) yield draft('router', fleetRouterId(number), inGroup(number));
  for (let number = 0; number < entities; number += 1)
    yield draft(number * 2 < entities ? 'service' : 'identity', `entity-${number}`, inGroup(number));
}

export function serversOf(cluster: TestCluster): readonly number[] {
  return [...[...cluster.statuses().keys()].map((id) => cluster.node(id).process?.pid ?? 0), cluster.nats.pid];
}

interface Setting {
  readonly cluster: TestCluster;
  readonly fleet: Fleet;
}

/** Runs an operation under writes, and checks that every router got every change once and in order. */
async function through(
  name: string,
  { cluster, fleet }: Setting,
  prepare: () => Promise<() => Promise<OperationView>>,
): Promise<Figures> {
  const run = await prepare();
  const perSecondMax = Math.min(20, Math.max(1, deliveriesPerSecond / fleet.routers));
  const load = new CountedLoad(cluster, { writers: 1, entities: written, timeoutMs: patienceMs, perSecondMax });
  await load.progress(written);
  let bytes = 0;
  const inboxes = `${subjectsOf(cluster.name).inbox('router', 'ID').replace(/ID$/, '*')}.>`;
  const tap = cluster.connection.subscribe(inboxes, {
    callback: (_error, { data }) => {
      bytes += data.length;
    },
  });
  const before = await fleet.report();
  await fleet.mark();
  const { steps, verifications } = await run();
  await load.progress(written);
  await load.stop();
  const report = await fleet.reaches(load.lastIndex, patienceMs, load.timeline);
  tap.unsubscribe();
  const wrong = await differences(cluster, report);
  if (wrong.length > 0) throw new Error(`${name}: ${wrong.join('; ')}`);
  const took = [...steps, ...verifications].map(
    (each) => `${each.step} ${(each.finishedAt ?? 0) - (each.startedAt ?? 0)}`,
  );
  say(`${name}, in ms: ${took.join(', ')}`);
  return {
    [`${name}Writes`]: load.gapMs() / 1000,
    [`${name}Events`]: quantile(await fleet.pauses(), 0.99) / 1000,
    [`${name}Fetched`]: bytes / fleet.routers / 1000,
    [`${name}RoutersCpu`]: (report.cpuMs - before.cpuMs) / 1000,
  };
}

async function delivery({ cluster, fleet }: Setting, rounds: number): Promise<Figures> {
  const before = await fleet.report();
  const delayMs = await deliveryMs(rounds, async (round) => {
    const id = `timed-${round}`;
    const sentAt = machineMs();
    await cluster.api.request('model.create', { kind: 'service', id, name: id, spec: { roleAttributes: ['public'] } });
    // Wait before asking for the arrival times, because answering takes CPU time from the router processes.
    await sleep(fleet.routers / 10);
    return (await fleet.arrivals(id, patienceMs)).map((at) => at - sentAt);
  });
  return { delivery: delayMs, deliveryRoutersCpu: ((await fleet.report()).cpuMs - before.cpuMs) / rounds };
}

export async function measureQuorate(sizes: Sizes): Promise<Figures> {
  const cluster = await startCluster({ timing: 'shipped', controllers: 3, nodeArguments });
  const electedAt = performance.now();
  const leadsForMs = (): number => performance.now() - electedAt;
  await forEachInFlight(modelDrafts(sizes), (draft) =>
    cluster.api.request('model.create', draft, { timeoutMs: patienceMs }),
  );
  await sleep(Math.max(0, membersComparedMs - leadsForMs()));
  const idleAlone = await idleCpu(serversOf(cluster), sizes.idleSeconds);
  const { routers, scope, processes } = sizes;
  const execArgv = ['--max-semi-space-size=64'];
  const fleet = createFleet({ cluster: cluster.name, servers: [cluster.natsUrl], routers, scope, processes, execArgv });
  const setting = { cluster, fleet };
  await fleet.start(patienceMs);
  await sleep(minuteMs - (leadsForMs() % minuteMs) + routersComparedMs);
  const delivered = await delivery(setting, sizes.rounds);
  const idle = await idleCpu(serversOf(cluster), sizes.idleSeconds);
  const restore = await through('restore', setting, async () => {
    const node = await cluster.leader(patienceMs);
    const { path } = await cluster.api.request('snapshot.create', { name: 'bench.snapshot' }, { node });
    return async () => cluster.run(await stage(cluster.api, fileAt(path)), patienceMs);
  });
  const changeMode = (workflow: 'rollback' | 'migrate') =>
    through(workflow, setting, async () => () => cluster.run({ workflow }, patienceMs));
  const [rollback, migrate] = [await changeMode('rollback'), await changeMode('migrate')];
  await fleet.end();
  await cluster.end();
  return { idleAlone, idle, ...delivered, ...restore, ...rollback, ...migrate };
}

export async function quorateMemory(writes: number): Promise<Figures> {
  const cluster = await startCluster({ timing: 'shipped', controllers: 3, nodeArguments });
  const tags = { value: 'x'.repeat(valueBytes) };
  await forEachInFlight(keys(writes), (id) =>
    cluster.api.request('model.create', { kind: 'service', id, name: id, tags }, { timeoutMs: patienceMs }),
  );
  const memory = memoryOf(serversOf(cluster));
  await cluster.end();
  return { memory };
}
