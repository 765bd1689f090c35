import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { examplesIn } from './examples.js';

const read = (file: string): string => readFileSync(path.join(checkoutRoot, 'docs', file), 'utf8');
const ajv = new Ajv2020({ strict: false, validateFormats: false });
const files = ['protocol.json', 'commands.json'].map((name) => ({ name, schema: JSON.parse(read(`schemas/${name}`)) }));
for (const { name, schema } of files) ajv.addSchema(schema, name);
const problemsOf = (file: string, name: string, value: unknown): string =>
  ajv.validate(`${file}#/$defs/${name}`, value) ? '' : ajv.errorsText();

test('every definition compiles', (t) => {
  for (const { name, schema } of files)
    for (const key of Object.keys(schema.$defs)) t.truthy(ajv.getSchema(`${name}#/$defs/${key}`), key);
});

test('the examples of the protocol match, also with an unknown field, but not without their version', (t) => {
  for (const { schema, text = '' } of examplesIn(read('reference/protocol.md'))) {
    const [name, message] = [schema.replace(/Schema$/, ''), JSON.parse(text)];
    t.is(problemsOf('protocol.json', name, { ...message, later: 1 }), '');
    t.not(problemsOf('protocol.json', name, { ...message, v: undefined }), '');
  }
});

test('the output of commands matches', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const lines = [
    'model create service --name web',
    'model list service',
    'model history',
    'status',
    'members',
    'routers',
  ];
  for (const words of lines.map((line) => line.split(' '))) {
    const { stdout } = await callQuorate([...words, '--json', '--nats', cluster.natsUrl, '--cluster', cluster.name]);
    t.is(problemsOf('commands.json', words.slice(0, 2).join('.'), JSON.parse(stdout)), '', words.join(' '));
  }
});
