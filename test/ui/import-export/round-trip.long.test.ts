/**
 * Export and import between real clusters preserve the entities and their hash. Also covers imports that are
 * interrupted, refused or repeated.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import type { ExportHead } from '../../../console/model-files/export-file.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { type FinishedProcess, startQuorate } from '../../support/process.js';
import { once } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { openZitiFile } from './openziti-fixture.js';

const directory = temporaryDirectory('exchange');
const inDirectory = (name: string): string => path.join(directory, name);
let one: TestCluster;
let two: TestCluster;

test.before(async (t) => {
  t.timeout(120_000);
  one = await startCluster({ controllers: 1, name: 'one' });
  two = await startCluster({ controllers: 1, name: 'two', natsUrl: one.natsUrl });
  for (const cluster of [one, two])
    await cluster.waitUntil(
      (all) => [...all.values()].every(({ gates }) => gates.includes('model-import')),
      'the feature gate to be raised',
    );
  await fill(one, 200);
  writeFileSync(inDirectory('ziti.json'), JSON.stringify(openZitiFile));
});

async function fill(cluster: TestCluster, count: number): Promise<void> {
  const numbers = Array.from({ length: count }, (_, at) => at);
  const create = (kind: string, id: string, spec: Record<string, unknown>) =>
    cluster.api.request('model.create', { kind, id, name: `${kind} ${id}`, tags: { of: id }, spec });
  await Promise.all(numbers.map((at) => create('service', `s${at}`, { roleAttributes: [`a${at % 7}`] })));
  await Promise.all(numbers.map((at) => create('identity', `i${at}`, { externalId: `ext-${at}` })));
  await Promise.all(
    numbers
      .slice(0, 50)
      .map((at) => create('policy', `p${at}`, { type: 'Dial', serviceRoles: [`@s${at}`], identityRoles: ['#all'] })),
  );
  for (const at of [3, 3, 3, 4])
    await cluster.api.request('model.update', { kind: 'service', id: `s${at}`, patch: { tags: { more: String(at) } } });
  await cluster.api.request('model.delete', { kind: 'identity', id: 'i0' });
}

const run = (cluster: TestCluster, ...args: readonly string[]): Promise<FinishedProcess> =>
  callQuorate(args, { env: environmentOf(cluster) });
const environmentOf = (cluster: TestCluster) => ({
  QUORATE_NATS: cluster.natsUrl,
  QUORATE_CLUSTER: cluster.name,
  QUORATE_AS: 'tester',
  XDG_CONFIG_HOME: directory,
});

function json<T>({ code, stdout, stderr }: FinishedProcess): T {
  if (code !== 0) throw new Error(`exit code ${code}: ${stderr}`);
  return JSON.parse(stdout) as T;
}

const entitiesHashOf = async (cluster: TestCluster, node = 'leader') =>
  (await cluster.api.request('model.hash', {}, { node })).entitiesSha256;

const exportOne = once(async () =>
  json<ExportHead>(await run(one, 'export', '--file', inDirectory('one.yaml'), '--json')),
);
const importIntoTwo = once(async () => {
  await exportOne();
  return run(two, 'import', inDirectory('one.yaml'), '--yes');
});

test.serial(
  'the export of one cluster, imported into an empty one, makes the same entities with the same hash',
  async (t) => {
    const written = await exportOne();
    t.deepEqual(written.counts, { identity: 199, policy: 50, service: 200 });
    t.is(written.entitiesSha256, (await entitiesHashOf(one)) ?? '');
    const plan = json<{ create: unknown; leftOut: unknown[] }>(
      await run(two, 'import', inDirectory('one.yaml'), '--dry-run', '--json'),
    );
    t.deepEqual(plan.create, written.counts);
    t.deepEqual(plan.leftOut, []);
    t.deepEqual(await two.modelOf('n1'), [], 'a dry run changes nothing');
    const done = await importIntoTwo();
    t.is(done.code, 0, done.stderr);
    t.regex(done.stdout, /✔ 449 imported.*, 0 already existed; position r\d+@1/);
    t.is(await entitiesHashOf(two), written.entitiesSha256);
    t.deepEqual(await two.modelOf('n1'), await one.modelOf('n1'), 'ids, names, versions and times');
    t.is((await two.api.request('model.get', { kind: 'service', id: 's3' })).entity.version, 4);
  },
);

test.serial(
  'exporting an imported model to stdout gives the same entities and hash, with another cluster id',
  async (t) => {
    await importIntoTwo();
    const both = await Promise.all([one, two].map((cluster) => run(cluster, 'export')));
    const [first, second] = both.map((each) => json<ExportHead & { entities: unknown[] }>(each));
    t.deepEqual(second?.entities, first?.entities);
    t.is(second?.entitiesSha256, first?.entitiesSha256);
    t.not(second?.clusterId, first?.clusterId);
  },
);

test.serial('a CSV export is read back with all entities unchanged', async (t) => {
  await importIntoTwo();
  t.is((await run(one, 'export', '--file', inDirectory('one.csv'))).code, 0);
  const plan = json<{ source: string; create: unknown; there: unknown; leftOut: unknown[]; notes: string[] }>(
    await run(two, 'import', inDirectory('one.csv'), '--dry-run', '--json'),
  );
  t.like(plan, { create: {}, there: { identity: 199, policy: 50, service: 200 }, leftOut: [] });
  t.true(plan.notes.includes('column "externalId" is imported as externalId'));
});

test.serial('a repeated import changes nothing, and skips entities that were changed in the meantime', async (t) => {
  await importIntoTwo();
  const before = await entitiesHashOf(two);
  const again = await run(two, 'import', inDirectory('one.yaml'), '--yes');
  t.is(again.code, 0, again.stderr);
  t.regex(again.stdout, /✔ 0 imported.*, 449 already existed/);
  t.is(await entitiesHashOf(two), before);
  await two.api.request('model.update', { kind: 'service', id: 's9', patch: { name: 'renamed' } });
  await two.api.request('model.delete', { kind: 'service', id: 's99' });
  await two.api.request('model.create', { kind: 'service', id: 'other', name: 'service s99' });
  const { leftOut, there } = json<{ leftOut: { name: string; why: string }[]; there: Record<string, number> }>(
    await run(two, 'import', inDirectory('one.yaml'), '--yes', '--json'),
  );
  t.deepEqual(
    leftOut.map(({ name }) => name).sort((a, b) => a.localeCompare(b)),
    ['service s9', 'service s99'],
  );
  t.is(there['service'], 198);
  t.is((await two.api.request('model.get', { kind: 'service', id: 's9' })).entity.name, 'renamed');
});

test.serial(
  'a killed import into a standalone controller continues where it stopped when it is run again',
  async (t) => {
    await exportOne();
    const three = await startCluster({ standalone: true, name: 'three', natsUrl: one.natsUrl });
    await three.waitUntil((all) => [...all.values()].some(({ gates }) => gates.length > 0), 'the gate');
    const killed = await startQuorate(['import', inDirectory('one.yaml'), '--yes'], { env: environmentOf(three) });
    const count = async () => (await three.modelOf('n1')).length;
    await eventually(async () => (await count()) > 20, { what: 'some of it to be there', intervalMs: 1 });
    await killed.kill();
    const there = await count();
    const done = await run(three, 'import', inDirectory('one.yaml'), '--yes', '--json');
    const { imported, verified } = json<{ imported: number; verified: boolean }>(done);
    t.log(`${there} were there when it was killed, ${imported} came with the second run`);
    t.true(verified);
    t.true(imported <= 449 - there);
    t.is(await entitiesHashOf(three), await entitiesHashOf(one));
    const back = json<ExportHead>(await run(three, 'export', '--file', inDirectory('three.json'), '--json'));
    t.is(back.entitiesSha256, (await entitiesHashOf(one)) ?? '');
    await three.end();
  },
);

test.serial(
  'import refuses a damaged, unrecognised or missing file, and changes nothing without confirmation',
  async (t) => {
    await exportOne();
    const text = readFileSync(inDirectory('one.yaml'), 'utf8');
    const refused = async (name: string, content: string | null, ...more: readonly string[]) => {
      if (content !== null) writeFileSync(inDirectory(name), content);
      const { code, stderr } = await run(two, 'import', inDirectory(name), ...more);
      t.is(code, 1);
      return stderr;
    };
    t.regex(await refused('cut.yaml', text.slice(0, 20_000), '--yes'), /import-invalid/);
    t.regex(
      await refused('changed.yaml', text.replace('service s5\n', 'service 55\n'), '--yes'),
      /do not match its checksum/,
    );
    t.regex(await refused('foreign.json', '{"hello":1}', '--yes'), /is not an export of Quorate or OpenZiti/);
    t.regex(await refused('missing.json', null, '--yes'), /cannot be read/);
    const before = await two.modelOf('n1');
    t.regex(await refused('ziti.json', null), /not-confirmed/);
    t.deepEqual(await two.modelOf('n1'), before);
  },
);

test.serial('an OpenZiti export can be previewed with --dry-run, and then imported', async (t) => {
  const plan = await run(two, 'import', inDirectory('ziti.json'), '--dry-run');
  t.is(plan.code, 0, plan.stderr);
  t.regex(plan.stdout, /new +2 configTypes, 1 config, 3 routers, 3 services, 4 identities, 3 policies/);
  t.regex(plan.stdout, /auth policy: identities are not authenticated here\n +with a second factor/);
  t.regex(plan.stdout, /Nothing was changed/);
  const done = await run(two, 'import', inDirectory('ziti.json'), '--yes', '--i-understand', 'without-posture-checks');
  t.is(done.code, 0, done.stderr);
  t.regex(done.stdout, /✔ 16 imported/);
  t.regex((await run(two, 'import', inDirectory('ziti.json'), '--yes')).stdout, /✔ 0 imported.*, 16 already existed/);
  const policy = (await two.api.request('model.get', { kind: 'policy', name: 'operators dial control' })).entity;
  t.deepEqual(policy.spec['routerRoles'], ['#public']);
});
