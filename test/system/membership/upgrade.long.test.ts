/**
 * A rolling upgrade in an order that can cut routers off: first the routers, then one controller of three, then the
 * others. A router's file is emptied on purpose, and the controllers are restarted in turn.
 *
 * The older controllers are this build under another version, and the older routers are limited to protocol version 1.
 */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { endpointFileName, readEndpointFile } from '../../../messaging/clients/router/disk/endpoint-file.js';
import { softwareVersion } from '../../../messaging/version.js';
import type { QuorateEvent } from '../../../messaging/wire/schemas/events.js';
import { endpointListSchema, heartbeatSchema } from '../../../messaging/wire/schemas/router.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { type Launch, startCluster, startOperation, type TestCluster } from '../../support/cluster.js';
import { startLoad } from '../../support/load.js';
import { otherVersion, otherVersionLaunch } from '../../support/other-version.js';
import { wholeLines } from '../../support/process.js';
import { eventually } from '../../support/wait.js';

const olderRouter: Launch = { env: { QUORATE_PROTOCOL_MAX: '1' } };
const newer: Launch = {};
const ids = ['n1', 'n2', 'n3'];
const patienceMs = 60_000;

/** Records the messages to and from routers, so that the guarantees can be checked at the end. */
class Witness {
  readonly listsWithout: unknown[] = [];
  readonly events: QuorateEvent[] = [];
  lists = 0;
  /** The longest gap between two heartbeats of each router. */
  readonly silenceMs = new Map<string, number>();
  readonly #lastBeat = new Map<string, number>();

  constructor(cluster: TestCluster) {
    const subjects = subjectsOf(cluster.name);
    cluster.connection.subscribe(subjects.endpoints(), {
      callback: (_error, message) => {
        this.lists += 1;
        const parsed = endpointListSchema.safeParse(message.json());
        if (!parsed.success) this.listsWithout.push(message.json());
      },
    });
    cluster.connection.subscribe(subjects.routerRequests('heartbeat'), {
      callback: (_error, message) => {
        const { router } = heartbeatSchema.parse(message.json());
        const now = performance.now();
        const before = this.#lastBeat.get(router);
        if (before !== undefined) this.silenceMs.set(router, Math.max(this.silenceMs.get(router) ?? 0, now - before));
        this.#lastBeat.set(router, now);
      },
    });
    cluster.api.watchEvents((event) => this.events.push(event));
  }
}

const linesOf = (cluster: TestCluster, router: string): { message: string; index?: number; id?: string }[] =>
  wholeLines(cluster.router(router).logs())
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line) as { message: string });

function fileOf(cluster: TestCluster, router: string): string {
  return path.join(cluster.router(router).dataDirectory, endpointFileName);
}

/** The number of controllers in the list that a router keeps on disk; 0 if the file holds no usable list. */
async function keptBy(cluster: TestCluster, router: string): Promise<number> {
  const file = await readEndpointFile(fileOf(cluster, router), cluster.name);
  return file.found === 'list' ? file.list.controllers.length : 0;
}

async function routersAreServed(cluster: TestCluster, routers: readonly string[]): Promise<void> {
  await eventually(
    async () => {
      const page = await cluster.api.request('routers.list', {}, { timeoutMs: patienceMs });
      return routers.every((id) => page.routers.some((each) => each.id === id && each.online && each.inSync));
    },
    { what: `${routers.join(', ')} to be online and in sync`, timeoutMs: patienceMs },
  );
  // A router writes its file in the background, and the leader may still describe the router's previous process.
  for (const id of routers) {
    await eventually(async () => (await keptBy(cluster, id)) === 3, {
      what: `${id} to keep all three controllers`,
      timeoutMs: patienceMs,
    });
  }
}

test('a rolling upgrade that starts with the routers leaves no router without controllers, and loses no write', async (t) => {
  t.timeout(10 * patienceMs);
  const cluster = await startCluster({ controllers: 3, routers: 3, launch: otherVersionLaunch() });
  await Promise.all(['r1', 'r2', 'r3'].map((id) => cluster.restart(id, olderRouter)));
  const witness = new Witness(cluster);
  await routersAreServed(cluster, ['r1', 'r2', 'r3']);
  const linesBefore = linesOf(cluster, 'r3').findLastIndex(({ message }) => message === 'live');
  const load = startLoad(cluster.api, 1, { label: 'upgrade' });
  await load.progress(20);

  // Upgrade the routers first. r1 finds its file emptied, and r2 finds it intact. r3 keeps the older version.
  await cluster.stop('r1');
  writeFileSync(fileOf(cluster, 'r1'), '');
  await cluster.restart('r1', newer);
  await cluster.restart('r2', newer);
  await routersAreServed(cluster, ['r1', 'r2', 'r3']);
  await cluster.router('r1').process?.waitForLog(/the configured list of servers is used.*is empty/);

  // Upgrade one controller of three. Then restart all three in the mixed cluster, each with its current version.
  const [first = 'n2'] = [...(await cluster.followers())].reverse();
  await cluster.restart(first, newer);
  await cluster.settles(patienceMs);
  await routersAreServed(cluster, ['r1', 'r2', 'r3']);
  const mixed = cluster.statuses();
  t.deepEqual(
    ids.filter((id) => mixed.get(id)?.version === softwareVersion),
    [first],
  );
  const codes = [...mixed.values()].flatMap((status) => status.alarms.map(({ code }) => code));
  t.false(codes.includes('unsupported-version'), 'the versions hear each other');
  await cluster.stop('r2');
  writeFileSync(fileOf(cluster, 'r2'), '');
  for (const id of ids) {
    await cluster.restart(id);
    if (!cluster.router('r2').isRunning()) await cluster.restart('r2', newer);
    await cluster.settles(patienceMs);
  }
  await routersAreServed(cluster, ['r1', 'r2', 'r3']);

  // Upgrade the other controllers, including the leader.
  const left = ids.filter((each) => cluster.statuses().get(each)?.version === otherVersion);
  for (const id of left) {
    await load.progress(10);
    await upgradeByWorkflow(t, cluster, id);
    await cluster.settles(patienceMs);
    await routersAreServed(cluster, ['r1', 'r2', 'r3']);
  }

  await load.stop();
  t.deepEqual(load.failures, []);
  await cluster.agrees(patienceMs);
  await routersAreServed(cluster, ['r1', 'r2', 'r3']);

  t.true(witness.lists > 0);
  t.deepEqual(witness.listsWithout, [], 'no list without a controller was ever sent');
  const offline = witness.events.filter(
    (event) => event.namespace === 'router' && event.event_type === 'router-offline',
  );
  t.deepEqual(
    offline.filter((event) => event.namespace === 'router' && event.router_id === 'r3'),
    [],
  );
  const alarms = witness.events.filter((event) => event.namespace === 'alert' && event.alert_source_type === 'router');
  t.deepEqual(
    alarms.filter((event) => event.namespace === 'alert' && !/configured list of servers/.test(event.message)),
    [],
    'no router refused a list or an event',
  );

  // r3 ran throughout. It never had to search for a controller again, and received every write exactly once, in order.
  await cluster.router('r3').process?.waitForLog(`service ${load.acknowledged.at(-1)?.id} created`);
  const lines = linesOf(cluster, 'r3').slice(linesBefore);
  const phases = lines
    .map(({ message }) => message)
    .filter((message) => /^(disconnected|greeting|refused|syncing|live)$/.test(message));
  const sinceLive = phases.slice(phases.indexOf('live'));
  t.deepEqual(
    sinceLive.filter((phase) => phase !== 'live' && phase !== 'syncing'),
    [],
    'r3 never lost contact',
  );
  const seen = lines
    .filter(({ message }) => /^service upgrade-\S+ created$/.test(message))
    .map(({ index = 0 }) => index);
  t.deepEqual(
    seen,
    seen.toSorted((a, b) => a - b),
    'in order',
  );
  t.is(new Set(seen).size, seen.length, 'none applied twice');
  const indexes = new Set(seen);
  t.deepEqual(
    load.acknowledged.filter(({ index }) => !indexes.has(index)),
    [],
    'none lost',
  );
  t.log(
    `${load.acknowledged.length} writes through ${2 * ids.length} restarts of controllers; longest silence of r3: ${Math.round(witness.silenceMs.get('r3') ?? 0)} ms`,
  );
  await whatIsOlderStaysOut(t, cluster);
  await cluster.end();
});

/** Upgrades a controller with the workflow, which says when to stop it and verifies its status after the restart. */
async function upgradeByWorkflow(t: ExecutionContext, cluster: TestCluster, node: string): Promise<void> {
  const parameters = { workflow: 'upgrade', node, from: null } as const;
  const { id } = await startOperation(cluster.api, parameters);
  const record = () => cluster.api.request('operation.get', { id }, { timeoutMs: patienceMs });
  await eventually(async () => (await record()).steps.some(({ detail }) => detail.startsWith(`stop ${node}`)), {
    what: `the upgrade of ${node} to ask for its end`,
    timeoutMs: patienceMs,
  });
  t.not((await cluster.api.request('members.list', {})).leader, node, 'leadership went elsewhere first');
  await cluster.restart(node, newer);
  const ended = await eventually(
    async () => {
      const operation = await record();
      return operation.finishedAt !== null && operation;
    },
    { what: `the upgrade of ${node} to end`, timeoutMs: patienceMs },
  );
  t.is(ended.state, 'done', JSON.stringify(ended.error));
}

/**
 * A gate is never lowered, so an older controller must refuse to start, and say why. measured-checks.long.test.ts tests that
 * it cannot join either.
 */
async function whatIsOlderStaysOut(t: ExecutionContext, cluster: TestCluster): Promise<void> {
  const [member = 'n3'] = await cluster.followers();
  await cluster.restart(member, { env: { QUORATE_PROTOCOL_MAX: '1' } });
  const status = await cluster.node(member).process?.waitForExit(patienceMs);
  t.is(status?.code, 1);
  t.regex(
    cluster.node(member).logs(),
    /uses the feature \S+ of protocol version \d+; this controller understands versions up to 1/,
  );
  t.regex(cluster.node(member).logs(), /newer-command/);
}
