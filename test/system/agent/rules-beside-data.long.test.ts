/** A rollout of rules beside a rollout of data, with real agents. The later change of a program answers for its harm. */
import { rmSync, writeFileSync } from 'node:fs';
import ava, { type ExecutionContext } from 'ava';
import { hasKeygen } from '../../support/signers.js';
import { type Commit, closedWindow, outputText, rendering, ruleOf, startRuledSites } from './support/ruled-sites.js';

const test = hasKeygen ? ava.serial : ava.skip;
const [app, dns] = [ruleOf('app'), ruleOf('dns')];
const quick = { app: { ...app, probation: '0s' }, dns: { ...dns, probation: '0s' } };
const first = { rules: { app, dns }, configs: { app: 'one', dns: 'two' } };

/** Two shops. The window of the second is closed, so each rollout stays unfinished after its canary. */
async function startShops(t: ExecutionContext) {
  const sites = await startRuledSites(t, ['day', 'night']);
  await Promise.all([sites.start('day'), sites.start('night')]);
  const windows = { window: closedWindow(), windowed: ['night'] };
  const run = async (commit: Commit, code: number, ...flags: readonly string[]) => {
    const result = await sites.apply({ ...first, ...windows, ...commit }, ...flags);
    t.is(result.code, code, outputText(result));
    return outputText(result);
  };
  // The first data must have passed its probation, or a program has nothing to go back to.
  await run({ rules: quick, windowed: [] }, 0);
  await sites.until(
    'the end of the probation',
    () => sites.read('day', 'data/quorate-configs.json')?.match(/"latest":null/g)?.length === 3,
  );
  await run({ windowed: [] }, 0);
  await run({}, 0);
  sites.takeLoads('day');
  return {
    ...sites,
    run,
    async unfinished() {
      const { rollouts = [] } = await sites.cluster.api.request('status.get', {}, { node: 'leader' });
      return rollouts.map(({ title, undoing }) => (undoing ? 'undoing' : title)).join();
    },
    healthy: () =>
      sites.until('the recovery', async () => {
        const { applied } = (await sites.viewOf('day')) ?? {};
        return applied?.health?.healthy && applied.rejectedCount === 0;
      }),
  };
}

for (const [title, change, loads] of [
  ['a wrong health', { health: 'false' }, []],
  ['a harmful template', rendering('harm'), ['app new harm', 'app new']],
  ['a reload that fails', { reload: 'false' }, ['app new']],
] as const)
  test(`${title} goes back, and leaves the data that another rollout is still testing`, async (t) => {
    const shops = await startShops(t);
    const configs = { ...first.configs, app: 'new' };
    await shops.run({ configs }, 0);
    t.deepEqual(shops.takeLoads('day'), ['app new']);
    t.regex(await shops.run({ configs, rules: { app: { ...app, ...change }, dns } }, 1), /the rule app.*undone/);
    await shops.healthy();
    t.deepEqual([[...new Set(shops.takeLoads('day'))], await shops.unfinished()], [loads, 'config app']);
  });

for (const name of ['app', 'dns'])
  test(`a rule for app that does harm later fails its own rollout alone, beside new data for ${name}`, async (t) => {
    const shops = await startShops(t);
    const configs = { ...first.configs, [name]: 'new' };
    await shops.run({ configs }, 0);
    await shops.run({ configs, rules: { app: { ...app, health: 'test ! -e later' }, dns } }, 0);
    writeFileSync(shops.at('day', 'later'), '');
    await shops.until('the undo', async () => !/rules|undoing/.test(await shops.unfinished()));
    await shops.healthy();
    t.deepEqual([shops.takeLoads('day'), await shops.unfinished()], [[`${name} new`], `config ${name}`]);
  });

test('a program that stays ill after the probation of its rule counts against the rules alone', async (t) => {
  const shops = await startShops(t);
  await shops.run({ rules: quick }, 0, '--now');
  await Promise.all([shops.start('day'), shops.start('night')]);
  const configs = { app: 'new', dns: 'two' };
  await shops.run({ rules: quick, configs }, 0);
  await shops.run({ configs, rules: { ...quick, app: { ...quick.app, health: 'test ! -e later' } } }, 0);
  writeFileSync(shops.at('day', 'later'), '');
  await shops.until('the undo', async () => !/rules|undoing/.test(await shops.unfinished()));
  await shops.healthy();
  rmSync(shops.at('day', 'later'));
  t.deepEqual([shops.read('day', 'app.loaded'), await shops.unfinished()], ['new', 'config app']);
});

test('harmful data goes back, and leaves the rule that another rollout is still testing', async (t) => {
  const shops = await startShops(t);
  const rules = { app: { ...app, ...rendering('new') }, dns };
  await shops.run({ rules }, 0);
  t.regex(await shops.run({ rules, configs: { ...first.configs, app: 'harm' } }, 1), /undone/);
  await shops.healthy();
  t.deepEqual([shops.read('day', 'app.loaded'), await shops.unfinished()], ['one new', 'config rules']);
});

test('a config whose rule waits for the window is not said to lack one', async (t) => {
  const shops = await startShops(t);
  const commit = { rules: { app, dns, log: ruleOf('log') }, configs: { ...first.configs, log: 'three' } };
  await shops.run(commit, 0);
  await shops.run({ ...commit, configs: { ...commit.configs, app: 'new' } }, 0);
  t.notRegex(await shops.run({ ...commit, configs: { ...commit.configs, app: 'new' } }, 0), /no rule/);
  t.notRegex(outputText(await shops.quorate('routers')), /no rule/);
});

test('a program moves to a later version of its type in one rollout, and to another type as the refusal says', async (t) => {
  const shops = await startShops(t);
  const moved = (type: string, more = {}) => ({
    rules: { [type]: app, dns },
    configs: { [type]: type, dns: 'two', ...more },
    windowed: [],
  });
  await shops.run(moved('app.v2'), 0);
  t.regex(
    await shops.run(moved('web'), 1),
    /add its config and its rule first, and remove the former config afterwards/,
  );
  await shops.run(moved('web', { 'app.v2': 'app.v2' }), 0);
  await shops.run(moved('web'), 0, '--stages', 'none');
  t.deepEqual(shops.takeLoads('day'), ['app app.v2', 'app web']);
});
