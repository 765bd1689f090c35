/** What the commands that read files delete, drop and warn about, and the order of their writes. Uses a real controller. */
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import type { Entity } from '../../../messaging/index.js';
import { quorateWith } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const folder = temporaryDirectory('prune');
const cluster = await startCluster({ controllers: 1 });
await cluster.waitUntil((all) => [...all.values()].some(({ gates }) => gates.includes('typed-config')), 'gates');

const env = { QUORATE_NATS: cluster.natsUrl, QUORATE_CLUSTER: cluster.name };
const run = quorateWith([], { env, cwd: folder, timeoutMs: 60_000 });

function write(name: string, text: string): void {
  mkdirSync(path.dirname(path.join(folder, name)), { recursive: true });
  writeFileSync(path.join(folder, name), text);
}

async function entitiesOf(kind: string): Promise<readonly Entity[]> {
  return JSON.parse((await run(`model list ${kind} --json`)).stdout).entities;
}

const services = async (): Promise<string> =>
  (await entitiesOf('service')).map(({ id, name }) => `${id}=${name}`).join(' ');

/** Applies services that are given as `ID=NAME`, and more documents. */
function sync(pairs: string, more = '') {
  const documents = pairs.split(' ').map((pair) => `---\nkind: service\nid: ${pair.replace('=', '\nname: ')}\n`);
  write('names.yaml', documents.join('') + more);
  return run('apply -f names.yaml --applyset names --prune --yes');
}

const undo = (output: string) => run(`${/Undo it with: quorate (.*)/.exec(output)?.[1]} --yes`);

test.serial('a chain, a swap and a rotation of names are applied in any order, and undone', async (t) => {
  const first = 'a=x b=y c=z';
  await sync(first);
  for (const wanted of ['a=y b=z c=new', 'c=new b=z a=y', 'a=y b=x c=z', 'c=x a=y b=z']) {
    const { stdout, stderr } = await sync(wanted);
    t.is(await services(), wanted.split(' ').sort().join(' '), stderr);
    t.notRegex(stdout, /replaced/);
    const undone = await undo(stdout);
    t.is(await services(), first, undone.stderr);
  }
});

test.serial('a new entity takes the name of a pruned one, and the references to that name', async (t) => {
  const policy = '---\nkind: policy\nname: p\nspec: { type: Dial, serviceRoles: ["@web"] }\n';
  await sync('web=web', policy);
  const { stdout, stderr } = await sync('next=web', policy);
  t.regex(stdout, /✔ 1 created, 1 updated, 1 deleted/, stderr);
  t.is(await services(), 'next=web');
  t.like(await entitiesOf('policy'), [{ spec: { serviceRoles: ['@next'] } }]);
  const undone = await undo(stdout);
  t.is(await services(), 'web=web', undone.stderr);
  t.like(await entitiesOf('policy'), [{ spec: { serviceRoles: ['@web'] } }]);
});

test.serial('a new entity takes the id of a pruned one, but not the name of one outside the set', async (t) => {
  await sync('shop=old');
  await sync('a=x', '---\nkind: service\nname: shop\n');
  t.is(await services(), 'a=x shop=shop');
  await run('model create service --id foreign --name foreign');
  t.regex((await sync('a=foreign')).stderr, /names\.yaml:2: .*called foreign.*nothing was changed/);
  await run('model delete service foreign --yes');
});

const prune = (more = '') => run(`apply -f fleet --applyset fleet --prune --yes${more}`);
const routers = async (): Promise<string> => (await entitiesOf('router')).map(({ id }) => id).join(' ');

test.serial('notes beside the entities, and a broken link that hides nothing, only get warnings', async (t) => {
  const notes = '$schema: s.json\nversion: 1\nmetadata: { name: fleet }\ndefaults: { edge: &edge { kind: router } }';
  write('fleet/berlin.yaml', `${notes}\nentities: [{ kind: router, name: berlin }]\n`);
  const link = path.join(folder, 'fleet/README.md');
  symlinkSync('../moved.md', link);
  const { code, stderr } = await prune();
  rmSync(link);
  t.is(code, 0, stderr);
  t.regex(stderr, /"version" beside `entities` is ignored.*"defaults".*README\.md is a broken symbolic link/s);
  t.is(await routers(), 'berlin');
});

test.serial('a link that leads nowhere stops the command, and nothing is pruned', async (t) => {
  write('fleet/berlin.yaml', 'kind: router\nname: berlin\n');
  write('fleet/rome.yaml', 'kind: router\nname: rome\n');
  await prune();
  rmSync(path.join(folder, 'fleet/rome.yaml'));
  for (const [name, target, cause] of [
    ['rome', '../moved', /fleet\/rome is a broken symbolic link to \.\.\/moved/],
    ['rome.yaml', '../moved.yaml', /fleet\/rome\.yaml is a broken symbolic link/],
    ['loop', 'loop', /fleet\/loop cannot be read/],
  ] as const) {
    symlinkSync(target, path.join(folder, 'fleet', name));
    const { code, stderr } = await prune();
    t.not(code, 0);
    t.regex(stderr, cause);
    rmSync(path.join(folder, 'fleet', name));
  }
  t.is(await routers(), 'berlin rome');
});

test.serial('a file with only comments is skipped, unless something would be pruned', async (t) => {
  write('fleet/rome.yaml', '# kind: router\n# name: rome\n');
  t.like(await run('apply -f fleet'), { code: 0, stderr: 'warning: fleet/rome.yaml contains no entities\n' });
  t.regex((await prune()).stderr, /rome\.yaml contains no entities, and --prune would delete 1 entity.*--allow-empty/s);
  t.is(await routers(), 'berlin rome');
  t.regex((await prune(' --allow-empty')).stdout, /1 deleted/);
  t.is((await prune()).code, 0);
  write('fleet/rome.yaml', '');
  t.regex((await run('apply -f fleet')).stderr, /^error: fleet\/rome\.yaml contains no entities/m);
  rmSync(path.join(folder, 'fleet/rome.yaml'));
});

test.serial('a copy of a member does not join the set, whichever command writes it', async (t) => {
  const [printed, table] = [
    (await run('model get router berlin')).stdout,
    'kind,name,tags.quorate.applyset\nrouter,berlin,fleet',
  ];
  await run('model create router --id updated --name updated');
  for (const [name, command, text] of [
    ['applied', 'apply -f', printed],
    ['created', 'model create -f', printed],
    ['imported', 'import --yes', table],
    ['updated', 'model update -f', printed],
  ] as const) {
    write('copy', text.replaceAll('berlin', name));
    const { code, stderr } = await run(`${command} copy`);
    t.is(code, 0, stderr);
    if (name !== 'updated') t.regex(stderr, /only --applyset adds an entity to a set/);
  }
  await prune();
  t.is(await routers(), 'applied berlin created imported updated');
});

test.serial('a set is emptied only with --allow-empty', async (t) => {
  write('fleet/berlin.yaml', '[]');
  t.regex((await prune()).stderr, /contains no entities.*--allow-empty/s);
  rmSync(path.join(folder, 'fleet/berlin.yaml'));
  t.regex((await prune()).stderr, /has no file.*--allow-empty/s);
  t.is((await run('diff -f fleet --applyset fleet --prune --allow-empty')).code, 1);
  t.regex((await prune(' --allow-empty')).stdout, /1 deleted/);
  t.is(await routers(), 'applied created imported updated');
});

test.serial('unquoted texts that no schema asks for, and dropped tags, are named by each command', async (t) => {
  write('type.yaml', 'kind: configType\nname: t\nspec: { schema: { properties: { country: { type: string } } } }');
  await run('apply -f type.yaml');
  const data = 'spec:\n  type: t\n  data:\n    country: NO\n    quoted: "off"\n    mask: 0x1F\n';
  for (const [name, command] of [
    ['a', 'apply'],
    ['b', 'model create'],
    ['b', 'model update'],
  ]) {
    write('c.yaml', `kind: config\nname: ${name}\ntags: { site: }\n${data}`);
    const { code, stderr } = await run(`${command} -f c.yaml`);
    t.is(code, 0, stderr);
    t.deepEqual(stderr.match(/c\.yaml:\d+: data\S*/g), ['c.yaml:9: data.mask'], command);
    t.is(/c\.yaml:1: the tag site has no value/.test(stderr), command !== 'model update');
  }
  t.regex((await run('model update config a --set data.zip=0815')).stderr, /data\.zip is read as the text "0815"/);
});

test.serial('an import ignores a column `configs` only if it names no config', async (t) => {
  write('plans.csv', 'kind,name,configs\nrouter,plan-1,standard\nidentity,plan-2,basic\n');
  const { code, stderr } = await run('import plans.csv --yes');
  t.is(code, 0, stderr);
  t.regex(stderr, /the column "configs" is ignored, because it names no config/);
  write('plans.csv', 'kind,name,configs\nrouter,plan-3,a\nrouter,plan-4,misspelt\n');
  t.regex((await run('import plans.csv --yes')).stderr, /line 3: it refers to the config with the id misspelt/);
});

test.serial('an OpenZiti file with posture checks but no policy needs only --yes', async (t) => {
  write('ziti.json', '{"services":[{"name":"z"}],"servicePolicies":[],"postureChecks":[{"name":"os"}]}');
  t.is((await run('import ziti.json --yes')).code, 0);
});

test.serial('JSON has the warnings of the text, and `apply` reads a result that has some', async (t) => {
  write('marks.yaml', 'kind: service\nname: marks\ntags: { site: }\n');
  const warningsOf = (text: string) => Array.from(text.matchAll(/^warning: (.*)/gm), ([, each]) => each);
  const expected = warningsOf((await run('diff -f marks.yaml')).stderr);
  t.is(expected.length, 1);
  for (const command of ['diff', 'apply --dry-run', 'model create']) {
    const { stdout, stderr } = await run(`${command} -f marks.yaml --json`);
    t.deepEqual([JSON.parse(stdout).warnings, stderr], [expected, ''], command);
    write('result.json', stdout);
  }
  const refused = JSON.parse((await run('model create -f marks.yaml --json')).stderr);
  t.deepEqual([typeof refused.error.code, refused.warnings], ['string', expected]);
  const again = await run('apply -f result.json');
  t.deepEqual([again.code, warningsOf(again.stderr)], [0, []]);
});
