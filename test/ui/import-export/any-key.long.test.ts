/** No key of a tag or of a config's data is special to any command, controller or router. Uses a real controller. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { parse } from 'yaml';
import { entityYaml, parseDocuments, patchOf } from '../../../console/model-files/entity-document.js';
import { fieldChanges, inDetail } from '../../../console/presentation/field-changes.js';
import { connectRouter, type Entity, type RouterClient } from '../../../messaging/index.js';
import { patched } from '../../../messaging/rules/model/patch.js';
import { labelOf } from '../../../messaging/rules/model/selector.js';
import { canonicalJson, entitiesSha256 } from '../../../messaging/wire/model/entity-hash.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { testSeed } from '../../support/seed.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const inherited = Object.getOwnPropertyNames(Object.prototype).filter((name) => name !== '__proto__');
const ownWords = [
  'toJSON',
  'then',
  'length',
  'prototype',
  'name',
  'kind',
  'tags',
  'spec',
  'data',
  'schema',
  'entities',
];
const tagKey = fc.constantFrom(...inherited, ...ownWords, 'null', 'true', '0', '10', '1.0', 'a.b', 'spec.cost');
const dataKey = fc.oneof(tagKey, fc.constantFrom('', '<<', '=', '~', ' ', '#', 'a: b', '$ref', 'ü'));
const plain = { noNullPrototype: true };
const tags = fc.dictionary(tagKey, fc.constantFrom('a', 'b', ''), { ...plain, maxKeys: 8 });
const leaf = fc.constantFrom(1, 'a', true, null);
const inner = fc.dictionary(dataKey, leaf, { ...plain, maxKeys: 3 });
const data = fc.dictionary(dataKey, fc.oneof(leaf, inner, fc.array(inner, { maxLength: 2 })), { ...plain, maxKeys: 8 });
const content = fc.record({ tags, data }, plain);
type Content = { readonly tags: Record<string, string>; readonly data: Record<string, unknown> };

const everyInherited = Object.fromEntries(inherited.map((key) => [key, 'a']));
const examples: [Content, Content][] = [
  [
    { tags: {}, data: {} },
    { tags: everyInherited, data: { ...everyInherited, '<<': everyInherited, list: [everyInherited] } },
  ],
];

const configOf = ({ tags, data }: Content) => ({
  kind: 'config',
  id: 'c',
  name: 'c',
  tags,
  spec: { type: 'any', data },
});
const textOf = ({ tags, spec }: Pick<Entity, 'tags' | 'spec'>): string => canonicalJson({ tags, spec });

test('an entity with any keys survives an edit, as the console and `model edit` make it', (t) => {
  const property = fc.property(content, content, (one, other) => {
    const [before, after] = [one, other].map((each) => ({ ...configOf(each), version: 1, createdAt: 0, updatedAt: 0 }));
    const [edited] = parseDocuments(entityYaml(after as Entity), 'f');
    if (before === undefined || after === undefined || edited === undefined) return false;
    const shown = inDetail(fieldChanges(before, edited));
    return (
      textOf(patched(before, patchOf(before, edited))) === textOf(after) &&
      (shown.length === 0) === (textOf(before) === textOf(after)) &&
      shown.every((change) => typeof change.before !== 'function' && typeof change.after !== 'function') &&
      inherited.every((key) => Object.hasOwn(before.tags, key) || labelOf(before, key) === '')
    );
  });
  t.notThrows(() => fc.assert(property, { seed: testSeed(), numRuns: 200, examples }));
});

const folder = temporaryDirectory('any-key');
let cluster: TestCluster;
let router: RouterClient;

test.before(async () => {
  cluster = await startCluster({ controllers: 1 });
  await cluster.waitUntil((all) => [...all.values()].some(({ gates }) => gates.includes('typed-config')), 'configs');
  router = await connectRouter({
    id: 'r',
    cluster: cluster.name,
    servers: [cluster.natsUrl],
    dataDirectory: path.join(folder, 'router'),
  });
  await router.whenLive();
  await cluster.api.request('model.create', { kind: 'configType', name: 'any', spec: { schema: { type: 'object' } } });
});

test.after.always(() => router.close());

/** Returns the output of a command, which must have this exit code, and must not show a built-in function. */
async function run(line: string, expected = 0): Promise<string> {
  const env = { QUORATE_NATS: cluster.natsUrl, QUORATE_CLUSTER: cluster.name };
  const { code, stdout, stderr } = await callQuorate(line.split(' '), { env, cwd: folder, timeoutMs: 60_000 });
  if (code !== expected || /native code|\[object /.test(stdout))
    throw new Error(`${line}: ${code}\n${stdout}${stderr}`);
  return stdout;
}

test.serial('every command that reads or writes entities treats all keys alike', async (t) => {
  const isHeld = async (wanted: Content): Promise<void> => {
    if (textOf(parse(await run('model get config c'))) !== textOf(configOf(wanted)))
      throw new Error('the entity differs');
  };
  const property = fc.asyncProperty(content, content, async (before, after) => {
    fc.pre(canonicalJson(before) !== canonicalJson(after));
    writeFileSync(path.join(folder, 'before.json'), JSON.stringify(configOf(before)));
    writeFileSync(path.join(folder, 'after.json'), JSON.stringify(configOf(after)));
    await run('apply -f before.json');
    await run('diff -f after.json', 1);
    const { position } = JSON.parse(await run('apply -f after.json --json'));
    await isHeld(after);
    for (const line of ['model history --limit 2', 'model history config c --limit 2', 'model diff config c'])
      await run(line);
    for (const file of ['model.csv', 'model.yaml', 'model.json']) {
      await run(`export --file ${file}`);
      await run(`diff -f ${file}`);
      await run(`import ${file} --dry-run`);
    }
    const selector = inherited.map((key) => (Object.hasOwn(after.tags, key) ? key : `!${key}`));
    if (!/^c\t/m.test(await run(`model list config -l ${selector} -L ${inherited}`))) return false;
    const { entitiesSha256: hash } = JSON.parse(await run('export'));
    const routerHash = (): string =>
      entitiesSha256(['config', 'configType'].flatMap((kind) => router.model.list(kind)));
    await eventually(() => routerHash() === hash, { what: 'the same model on the router' });
    await run(`model undo r${position.index}@${position.timeline.epoch} --yes`);
    await isHeld(before);
    await run('model update config c --tag constructor=x --tag valueOf- --set data.toString.valueOf=1');
    return true;
  });
  await t.notThrowsAsync(fc.assert(property, { seed: testSeed(), numRuns: 4, examples, endOnFailure: true }));
  await run('verify');
});

test.serial('the key __proto__ is refused, not dropped', async (t) => {
  writeFileSync(path.join(folder, 'proto.csv'), 'kind,name,tags.__proto__\nrouter,p,x\n');
  for (const line of ['model create router --name p --tag __proto__=x', 'apply -f proto.csv', 'import proto.csv --yes'])
    await t.throwsAsync(run(line), { message: /error: .*__proto__/ });
});
