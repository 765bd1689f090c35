/** `import` reads an export in each style of YAML that `apply` reads. */
import test from 'ava';
import { stringify } from 'yaml';
import { readEntityFile } from '../../../../console/change/input/apply/entity-files.js';
import { readSource, streamSource } from '../../../../console/change/input/import/read-source.js';
import { makeExport } from '../../../../console/model-files/export-file.js';
import { linesOfText } from '../../../../console/model-files/export-stream.js';
import { entity } from '../../../core/storage/model-store-contract.js';
import { at } from '../../../ui/console/fixtures.js';

const about = {
  cluster: 'c',
  clusterId: null,
  position: at(1),
  exportedAt: '2026-01-01T00:00:00Z',
  softwareVersion: '0.5.0',
};
const { head, entities } = makeExport(about, [entity('service', 'a'), entity('service', 'b')]);
const whole = { ...head, entities };
const flow = (value: unknown, lineWidth = 80): string => stringify(value, { collectionStyle: 'flow', lineWidth });

const styles = {
  'on several lines': flow(whole),
  'on one line': flow(whole, 0),
  'after a comment': `# saved\n${flow(whole, 0)}`,
  'in several documents': [head, ...entities].map((each) => flow(each, 0)).join('---\n'),
  'in several documents of JSON': [head, ...entities].map((each) => JSON.stringify(each)).join('\n---\n'),
  'as JSON with a comment': `${JSON.stringify(whole)} # saved\n`,
};

for (const [style, text] of Object.entries(styles))
  test(`an export in flow style is read ${style}`, async (t) => {
    t.is(readEntityFile(text, 'f.yaml', undefined).documents.length, 2);
    const { wanted } = streamSource(linesOfText(text), 'f.yaml') ?? (await readSource(text, 'f.yaml', undefined));
    t.deepEqual(
      Array.from(wanted, (each) => each.entity),
      [...entities],
    );
  });

test('single entities get the same advice in each style', async (t) => {
  for (const text of [
    'kind: router\nname: a\n',
    '{ kind: router, name: a }',
    '- { kind: router, name: a }\n',
    '[{kind: router, name: a}]',
  ])
    await readSource(text, 'f.yaml', undefined).then(
      () => t.fail(text),
      ({ remedy }) => t.regex(remedy, /quorate apply -f/),
    );
});
