/** Files for `quorate apply` and `quorate import` after a person has edited them. */
import test from 'ava';
import { readEntityFile } from '../../../../../../console/change/input/apply/entity-files.js';
import { manifestOf } from '../../../../../../console/change/input/apply/manifests.js';
import { parseFile } from '../../../../../../console/model-files/export-file.js';

const entityIn = (text: string) => readEntityFile(text, 'f', undefined).documents.map((each) => manifestOf(each))[0];

test('a number that is typed into an export as JSON keeps its digits', (t) => {
  const entity = '{"kind":"config","name":"c","tags":{"v":1.10,"sim":8949020000012345678},"spec":{"data":{"a":0.50}}}';
  t.like(entityIn(`{\n  "format": "quorate-export",\n  "entities": [\n    ${entity}\n  ]\n}\n`), {
    tags: { v: '1.10', sim: '8949020000012345678' },
    spec: { data: { a: 0.5 } },
  });
});

test('`tags:` and `spec:` without lines below them are empty', (t) => {
  const { tags, spec } = entityIn('kind: service\nname: s\ntags:\nspec:\n') ?? {};
  t.deepEqual([tags, spec], [{}, {}]);
});

test('an unknown key is refused with its own line, and a misspelt kind with the valid ones', (t) => {
  t.throws(() => entityIn('name: c\nkind: config-type\n'), { message: /^f:2: kind: .*configType/ });
  t.throws(() => entityIn('kind: config\nname: c\ntype: t\n'), { message: /^f:3: .*unknown key "type"/ });
});

test('numbers in the configs and schemas of OpenZiti stay numbers, however they are written', (t) => {
  const text = '{"configs":[{"name":1.10,"data":{"a":[1.0,1e-05]}}],"configTypes":[{"schema":{"maximum":1.0}}]}';
  t.deepEqual(parseFile(text, 'f'), [
    { configs: [{ name: '1.10', data: { a: [1, 0.00001] } }], configTypes: [{ schema: { maximum: 1 } }] },
  ]);
});

test('a table is not taken for YAML because of a line within a cell', (t) => {
  t.like(readEntityFile('name,notes\na,"see\nname: b"\n', 'f.csv', 'router').documents, [{ name: 'a' }]);
});

test('an export that was cut off is called incomplete', (t) => {
  t.throws(() => parseFile('{\n  "format": "quorate-export",\n  "entities": [\n    {"kind":', 'model.json'), {
    message: /^model\.json is incomplete or damaged/,
  });
});
