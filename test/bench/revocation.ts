/**
 * `npm run bench revocation`: measures the time from `quorate auth revoke` until the key's connections are closed, on
 * three clustered NATS servers in operator mode, with TLS. The command is measured both as a separate process, which
 * includes its start-up, and as a call within this process.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { addIdentity } from '../../console/auth/operator/index.js';
import { openConnection } from '../../messaging/nats/connection.js';
import { callQuorate } from '../support/cli.js';
import { startOperatorServers } from '../support/operator-mode.js';
import { readOptions } from '../support/options.js';
import { runQuorate } from '../support/process.js';
import { median } from './measure.js';

const given = readOptions(
  {
    command: 'npm run bench revocation',
    purpose: 'How long the connections of a revoked key last, on three NATS servers.',
    examples: [['--trials 5 --program /usr/sbin/nats-server', 'five revocations, on another version']],
  },
  {
    trials: { type: 'string', number: 'whole', default: '10', describe: 'revocations of each kind' },
    program: { type: 'string', describe: "the nats-server to run; default: the checkout's" },
  },
);

const { store, urls, running } = await startOperatorServers('bench', 3, given.program);
let version = '';

async function revoke(name: string, run: typeof callQuorate): Promise<{ cutMs: number; doneMs: number }> {
  const credsFile = await addIdentity(store, { role: 'operator', name, access: 'read-only' }, Date.now());
  const tls = { caFile: store.authorityFile };
  const connections = await Promise.all(urls.map((url) => openConnection({ servers: [url], name, credsFile, tls })));
  version = connections[0]?.info?.version ?? '';
  // The first push needs the routes between the servers.
  await sleep(1_500);
  const beganAt = performance.now();
  const cut = connections.map(async (connection) => {
    for await (const { type } of connection.status()) if (type === 'disconnect') break;
    const cutMs = performance.now() - beganAt;
    await connection.close();
    return cutMs;
  });
  const { code, stdout, stderr } = await run(['auth', 'revoke', 'operator', name, '--dir', store.directory]);
  const doneMs = performance.now() - beganAt;
  if (code !== 0) throw new Error(stdout + stderr);
  return { cutMs: Math.max(...(await Promise.all(cut))), doneMs };
}

const spread = (values: readonly number[]): string =>
  [Math.min(...values), median(values), Math.max(...values)].map((ms) => ms.toFixed(0)).join(' / ');

for (const [how, run] of [
  ['process', runQuorate],
  ['loaded', callQuorate],
] as const) {
  const trials: Awaited<ReturnType<typeof revoke>>[] = [];
  for (let trial = 0; trial < Number(given.trials); trial += 1) trials.push(await revoke(`${how}-${trial}`, run));
  const [cut, done] = [trials.map(({ cutMs }) => cutMs), trials.map(({ doneMs }) => doneMs)];
  const from = how === 'process' ? 'with the start of Node' : 'once the program is loaded';
  console.log(
    `nats-server ${version}, ${from}: disconnected ${spread(cut)} ms, tested ${spread(done)} ms (min / median / max)`,
  );
}
await Promise.all([...running.values()].map((server) => server.stop()));
