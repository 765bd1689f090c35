/**
 * Whatever lists a router receives or has saved, it regains contact as long as one of these works: a configured address,
 * an address of the last good list, or the last server with contact. Real NATS clients and servers.
 */
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { connectRouterWith, type RouterClient, type RouterOptions } from '../../../messaging/clients/router/client.js';
import { serverListsOf } from '../../../messaging/clients/router/connection/servers.js';
import { decideEndpoints } from '../../../messaging/clients/router/sync/endpoints.js';
import { openConnection, toNatsOptions } from '../../../messaging/nats/connection.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { type Random, seededRandom } from '../../support/random.js';
import { testSeed } from '../../support/seed.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { dialledFor, misleadingTypoOf, spellingOf, unreadableTypoOf } from '../../support/typed-addresses.js';
import { eventually } from '../../support/wait.js';
import { Entrance, forwardTo } from '../router/support/entrances.js';
import { clusterName, FakeCluster } from '../router/support/fake-cluster.js';

const casesOfEachKind = 6;
/** Short, so that a silent port delays a case only a little. An attempt that times out is repeated. */
const shortTimeoutMs = 1_000;

function listOf(addresses: readonly (readonly string[])[], position: object) {
  const common = { role: 'voter', protocol: { min: 1, max: 1 } };
  const controllers = addresses.map((each, at) => ({
    id: `n${at + 1}`,
    name: 'controller',
    addresses: each,
    ...common,
  }));
  return { v: 1, cluster: clusterName, clusterId: 'cluster-id', position, controllers };
}

/** A cluster that one router reaches through several entrances, with the wrong ports around it. */
async function startWorld(t: ExecutionContext, random: Random, connectTimeoutMs?: number) {
  const cluster = await FakeCluster.start({ controllers: ['n1'] });
  const toCluster = () => Entrance.reserve(forwardTo(Number(new URL(cluster.url).port)));
  const ways = { configured: await toCluster(), listed: await toCluster(), last: await toCluster() };
  const silent = [await Entrance.reserve(() => undefined), await Entrance.reserve(() => undefined)];
  const strangers = [
    ...silent,
    await Entrance.reserve((socket) => socket.write('SSH-2.0-OpenSSH_9.2\r\n')),
    await Entrance.reserve((socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n')),
  ];
  for (const each of strangers) await each.open();
  const wrong = [...strangers, await toCluster()];
  const all = [...Object.values(ways), ...wrong];
  const dataDirectory = temporaryDirectory('router');
  let router: RouterClient | undefined;
  let index = 10;
  t.teardown(async () => {
    await router?.close();
    await Promise.all(all.map((each) => each.close()));
    await cluster.end();
  });

  /** Lets no address through to the client unless the test owns its port. */
  const open: typeof openConnection = async (options) => {
    const others = dialledFor(toNatsOptions(options).servers).filter((to) => !all.some((own) => own.address === to));
    if (others.length === 0) return openConnection({ ...options, ...(connectTimeoutMs && { connectTimeoutMs }) });
    t.fail(`the router would dial ${others.join(', ')}`);
    throw new Error('not dialled');
  };
  const typo = () => unreadableTypoOf(random, random.pick(all).address);
  const noise = () => (random.chance(0.6) ? typo() : spellingOf(random, random.pick(wrong).address));
  const some = <T>(min: number, max: number, make: () => T) => Array.from({ length: random.between(min, max) }, make);
  const nextList = (addresses: readonly (readonly string[])[]) => {
    index += 1;
    return listOf(addresses, { ...cluster.source.position, index });
  };
  const hasContact = async (): Promise<void> => {
    const { id } = cluster.put('service', `s${random.between(0, 2 ** 30)}`).entity;
    await eventually(() => router?.phase === 'live' && router.model.get('service', id), { what: 'contact' });
  };
  const send = async (list: object): Promise<void> => {
    t.log('receives', JSON.stringify(list));
    cluster.send(subjectsOf(clusterName).endpoints(), list);
    await cluster.flush();
    // NATS delivers in order, so the router has read the list once it has a later change.
    await hasContact();
  };
  const adopt = (list: object) => {
    cluster.endpoints = list as FakeCluster['endpoints'];
    return list;
  };
  adopt(nextList([[`nats://${ways.configured.address}`]]));

  return {
    ways,
    silent,
    typo,
    some,
    nextList,
    hasContact,
    send,
    /** A list of wrong addresses, and perhaps one that is right. */
    listWith(right?: Entrance) {
      const entries = some(1, 2, () => some(1, 2, noise));
      if (right) entries.push(random.shuffle([spellingOf(random, right.address), ...some(0, 1, noise)]));
      return nextList(random.shuffle(entries));
    },
    publish: (list: object) => send(adopt(list)),
    /** Writes the file of release 0.6.0, which keeps addresses as they were typed. */
    save(list: object): void {
      t.log('has saved', JSON.stringify(adopt(list)));
      const sha256 = createHash('sha256').update(JSON.stringify(list)).digest('hex');
      const text = `${JSON.stringify({ format: 1, sha256, list }, null, 2)}\n`;
      writeFileSync(path.join(dataDirectory, 'endpoints.json'), text);
    },
    async restart(servers: RouterOptions['servers']): Promise<void> {
      t.log('starts with', JSON.stringify(servers));
      await router?.close();
      router = await connectRouterWith(open, { cluster: clusterName, id: 'r1', servers, dataDirectory });
    },
    async cutOff(): Promise<void> {
      await Promise.all(Object.values(ways).map((each) => each.close()));
      await eventually(() => router?.phase !== 'live', { what: 'the outage' });
    },
  };
}

const seeds = seededRandom(testSeed());

for (let count = 1; count <= casesOfEachKind; count += 1) {
  for (const survivor of ['configured', 'listed', 'last'] as const) {
    const random = seeds.fork();
    test(`a router regains contact through its ${survivor} address, case ${count}`, async (t) => {
      t.timeout(120_000);
      const world = await startWorld(t, random, shortTimeoutMs);
      const { ways, some } = world;
      const typos = random.chance(0.25) ? [world.typo()] : [];
      const servers = random.shuffle([spellingOf(random, ways.configured.address), ...typos]);
      if (random.chance(0.5)) world.save(world.listWith());
      await ways.configured.open();
      await world.restart(servers);
      await world.hasContact();
      if (survivor !== 'listed' || random.chance(0.5)) {
        await world.publish(world.listWith(ways.last));
        await world.cutOff();
        await ways.last.open();
        await world.hasContact();
      }
      for (const list of some(1, 2, () => world.listWith())) await world.publish(list);
      const stale = world.listWith();
      await world.publish(world.listWith(ways.listed));
      const bad = [stale, world.nextList([]), world.nextList([[world.typo()]])];
      for (const list of some(0, 2, () => random.pick([...bad, { ...world.listWith(), clusterId: 'other' }])))
        await world.send(list);
      await world.cutOff();
      if (count % 2 === 0) await world.restart(servers);
      await ways[survivor].open();
      await t.notThrowsAsync(world.hasContact());
    });
  }

  const random = seeds.fork();
  test(`a router makes contact through a list that release 0.6.0 has saved, case ${count}`, async (t) => {
    t.timeout(120_000);
    const world = await startWorld(t, random, shortTimeoutMs);
    world.save(world.listWith(world.ways.listed));
    await world.ways.listed.open();
    await world.restart([world.ways.configured.address]);
    await t.notThrowsAsync(world.hasContact());
  });
}

test('silent ports that use up the whole time limit do not keep a router from a later address', async (t) => {
  t.timeout(120_000);
  const world = await startWorld(t, seededRandom(testSeed()));
  world.save(world.nextList([[world.ways.listed.address]]));
  await world.ways.listed.open();
  await world.restart(world.silent.map(({ address }) => address));
  await t.notThrowsAsync(world.hasContact());
});

test('a typo that may name another host costs no other address; nothing is dialled', (t) => {
  const random = seededRandom(testSeed());
  const position = { timeline: { id: 'A', epoch: 1 }, indexType: 'raft', index: 1 };
  for (let count = 0; count < 2_000; count += 1) {
    const right = random.pick(['nats-1.example:4222', '192.0.2.7:14222', '[2001:db8::7]:4222']);
    const given = [[misleadingTypoOf(random, right)], [misleadingTypoOf(random, right), spellingOf(random, right)]];
    const decision = decideEndpoints(null, listOf(given, position), clusterName);
    const list = decision.decision === 'accept' ? decision.list : null;
    const lists = serverListsOf({ configured: ['own.example'], hasTlsSettings: false, list }, random.next);
    const dialled = lists.flatMap((servers) => dialledFor(toNatsOptions({ servers, name: 'r1' }).servers));
    t.true(dialled.includes(right) && dialled.includes('own.example:4222'), JSON.stringify(given));
  }
});
