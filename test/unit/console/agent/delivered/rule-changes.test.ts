import test from 'ava';
import * as fc from 'fast-check';
import {
  missingConfigProblem,
  renameAndMoveProblem,
  ruleChanges,
} from '../../../../../console/agent/delivered/rule-changes.js';
import { rulesSchema } from '../../../../../console/agent/rules/rule-schema.js';
import { drawn } from '../../../../support/texts.js';

const rule = (file: string, more = {}) => ({ file: `/etc/${file}`, reload: 'true', ...more });
const folder = { folder: '/etc/web', field: 'files', reload: 'true' };
const [web, dns] = [rule('web.conf'), rule('dns.conf')];

for (const [title, present, next, starting, replaced, leaving] of [
  ['nothing differs', { web, dns }, { dns, web }, [], [], []],
  ['a default is written out', { web }, { web: { ...web, timeout: '15s' } }, [], [], []],
  ['a setting differs', { web, dns }, { web: { ...web, timeout: '1m' }, dns }, ['web after web'], ['web'], []],
  ['one comes and one leaves', { web }, { dns }, ['new dns'], [], ['web']],
  ['a rule has another name', { web }, { site: { ...web, types: ['web'] } }, ['site after web'], ['web'], []],
  ['another type takes its file', { web }, { 'web.v2': web }, ['web.v2'], ['web'], []],
  ['a folder takes its file', { one: rule('web/one.conf') }, { web: folder }, ['web'], ['one'], []],
  [
    'a file is taken out of a folder',
    { web: folder },
    { web: folder, one: rule('web/a') },
    ['web after web', 'one'],
    ['web'],
    [],
  ],
  ['a name is one of every object', { web }, { web, constructor: dns }, ['new constructor'], [], []],
] as const)
  test(`the rules that start and end if ${title}`, (t) => {
    const changes = ruleChanges(rulesSchema.parse(present), rulesSchema.parse(next));
    const started = changes.starting.map(({ name, former }) =>
      former ? `${name} after ${former}` : changes.added.includes(name) ? `new ${name}` : name,
    );
    t.deepEqual([started, changes.replaced, changes.leaving], [starting, replaced, leaving]);
  });

for (const [title, types, configured, missing] of [
  ['one of them is misspelt', 'main filez', 'main files', 'filez'],
  ['all are misspelt', 'mein filez', 'main files', 'mein or filez'],
  ['one moves on and one is misspelt', 'main2 filez', 'main main2 files', 'filez'],
  ['one moves on', 'main files2', 'main files files2', undefined],
  ['one moves on and an unused one comes', 'main files2 more', 'main files files2', undefined],
  ['an unused one comes', 'main files more', 'main files', undefined],
  ['an unused one is misspelt', 'main filez', 'main', undefined],
  ['one is taken out', 'main', 'main files', undefined],
] as const)
  test(`a rule of several types is ${missing ? 'refused' : 'accepted'} if ${title}`, (t) => {
    const rulesOf = (names: string) => rulesSchema.parse({ web: { ...web, types: names.split(' ') } });
    const problem = missingConfigProblem(rulesOf('main files'), rulesOf(types), (type) =>
      configured.split(' ').includes(type),
    );
    t.is(problem?.split('no config of ')[1], missing);
  });

test('rules that pass leave each file of a running program to a rule with a config, or to its own rule or none', async (t) => {
  const three = (...values: string[]) => fc.shuffledSubarray(values, { minLength: 3, maxLength: 3 });
  const sets = fc
    .tuple(
      three('a', 'b', 'c', 'd'),
      three('w', 'x', 'y', 'z'),
      three('1', '2', '3', '4'),
      fc.integer({ min: 1, max: 3 }),
    )
    .map(([names, types, files, count]) =>
      names.slice(0, count).map((name, at) => ({ name, type: types[at] ?? '', file: files[at] ?? '' })),
    );
  const seen = new Set<string>();
  const property = fc.property(sets, sets, fc.subarray(['w', 'x', 'y', 'z']), (present, next, configured) => {
    const [was, will] = [present, next].map((set) =>
      rulesSchema.parse(Object.fromEntries(set.map(({ name, type, file }) => [name, rule(file, { types: [type] })]))),
    );
    const hasConfig = (type: string) => configured.includes(type);
    const running = present.filter(({ type }) => hasConfig(type));
    const isOrphaned = running.some((own) =>
      next.some((each) => (each.file === own.file || each.name === own.name) && !hasConfig(each.type)),
    );
    const isStranded = running.some(
      (own) =>
        next.some(({ type }) => type === own.type) &&
        !next.some((each) => each.name === own.name || each.file === own.file),
    );
    t.is(
      missingConfigProblem(was ?? {}, will ?? {}, hasConfig) !== undefined,
      isOrphaned,
      JSON.stringify({ present, next, configured }),
    );
    t.is(
      renameAndMoveProblem(was ?? {}, will ?? {}, hasConfig) !== undefined,
      isStranded,
      JSON.stringify({ present, next, configured }),
    );
    seen.add(`${isOrphaned} ${isStranded}`);
  });
  await fc.assert(property, drawn(1_000));
  t.is(seen.size, 4);
});
