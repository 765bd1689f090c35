import test from 'ava';
import { offersOf } from '../../../../../../console/tui/state/actions/offers.js';
import { judgeHealth } from '../../../../../../messaging/rules/health/judge/judge.js';
import { viewOfRecovery } from '../../../../../../messaging/rules/operations/recovery.js';
import { healthyState, startAt, stateAfter, statusOf, tick } from '../../../../../ui/console/fixtures.js';

const survivor = (leader: string | null, hasQuorum: boolean) => statusOf('n2', { raft: { leader, hasQuorum } });

test('a recovery is offered exactly while the health says that the quorum is lost', (t) => {
  const later = startAt + 9_000;
  const verdicts = [survivor('n1', true), survivor('n1', false), survivor(null, false)].flatMap((status) =>
    [100, 2_500, 4_000].map((ageMs) => {
      const heard = { type: 'status', status: { ...status, at: later, sequence: 101 } } as const;
      const state = stateAfter(healthyState(), tick(later), heard, tick(later + ageMs));
      const isLost = judgeHealth(state).reasons.some(({ code }) => code === 'no-quorum');
      const isOffered = offersOf(state).some(({ id }) => id === 'recover');
      t.is(isOffered, isLost, `leader ${status.raft?.leader}, quorum ${status.raft?.hasQuorum}, ${ageMs} ms old`);
      return isLost;
    }),
  );
  t.is(new Set(verdicts).size, 2);
});

test('the offered recovery waits for a survivor to give up its leader, and does not claim that the leader leads', (t) => {
  t.like(viewOfRecovery([survivor('n1', true)]).obstacle, { message: 'n1 leads the cluster' });
  t.like(viewOfRecovery([survivor('n1', false)]).obstacle, {
    code: 'quorum-present',
    message: 'n2 still waits for its silent leader n1; try again in a few seconds',
  });
  t.is(viewOfRecovery([survivor(null, false)]).obstacle, null);
});
