import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { readFiles } from '../../../../../console/model/input.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

/** A text that begins with `->` makes a link. */
async function read(files: Record<string, string | Buffer>, folder = 'conf.d') {
  const fleet = path.join(temporaryDirectory('git'), 'fleet');
  const config = `{ kind: config, name: web, spec: { type: web.v1, data: { files: !folder ${folder} } } }`;
  for (const [name, text] of Object.entries({ 'web.yaml': config, '../outside/a': 'secret', ...files })) {
    const file = path.join(fleet, name);
    mkdirSync(path.dirname(file), { recursive: true });
    if (String(text).startsWith('->')) symlinkSync(String(text).slice(2), file);
    else writeFileSync(file, text);
  }
  const { documents, notes } = await readFiles([fleet], { kind: undefined });
  return { count: documents.length, notes, files: Object.entries(Object(documents[0]?.spec?.['data']).files) };
}

test('a folder is its files by name, without leftovers, and none of them is read as entities', async (t) => {
  const leftovers = [
    '.gitkeep',
    '.git/HEAD',
    'a.conf~',
    '.a.conf.swp',
    '#a#',
    'a.orig',
    '.DS_Store',
    '._a',
    'sub/.gitignore',
  ];
  const found = await read({
    ...Object.fromEntries(leftovers.map((name) => [`conf.d/${name}`, Buffer.from([0])])),
    'conf.d/sub/rules.yaml': 'groups: []\r\n',
    'conf.d/Ä b.conf': '\ufeff1',
    'conf.d/.htpasswd': '',
    'conf.d/linked.json': '->../shared.json',
    'conf.d/on': '->sub',
    'shared.json': '{}',
  });
  t.deepEqual(found, {
    count: 1,
    notes: [],
    files: [
      ['.htpasswd', ''],
      ['linked.json', '{}'],
      ['on/rules.yaml', 'groups: []\r\n'],
      ['sub/rules.yaml', 'groups: []\r\n'],
      ['Ä b.conf', '\ufeff1'],
    ],
  });
});

test('a folder with only .gitkeep is an empty map, with a warning', async (t) => {
  const { files, notes } = await read({ 'conf.d/.gitkeep': '' });
  t.deepEqual(files, []);
  t.regex(notes.join(), /conf\.d has no files, so agents remove/);
});

const many = Object.fromEntries(Array.from({ length: 1_001 }, (_, at) => [`conf.d/${at}`, '']));
const refusals: Record<string, [Parameters<typeof read>[0], RegExp, string?]> = {
  'a missing folder': [{}, /conf\.d cannot be read/],
  'a file': [{ 'conf.d': '' }, /is not a folder/],
  'a binary file': [{ 'conf.d/logo.png': Buffer.from([0]) }, /conf\.d\/logo\.png is binary/],
  'names in two cases': [{ 'conf.d/a/x': '', 'conf.d/A/y': '' }, /differ only in case/],
  'names in two Unicode forms': [{ 'conf.d/\u00e9': '', 'conf.d/e\u0301': '' }, /Unicode form/],
  'a link to a file outside': [{ 'conf.d/a': '->../../outside/a' }, /conf\.d\/a leads outside/],
  'a link to a folder outside': [{ 'conf.d/a': '->../../outside' }, /conf\.d\/a leads outside/],
  'a broken link': [{ 'conf.d/a': '->gone' }, /conf\.d\/a cannot be read/],
  'a loop': [{ 'conf.d/a': '->.', 'conf.d/b.yaml': 'no entity' }, /leads back/],
  'a deep path': [{ 'conf.d/1/2/3/4/5/6/7/8/9': '' }, /more than 8 levels/],
  'too many files': [many, /the limit is 1,000/],
  'the folder of the YAML file': [{}, /contains the file that names it/, '.'],
};
for (const [title, [files, message, folder]] of Object.entries(refusals))
  test(`${title} is refused`, async (t) => {
    await t.throwsAsync(read(files, folder), { code: 'invalid-config', message });
  });
