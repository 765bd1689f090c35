/** What has changed at one site, and the short forms of a fleet's output. */
import ava from 'ava';
import { hasKeygen } from '../../support/signers.js';
import { outputText, ruleOf, startRuledSites } from './support/ruled-sites.js';

const test = hasKeygen ? ava.serial : ava.skip;

test('the history of a router has each change of its data once, while it had that config', async (t) => {
  const ids = ['one', 'two', 'three'];
  const sites = await startRuledSites(t, ids);
  await Promise.all(ids.map((id) => sites.start(id, { local: { app: ruleOf('app'), dns: ruleOf('dns') } })));
  for (const [app, dns, routers] of [
    ['a1', 'd1', 'shop=two'],
    ['a2', 'd2', 'shop=two'],
    ['a2', 'd2', 'all'],
    ['a2', 'd3', 'all'],
  ] as const) {
    const result = await sites.apply(
      { configs: { app, dns }, routers: { dns: routers } },
      '--stages',
      '1,2,100%',
      '--bake',
      '1s',
    );
    t.is(result.code, 0, outputText(result));
  }
  const historyOf = async (id: string, ...flags: readonly string[]) => {
    const { changes } = JSON.parse((await sites.quorate('model', 'history', 'router', id, '--json', ...flags)).stdout);
    return changes.map(
      ({
        entity: { kind, spec },
      }: {
        entity: { kind: string; spec: { data: { text: string }; next?: { data: { text: string } } } };
      }) => (kind === 'router' ? 'router' : (spec.next ?? spec).data.text),
    );
  };
  t.deepEqual((await historyOf('one')).slice(0, 3), ['d3', 'router', 'a2']);
  t.deepEqual((await historyOf('two')).slice(0, 3).toSorted(), ['a2', 'd2', 'd3']);
  t.false((await historyOf('three')).includes('d2'));
  t.deepEqual(await historyOf('one', '--limit', '2'), ['d3', 'router']);
  t.is((await sites.quorate('model', 'get', 'config', 'app', '-o', 'name')).stdout, 'app\n');
});

test('diff --routers names many routers with the same cause in one line', async (t) => {
  const sites = await startRuledSites(
    t,
    Array.from({ length: 30 }, (_, at) => `shop-${at}`),
  );
  const commit = { configs: { app: 'one', dns: 'two' } };
  await sites.apply(commit, '--stages', 'none', '--no-wait');
  const { stdout } = await sites.diff(commit, '--routers');
  t.is(stdout.match(/^ +shop-0, .* and 27 more +(app|dns): /gm)?.length, 2, stdout);
  t.true(stdout.split('\n').length < 10, stdout);
});
