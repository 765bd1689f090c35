/** `quorate apply` and `quorate diff`, against a real controller and a real router. */
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { streamSource } from '../../../console/change/input/import/read-source.js';
import { linesOfFile } from '../../../console/model-files/export-stream.js';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const folder = temporaryDirectory('fleet');
const dataDirectory = path.join(folder, 'router');
let cluster: TestCluster;
let router: RouterClient;

const environment = () => ({ QUORATE_NATS: cluster.natsUrl, QUORATE_CLUSTER: cluster.name });
/** Runs the words of `line` in the folder of the files. */
const run = (line: string) => callQuorate(line.split(' '), { env: environment(), cwd: folder, timeoutMs: 60_000 });
const json = async (line: string) => JSON.parse((await run(`${line} --json`)).stdout);
const modelHash = async (): Promise<string> => (await json('export')).entitiesSha256;

function write(name: string, text: string): void {
  mkdirSync(path.dirname(path.join(folder, name)), { recursive: true });
  writeFileSync(path.join(folder, name), text);
}

const proxyType = `kind: configType
name: proxy.v1
spec:
  schema:
    additionalProperties: false
    properties: { listen: { type: integer, maximum: 65535 }, share: { type: number }, to: { type: array } }
`;
const proxy = (listen: string) =>
  `kind: config\nname: web proxy\nspec:\n  type: proxy.v1\n  data:\n    listen: ${listen}\n    share: 0.50\n`;
const routers = 'kind,name,configs,tags.site\nrouter,edge-1,,berlin\nrouter,edge-2,,paris\n';

test.before(async () => {
  cluster = await startCluster({ controllers: 1 });
  await cluster.waitUntil((all) => [...all.values()].some(({ gates }) => gates.includes('typed-config')), 'configs');
  const where = { cluster: cluster.name, servers: [cluster.natsUrl], dataDirectory };
  router = await connectRouter({ id: 'edge-3', scope: 'own', ...where });
  await router.whenLive();
  write(
    'fleet/a-policy.json',
    '[{"kind":"policy","name":"p","spec":{"type":"Dial","routerRoles":["@edge-1"],"serviceRoles":["@my web"]}}]',
  );
  write(
    'fleet/edge.yaml',
    'kind: router\nname: edge-3\nspec: { configs: [web proxy] }\n---\nkind: service\nname: my web\nspec: { configs: [web proxy] }\n',
  );
  write('fleet/proxy.yml', proxy('8080'));
  write('fleet/routers.csv', routers);
  write('fleet/types/proxy.yaml', proxyType);
  write('fleet/README.md', 'not read');
});

test.after.always(() => router.close());

/** Applies the fleet's files. This changes nothing if an earlier test has applied them. */
const applyFleet = () => run('apply -f fleet --applyset fleet');

test.serial(
  'apply creates the entities of a folder in dependency order, and a second run changes nothing',
  async (t) => {
    t.is((await run('diff -f fleet')).code, 1);
    t.regex((await run('apply -f fleet --dry-run')).stderr, /7 to create, 0 unchanged/);
    const first = await applyFleet();
    t.regex(first.stdout, /✔ 7 created, 0 unchanged/, first.stderr);
    t.like(await json('apply -f fleet --applyset fleet --prune'), { unchanged: 7, position: null });
    t.like(await run('diff -f fleet'), { code: 0, stdout: '' });
    await eventually(() => router.config('proxy.v1') !== undefined, { what: 'the config' });
    t.deepEqual(router.config('proxy.v1'), { listen: 8080, share: 0.5 });
    t.is(router.config('proxy.v2'), undefined);
    t.is((await run('model list router -l site=paris -L site -o name')).stdout, 'edge-2\n');
    t.regex((await run('model list router -l site -L site --limit 1')).stdout, /\tSITE\nedge-1\t.*\tberlin\n$/);
  },
);

test.serial(
  'apply shows changed fields and affected routers, --wait awaits the rollout, and one undo reverts everything',
  async (t) => {
    await applyFleet();
    const before = (await json('model get router edge-2')).entity.tags;
    write('fleet/proxy.yml', proxy('8443'));
    write('fleet/routers.csv', routers.replace('router,edge-2,,paris\n', 'router,edge-4,,rome\n'));
    t.like(await run('apply -f fleet --applyset fleet --prune'), { code: 1 }, 'deleting asks first');
    const { stdout, stderr } = await run('apply -f fleet --applyset fleet --prune --yes --wait');
    t.regex(stdout, /^ {2}~ config web proxy: data\.listen 8080 -> 8443 {6}\(concerns 2 routers\)$/m, stderr);
    t.regex(stdout, /\+ router edge-4\n(.*\n)* {2}- router edge-2\n/);
    t.like(router.config('proxy.v1'), { listen: 8443 });
    t.regex(
      (await run(`model diff config web-proxy-${(await json('model list config')).entities[0].id.slice(-8)}`)).stdout,
      /spec\.data\.listen\t8080\t8443/,
    );
    const [, undo] = /Undo it with: quorate (.*)/.exec(stdout) ?? [];
    t.is((await json(`${undo} --yes --wait`)).counts.length, 3);
    t.like(router.config('proxy.v1'), { listen: 8080 });
    t.deepEqual((await json('model get router edge-2')).entity.tags, before);
    write('fleet/proxy.yml', proxy('8080'));
    write('fleet/routers.csv', routers);
    t.is((await run('diff -f fleet --applyset fleet --prune')).code, 0);
  },
);

test.serial('apply refuses invalid input with its file, line and cause, and writes nothing', async (t) => {
  await applyFleet();
  const before = await modelHash();
  const fine = 'kind: service\nname: fine\n---\n';
  for (const [text, cause] of [
    [fine + proxy('banana'), /bad\.yaml:9: config: data\.listen: must be integer \(rule `type` of proxy\.v1\)/],
    [fine + proxyType.replace('65535', '1'), /bad\.yaml:7: configType: schema: cannot be changed/],
    [`${fine}kind: configType\nname: t\nspec: { schema: { typ: object } }`, /:6: .*typ is not a keyword/],
    [`${fine}kind: router\nname: r\nspec:\n  configs: [none]`, /:4: the router r refers to the config none/],
    [`${fine}kind: router\nname: r\nspec:\n  cost: 1\n  cots: 5`, /:8: router: cots: is not a known field/],
    [`${fine}kind: router\nname: edge-1\nversion: 9`, /:6: the router edge-1 has version 1, not 9/],
    [`${fine}kind: service\nname: fine`, /:4: bad\.yaml:1 has a service with the same name/],
    [`${fine}name: what`, /:4: the entity has no kind/],
    ['[{"kind":"service","name":"a"},\n{"kind":"service","name":"b","name":"c"}]', /:2: the key "name" is given twice/],
    ['# nothing\n', /bad\.yaml contains no entities/],
    ['', /bad\.yaml contains no entities/],
  ] as const) {
    write('bad.yaml', text);
    const { code, stderr } = await run('apply -f bad.yaml');
    t.not(code, 0, text);
    t.regex(stderr, cause);
  }
  t.is((await run('diff -f bad.yaml')).code, 2);
  t.regex((await run('apply -f fleet --prune')).stderr, /--prune needs the name of a set/);
  t.regex((await run('apply -f fleet --applyset other')).stderr, /belongs to the set fleet/);
  write('user.yaml', 'kind: policy\nname: outside\nspec: { type: Dial, routerRoles: ["@edge-2"] }');
  t.is(await modelHash(), before);
  await run('apply -f user.yaml');
  t.regex(
    (await run('apply -f fleet/types --applyset fleet --prune --yes')).stderr,
    /edge-2 is used by policy outside/,
  );
  await run('model delete policy outside --yes');
});

test.serial('a revoked router is neither enabled nor pruned, and prune leaves what the set does not own', async (t) => {
  await applyFleet();
  await run('model create router --name foreign --id foreign');
  await run('model update router edge-2 --set disabled=true --tag quorate.revoked=2026-01-01 --tag quorate.key=U1');
  const kept = await run('apply -f fleet');
  t.regex(kept.stderr, /edge-2 stays disabled, because its key was revoked/);
  t.regex(kept.stdout, /✔ 7 unchanged/);
  write('fleet/routers.csv', routers.replace('router,edge-2,,paris\n', ''));
  const pruned = await run('apply -f fleet --applyset fleet --prune --yes');
  t.regex(pruned.stderr, /edge-2 is not deleted/);
  t.regex(pruned.stdout, /✔ 6 unchanged/);
});

test.serial("no file changes the record of a router's keys, and prune does not delete it", async (t) => {
  write('keyed.csv', 'kind,name\nrouter,keyed\n');
  write('older.yaml', 'kind: router\nid: keyed\nname: keyed\ntags: { quorate.key: OLD, quorate.token: null }');
  write('other.csv', 'kind,name\nservice,other\n');
  await run('apply -f keyed.csv --applyset keys');
  await run('model update router keyed --tag quorate.key=NEW --tag quorate.token=T');
  t.is((await run('diff -f keyed.csv')).code, 0);
  t.regex((await run('apply -f older.yaml')).stdout, /✔ 1 unchanged/);
  t.is((await run('model update -f older.yaml')).code, 0);
  t.regex((await run('apply -f other.csv --applyset keys --prune --yes')).stderr, /quorate routers retire keyed/);
  const { entity } = await json('model update router keyed --tag quorate.applyset-');
  t.deepEqual(entity.tags, { 'quorate.key': 'NEW', 'quorate.token': 'T' });
  t.like(await json('import keyed.csv --dry-run'), { there: { router: 1 }, leftOut: [] });
});

test.serial('an export in any format shows no diff, and applying an edited export makes the edit', async (t) => {
  await applyFleet();
  await run('model create service --name draft');
  for (const file of ['model.json', 'model.yaml', 'model.csv']) {
    await run(`export --file ${file}`);
    t.like(await run(`diff -f ${file}`), { code: 0, stdout: '' }, file);
    t.like(await json(`import ${file} --dry-run`), { there: { config: 1, configType: 1 }, leftOut: [] });
  }
  write('edited.json', (await run('export')).stdout.replace('"name":"draft"', '"name":"renamed"'));
  t.regex((await run('apply -f edited.json')).stdout, /~ service draft: name draft -> renamed/);
  t.regex((await run('apply -f edited.json')).stdout, /✔ \d+ unchanged/);
  t.regex((await run('apply -f model.json')).stderr, /has version 2, not 1/);
  t.regex((await run('apply -f model.json --overwrite')).stdout, /✔ 1 updated/);
});

test.serial('--set changes one value of the data, and the leader refuses data that does not fit', async (t) => {
  await applyFleet();
  await run('model create config --name c --set type=proxy.v1 --set data.listen=1 --set data.to=[a,b]');
  const { entity } = await json('model update config c --set data.share=1e-5 --set data.to.1=c');
  t.deepEqual(entity.spec.data, { listen: 1, share: 0.00001, to: ['a', 'c'] });
  t.regex((await run('model update config c --set data.listen=70000')).stderr, /data\.listen: must be <= 65535/);
  t.regex((await run('model delete config-type proxy.v1 --yes')).stderr, /still-referenced/);
});

test.serial("a router's saved model is read by `quorate import`", async (t) => {
  await run('apply -f fleet --applyset fleet --wait');
  await router.close();
  const saved = streamSource(linesOfFile(path.join(dataDirectory, 'model.json')), 'f');
  t.deepEqual([...(saved?.byKind?.keys() ?? [])], ['config', 'configType', 'router']);
  const { source, there, notes } = await json('import router/model.json --dry-run');
  t.regex(source, /^router edge-3's saved model/);
  t.deepEqual(there, { configType: 1, config: 1, router: 1 });
  t.regex(notes[0], /only the part of the model that concerns edge-3/);
});

/** Interrupts the command when it sends the first write that contains `text`. That write never reaches the server. */
async function interruptedAt(t: ExecutionContext, text: string, file: string): Promise<string> {
  const reached = Promise.withResolvers<void>();
  const proxy = createServer((near) => {
    const far = connect(cluster.nats.port, '127.0.0.1');
    let sent = '';
    far.on('error', () => near.destroy()).pipe(near);
    near.on('error', () => {}).on('close', () => far.destroy());
    near.on('data', (chunk) => {
      sent += chunk.toString();
      if (sent.includes(text)) reached.resolve();
      else far.write(chunk);
    });
  });
  t.teardown(() => proxy.close());
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const address = proxy.address();
  const nats = `nats://127.0.0.1:${typeof address === 'object' ? address?.port : 0}`;
  const running = await startQuorate(['apply', '-f', path.join(folder, file), '--nats', nats], { env: environment() });
  await Promise.race([reached.promise, running.exited]);
  await running.kill('SIGINT');
  return running.logs();
}

const undoIn = (text: string): string => `${/Undo it with: quorate (.*)/.exec(text)?.[1]} --yes`;

test.serial('an interrupted apply says so, running it again finishes it, and one undo reverts all runs', async (t) => {
  const before = await modelHash();
  write('parts.csv', 'kind,name,type\nrouter,part-1,\nrouter,part-2,\nservice,part-3,\nidentity,part-4,user\n');
  t.regex(
    await interruptedAt(t, 'part-3', 'parts.csv'),
    /stopped after at least 2 of 4 changes: it was interrupted.*\n.*not atomic/,
  );
  await run('model create service --name in-between');
  t.regex(await interruptedAt(t, 'part-4', 'parts.csv'), /interrupted apply after 2 changes[\s\S]*at least 1 of 2/);
  const last = await run('apply -f parts.csv');
  t.regex(last.stderr, /interrupted apply after 3 changes/);
  t.is((await run('diff -f parts.csv')).code, 0);
  t.is((await run(undoIn(last.stdout))).code, 0);
  t.is((await run('model delete service in-between --yes')).code, 0);
  t.is(await modelHash(), before);
});

test.serial('an apply that was finished or undone is not continued', async (t) => {
  write('drift.csv', 'kind,name\nrouter,drift-1\nservice,drift-2\n');
  await run(undoIn(await interruptedAt(t, 'drift-2', 'drift.csv')));
  t.notRegex((await run('apply -f drift.csv')).stderr, /interrupted/);
  await run('model delete service drift-2 --yes');
  const { counts } = await json(undoIn((await run('apply -f drift.csv')).stdout));
  t.deepEqual(counts, [{ type: 'deleted', kind: 'service', count: 1 }]);
});

test.serial('an apply that was undone is not continued after another change has repeated its writes', async (t) => {
  await run('model create router --name again-1 --tag v=1');
  write('again.csv', 'kind,name,tags.v\nrouter,again-1,2\nservice,again-2,2\n');
  await run(undoIn(await interruptedAt(t, 'again-2', 'again.csv')));
  await run('model update router again-1 --tag v=2');
  const { counts } = await json(undoIn((await run('apply -f again.csv')).stdout));
  t.deepEqual(counts, [{ type: 'deleted', kind: 'service', count: 1 }]);
});

test.serial('the undo of two runs keeps what somebody else changed between them', async (t) => {
  write('shared.csv', 'kind,name,tags.by\nrouter,shared-1,file\nservice,shared-2,file\n');
  await interruptedAt(t, 'shared-2', 'shared.csv');
  // Make one of the apply's writes by hand and revert another, so that the number of remaining writes is unchanged.
  await run('model create service --name shared-2 --tag by=file');
  await run('model update router shared-1 --tag by=hand');
  await run(undoIn((await run('apply -f shared.csv')).stdout));
  t.deepEqual((await json('model get router shared-1')).entity.tags, { by: 'hand' });
});
