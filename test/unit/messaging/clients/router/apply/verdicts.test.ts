/** Tests the record of verdicts for each version of an entity, and the merging of reports. */
import test from 'ava';
import { mergeReports, replacedKeptMs, Verdicts } from '../../../../../../messaging/clients/router/apply/verdicts.js';
import type { Position } from '../../../../../../messaging/index.js';
import { appliedSchema } from '../../../../../../messaging/wire/schemas/rollout.js';
import { ManualClock } from '../../../../../system/router/support/manual-clock.js';

const at = (index: number): Position => ({ timeline: { id: 'first', epoch: 1 }, indexType: 'raft', index });
const web = (version: number, id = 'web') => ({ kind: 'config', id, version, position: at(version) });

function started(clock = new ManualClock()): Verdicts {
  const verdicts = new Verdicts(clock);
  verdicts.reached(at(1));
  return verdicts;
}

test('rejected and skipped versions stay in the report for a while after a later version is applied', (t) => {
  const clock = new ManualClock();
  const verdicts = started(clock);
  verdicts.rejected(web(2), { reason: '502', reverted: true, final: true });
  verdicts.skipped(web(3));
  verdicts.accepted(web(4));
  verdicts.reached(at(4));
  const done = { position: at(4), rejected: [], rejectedCount: 0 };
  const replaced = [{ ...web(2), reason: '502', reverted: true }, web(3)];
  t.deepEqual(verdicts.report(), { ...done, replaced, completeAfter: at(1) });
  clock.advance(replacedKeptMs);
  t.deepEqual(verdicts.report(), { ...done, completeAfter: at(3) });
});

test('a retry reports the position at which it was made, and leaves no trace if it succeeds', (t) => {
  const verdicts = started();
  t.true(verdicts.rejected(web(2), { reason: 'busy' }));
  verdicts.reached(at(3));
  t.like(verdicts.report().rejected, [{ attempts: 1, retriedAt: null }]);
  t.false(verdicts.rejected(web(2), { reason: 'busy' }));
  t.like(verdicts.report().rejected, [{ attempts: 2, retriedAt: at(3) }]);
  verdicts.accepted(web(2));
  t.deepEqual(verdicts.report(), { position: at(3), rejected: [], rejectedCount: 0, completeAfter: at(1) });
});

test('a merged report has the position of the slowest source, every rejection, and the worst health', (t) => {
  const [fast, slow] = [started(), started()];
  fast.rejected(web(2), { reason: 'one' });
  slow.rejected(web(2), { reason: 'two' });
  slow.rejected(web(3, 'dns'), { reason: 'three' });
  fast.reached(at(9));
  slow.reached(at(3));
  const sick = { healthy: false, reason: '502' };
  t.like(
    mergeReports([
      { ...fast.report(), health: { healthy: true } },
      { ...slow.report(), health: sick },
    ]),
    { position: at(3), rejected: [{ reason: 'one' }, { reason: 'three' }], rejectedCount: 2, health: sick },
  );
  t.is(mergeReports([fast.report(), new Verdicts(new ManualClock()).report()])?.position, null);
  t.is(mergeReports([]), undefined);
});

test('a report that has to drop replaced versions no longer claims to be complete for them', (t) => {
  const [even, odd] = [started(), started()];
  for (let version = 2; version <= 41; version += 1) (version % 2 === 0 ? even : odd).skipped(web(version));
  t.deepEqual(even.report().completeAfter, at(8));
  const merged = appliedSchema.parse(mergeReports([even.report(), odd.report()]));
  t.deepEqual([merged.replaced?.at(-1), merged.completeAfter], [web(26), at(25)]);
});
