/**
 * Tests the start-up table on real directories, with every possible combination of directory state and start settings.
 */
import test from 'ava';
import { decideStart, ruleFor, type Situation, situationOf } from '../../../../../node/member/start/decide-start.js';
import {
  type DirectoryFacts,
  inspectDirectory,
  lockDirectory,
  openStorage,
} from '../../../../../node/storage/index.js';
import { directoryFor, everySituation, impossible, wishFor } from '../../../../core/member/situations.js';

/** The part of a situation that is stored in the directory: everything but the start settings and the lock. */
function partOf({ lock: _lock, asked: _asked, owner, ...rest }: Situation): string {
  return JSON.stringify({ ...rest, owner: owner === 'nobody' ? owner : 'somebody' });
}

test('every possible directory state is detected on real files, and gets the outcome of the start-up table', async (t) => {
  t.timeout(300_000);
  const found = new Map<
    string,
    { readonly directory: string; readonly free: DirectoryFacts; readonly held: DirectoryFacts }
  >();
  const opened = new Set<string>();
  const rules = new Set<string>();
  let checked = 0;
  let left = 0;
  for (const situation of everySituation()) {
    if (impossible(situation) !== undefined) {
      left += 1;
      continue;
    }
    const part = partOf(situation);
    let facts = found.get(part);
    if (facts === undefined) {
      const directory = await directoryFor(situation);
      const free = inspectDirectory(directory);
      const lock = lockDirectory(directory);
      facts = { directory, free, held: inspectDirectory(directory) };
      lock.release();
      found.set(part, facts);
    }
    const held = facts[situation.lock];
    const wish = wishFor(situation);
    // If the directory is locked or has a newer schema, the inspection stops early, so only the outcome is compared.
    if (situation.lock === 'free' && situation.schema !== 'newer') {
      const seen = situationOf(held, wish);
      if (JSON.stringify(seen) !== JSON.stringify(situation)) t.deepEqual(seen, situation);
    }
    const outcome = decideStart(held, wish);
    const expected = ruleFor(situation);
    if (outcome.rule !== expected.name) t.is(outcome.rule, expected.name, JSON.stringify(situation));
    if (outcome.outcome === 'refuse' && /[{}]/.test(outcome.found + outcome.remedy)) t.fail(outcome.found);
    rules.add(outcome.rule);
    // Storage opens every directory that the table allows to start.
    if (outcome.outcome !== 'refuse' && outcome.outcome !== 'recover' && !opened.has(part)) {
      opened.add(part);
      const about = { directory: facts.directory, clusterName: 'c', nodeId: 'n1', softwareVersion: 'test' };
      t.notThrows(() => openStorage({ ...about, now: () => 0 }).close(), JSON.stringify(situation));
    }
    checked += 1;
  }
  t.log(
    `${checked} combinations on ${found.size} directories; ${left} that no directory can be in; ${rules.size} rules`,
  );
  t.true(found.size > 200);
  t.true(checked > 6_000);
  t.true(opened.size > 5, `${opened.size} were opened`);
});
