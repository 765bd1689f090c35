/** `writer.js AUTH_FOLDER`: creates services as the operator `writer` until it is ended, and prints each acknowledged name. */
import { setTimeout as sleep } from 'node:timers/promises';
import { serversOf } from '../../../console/admin/auth/deployment.js';
import { AuthStore } from '../../../console/admin/auth/store.js';
import { createApiClient } from '../../../messaging/api-client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { subjectsOf } from '../../../messaging/subjects.js';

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
for (let count = 1; ; count += 1) {
  await client.request('model.create', { kind: 'service', name: `written-${count}` });
  console.log(`written-${count}`);
  await sleep(200);
}
