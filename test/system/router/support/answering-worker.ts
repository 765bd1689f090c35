/** Answers every hello at once. It runs in its own thread, so it answers even while the test's thread is blocked. */
import { parentPort, workerData } from 'node:worker_threads';
import { openConnection } from '../../../../messaging/nats/connection.js';
import { subjectsOf } from '../../../../messaging/wire/subjects.js';
import { clusterName } from './fake-cluster.js';

const connection = await openConnection({ servers: [String(workerData)], name: 'answerer' });
connection.subscribe(subjectsOf(clusterName).routerRequests('hello'), {
  callback: (_error, message) => void message.respond(JSON.stringify({ ok: true })),
});
await connection.flush();
parentPort?.once('message', () => void connection.close());
parentPort?.postMessage('answers');
