/** The rows of `npm run bench sites` for etcd: each watcher follows its own key and the shared one. */
import { startEtcd } from '../etcd.js';
import type { Figures } from '../fleet/common.js';
import { startWatchers } from '../fleet/watchers.js';
import { configOf, measureDelivery, routerIds, type Sizes, sharedId } from './common.js';

export async function startEtcdSide(binary: string, sizes: Sizes) {
  const etcd = await startEtcd(binary);
  const watched = routerIds(sizes).map((id) => [id, sharedId]);
  const watchers = await startWatchers({ urls: etcd.urls, watched }, sizes.processes);
  console.error(`etcd ${etcd.version}: ${sizes.routers} watchers are connected`);
  const write = (id: string, round: string) => etcd.put(id, Buffer.from(JSON.stringify(configOf(id, round))));
  async function end(): Promise<void> {
    watchers.end();
    await etcd.stop();
  }
  return { side: { write, delaysOf: watchers.delaysOf }, pids: etcd.pids, end };
}

export async function measureEtcd(binary: string, sizes: Sizes): Promise<Figures> {
  const { side, end } = await startEtcdSide(binary, sizes);
  const figures = await measureDelivery(side, sizes);
  await end();
  return figures;
}
