/** A client process that writes continuously until it receives SIGTERM, and then prints its statistics as JSON. */
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';

const [url = '', cluster = ''] = process.argv.slice(2);
const everyMs = 20;

const connection = await openConnection({ servers: [url], name: 'writer' });
const client = createApiClient({ connection, cluster, from: 'writer' });
let isStopped = false;
process.on('SIGTERM', () => {
  isStopped = true;
});
let [writes, longestGapMs, last] = [0, 0, performance.now()];
const failures: Record<string, number> = {};
while (!isStopped) {
  try {
    await client.request(
      'model.create',
      { kind: 'service', name: `fuzz-${process.pid}-${writes}` },
      { timeoutMs: 30_000 },
    );
    writes += 1;
    const now = performance.now();
    longestGapMs = Math.max(longestGapMs, now - last);
    last = now;
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    failures[reason] = (failures[reason] ?? 0) + 1;
  }
  await new Promise((resolve) => setTimeout(resolve, everyMs));
}
await connection.close();
process.stdout.write(`${JSON.stringify({ writes, longestGapMs, failures })}\n`);
