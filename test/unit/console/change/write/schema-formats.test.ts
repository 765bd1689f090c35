import test from 'ava';
import { formatRefusals } from '../../../../../console/change/write/schema-formats.js';

async function remedyFor(schema: object, type: 'created' | 'updated' = 'created'): Promise<string | undefined> {
  const [refusal] = await formatRefusals([{ type, kind: 'configType', id: 't.v1', patch: { spec: { schema } } }]);
  return refusal?.remedy;
}

test('a format that resembles a checked one is refused, wherever the schema has it', async (t) => {
  for (const [format, meant] of Object.entries({ ip4: 'ipv4', IPv6: 'ipv6', url: 'uri', datetime: 'date-time' }))
    for (const schema of [
      { format },
      { properties: { default: { items: { format } } } },
      { anyOf: [{ type: 'null' }, { format }] },
      { $defs: { format: { format } } },
    ])
      t.regex((await remedyFor(schema)) ?? '', new RegExp(`format: ${meant}\``), JSON.stringify(schema));
});

test('other formats, data that has the key format, and stored types pass', async (t) => {
  const standard = ['uri', 'date', 'time', 'duration', 'iri', 'idn-email', 'idn-hostname', 'uri-reference', 'regex'];
  for (const format of [...standard, 'int32', 'byte', 'cidr', 'x-url', 'x-hostname'])
    t.is(await remedyFor({ format }), undefined, format);
  t.is(await remedyFor({ default: { format: 'url' }, properties: { format: { enum: ['url'] } } }), undefined);
  t.is(await remedyFor({ format: 'url' }, 'updated'), undefined);
});
