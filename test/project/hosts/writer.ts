/**
 * `writer.js AUTH_FOLDER [THINK_MS]`: creates services as the operator `writer` until it is ended, and prints each
 * acknowledged name. The last line on stderr has the longest time that a write has taken.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { serversOf } from '../../../console/auth/folder/deployment.js';
import { AuthStore } from '../../../console/auth/folder/store.js';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';

const store = new AuthStore(process.argv[2] ?? '');
const deployment = store.read();
const { cluster } = deployment;
const connection = await openConnection({
  servers: serversOf(deployment),
  name: 'writer',
  credsFile: store.credsFile({ role: 'operator', name: 'writer' }),
  tls: { caFile: store.authorityFile },
  inbox: subjectsOf(cluster).inbox('operator', 'writer'),
  waitForServer: true,
});
const client = createApiClient({ connection, cluster, from: 'writer', timeoutMs: 60_000 });
const thinkMs = Number(process.argv[3] ?? 200);
let longestMs = 0;
for (let count = 1; ; count += 1) {
  const sentAt = performance.now();
  await client.request('model.create', { kind: 'service', name: `written-${count}` });
  console.log(`written-${count}`);
  const tookMs = Math.round(performance.now() - sentAt);
  if (tookMs > longestMs) console.error(`longest pause: ${tookMs} ms, at write ${count}`);
  longestMs = Math.max(longestMs, tookMs);
  await sleep(thinkMs);
}
