/** Restarts three nats-servers one after the other, as in a rolling upgrade, while clients write. */
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster } from '../../support/cluster.js';
import { type NatsServer, startNatsServer } from '../../support/nats.js';
import { eventually } from '../../support/wait.js';
import { lostOf } from './lanes.js';
import { connectionsOf } from './nats-connections.js';
import { type Load, observe, type Silence } from './silence.js';

export interface RollingOptions {
  readonly load: Load;
  readonly program?: string;
  readonly say: (line: string) => void;
}

const serverCount = 3;
const downMs = 2_000;
/** The pause that an operator would make between the restarts of two servers. */
const betweenMs = 5_000;
const homeMaxMs = 60_000;

/**
 * Runs the rolling restart. Each controller lists its preferred server first. Returns how long writes stopped, how many
 * were lost, and whether all controllers reconnected to their preferred server (`home`).
 */
export async function restartRolling({
  load,
  program,
  say,
}: RollingOptions): Promise<Silence & { readonly home: boolean; readonly lost: number }> {
  const servers: NatsServer[] = [];
  for (let place = 0; place < serverCount; place += 1) {
    const routes = servers.map(({ clusterUrl }) => clusterUrl ?? '');
    servers.push(await startNatsServer({ config: 'http: "127.0.0.1:-1"', cluster: { name: 'rolling', routes } }));
  }
  const urls = servers.map(({ url }) => url);
  const ownFirst = (id: string): readonly string[] => {
    const own = (Number(id.slice(1)) - 1) % serverCount;
    return [...urls.slice(own), ...urls.slice(0, own)];
  };
  const cluster = await startCluster({
    timing: 'shipped',
    natsUrl: urls.join(','),
    natsUrlOf: (id) => ownFirst(id).join(','),
    ...(program === undefined ? {} : { launch: { main: program } }),
  });
  const observer = await observe(urls, cluster.name, load);
  const places = async (): Promise<string> =>
    JSON.stringify(await Promise.all(servers.map((server) => connectionsOf(server))));
  const atHome = await places();
  say(`before: ${atHome}`);
  await sleep(betweenMs);
  observer.take();
  for (const server of servers) {
    await server.stop();
    await sleep(downMs);
    await server.restart();
    await sleep(betweenMs);
  }
  say(`after the last restart: ${await places()}`);
  const home = await eventually(async () => (await places()) === atHome, {
    what: 'all controllers to be on their own server',
    timeoutMs: homeMaxMs,
    intervalMs: 500,
  }).then(
    () => true,
    () => false,
  );
  const silence = observer.take();
  say(`${home ? 'all are' : 'NOT all are'} on their own server again: ${await places()}`);
  const lost = await lostOf(cluster, observer);
  await cluster.end();
  await Promise.all(servers.map((server) => server.stop()));
  return { ...silence, home, lost };
}
