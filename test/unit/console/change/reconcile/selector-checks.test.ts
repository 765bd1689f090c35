import test from 'ava';
import { asPrinted, config, north, planOf, refusalOf, router, south, withoutSelectors } from './selector-fleet.js';

const odd = router('c', { region: 'South' });

test('a new, changed or removed selector needs a router in the files', (t) => {
  const { after } = planOf([config('dns', 'region,!lab'), north, south]);
  const refused = (word: string) =>
    new RegExp(`^invalid-config f.json:1: .* is ${word}, but these files have no router`);
  t.regex(refusalOf([config('web', 'all', 'web.v1')], after), refused('new'));
  t.regex(refusalOf([config('web', 'all', 'web.v1')]), refused('new'));
  t.regex(refusalOf([config('dns', 'all')], after), refused('changed'));
  t.regex(refusalOf([config('dns')], after), refused('removed'));
  t.regex(refusalOf([config('dns', 'region=north')], withoutSelectors(after)), refused('new'));
  const copies = after
    .filter(({ kind }) => kind === 'config')
    .map((each) => ({ ...asPrinted(each), id: 'x', name: 'x' }));
  t.regex(refusalOf(copies, after), refused('new'));
  for (const same of ['region,!lab', '! lab, region']) t.deepEqual(planOf([config('dns', same)], after).notes, []);
});

test('a changed selector names the routers outside the files on which it has no effect', (t) => {
  const { after } = planOf([
    config('dns', 'region=south'),
    north,
    south,
    router('c', { region: 'north' }),
    router('d', {}),
  ]);
  const { notes, configs } = planOf([config('dns', 'region=north'), north], after);
  t.deepEqual(configs, { a: 'dns', b: 'dns', c: '', d: '' });
  t.regex(notes.join(), /is changed, but that has no effect on b, c;/);
});

test('a router may leave an unchanged selector that still matches elsewhere', (t) => {
  const { after } = planOf([config('dns', 'region'), north, south]);
  t.like(planOf([config('dns', 'region'), router('a', {})], after), { notes: [], configs: { a: '', b: 'dns' } });
});

test('a near miss is refused at the line that brings it in', (t) => {
  const dns = config('dns', 'region!=south');
  t.regex(
    refusalOf([dns, north, odd]),
    /^invalid-config f.json:1: .*"south", but the router c has "South" \(see also f.json:3\)/,
  );
  t.regex(refusalOf([north, dns], planOf([odd]).after), /^invalid-config f.json:2: .*the router c has "South"/);
  const { after } = planOf([dns, north, south]);
  t.regex(refusalOf([north, odd], after), /^invalid-config f.json:2: .*the router c has "South"/);
  t.regex(refusalOf([dns, north, { ...odd, name: 'b' }], after), /^invalid-config f.json:3: /);
  t.regex(refusalOf([config('dns', 'regoin!=south'), north], after), /"regoin", which no router has/);
  t.is(planOf([config('dns', 'region=south,region!=South'), south, odd]).configs['c'], '');
});

test('a near miss that is already in the model only warns, whether or not its selector is stored', (t) => {
  for (const text of ['region!=south', 'regoin!=south']) {
    const earlier = withoutSelectors(planOf([config('dns', 'all'), north, odd]).after);
    const files = [config('dns', text), north, odd, router('new', { region: 'west' })];
    const { after, notes } = planOf(files, earlier);
    t.regex(notes.join(), /but the router . has/);
    t.deepEqual(planOf(files, after).steps, []);
    t.deepEqual(planOf([odd], after).steps, []);
    t.is(refusalOf([config('dns', `${text},!lab`), north], after), 'passes');
    t.is(refusalOf([{ ...odd, name: 'second' }], after) === 'passes', text === 'regoin!=south');
  }
});

test('the spellings of an unrelated set refuse nothing', (t) => {
  const theirs = planOf([odd], [], { set: 'theirs' }).after;
  const { after, notes } = planOf([config('dns', 'region!=south'), north], theirs, { set: 'ours' });
  t.deepEqual(notes, []);
  t.is(refusalOf([{ ...odd, name: 'second' }], after, { set: 'theirs' }), 'passes');
});

test('a stored selector that cannot be read stops only the files of routers', (t) => {
  const held = planOf([config('dns', 'all'), north]).after.map((each) =>
    each.kind === 'config' ? { ...each, tags: { 'quorate.routers': 'a b' } } : each,
  );
  t.regex(refusalOf([north], held), /the tag quorate.routers of the config dns/);
  t.is(refusalOf([config('other')], held), 'passes');
  t.is(refusalOf([config('dns', 'all'), north], held), 'passes');
});
