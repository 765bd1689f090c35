/** A real controller, and router clients that a test starts and stops. The port 666 makes a program unhealthy. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { ExecutionContext } from 'ava';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import { eventually } from '../../../messaging/testing/wait.js';
import { productDefaults, quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { fileOf } from './policy-fleet.js';

export const harmful = 666;
export const types = ['web.v1', 'dns.v1'].map((name) => `{kind: configType, name: ${name}, spec: {schema: {}}}`);
export const config = (name: string, port: number, type = 'web.v1') =>
  `{kind: config, name: ${name}, spec: {type: ${type}, data: {port: ${port}}}}`;
export const site = (id: string, spec: string) => `{kind: router, name: ${id}, spec: {${spec}}}`;
export const apply = (...documents: string[]) => `apply -f ${fileOf(...types, ...documents)}`;

interface Program {
  readonly probationMs?: number;
  /** How long the program survives the harmful port. */
  readonly survivesMs?: number;
  /** How long the program takes to load the earlier port again. */
  readonly returnMs?: number;
}

export async function startSites(t: ExecutionContext) {
  const cluster = await startCluster({ controllers: 1 });
  const clients = new Set<RouterClient>();
  t.teardown(async () => {
    await Promise.all(Array.from(clients, (each) => each.close()));
    await cluster.end();
  });
  const directories = new Map<string, string>();
  /** Each load of new data, as `ROUTER PORT`. */
  const loaded: string[] = [];
  const viewOf = async (router: string) =>
    (await cluster.api.request('routers.list', {})).routers.find(({ id }) => id === router);

  async function connect(id: string, { probationMs = 0, survivesMs = 0, returnMs = 0 }: Program = {}, directory = id) {
    const dataDirectory = directories.getOrInsertComputed(directory, temporaryDirectory);
    const router = await connectRouter({ cluster: cluster.name, servers: [cluster.natsUrl], id, dataDirectory });
    clients.add(router);
    let diesAtMs = Infinity;
    router.onConfig('web.v1', {
      async apply(data, { reason }) {
        if (reason === 'revert') await sleep(returnMs);
        if (reason !== 'start') loaded.push(`${id} ${data?.['port']}`);
        diesAtMs = data?.['port'] === harmful ? performance.now() + survivesMs : Infinity;
      },
      health: () => performance.now() < diesAtMs,
      healthIntervalMs: 100,
      probationMs,
    });
    return router;
  }

  /** Returns the function that stops the router. */
  async function start(id: string, program?: Program) {
    const router = await connect(id, program);
    await eventually(async () => (await viewOf(id))?.online && (await viewOf(id))?.applied?.position != null, {
      what: `the report of ${id}`,
    });
    return async () => {
      await router.close();
      await eventually(async () => (await viewOf(id))?.online === false, { what: `${id} to be offline` });
    };
  }

  const [atOnce, plain] = [quorateOn(cluster), quorateOn(cluster, { env: productDefaults, timeoutMs: 120_000 })];
  const rollout = async () => (await cluster.api.request('rollout.get', {})).rollout;
  return { cluster, atOnce, plain, start, connect, loaded, rollout, viewOf };
}
