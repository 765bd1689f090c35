/** The rows of `npm run bench sites` for etcd: each watcher follows its own key and the shared one. */
import { startEtcd } from '../etcd.js';
import type { Figures } from '../fleet/common.js';
import { startWatchers } from '../fleet/watchers.js';
import { configOf, measureDelivery, routerIds, type Sizes, sharedId } from './common.js';

export async function measureEtcd(binary: string, sizes: Sizes): Promise<Figures> {
  const etcd = await startEtcd(binary);
  const watched = routerIds(sizes).map((id) => [id, sharedId]);
  const watchers = await startWatchers({ urls: etcd.urls, watched }, sizes.processes);
  console.error(`etcd ${etcd.version}: ${sizes.routers} watchers are connected`);
  const write = (id: string, round: string) => etcd.put(id, Buffer.from(JSON.stringify(configOf(id, round))));
  const figures = await measureDelivery({ write, delaysOf: watchers.delaysOf }, sizes);
  watchers.end();
  await etcd.stop();
  return figures;
}
