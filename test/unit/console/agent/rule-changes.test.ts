import test from 'ava';
import { ruleChanges } from '../../../../console/agent/rule-changes.js';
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
