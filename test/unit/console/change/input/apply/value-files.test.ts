/** `!file` in a config, and `field` in an agent's rule. */

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { fileOfField } from '../../../../../../console/agent/rules/field.js';
import { readFiles } from '../../../../../../console/change/flows/input.js';
import { ValueFiles } from '../../../../../../console/change/input/apply/value-files.js';
import { applySetting } from '../../../../../../console/cli/flags/router.js';
import { knownBlocks } from '../../../../../../console/contents/known.js';
import { inlineBytesMax } from '../../../../../../console/contents/stored-form.js';
import { parseEdited } from '../../../../../../console/model-files/entity-document.js';
import { fileBytesMax } from '../../../../../../messaging/contents/blocks.js';
import { noBlocks } from '../../../../../../messaging/contents/read.js';
import { hasReferences } from '../../../../../../messaging/contents/references.js';
import { temporaryDirectory } from '../../../../../support/temporary-directory.js';

const config = (value: string): string => `kind: config\nname: web\nspec:\n  data:\n    conf: ${value}\n`;

function fleetWith(files: Readonly<Record<string, string | Buffer>>): string {
  const fleet = path.join(temporaryDirectory('values'), 'fleet');
  for (const [name, content] of Object.entries({ '../fleet-secrets/key': 'secret', ...files })) {
    mkdirSync(path.dirname(path.join(fleet, name)), { recursive: true });
    writeFileSync(path.join(fleet, name), content);
  }
  symlinkSync('../fleet-secrets/key', path.join(fleet, 'link'));
  return fleet;
}

const read = async (...paths: string[]) => (await readFiles(paths, { kind: undefined })).documents;

for (const [name, content, problem] of [
  ['missing', '', 'cannot be read: it does not exist'],
  ['link', '', 'leads outside'],
  ['../fleet-secrets/key', '', 'leads outside'],
  ['/value', '', 'is an absolute path'],
  ['.', '', 'is not a regular file'],
  ['value', Buffer.alloc(fileBytesMax + 1), 'has more than 16 MiB'],
] as const)
  test(`!file ${name} is refused if it ${problem}`, async (t) => {
    const fleet = fleetWith({ 'web.yaml': config(`!file ${name}`), value: content });
    const message = `web.yaml:5: ${path.resolve(fleet, name)} ${problem}`;
    await t.throwsAsync(read(fleet), { code: 'invalid-config', message: (said) => said.includes(message) });
  });

test('!file is a text in the data if it is small, and a reference to the same bytes otherwise', async (t) => {
  for (const [content, isText] of [
    ['\ufeffé\r\n'.repeat(1_000), true],
    ['a'.repeat(inlineBytesMax + 1), false],
    ['a\0', false],
    [Buffer.from('é', 'latin1'), false],
  ] as const) {
    const [document] = await read(fleetWith({ 'web.yaml': config('!file value'), value: content }));
    t.is(hasReferences(document?.spec), !isText);
    t.deepEqual(Buffer.from(fileOfField(document?.spec?.['data'], 'conf', knownBlocks)), Buffer.from(content));
  }
});

const textOfField = (data: unknown, field: string): string => fileOfField(data, field, noBlocks).toString();

test('a path may leave the folder of its YAML file only within what -f has named', async (t) => {
  const fleet = fleetWith({ 'sites/web.yaml': config('!file ../port'), port: '80' });
  t.deepEqual((await read(fleet))[0]?.spec, { data: { conf: '80' } });
  await t.throwsAsync(read(path.join(fleet, 'sites/web.yaml')), { message: /leads outside/ });
});

test('a value is not read as entities, and a tag within it hides no other file', async (t) => {
  const fleet = fleetWith({
    'a.yaml': 'x: !file router.yaml',
    'router.yaml': 'kind: router\nname: shop',
    'web.yaml': config('!file a.yaml'),
  });
  t.deepEqual(
    (await read(fleet)).map(({ name }) => name),
    ['shop', 'web'],
  );
});

test('the tag is refused outside the data, in the editor and on standard input', async (t) => {
  await t.throwsAsync(read(fleetWith({ 'web.yaml': 'tags: { data: !file a }', a: 'a' })), {
    message: /within the data/,
  });
  t.throws(() => parseEdited(config('!file a'), 'edit'), { message: /!file is not supported here/ });
  for (const file of ['-', '/dev/stdin']) t.is(new ValueFiles([file]).readerFor(file), undefined);
});

test('a field is found below types and keys with dots, and a rejection names it', (t) => {
  const data = { site: { v1: { conf: 'other type' } }, 'site.v1': { 'nginx.conf': 'a', tls: { key: '' }, port: 80 } };
  t.is(textOfField(data, 'site.v1.nginx.conf'), 'a');
  t.is(textOfField(data, 'site.v1.tls.key'), '');
  t.throws(() => textOfField(data, 'site.v1.conf'), { message: 'the field site.v1.conf is missing' });
  t.throws(() => textOfField(data, 'site.v1.port'), { message: 'the field site.v1.port is not a text' });
});

test('a field excludes render, and names its type if the rule has types', (t) => {
  const problemOf = (rule: object) =>
    applySetting.schema.safeParse({ web: { reload: 'true', ...rule } }).error?.message ?? 'none';
  t.is(problemOf({ types: ['site.v1'], files: { '/a': { field: 'site.v1.conf' } } }), 'none');
  t.regex(problemOf({ types: ['site.v1'], files: { '/a': { field: 'conf' } } }), /as in site\.v1\.conf/);
  t.regex(problemOf({ file: '/a', field: 'conf', render: 'cat' }), /combined with render/);
  t.regex(problemOf({ files: { '/a': null }, field: 'conf' }), /combined with files/);
});

test('a mistyped path is reported, and not the file that it meant', async (t) => {
  await t.throwsAsync(read(fleetWith({ 'a.yml': 'a: 1', 'web.yaml': config('!file aa.yml') })), {
    message: /aa\.yml cannot be read/,
  });
});
