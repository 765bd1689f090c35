/** Real controllers and three router clients that share the config `web`. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connectRouter } from '../../../messaging/index.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import { quorateOn } from '../../support/cli.js';
import { type Launch, startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

export const ids = ['edge-1', 'edge-2', 'edge-3'];

export function fileOf(...documents: string[]): string {
  const path = join(temporaryDirectory('fleet'), 'fleet.yaml');
  writeFileSync(path, documents.join('\n---\n'));
  return path;
}
export const routersWith = (spec: string): string[] =>
  ids.map((id) => `{kind: router, id: ${id}, name: ${id}, spec: {${spec}}}`);
export const fleet = (port: number): string =>
  fileOf(
    '{kind: configType, name: web.v1, spec: {schema: {}}}',
    `{kind: config, name: web, spec: {type: web.v1, data: {port: ${port}}}}`,
    ...routersWith('configs: [web]'),
  );

export async function startPolicyFleet(
  controllers: number,
  { health, launch }: { readonly health?: (port: unknown, router: string) => boolean; readonly launch?: Launch } = {},
) {
  const cluster = await startCluster({ controllers, ...(launch && { launch }) });
  const { api } = cluster;
  const quorate = quorateOn(cluster, { timeoutMs: 90_000 });
  const override = `--i-understand ${cluster.name}`;
  const ports = new Map<string, unknown>();
  const loaded: (readonly [router: string, port: unknown])[] = [];
  const routers = await Promise.all(
    ids.map(async (id) => {
      const router = await connectRouter({
        cluster: cluster.name,
        servers: [cluster.natsUrl],
        id,
        dataDirectory: temporaryDirectory(id),
      });
      router.onConfig('web.v1', {
        apply(data) {
          ports.set(id, data?.['port']);
          loaded.push([id, data?.['port']]);
        },
        ...(health && { health: () => health(ports.get(id), id), healthIntervalMs: 200, probationMs: 0 }),
      });
      await router.whenLive();
      return router;
    }),
  );
  const leader = () => api.request('status.get', {}, { node: 'leader' });
  const lastChange = async (): Promise<string> =>
    (await api.request('model.history', { limit: 1 })).changes.map(({ position }) => formatPosition(position)).join();
  const end = async (): Promise<void> => {
    await Promise.all(routers.map((router) => router.close()));
    await cluster.end();
  };
  return { cluster, api, quorate, override, ports, loaded, routers, leader, lastChange, end };
}
