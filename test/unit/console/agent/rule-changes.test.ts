import test from 'ava';
import { orphanedBy, ruleChanges } from '../../../../console/agent/rule-changes.js';
import { rulesSchema } from '../../../../console/agent-rules/rule-schema.js';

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
    const problem = orphanedBy(rulesOf('main files'), rulesOf(types), (type) => configured.split(' ').includes(type));
    t.is(problem?.split('no config of ')[1], missing);
  });
