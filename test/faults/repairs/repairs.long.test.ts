import test from 'ava';
import { problemsOf } from './advice.js';
import { allStates } from './states.js';

test('in every small state, the advice is accepted, agrees with the dialogs, and heals the cluster', (t) => {
  t.timeout(900_000);
  const states = allStates();
  t.log(`${states.length} states`);
  t.deepEqual(states.flatMap(problemsOf).slice(0, 20), []);
});
