import test from 'ava';
import { lastOutcomeAmong } from '../../../../../messaging/rules/rollout/names.js';
import { firstStage } from '../../../../support/reports.js';

test('a success does not hide a failure beside it', (t) => {
  // Newest first: the name, the times of its start and its end, and `!` if it has failed.
  for (const [ended, shown] of [
    ['dns 1 9, web 2 5 !', 'web 2 5 !'],
    ['dns 6 9, web 2 5 !', 'dns 6 9'],
    ['dns 1 9, web 6 7, web 2 5 !', 'dns 1 9'],
    ['dns 1 9 !, web 2 5 !', 'dns 1 9 !'],
    ['dns 1 9, web 2 5', 'dns 1 9'],
  ] as const) {
    const all = ended.split(', ').map((id) => {
      const [name, startedAt, endedAt, reason] = id.split(' ');
      return {
        ...firstStage,
        id,
        title: `config ${name}`,
        startedAt: Number(startedAt),
        endedAt: Number(endedAt),
        reason,
      };
    });
    t.is(lastOutcomeAmong(all)?.id, shown);
  }
});
