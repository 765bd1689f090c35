/** A setting that the config file accepts takes effect, however it is spelt. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as z from 'zod';
import { readEntityFile } from '../../../../../console/change/input/apply/entity-files.js';
import { commands } from '../../../../../console/cli/commands/index.js';
import { loadConfigFile } from '../../../../../console/cli/config/file.js';
import { resolveSettings } from '../../../../../console/cli/config/resolve.js';
import { parseDuration } from '../../../../../console/formats/duration.js';
import { withSettings } from '../../../../../console/formats/yaml/config-edit.js';
import { readKeys } from '../../../../../console/tui/files.js';
import { formatDuration } from '../../../../../messaging/util/words.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

const settings = new Map(
  commands
    .flatMap((command) => Object.values(command.settings))
    .flatMap((each) => (each.key ? [[each.key, each]] : [])),
);
const folder = temporaryDirectory('config');

function fileWith(text: string): string {
  const file = path.join(folder, 'quorate.yaml');
  writeFileSync(file, text);
  return file;
}
const load = (text: string) => loadConfigFile(fileWith(text), new Set(settings.keys()));

/** Every way to write these names, with a dot or a new level between each two. */
function spellingsOf([first = '', ...rest]: readonly string[], value: string, indent = ''): string[] {
  if (rest.length === 0) return [`${first}: ${value}\n`];
  return [
    ...spellingsOf(rest, value, indent).map((text) => `${first}.${text}`),
    ...spellingsOf(rest, value, `${indent}  `).map((text) => `${first}:\n${indent}  ${text}`),
  ];
}

test('every key arrives in each spelling, and two spellings must agree', (t) => {
  t.true(settings.size > 40);
  for (const [key, setting] of settings) {
    for (const text of spellingsOf(key.split('.'), 'given')) {
      const file = load(text);
      const { value } = resolveSettings({ value: { ...setting, schema: z.unknown() } }, { flags: {}, env: {}, file });
      t.is(value, 'given', text);
      t.true(file.where(key).endsWith(`:${text.split('\n').length - 1}`), text);
      if (text.startsWith(key)) continue;
      for (const same of ['given', '']) t.is(load(`${key}: ${same}\n${text}`).get(key), 'given');
      t.throws(() => load(`${key}: other\n${text}`), { message: /is given twice, with another value in line 1$/ });
    }
  }
});

test("the name of an agent's rule keeps its dots in each spelling", (t) => {
  for (const text of spellingsOf(['router', 'apply', 'nginx.v1', 'file'], 'a.conf'))
    t.deepEqual(
      load(`${text}router.apply.nginx.v1.reload: x\n`).get('router.apply'),
      { 'nginx.v1': { file: 'a.conf', reload: 'x' } },
      text,
    );
});

test('an unknown key is refused in each spelling', (t) => {
  for (const text of [...spellingsOf(['node', 'backup', 'kept'], '3'), 'rollout.stages.first: 1', 'node.backup: 3'])
    t.throws(() => load(text), { message: /there is no setting/ }, text);
});

test('a setting that Quorate rewrites is replaced in each spelling', (t) => {
  for (const text of spellingsOf(['node', 'backup', 'dir'], 'old'))
    for (const value of ['new', null])
      t.is(load(withSettings(text, 'f', { 'node.backup.dir': value })).get('node.backup.dir'), value ?? undefined);
});

for (const value of ['! grep -q x', '! [ -s f ]', '! "x"', '!', '!x y', '&a'])
  test.serial(`every kind of file refuses the unquoted value ${value}`, async (t) => {
    const readers = [
      async () => load(`router.apply.a.check: ${value}\n`),
      async () => readKeys(fileWith(`list:\n  up: ${value}\n`), {}),
      async () => readEntityFile(`kind: config\nname: a\nspec:\n  data:\n    rule: ${value}\n`, 'f.yaml', undefined),
    ];
    for (const read of readers) t.regex((await t.throwsAsync(read, { instanceOf: QuorateError })).remedy, /quote/i);
    t.is(load(`node.name: '${value}'\n`).get('node.name'), value);
  });

test('ordinary comments stay valid, and an unused anchor gets a warning', (t) => {
  const file = load(
    "tls: # later\nuser: #not needed yet\ntimeout: 5s #10s\nnode.name: Bob's # it's his\nas: &co Ltd\n",
  );
  t.deepEqual(['user', 'timeout', 'node.name'].map(file.get), [undefined, '5s', "Bob's"]);
  t.regex(file.warnings?.join() ?? '', /^[^,]*:5: YAML reads &co as an anchor/);
});

test('durations are read as people type them and as Quorate prints them', (t) => {
  const typed = { '1m30s': 90, '5m0s': 300, '1min': 60, '30 s': 30, '1h 30 Minutes': 5_400, '1.1h': 3_960, '.5s': 0.5 };
  for (const [text, seconds] of Object.entries(typed)) t.is(parseDuration(text), seconds * 1_000, text);
  for (const ms of [0, 250, 90_000, 300_000, 7_200_000, 259_200_000]) t.is(parseDuration(formatDuration(ms)), ms);
  for (const text of ['', '5', '1m30', '30s1m', '1s1s', '1M', '1 month', '-1s', '1,5s', 's'])
    t.is(parseDuration(text), null, text);
});

test('a comment that may be part of a value gets a warning in settings, and is refused in an entity', (t) => {
  const values = {
    '#debug': undefined,
    '/b #7 days': '/b',
    'grep "a # b" f': 'grep "a',
    '[ #canary,\n    b]': ['b'],
    '[a, #,\n    b]': ['a', 'b'],
  };
  for (const [text, value] of Object.entries(values)) {
    const file = load(`nats: ${text}\n`);
    t.deepEqual(file.get('nats'), value);
    t.regex(file.warnings?.join() ?? '', /:1: YAML reads .* as a comment/);
    t.throws(() => readEntityFile(`name: a\nspec:\n  rule: ${text}\n`, 'f.yaml', undefined), {
      message: /as a comment/,
    });
  }
  t.deepEqual(load('nats: [a, # near, fast\n  #b,\n  c]\n').get('nats'), ['a', 'c']);
  t.regex(load('node.name: red #ff0000\n').warnings?.join() ?? '', /reads #ff0000 as a comment/);
});
