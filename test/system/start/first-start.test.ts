/**
 * Real processes start on missing, incomplete or half-written directories. A first start must never fail on missing
 * data.
 */
import { cpSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import Database from 'better-sqlite3';
import { type ApiClient, createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { startNatsServer } from '../../support/nats.js';
import { startQuorate } from '../../support/process.js';
import { seededRandom } from '../../support/random.js';
import { testSeed } from '../../support/seed.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

async function surroundings(): Promise<{ readonly url: string; readonly api: ApiClient }> {
  const { url } = await startNatsServer();
  const connection = await openConnection({ servers: [url], name: 'test-start' });
  return { url, api: createApiClient({ connection, cluster: 'test', from: 'test', timeoutMs: 30_000 }) };
}

const argumentsFor = (url: string, directory: string): string[] => [
  'node',
  '--cluster',
  'test',
  '--id',
  'n1',
  '--nats',
  url,
  '--data-dir',
  directory,
  '--bootstrap',
];

/** One table of each database. test/unit/node/storage/directory/directory.test.ts drops every table in turn. */
const tables = [
  ['raft.db', 'state'],
  ['model.db', 'meta'],
] as const;

test.serial(
  'a first start works on a directory that is not there, and on one in which a table is missing',
  async (t) => {
    const { url, api } = await surroundings();
    // A first start without `--bootstrap` leaves a blank directory.
    const blankDirectory = temporaryDirectory('blank');
    const blank = await startQuorate(argumentsFor(url, blankDirectory).slice(0, -1), { name: 'blank' });
    await blank.waitForLog('"how":"blank"');
    await blank.stop();
    for (const missing of [undefined, ...tables]) {
      const directory = path.join(temporaryDirectory('first'), 'data');
      if (missing !== undefined) {
        cpSync(blankDirectory, directory, { recursive: true });
        const [file, table] = missing;
        const database = new Database(path.join(directory, file));
        database.exec(`DROP TABLE ${table}`);
        database.close();
      }
      const controller = await startQuorate(argumentsFor(url, directory), { name: 'first' });
      await controller.waitForLog('began a new cluster');
      const { position } = await api.request('model.create', { kind: 'service', name: 'first', spec: {} });
      t.true(position.index > 1, `without ${missing?.join(' ') ?? 'anything'}`);
      await controller.stop();
    }
  },
);

test.serial(
  'a controller killed at random moments, even during its first start, keeps every acknowledged write',
  async (t) => {
    const { url, api } = await surroundings();
    const random = seededRandom(testSeed());
    t.log(`seed ${random.seed}`);
    const directory = temporaryDirectory('killed');
    const acknowledged: string[] = [];
    let stopped = false;
    const writing = (async () => {
      for (let number = 0; !stopped; number += 1) {
        const id = `s${number}`;
        await api
          .request('model.create', { kind: 'service', id, name: id, spec: {} }, { timeoutMs: 60_000 })
          .then(() => acknowledged.push(id));
      }
    })();
    for (let round = 0; round < 4; round += 1) {
      const controller = await startQuorate(argumentsFor(url, directory), { name: `round-${round}` });
      // The kill comes at any time from before the first log line until the controller is serving writes.
      const lifeMs = random.between(0, 1_500);
      await new Promise((resolve) => setTimeout(resolve, lifeMs));
      await controller.kill('SIGKILL');
    }
    const last = await startQuorate(argumentsFor(url, directory), { name: 'last' });
    const before = acknowledged.length;
    await eventually(() => acknowledged.length > before, { what: 'writes to go on' }).catch((error: unknown) => {
      t.log(last.logs());
      throw error;
    });
    stopped = true;
    await writing;
    for (const id of acknowledged) t.is((await api.request('model.get', { kind: 'service', id })).entity.id, id);
    t.true(acknowledged.length > 0);
    t.log(`${acknowledged.length} acknowledged writes over 4 kills`);
    await last.stop();
  },
);
