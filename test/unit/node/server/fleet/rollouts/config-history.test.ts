import test from 'ava';
import { ConfigHistory } from '../../../../../../node/server/fleet/rollouts/config-history.js';
import { Model } from '../../../../../core/model/support.js';

test('the index gives way between slow rows, and still reads every row once', async (t) => {
  const model = new Model();
  for (let at = 0; at < 300; at += 1) model.create('router', `r${at}`, {});
  let [nowMs, turns, isOver] = [0, 0, false];
  const count = (): void => {
    turns += 1;
    if (!isOver) setImmediate(count);
  };
  count();
  // Each row seems to take 4 ms, and a turn has 10.
  const history = new ConfigHistory({ model: model.store }, () => (nowMs += 4));
  await history.visit([{ id: 'r0' }], () => {
    for (let at = 0; at < 300; at += 1) t.is(history.assignmentsOf(`r${at}`).length, 2);
    return true;
  });
  isOver = true;
  t.true(turns >= 100, `${turns} turns`);
});
