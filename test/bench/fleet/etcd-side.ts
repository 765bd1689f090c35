/** Measures the rows of `npm run bench fleet` that apply to etcd, with one watcher in place of each router. */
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
import { startWatchers } from './watchers.js';

export async function measureEtcd(binary: string, sizes: Sizes): Promise<Figures> {
  const etcd = await startEtcd(binary);
  const idleAlone = await idleCpu(etcd.pids, sizes.idleSeconds);
  const watched = Array.from({ length: sizes.routers }, () => 'all' as const);
  const watchers = await startWatchers({ urls: etcd.urls, watched }, sizes.processes);
  const delivery = await deliveryMs(sizes.rounds, async (round) => {
    const id = `timed-${round}`;
    const entity = { kind: 'service', id, name: id, version: 1, createdAt: Date.now(), updatedAt: Date.now() };
    const value = JSON.stringify({ ...entity, tags: {}, spec: { roleAttributes: ['public'] } });
    return watchers.delaysOf(() => etcd.put(id, Buffer.from(value)));
  });
  const idle = await idleCpu(etcd.pids, sizes.idleSeconds);
  watchers.end();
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
