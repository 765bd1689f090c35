/** Measures the rows of `npm run bench fleet` that apply to etcd, with one watcher in place of each router. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { machineMs } from '../../support/fleet.js';
import { startEtcd } from '../etcd.js';
import {
  deliveryMs,
  type Figures,
  forEachInFlight,
  idleCpu,
  keys,
  memoryOf,
  type Sizes,
  valueBytes,
} from './common.js';

const program = fileURLToPath(new URL('./watcher-process.js', import.meta.url));

async function nextArrivals(children: readonly ChildProcess[]): Promise<readonly number[]> {
  const answers = await Promise.all(children.map((child) => once(child, 'message')));
  return answers.flat(2);
}

export async function measureEtcd(binary: string, sizes: Sizes): Promise<Figures> {
  const etcd = await startEtcd(binary);
  const idleAlone = await idleCpu(etcd.pids, sizes.idleSeconds);
  const each = String(Math.ceil(sizes.routers / sizes.processes));
  const children = Array.from({ length: sizes.processes }, () => fork(program, [each, ...etcd.urls]));
  await nextArrivals(children);
  const delivery = await deliveryMs(sizes.rounds, async (round) => {
    const id = `timed-${round}`;
    const entity = { kind: 'service', id, name: id, version: 1, createdAt: Date.now(), updatedAt: Date.now() };
    const value = JSON.stringify({ ...entity, tags: {}, spec: { roleAttributes: ['public'] } });
    const arrivals = nextArrivals(children);
    const sentAt = machineMs();
    await etcd.put(id, Buffer.from(value));
    return (await arrivals).map((at) => at - sentAt);
  });
  const idle = await idleCpu(etcd.pids, sizes.idleSeconds);
  for (const child of children) child.disconnect();
  await etcd.stop();
  return { idleAlone, delivery, idle };
}

export async function etcdMemory(binary: string, writes: number): Promise<Figures> {
  const etcd = await startEtcd(binary);
  const value = Buffer.alloc(valueBytes, 'x');
  await forEachInFlight(keys(writes), (key) => etcd.put(key, value));
  const memory = memoryOf(etcd.pids);
  await etcd.stop();
  return { memory };
}
