import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { problemsOf, schemaFiles, validator } from '../../support/published-schemas.js';
import { quickSample } from '../../support/sample.js';
import { examplesIn } from './examples.js';

const read = (file: string): string => readFileSync(path.join(checkoutRoot, 'docs', file), 'utf8');

test('every definition compiles', (t) => {
  for (const { name, schema } of schemaFiles) {
    t.true(validator.validateSchema(schema), name);
    for (const key of quickSample(Object.keys(schema.$defs)))
      t.truthy(validator.getSchema(`${name}#/$defs/${key}`), key);
  }
});

test('the examples of the protocol match, also with an unknown field, but not without their version', (t) => {
  for (const { schema, text = '' } of examplesIn(read('reference/protocol.md'))) {
    const [name, message] = [schema.replace(/Schema$/, ''), JSON.parse(text)];
    t.is(problemsOf('protocol.json', name, { ...message, later: 1 }), '');
    t.not(problemsOf('protocol.json', name, { ...message, v: undefined }), '');
  }
});

test('patterns use only the syntax that other languages share', (t) => {
  const patterns = JSON.stringify(schemaFiles).match(/"pattern":"(?:[^"\\]|\\.)*"/g) ?? [];
  t.true(patterns.length > 0);
  t.deepEqual(
    patterns.filter((pattern) => /\\[pPu]\{|\\k<|\(\?<|\[\^\]/.test(pattern)),
    [],
  );
});
