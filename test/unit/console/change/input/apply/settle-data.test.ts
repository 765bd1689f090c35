/** The schema decides what an unquoted word means. Uses the real parser and validator. */
import test from 'ava';
import * as fc from 'fast-check';
import { settleData } from '../../../../../../console/change/input/apply/settle-data.js';
import { parseEdited } from '../../../../../../console/model-files/entity-document.js';
import { entityRules } from '../../../../../../console/model-files/entity-rules.js';
import { softwareVersion } from '../../../../../../messaging/version.js';

const rules = await entityRules({ version: softwareVersion }, ['config']);

function read(data: string, schema: object): unknown {
  const type = { name: 't', spec: { schema } };
  return settleData(parseEdited(`spec: { data: ${data} }`, 'f'), { held: undefined, type, rules }).document.spec?.[
    'data'
  ];
}

const places = {
  text: [{ type: 'string' }, { enum: ['True', 'FALSE', 'no', 'Off'] }],
  other: [{}, { type: 'boolean' }, { type: ['string', 'boolean'] }],
};
const wrappers: readonly ((schema: object) => object)[] = [
  (schema) => schema,
  (schema) => ({ anyOf: [schema, { type: 'null' }] }),
  (schema) => ({ if: { type: 'null' }, else: schema }),
];

test('each word gets the meaning of its own place, whatever the other words are', async (t) => {
  const field = fc.record({
    word: fc.constantFrom('True', 'FALSE', 'True', 'FALSE', 'no', 'Off'),
    schema: fc.constantFrom<object>(...places.text, ...places.other),
  });
  const property = fc.asyncProperty(
    fc.array(field, { maxLength: 5 }),
    fc.constantFrom(...wrappers),
    async (fields, wrap) => {
      const properties = Object.fromEntries(fields.map(({ schema }, at) => [`k.${at}`, schema]));
      const settle = () =>
        read(`{ inner: { ${fields.map(({ word }, at) => `k.${at}: ${word}`).join(', ')} } }`, {
          properties: { inner: wrap({ properties }) },
        });
      const expected = fields.map(({ word, schema }) =>
        places.text.some((each) => each === schema) ? word : { True: true, FALSE: false }[String(word)],
      );
      if (expected.includes(undefined)) t.throws(settle, { code: 'invalid-entity', message: /may mean a boolean/ });
      else t.deepEqual(Object.values(Object(settle()).inner), expected);
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 200 });
});

test('a value that an alias shares is read for each of its places', (t) => {
  const schema = { properties: { b: { items: { type: 'string' } } } };
  t.deepEqual(read('{ a: &x [False], b: *x, axis: y }', schema), { a: [false], b: ['False'], axis: 'y' });
});

test('many words below one alternative are still told apart', (t) => {
  const countries = Array.from({ length: 30 }, () => 'NO');
  const schema = { anyOf: [{ properties: { list: { items: { type: 'string' } } } }] };
  t.deepEqual(read(`{ list: [${countries}], tls: False }`, schema), { list: countries, tls: false });
});

test('a word is not blamed for another fault of the data', (t) => {
  const schema = { required: ['port'], properties: { country: { type: 'string' } } };
  t.deepEqual(read('{ country: NO }', schema), { country: 'NO' });
});
