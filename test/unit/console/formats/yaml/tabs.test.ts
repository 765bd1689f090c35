import test from 'ava';
import * as fc from 'fast-check';
import { stringify } from 'yaml';
import { parseYaml } from '../../../../../console/formats/yaml/typed-yaml.js';
import { YamlProblem } from '../../../../../console/formats/yaml/yaml-checks.js';
import { drawn } from '../../../../support/texts.js';

const word = fc.constantFrom('kind', 'name', 'spec', 'data', 'port');
const mapOf = (value: fc.Arbitrary<unknown>) => fc.dictionary(word, value, { minKeys: 1, maxKeys: 3 });
const flat = mapOf(fc.oneof(word, fc.nat(9)));
const documents = fc.array(mapOf(fc.oneof(word, flat, fc.array(flat, { minLength: 1, maxLength: 2 }))), {
  minLength: 1,
  maxLength: 3,
});

test('a line that is indented with a tab is named', async (t) => {
  const property = fc.property(documents, fc.nat(), fc.constantFrom('\n', '\r\n'), (value, pick, end) => {
    const lines = stringify(value).split('\n');
    const indented = lines.flatMap((line, at) => (line.startsWith(' ') ? at : []));
    const at = indented[pick % indented.length];
    if (at === undefined) return;
    const text = lines.with(at, lines[at]?.replace(/^ +/, '\t') ?? '').join(end);
    const error = t.throws(() => parseYaml(text), { instanceOf: YamlProblem, message: /indented with a tab/ }, text);
    t.is(error.line, at + 1, text);
  });
  await fc.assert(property, drawn(300));
});

test('a tab within a text is neither refused nor blamed', (t) => {
  t.deepEqual(parseYaml('text: |\n  all:\n  \tmake\n'), { text: 'all:\n\tmake\n' });
  t.throws(() => parseYaml('text: |\n  all:\n  \tmake\nports: [80\n'), { message: /^not valid YAML: Flow/ });
});
