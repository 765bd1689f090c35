/** Writes with the API client of the build in a folder, and prints the CPU time per write in microseconds. */
import type * as Messaging from '../../../messaging/index.js';

const [root, access = '', writes] = process.argv.slice(2);
const { createApiClient, openConnection }: typeof Messaging = await import(`${root}/dist/messaging/index.js`);
const connection = await openConnection({ ...JSON.parse(access), name: 'bench' });
const clients = Array.from({ length: 64 }, () => createApiClient({ connection, cluster: 'bench', from: 'bench' }));
const tags = { value: 'x'.repeat(256) };

async function writeAll(): Promise<void> {
  let left = Number(writes);
  await Promise.all(
    clients.map(async (client) => {
      while (left-- > 0) await client.request('model.create', { kind: 'service', name: `s${left}`, tags, spec: {} });
    }),
  );
}

await writeAll();
const before = process.cpuUsage();
await writeAll();
const { user, system } = process.cpuUsage(before);
process.stdout.write(String((user + system) / Number(writes)));
await connection.close();
