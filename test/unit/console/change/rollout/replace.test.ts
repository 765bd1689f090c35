/** The plan of a replacement says what stays of the rollout that it replaces. */
import test from 'ava';
import { replacementWarnings } from '../../../../../console/change/rollout/plan/replace.js';
import { stagedRollout } from '../../../../ui/console/fleet-fixtures.js';

test('a replacement names the reached routers that it does not change again', (t) => {
  const details = { stages: [['a'], ['b', 'c'], ['d']], entities: [] };
  const warningFor = (...routers: string[]): string =>
    replacementWarnings(
      { rollout: { ...stagedRollout, stage: 2 }, details, driven: false, progress: null, writes: [] },
      { plan: { stages: [routers], writes: [] }, unstaged: [], unable: [], unhealthy: [], stopped: [] },
    ).join();
  t.regex(warningFor('b'), /written for a, c stays/);
  t.notRegex(warningFor('a', 'b', 'c'), /stays/);
});
