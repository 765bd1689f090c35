/** Three NATS servers with keys and TLS, whose routes pass through proxies, and one controller on each. */
import path from 'node:path';
import { addIdentity } from '../../../console/auth/operator/index.js';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import type { Health } from '../../../messaging/rules/health/judge/judge.js';
import { callQuorate, callWorkflow } from '../../support/cli.js';
import { startOperatorServers } from '../../support/operator-mode.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { enrol } from '../../system/security/operator-world.js';
import { auth } from '../../system/security/register-world.js';
import { type RouteProxy, startRouteProxy } from './route-proxy.js';

export async function startKeyedMesh(program: string | undefined) {
  /** By the numbers of their servers, such as `1-3`. */
  const routes = new Map<string, RouteProxy>();
  const { store, urls, running } = await startOperatorServers('demo', 3, program, async (text, host, clusterPort) => {
    const own = Number(host.at(-1));
    const dialled: string[] = [];
    for (let other = 1; other < own; other += 1) {
      const proxy = await startRouteProxy(clusterPort, `127.0.0.${other}`);
      routes.set(`${other}-${own}`, proxy);
      dialled.push(`"nats-route://127.0.0.${other}:${proxy.port}"`);
    }
    // A server that dialled an advertised address would bypass the proxies.
    return text
      .replace(/routes: \[[^\]]*\]/, `routes: [${dialled}]`)
      .replace(/^ {2}advertise: .*/m, `advertise: "${host}:1"`);
  });
  const common = ['--cluster', 'demo', '--tls-ca', store.authorityFile];
  const adminFile = await addIdentity(store, { role: 'operator', name: 'admin', access: 'admin' }, Date.now());
  const argsOf = (line: string, at = urls) => [
    ...line.split(' '),
    ...common,
    '--nats',
    at.join(),
    '--creds-file',
    adminFile,
  ];
  const admin = (line: string, at = urls) => callQuorate(argsOf(line, at), { timeoutMs: 60_000 });
  const health = async (at = urls): Promise<Health> => JSON.parse((await admin('status --json', at)).stdout).health;
  const controllers: Awaited<ReturnType<typeof startQuorate>>[] = [];
  for (const [at, url] of urls.entries()) {
    const name = `ctrl${at + 1}`;
    const credsFile = await addIdentity(store, { role: 'controller', name }, Date.now());
    controllers.push(
      await startQuorate([
        ...['node', '--id', name, '--data-dir', temporaryDirectory(name), '--bootstrap-expect', '3', ...common],
        ...['--nats', url, '--creds-file', credsFile, '--election-timeout', '2s'],
        ...['--router-signing-key-file', path.join(store.directory, 'signing', 'router.seed')],
      ]),
    );
  }
  const directories = new Map<string, string>();

  return {
    urls,
    routes,
    admin,
    auth: (line: string) => auth(store, line),
    health,
    /** Mends all routes, and makes ctrl1 the leader. */
    async reset(): Promise<void> {
      for (const proxy of routes.values()) proxy.mend();
      const isReady = async (): Promise<boolean> => {
        const { sentence, failuresSurvived } = await health();
        if (failuresSurvived !== 1) return false;
        if (!sentence.includes('leader ctrl1')) await callWorkflow(argsOf('members transfer ctrl1 --yes'));
        return sentence.includes('leader ctrl1');
      };
      await eventually(isReady, { what: 'ctrl1 to lead a whole cluster', timeoutMs: 120_000 });
    },
    /** Starts a router that is configured with one server, and enrols it the first time. */
    async startRouter(id: string, server: string, scope: 'whole' | 'own'): Promise<RouterClient> {
      const token = async () => (await auth(store, `enrol router ${id} --scope ${scope}`)).stdout.trim();
      const keys = directories.get(id) ?? (await enrol(await token())).directory;
      directories.set(id, keys);
      // With a saved list of controllers, every router would prefer 127.0.0.1.
      const dataDirectory = temporaryDirectory(id);
      const credentials = { credsFile: path.join(keys, 'router.creds'), tls: { caFile: store.authorityFile } };
      const router = await connectRouter({ id, cluster: 'demo', servers: [server], dataDirectory, credentials });
      await router.whenLive(60_000);
      return router;
    },
    async stop(): Promise<void> {
      await Promise.all([...controllers, ...running.values()].map((each) => each.kill()));
      await Promise.all([...routes.values()].map((proxy) => proxy.close()));
    },
  };
}
