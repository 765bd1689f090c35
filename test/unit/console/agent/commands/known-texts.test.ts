/** Which words of a site's files a reason may quote. With real files, in a folder that every user can enter. */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { RuleCommands } from '../../../../../console/agent/commands/commands.js';
import { knownTexts } from '../../../../../console/agent/commands/known-texts.js';
import { withoutPrivateText } from '../../../../../console/agent/commands/private-text.js';
import { rulesSchema } from '../../../../../console/agent/rules/rule-schema.js';
import { testSeed } from '../../../../support/seed.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

for (const [title, folderMode, fileMode, text, shown] of [
  ['a template', 0o755, 0o644, 'listen frontend', 'frontend'],
  ['a private file', 0o755, 0o640, 'listen frontend', '[hidden]'],
  ['a file in a private folder', 0o750, 0o644, 'listen frontend', '[hidden]'],
  ['a readable file of one word', 0o755, 0o644, 'frontend\n', '[hidden]'],
  ['a password in a readable file', 0o755, 0o644, 'user = a\npassword = frontend', '[hidden]'],
] as const)
  test(`a private file has a word from ${title}, which a reason shows as ${shown}`, (t) => {
    const directory = mkdtempSync('/tmp/quorate-texts-');
    t.teardown(() => rmSync(directory, { recursive: true }));
    const [folder, file] = [join(directory, 'site'), join(directory, 'app.conf')];
    mkdirSync(folder);
    writeFileSync(join(folder, 'source'), text);
    writeFileSync(file, text, { mode: 0o600 });
    chmodSync(join(folder, 'source'), fileMode);
    chmodSync(folder, folderMode);
    chmodSync(directory, 0o755);
    const sources = {
      data: {},
      rendered: {},
      paths: [file],
      commands: ['cat site/source'],
      directory,
      ownFolder: '/none',
    };
    t.is(withoutPrivateText('bad frontend', knownTexts('', sources)), `bad ${shown}`);
  });

test('a secret stays hidden in lower case, and if the path of its file has a space', (t) => {
  const directory = temporaryDirectory('site');
  writeFileSync(join(directory, 'my keys'), 'set $pw "Tr0ub$PRIVdor777";', { mode: 0o600 });
  const commands = [`check "${join(directory, 'my keys')}"`];
  const known = knownTexts('', { data: {}, rendered: {}, paths: [], commands, directory, ownFolder: '/none' });
  t.is(withoutPrivateText('unknown "privdor777" variable', known), 'unknown "[hidden]" variable');
});

for (const line of ['include FOLDER/*.conf;', 'include "FOLDER/*";', 'include ../*/a.conf;', 'cd FOLDER; . ./a.conf'])
  test(`a secret stays hidden if a delivered file reaches it with: ${line}`, (t) => {
    const [directory, folder] = [temporaryDirectory('program'), join(temporaryDirectory('site'), 'keys')];
    const text = line.replace('FOLDER', folder).replace('..', join(folder, '..'));
    mkdirSync(folder);
    writeFileSync(`${folder}/a.conf`, 'token hunter22', { mode: 0o600 });
    const rendered = { '/main.conf': { sha256: '', bytes: Buffer.from(text), mode: 0o644, uid: -1, gid: -1 } };
    const sources = { data: {}, rendered, paths: [], commands: [], directory, ownFolder: '/none' };
    t.is(withoutPrivateText('bad hunter22', knownTexts('', sources)), 'bad [hidden]');
  });

test('the messages of a private script and the label of a key stay, and the password of that script does not', (t) => {
  const directory = temporaryDirectory('site');
  writeFileSync(join(directory, 'check'), '#!/bin/sh\ncurl -u a:hunter2 x || echo wrong revision', { mode: 0o700 });
  writeFileSync(join(directory, 'a.key'), '-----BEGIN PRIVATE KEY-----\nabcd', { mode: 0o600 });
  const commands = ['./check a.key'];
  const known = knownTexts('', { data: {}, rendered: {}, paths: [], commands, directory, ownFolder: '/none' });
  const said = (one: string, other: string) => `curl: wrong revision of the private key ${one} for ${other}`;
  t.is(withoutPrivateText(said('abcd', 'hunter2'), known), said('[hidden]', '[hidden]'));
});

for (const [command, isScript] of [
  ['sh DIR/test.sh "$QUORATE_FILE"', true],
  ['cd DIR && /bin/bash -eu test.sh', true],
  ['true; python3.13 "DIR/test.sh"', true],
  ['sh -n DIR/test.sh', false],
  ['. DIR/test.sh', false],
  ['push DIR/test.sh', false],
  ['./run.sh DIR/test.sh', false],
] as const)
  test(`a private file ${isScript ? 'is' : 'is not'} a script in \`${command}\``, (t) => {
    const directory = temporaryDirectory('site');
    const path = join(directory, 'test.sh');
    writeFileSync(path, 'curl -u a:hunter2 x || echo wrong revision', { mode: 0o600 });
    // Neither the output nor a config can make a file a script.
    const claim = `sh ${path}`;
    const rendered = { '/main.conf': { sha256: '', bytes: Buffer.from(claim), mode: 0o644, uid: -1, gid: -1 } };
    const commands = [command.replace('DIR', directory)];
    const known = knownTexts(claim, {
      data: { claim },
      rendered,
      paths: [],
      commands,
      directory: '/',
      ownFolder: '/none',
    });
    t.is(withoutPrivateText('wrong hunter2', known), `${isScript ? 'wrong' : '[hidden]'} [hidden]`);
  });

test('a secret stays hidden if `render` has copied it into a readable file', (t) => {
  const directory = temporaryDirectory('site');
  writeFileSync(join(directory, 'phrase'), 'swordfish', { mode: 0o600 });
  const bytes = Buffer.from('login as admin with swordfish');
  const rendered = { '/main.conf': { sha256: '', bytes, mode: 0o644, uid: -1, gid: -1 } };
  const sources = { data: {}, rendered, paths: [], commands: ['cat ./phrase'], directory, ownFolder: '/none' };
  t.is(withoutPrivateText('bad swordfish', knownTexts('', sources)), 'bad [hidden]');
});

test('a password that is cut off shows no word in lower case, which a message alone may have', (t) => {
  const known = { open: 'auth', hidden: 'auth=Xy7_!defineGetter9' };
  t.is(withoutPrivateText('cannot define auth=Xy7_!define', known), 'cannot define auth[hidden]');
});

test('the password of a proxy in the environment stays out of a reason', async (t) => {
  const folder = temporaryDirectory('site');
  const given = { file: join(folder, 'web.conf'), reload: 'true', health: 'echo "no way through $HTTPS_PROXY"; false' };
  for (const [name, rule] of Object.entries(rulesSchema.parse({ web: given }))) {
    const env = { HTTPS_PROXY: 'http://shop:s3cretpw@proxy.example:3128' };
    const commands = new RuleCommands(rule, { name, folder, routerId: 'shop', env, log: () => undefined });
    await t.throwsAsync(commands.health({ revision: '' }), {
      message: /^no way through http:\/\/shop\W?\[hidden\]\W?proxy/,
    });
  }
});

test('a secret stays hidden under any relative name, among thousands of words that only look like paths', (t) => {
  const step = fc.stringMatching(/^[\w@+-][\w@+.-]{0,6}$/);
  const prefix = fc.constantFrom('', './', 'none/../', '../site/');
  const addresses = Array.from({ length: 2_000 }, (_, at) => `allow 10.${at}.0.0/16;`).join('\n');
  const property = fc.property(prefix, fc.array(step, { minLength: 1, maxLength: 3 }), (before, steps) => {
    const [directory, name] = [join(temporaryDirectory('names'), 'site'), `${steps.join('/')}.key`];
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), 'token hunter22', { mode: 0o600 });
    const commands = [`${addresses}\ninclude ${before}${name};`];
    const known = knownTexts('', { data: {}, rendered: {}, paths: [], commands, directory, ownFolder: '/none' });
    t.is(withoutPrivateText('bad hunter22', known), 'bad [hidden]');
  });
  void fc.assert(property, { seed: testSeed(), numRuns: 30 });
});
