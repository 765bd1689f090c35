/** Tests the migration framework with a schema of its own, because the real schemas have only one version so far. */
import { join } from 'node:path';
import test from 'ava';
import { openDatabase, type Schema, schemaVersionOf } from '../../../../node/storage/database.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

const first: Schema = {
  name: 'model',
  applicationId: 77,
  version: 1,
  tables: [{ name: 'a', sql: 'CREATE TABLE IF NOT EXISTS a (x INTEGER)' }],
  migrations: [],
  holdsData: () => true,
};
const third: Schema = {
  ...first,
  version: 3,
  tables: [{ name: 'a', sql: 'CREATE TABLE IF NOT EXISTS a (x INTEGER, y INTEGER, z INTEGER)' }],
  migrations: [
    { to: 2, up: (database) => void database.exec('ALTER TABLE a ADD COLUMN y INTEGER; UPDATE a SET y = x * 10') },
    { to: 3, up: (database) => void database.exec('ALTER TABLE a ADD COLUMN z INTEGER; UPDATE a SET z = y + 1') },
  ],
};
const options = { synchronous: 'FULL' } as const;

function withFirst(): string {
  const path = join(temporaryDirectory('migration'), 'a.db');
  const database = openDatabase(path, first, options);
  database.exec('INSERT INTO a (x) VALUES (4)');
  database.close();
  return path;
}

test('an older database is migrated step by step, and only once', (t) => {
  const path = withFirst();
  for (let time = 0; time < 2; time++) {
    const database = openDatabase(path, third, options);
    t.deepEqual(database.prepare('SELECT * FROM a').all(), [{ x: 4, y: 40, z: 41 }]);
    t.is(schemaVersionOf(database), 3);
    database.close();
  }
  t.throws(() => openDatabase(path, first, options), { code: 'newer-schema' }, 'and the older version refuses it');
});

test('a migration that fails half-way leaves the database as it was', (t) => {
  const path = withFirst();
  const broken = {
    ...third,
    migrations: [
      ...third.migrations.slice(0, 1),
      {
        to: 3,
        up: () => {
          throw new Error('broken');
        },
      },
    ],
  };
  t.throws(() => openDatabase(path, broken, options), { message: 'broken' });
  const database = openDatabase(path, first, options);
  t.deepEqual(database.prepare('SELECT * FROM a').all(), [{ x: 4 }]);
  database.close();
});

test('opening fails if a migration is missing, but a new database needs no migrations', (t) => {
  t.throws(() => openDatabase(withFirst(), { ...third, migrations: [] }, options), { message: /no migration/ });
  const database = openDatabase(join(temporaryDirectory('new'), 'a.db'), third, options);
  t.is(schemaVersionOf(database), 3);
  database.close();
});
