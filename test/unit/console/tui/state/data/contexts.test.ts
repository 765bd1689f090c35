/** The list of other clusters: their health, and switching to one of them. */
import test from 'ava';
import { selectedRow } from '../../../../../../console/tui/state/lists/rows.js';
import { reduceAll } from '../../../../../../console/tui/state/reduce.js';
import { healthyState, keys, stateAfter, tick, typing } from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';

const views = [
  { name: 'prod', cluster: 'demo', servers: ['nats://a'], mark: { label: 'PRODUCTION', color: 'red' } },
  { name: 'staging', cluster: 'staging', servers: ['nats://b'], mark: {} },
] as const;
const look = { level: 'bad', sentence: 'no NATS server answers', leader: null, isReached: false } as const;

test('contexts are listed with their health, and the console stays on its cluster if a switch fails', (t) => {
  const here = {
    ...healthyState(),
    origin: { from: 'context prod', context: 'prod', mark: { label: 'PRODUCTION', color: 'red' } },
  } as const;
  const asked = stateAfter(here, ...keys(':'), ...typing('context'), ...keys('enter'));
  const [, effects] = reduceAll(asked, [tick(asked.now)]);
  t.true(effects.some(({ type }) => type === 'look'));
  const seen = stateAfter(asked, { type: 'contexts', views }, { type: 'looked', name: 'staging', look }, ...keys('j'));
  t.is(selectedRow(seen, 'contexts')?.look?.sentence, 'no NATS server answers');
  t.regex(frameOf(seen), /PRODUCTION {2}demo .*Contexts[\s\S]*prod \(here\)[\s\S]*staging .*no NATS server answers/u);
  const [leaving, wanted] = reduceAll(seen, keys('enter'));
  t.deepEqual(wanted, [{ type: 'switch', name: 'staging' }]);
  const refused = stateAfter(leaving, { type: 'not-switched', name: 'staging', look });
  t.is(refused.view.flash?.sentence, 'Still in demo. staging: no NATS server answers');
  const [, typed] = reduceAll(seen, [...keys(':'), ...typing('context staging'), ...keys('enter')]);
  t.true(typed.some((effect) => effect.type === 'switch' && effect.name === 'staging'));
});

test('the list of contexts shows the current cluster and the file that selected it', (t) => {
  const state = { ...healthyState(), origin: { from: './quorate.yaml', context: null, mark: {} } };
  const asked = stateAfter(state, ...keys(':'), ...typing('context'), ...keys('enter'));
  t.regex(frameOf(asked), /cluster demo.*\.\/quorate\.yaml/u);
  const again = stateAfter(asked, ...keys(':'), ...typing('context'), ...keys('enter'));
  t.notRegex(frameOf(again), /Contexts › Contexts/u, 'a screen that is open is not opened once more');
});
