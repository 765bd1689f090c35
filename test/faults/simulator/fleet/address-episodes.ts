/** Random episodes with wrong, stale and changing addresses, a second cluster of the same name, and a cloned router. */
import { join } from 'node:path';
import { connectRouterWith, type RouterClient } from '../../../../messaging/clients/router/client.js';
import { subjectsOf } from '../../../../messaging/wire/subjects.js';
import { dialledFor, misleadingTypoOf, spellingOf, unreadableTypoOf } from '../../../support/typed-addresses.js';
import { Bus } from './bus.js';
import { clientOf, draftOf } from './clients.js';
import type { Episode, Fleet } from './fleet.js';
import { Machine } from './machine.js';
import { NatsServers } from './nats-servers.js';
import { clusterName } from './site.js';
import { SimulatedProcess } from './virtual-time.js';

const [configured, announced] = ['first.example:14222', 'announced.example:14222'];
const listable = ['second.example:14222', '192.0.2.3:14222', '[2001:db8::4]:14222'];

/** A router that reaches NATS only by its addresses. */
class RoamingRouter {
  readonly id: string;
  readonly nats = new NatsServers();
  client!: RouterClient;
  readonly #fleet: Fleet;
  readonly #dataDirectory: string;
  readonly #servers: readonly string[];
  #process: SimulatedProcess | undefined;

  constructor(fleet: Fleet, id = uniqueName(fleet, 'roaming')) {
    const { random, directory, bus } = fleet.site;
    this.id = id;
    this.#fleet = fleet;
    this.#dataDirectory = join(directory, uniqueName(fleet, id));
    this.#servers = [spellingOf(random, configured)];
    this.nats.start(configured, bus);
  }

  async start(): Promise<void> {
    const { time, violate, trace } = this.#fleet.site;
    const owner = new SimulatedProcess((error) => violate('router ends', `${this.id}: ${String(error)}`));
    this.#process = owner;
    this.client = await time.within(owner, () =>
      connectRouterWith(async (options) => this.nats.connect(options, owner).asNats, {
        cluster: clusterName,
        id: this.id,
        servers: this.#servers,
        dataDirectory: this.#dataDirectory,
        log: (level, message) => trace?.(`${this.id} ${level} ${message}`),
      }),
    );
  }

  async restart(): Promise<void> {
    await this.client.close();
    await this.start();
  }

  kill(): void {
    if (this.#process !== undefined) this.#process.isAlive = false;
    for (const connection of this.nats.connections) void connection.close();
  }

  /** Checks that a new write reaches the router. */
  async follows(check: string, situation: string): Promise<void> {
    const { clients, site } = this.#fleet;
    await clients.write();
    const id = [...clients.acknowledged.keys()].at(-1) ?? '';
    const hasIt = (): boolean => this.client.phase === 'live' && this.client.model.get('service', id) !== undefined;
    await this.#fleet
      .until(() => (hasIt() ? undefined : this.client.phase))
      .catch(() => site.violate(check, `${this.id} is ${this.client.phase} ${situation}`));
  }
}

const uniqueName = ({ site }: Fleet, prefix: string): string => `${prefix}-${site.random.between(0, 2 ** 30)}`;

/** The addresses of a controller: a right one in any spelling, and perhaps typos. */
function typed({ site: { random } }: Fleet, server: string): string[] {
  const typo = () => random.pick([unreadableTypoOf, misleadingTypoOf])(random, random.pick(listable));
  return random.shuffle([spellingOf(random, server), ...Array.from({ length: random.between(0, 2) }, typo)]);
}

function listedBy({ client }: RoamingRouter): string[] {
  const addresses = client.endpoints?.controllers.flatMap((each) => each.addresses) ?? [];
  return addresses.flatMap((address) => {
    try {
      return dialledFor(address);
    } catch {
      return [];
    }
  });
}

/** Gives the router a list that names `server`, and then perhaps one that it must refuse. */
async function changeList(fleet: Fleet, router: RoamingRouter, server: string): Promise<void> {
  const { random, time, violate } = fleet.site;
  if (random.chance(0.3)) {
    const [machine] = fleet.shuffled();
    await machine.kill();
    machine.start({ bootstrapExpect: 3, advertise: typed(fleet, server) });
    await fleet.wait(8, 8);
  }
  const held = router.client.endpoints;
  if (held === null) return violate('list refused', `${router.id} has no list`);
  // Controllers before 0.7.0 publish addresses as they were typed.
  const publish = async (addresses: readonly string[], changes: object = {}): Promise<void> => {
    const controllers = held.controllers.map((each) => ({ ...each, addresses }));
    const list = { ...held, controllers, ...changes };
    for (const each of router.nats.connections) each.hearAlone(subjectsOf(clusterName).endpoints(), list);
    await time.sleep(10);
  };
  await publish(typed(fleet, server));
  const wrong = ['nats://retired.example'];
  await random.pick<() => unknown>([
    () => undefined,
    () => publish([]),
    () => publish([unreadableTypoOf(random, server)]),
    () => publish(wrong, { clusterId: 'another' }),
    () => held.position.index > 0 && publish(wrong, { position: { ...held.position, index: held.position.index - 1 } }),
  ])();
  if (!listedBy(router).includes(server)) violate('list refused', `${router.id} does not know ${server}`);
}

/** Lists change and servers are retired. After each outage, only one server that the router must know returns. */
export const changingAddresses: Episode = async (fleet) => {
  const { random, bus } = fleet.site;
  const router = new RoamingRouter(fleet);
  const { nats } = router;
  let last = configured;
  await router.start();
  await router.follows('router cut off', 'at its first start');
  for (let rounds = random.between(2, 3); rounds > 0; rounds -= 1) {
    if (last !== announced && random.chance(0.5)) {
      nats.announced.add(announced);
      nats.start(announced, bus);
      nats.stop([last]);
      last = announced;
      await router.follows('router cut off', 'although NATS has announced a server');
      nats.announced.clear();
    }
    const listed = random.pick(listable);
    await changeList(fleet, router, listed);
    nats.stop();
    await fleet.wait(1, 25);
    if (random.chance(0.5)) await router.restart();
    last = random.pick([configured, listed, last]);
    nats.start(last, bus);
    await router.follows('router cut off', `although ${last} works`);
  }
  await router.client.close();
  await fleet.killAll();
};

/** The router's only running server passes to an unrelated cluster of the same name, which may have disabled it. */
export const addressOfStranger: Episode = async (fleet) => {
  const { site } = fleet;
  const { random, violate } = site;
  const second = { ...site, bus: new Bus(site.time, random.fork()) };
  const [machine, api] = [new Machine(second, 'o1', uniqueName(fleet, 'stranger')), clientOf(second, 'operator')];
  const router = new RoamingRouter(fleet);
  const { id, nats } = router;
  fleet.retired.push(machine);
  machine.start({ bootstrap: true, advertise: ['nats://stranger.example'] });
  await api.request('model.create', draftOf('foreign'));
  if (random.chance(0.7)) await api.request('model.create', { kind: 'router', id, name: id, spec: { disabled: true } });
  if (random.chance(0.5)) second.bus.loses = (subject) => subject.split('.').includes('sync');
  await router.start();
  await router.follows('router cut off', 'at its first start');
  const listed = random.pick(listable);
  await changeList(fleet, router, listed);
  nats.stop();
  nats.start(configured, second.bus);
  if (random.chance(0.5)) await router.restart();
  const stay = async (seconds: number): Promise<void> => {
    for (let count = 0; count < seconds; count += 1) {
      await fleet.wait(1, 1);
      if (router.client.phase === 'refused') violate('router obeys a stranger', `another cluster has disabled ${id}`);
      if (router.client.model.get('service', 'foreign')) violate('router obeys a stranger', `${id} has its model`);
    }
  };
  await stay(random.between(10, 50));
  if (random.chance(0.3)) {
    await stay(45);
    const before = nats.connections.length;
    await stay(60);
    const opened = nats.connections.length - before;
    if (opened > 2) violate('router does not back off', `${id} has opened ${opened} connections in a minute`);
  }
  nats.start(listed, site.bus);
  await router.follows('router cut off', `although its cluster is at ${listed}`);
  await Promise.all([router.client.close(), machine.kill()]);
};

/** A second process uses a router's id. One of the two is refused, and must take over when the other has gone. */
export const clonedRouter: Episode = async (fleet) => {
  const { random, violate } = fleet.site;
  const first = new RoamingRouter(fleet);
  const both = [first, new RoamingRouter(fleet, first.id)];
  for (const router of both) {
    await router.start();
    await fleet.wait(3, 12);
  }
  const withPhase = (phase: string) => both.find(({ client }) => client.phase === phase);
  await fleet.until(() => (withPhase('refused') && withPhase('live') ? undefined : 'no clone is refused'));
  const [holder = first, refused = first] = [withPhase('live'), withPhase('refused')];
  await fleet.wait(1, 20);
  const isReported = fleet.leader.facts?.status.routers.duplicated?.routers.includes(first.id) === true;
  if (random.chance(0.5)) holder.kill();
  else await holder.client.close();
  if (random.chance(0.3)) await fleet.restartLeader();
  await refused.follows('clone stays refused', 'although the other process has gone');
  if (!isReported) violate('status silent', `the status did not name the clone of ${first.id}`);
  await refused.client.close();
};
