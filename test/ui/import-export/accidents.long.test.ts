/** Input that looks like an accident is refused before any write, by every command. Uses a real controller. */
import { chmodSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { outputOf, quorateWith } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const folder = temporaryDirectory('accidents');
const cluster = await startCluster({ controllers: 1 });
await cluster.waitUntil((all) => [...all.values()].some(({ gates }) => gates.includes('typed-config')), 'gates');

const at = (name: string): string => path.join(folder, name);
const env = { QUORATE_NATS: cluster.natsUrl, QUORATE_CLUSTER: cluster.name, EDITOR: at('editor') };
const run = quorateWith([], { env, cwd: folder, timeoutMs: 60_000 });
const dataOf = async (name: string) =>
  JSON.parse(await outputOf(run(`model get config ${name} --json`))).entity.spec.data;

/** A name that ends in a slash makes an empty folder. */
function write(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    rmSync(at(name), { recursive: true, force: true });
    mkdirSync(name.endsWith('/') ? at(name) : path.dirname(at(name)), { recursive: true });
    if (!name.endsWith('/')) writeFileSync(at(name), text);
  }
}

const config = (name: string, data: string): string =>
  `kind: config\nname: ${name}\nspec: { type: t, data: ${data} }\n`;
const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${'7'.repeat(64)}\nsize 10\n`;
const whole = {
  'site/': '',
  'site/site.yaml': config('site', '{ list: &list !file list.txt, again: [*list], rules: !folder rules }'),
  'site/list.txt': '192.0.2.7\n',
  'site/rules/a.conf': 'deny\n',
  'site/rules/vendor/b.conf': 'allow\n',
};

test.before(async () => {
  const schema = '{ properties: { country: { type: string }, tls: { type: boolean } } }';
  write({ ...whole, 'type.yaml': `kind: configType\nname: t\nspec: { schema: ${schema} }` });
  await outputOf(run('apply -f type.yaml -f site'));
});

type Files = Parameters<typeof write>[0];
const accidents: Readonly<Record<string, readonly [Files, RegExp, wayOut?: Files]>> = {
  'a pointer': [{ 'site/list.txt': pointer }, /site\.yaml:3: site\/list\.txt is a pointer.*git lfs pull/s],
  'a pointer from Windows in a folder': [
    { 'site/rules/a.conf': `\ufeff${pointer.replaceAll('\n', '\r\n')}` },
    /rules\/a\.conf is a pointer/,
  ],
  'a pointer in place of a table': [{ 'site/more.csv': pointer }, /more\.csv is a pointer/],
  'an emptied file': [{ 'site/list.txt': '' }, /list\.txt had content.*""/s, { 'site/list.txt': '# none\n' }],
  'a blank file in a folder': [{ 'site/rules/a.conf': ' \r\n' }, /a\.conf had content/],
  'an empty folder': [{ 'site/rules/': '' }, /rules is an empty folder.*\.gitkeep/s, { 'site/rules/.gitkeep': '' }],
  'a subfolder with only a leftover': [
    { 'site/rules/vendor/': '', 'site/rules/vendor/.DS_Store': '' },
    /rules\/vendor is an empty folder/,
    { 'site/rules/vendor/.gitkeep': '' },
  ],
};
for (const [title, [files, says, wayOut]] of Object.entries(accidents))
  test.serial(`${title} is refused`, async (t) => {
    write(whole);
    await outputOf(run('apply -f site'));
    const before = await dataOf('site');
    write(files);
    for (const command of ['apply', 'diff', 'model update']) {
      const { code, stderr } = await run(`${command} -f site`);
      t.is(code, 2, command);
      t.regex(stderr, says);
    }
    t.deepEqual(await dataOf('site'), before);
    if (wayOut === undefined) return;
    write(wayOut);
    await outputOf(run('apply -f site'));
    t.notDeepEqual(await dataOf('site'), before);
  });

test.serial('a new config may have an empty file, but no pointer and no empty folder', async (t) => {
  write({ 'new/a': '', 'new/b': pointer, 'new/c/': '' });
  for (const [value, code] of Object.entries({ '!file b': 2, '!folder c': 2, '!file a': 0 })) {
    write({ 'new/new.yaml': config('new', `{ value: ${value} }`) });
    t.is((await run('model create -f new/new.yaml')).code, code, value);
  }
});

test.serial('what the model holds already refuses nothing, even if it moves within a list', async (t) => {
  const held = `{ a: ${JSON.stringify(pointer)}, b: ["", x], c: {}, d: { f: x }, e: "no" }`;
  write({ 'held.yaml': config('held', held) });
  await outputOf(run('apply -f held.yaml'));
  const data = '{ a: !file a, b: [x, !file b], c: !folder c, d: !folder d, e: no }';
  write({ 'held/held.yaml': config('held', data), 'held/a': pointer, 'held/b': '', 'held/c/': '' });
  write({ 'held/d/f': 'y', 'held/d/cache/': '', 'held/d/new': '' });
  for (const command of ['apply', 'model update']) await outputOf(run(`${command} -f held`));
  t.deepEqual(await dataOf('held'), { a: pointer, b: ['x', ''], c: {}, d: { f: 'y', new: '' }, e: 'no' });
});

test.serial('an empty folder among the files of entities stops only a deletion', async (t) => {
  write({ 'set/a.yaml': 'kind: service\nname: a', 'set/sub/b.yaml': 'kind: service\nname: b', 'set/spare/': '' });
  const prune = () => run('apply -f set --applyset set --prune --yes');
  await outputOf(prune());
  write({ 'set/spare/.gitkeep': '', 'set/sub/': '' });
  t.regex((await prune()).stderr, /set\/sub is an empty folder, and --prune would delete 1 entity.*\.gitkeep/s);
  write({ 'set/sub/.gitkeep': '' });
  t.regex(await outputOf(prune()), /1 deleted/);
});

/** Each writes the config of this name with this data. */
const entrances: Readonly<Record<string, (name: string, data: string) => ReturnType<typeof run>>> = {
  apply: () => run('apply -f c.yaml'),
  create: () => run('model create -f c.yaml'),
  'create-set': (name, data) =>
    run('model', 'create', 'config', '--name', name, '--set', 'type=t', '--set', `data=${data}`),
  update: () => run('model update -f c.yaml'),
  'update-set': (name, data) =>
    run(
      'model',
      'update',
      'config',
      name,
      ...data
        .slice(2, -2)
        .split(', ')
        .flatMap((each) => ['--set', `data.${each.replace(': ', '=')}`]),
    ),
  edit: (name) => run(`model edit config ${name}`),
};
for (const [name, enter] of Object.entries(entrances))
  test.serial(`${name} reads False as a boolean, and refuses off, unless the schema asks for text`, async (t) => {
    write({ editor: `#!/bin/sh\ncp '${at('c.yaml')}' "$1"\n`, 'c.yaml': config(name, '{ log: "False" }') });
    chmodSync(at('editor'), 0o755);
    const isNew = name.startsWith('create');
    if (!isNew) await outputOf(run('apply -f c.yaml'));
    const attempt = (data: string) => {
      write({ 'c.yaml': config(name, data) });
      return enter(name, data);
    };
    t.regex(
      (await attempt('{ country: NO, log: off }')).stderr,
      /error: .*data\.log: the unquoted off may mean.*Write false/s,
    );
    const { code, stderr } = await attempt('{ country: NO, tls: TRUE, log: False, word: "True" }');
    t.is(code, 0, stderr);
    t.deepEqual(
      stderr.match(/warning: .*/g)?.map((each) => /data\.log was the text/.test(each)),
      isNew ? undefined : [true],
    );
    t.deepEqual(await dataOf(name), { country: 'NO', tls: true, log: false, word: 'True' });
  });
