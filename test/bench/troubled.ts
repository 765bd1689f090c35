/** The traffic of routers in lasting trouble. They run in the fleet simulator, because their waits take an hour to grow. */
import type { ConfigHandler } from '../../messaging/clients/router/config/config-handler.js';
import { clientOf } from '../faults/simulator/fleet/clients.js';
import { Machine } from '../faults/simulator/fleet/machine.js';
import { type RemoteRouter, startRemoteRouter } from '../faults/simulator/fleet/remote-router.js';
import { type Site, simulateSite } from '../faults/simulator/fleet/site.js';

const hourMs = 3_600_000;
/** Estimates for TLS: a handshake with a login; and a message's framing, packets and check of the connection. */
const [connectionBytes, messageBytes] = [12_000, 400];

interface Trouble extends Partial<ConfigHandler> {
  readonly name: string;
  readonly everySecond?: (router: RemoteRouter) => unknown;
}

function fail(reason: string): never {
  throw new Error(reason);
}

const troubles: readonly Trouble[] = [
  { name: 'none' },
  { name: 'varying-health-text', health: () => fail(`no answer after ${Math.round(1_000 * Math.random())} ms`) },
  { name: 'flapping-health', health: () => Date.now() % 20_000 < 10_000 },
  { name: 'program-down', apply: () => fail('the program is not running'), health: () => false },
  {
    name: 'connections-reset',
    everySecond({ connections }) {
      const connection = connections.findLast((each) => !each.isClosed());
      connection?.setUp(false);
      setTimeout(() => connection?.setUp(true), 100);
    },
  },
  { name: 'disabled' },
  {
    name: 'no-controller',
    everySecond({ connections }) {
      for (const each of connections) each.isBehindLostLink = true;
    },
  },
];

function bytesOf({ connections }: RemoteRouter): number {
  return connections.reduce(
    (sum, { carried }) => sum + carried.logins * connectionBytes + carried.messages * messageBytes + carried.bytes,
    0,
  );
}

async function measure(site: Site, machine: Machine, keepaliveMs: number): Promise<void> {
  const [{ time }, api] = [site, clientOf(site, 'operator')];
  const create = (kind: string, id: string, spec: Record<string, unknown>) =>
    api.request('model.create', { kind, id, name: id, spec });
  machine.start({ bootstrap: true, backup: undefined });
  await time.sleep(10_000);
  await create('configType', 'site', { schema: { type: 'object' } });
  let hasBegun = false;
  const routers: RemoteRouter[] = [];
  for (const { name, apply, health, everySecond } of troubles) {
    await create('config', name, { type: 'site', data: { port: 1 } });
    await create('router', name, { configs: [name] });
    const router = await startRemoteRouter(site, name, { keepaliveMs });
    router.client.onConfig('site', {
      apply: (data, context) => (hasBegun ? apply?.(data, context) : undefined),
      health: (context) => !hasBegun || health?.(context),
    });
    if (everySecond) setInterval(() => hasBegun && everySecond(router), 1_000);
    routers.push(router);
  }
  await time.sleep(90_000);
  hasBegun = true;
  await api.request('model.update', { kind: 'config', id: 'program-down', patch: { spec: { data: { port: 2 } } } });
  await api.request('model.update', { kind: 'router', id: 'disabled', patch: { spec: { disabled: true } } });
  const nextHour = async (): Promise<readonly number[]> => {
    const before = routers.map(bytesOf);
    await time.sleep(hourMs);
    return routers.map((router, at) => bytesOf(router) - (before[at] ?? 0));
  };
  const [first, second] = [await nextHour(), await nextHour()];
  for (const [at, { name }] of troubles.entries()) {
    const [firstKb, monthlyMb] = [(first[at] ?? 0) / 1e3, ((second[at] ?? 0) * 24 * 30) / 1e6];
    console.log(`${name}: ${firstKb.toFixed()} KB in the first hour, then ${monthlyMb.toFixed()} MB in 30 days`);
  }
}

export async function measureTroubles(keepaliveMs: number): Promise<void> {
  const { violation } = await simulateSite(1, undefined, (site) => {
    const machine = new Machine(site, 'n1');
    return { play: () => measure(site, machine, keepaliveMs), close: () => machine.abandon() };
  });
  if (violation !== undefined) throw new Error(violation.text);
}
