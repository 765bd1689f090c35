import test from 'ava';
import * as fc from 'fast-check';
import { parseSets } from '../../../../console/change/flows/input.js';
import { yamlDocuments } from '../../../../console/formats/yaml/typed-yaml.js';
import { quickCount } from '../../../support/sample.js';
import { drawn } from '../../../support/texts.js';

function remarksOn(text: string): string {
  try {
    return JSON.stringify(Array.from(yamlDocuments(text, { hasRoles: true }), ({ warnings }) => warnings));
  } catch (error) {
    return String(error);
  }
}

for (const value of ['*hunter2', '!hunter2', '&hunter2', '#hunter2', '“hunter2”'])
  test(`a remark on ${value} quotes the value, unless it is a secret`, (t) => {
    t.regex(remarksOn(`data:\n  motto: ${value}\n`), /hunter2/);
    const said = remarksOn(`data:\n  db_password: ${value}\n`);
    t.regex(said, /this secret/);
    t.notRegex(said, /hunter2/);
  });

test('no remark on a file or on --set quotes a drawn password', async (t) => {
  const signs = fc.string({ unit: fc.constantFrom(...'*!&#|>%@`[]{},:"\'\\-?“x1'), maxLength: 3 });
  const password = fc.tuple(signs, signs).map(([before, after]) => `${before}hunter2${after}`);
  const errorOf = (given: string): string => {
    try {
      parseSets([given]);
      return '';
    } catch (error) {
      return String(error);
    }
  };
  const property = fc.property(password, (value) => {
    const said = [
      ...['', '\n    ', '\n    > ', '[a,\n    b,\n    ', 'a\n    b\n    #'].map((start) =>
        remarksOn(`data:\n  password: ${start}${value}\n  port: 1\n`),
      ),
      remarksOn(`data:\n  db: {token: ${value}, user: app}\n  port: 1\n`),
      ...[`data.password=${value}`, `data={secret: ${value}}`, `data=user: app\npassword: ${value}\n`].map(errorOf),
    ];
    t.notRegex(said.join('\n'), /hunter2/);
  });
  await fc.assert(property, drawn(quickCount(1_000)));
});

test('a remark on another value near a secret still quotes that value', (t) => {
  t.regex(remarksOn('data: {password: hunter2, motto: *wide}'), /\*wide refers to no anchor/);
  t.regex(remarksOn('data:\n  password: wide\n  motto: *wide\n'), /\*wide refers to no anchor/);
  t.regex(remarksOn('data:\n  secret:\n    name: a\n    motto: *wide\n'), /\*wide refers to no anchor/);
  t.notRegex(remarksOn('data:\n  password: !file pw.txt\n'), /this secret/);
});
