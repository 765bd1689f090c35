/** Text fields keep the typed text, however YAML would read it. Fields for numbers and booleans still get those. */
import test from 'ava';
import * as z from 'zod';
import { parseSets } from '../../console/cli/commands/model/model-input.js';
import { parseDocuments } from '../../console/presentation/entity-document.js';
import { QuorateError } from '../../messaging/errors.js';
import { specFields } from '../../messaging/schemas/model.js';
import { kinds } from '../../node/model/kinds/index.js';

test('an entity in YAML or JSON', (t) => {
  const [document] = parseDocuments(
    `id: 01\nname: 1.10\ntags: { iccid: 8949020000012345678, zip: 01067, on: True, none: null }
spec: { externalId: 0815, cost: 5, disabled: True, roleAttributes: [007, a] }`,
    'f',
  );
  t.like(document, {
    ...{ id: '01', name: '1.10', tags: { iccid: '8949020000012345678', zip: '01067', on: 'True', none: null } },
    spec: { externalId: '0815', cost: 5, disabled: true, roleAttributes: ['007', 'a'] },
  });
  t.is(
    parseDocuments('{"name":"a","tags":{"iccid":8949020000012345678}}', 'f')[0]?.tags?.['iccid'],
    '8949020000012345678',
  );
});

test('--set', (t) => {
  const given = [
    'externalId=0815',
    'cost=5',
    'disabled=true',
    'serviceRoles=[#public, @s1]',
    'identityRoles=#all',
    'type=null',
  ];
  t.deepEqual(parseSets(given), {
    ...{
      externalId: '0815',
      cost: 5,
      disabled: true,
      serviceRoles: ['#public', '@s1'],
      identityRoles: ['#all'],
      type: null,
    },
  });
  t.deepEqual(parseSets(['roleAttributes=["a", "b"]', 'roleAttributes=[]']), { roleAttributes: [] });
  const refused = t.throws(() => parseSets(['labels=[#a]']), { instanceOf: QuorateError });
  t.regex(refused?.remedy ?? '', /key=\["one", "two"\]/);
});

test('a no-break space in the place of an ordinary one is named as the cause', (t) => {
  t.throws(() => parseDocuments('name: a\ntags:\n\u00a0\u00a0site: b\n', 'web.yaml'), {
    message: /web.yaml:3: this is a no-break space/,
  });
  t.is(parseDocuments('name: a\ntags: { note: "x:\u00a0y" }\n', 'web.yaml')[0]?.tags?.['note'], 'x:\u00a0y');
});

test('the table of fields says what the kinds want', (t) => {
  const wanted = (schema: z.ZodType): string => {
    const { type = 'string' } = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' });
    return { array: 'texts', integer: 'number', boolean: 'boolean', string: 'text' }[String(type)] ?? String(type);
  };
  for (const { kind, fields } of kinds)
    t.deepEqual(
      specFields[kind],
      Object.fromEntries(Object.entries(fields).map(([name, schema]) => [name, wanted(schema)])),
    );
});
