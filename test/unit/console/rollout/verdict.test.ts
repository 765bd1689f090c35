/** The verdict on the routers' reports, and the commands that wait for it, on injected time. */
import test from 'ava';
import { driveRollout } from '../../../../console/rollout/drive/drive.js';
import { followWrite } from '../../../../console/rollout/drive/follow-write.js';
import { promoteRollout } from '../../../../console/rollout/drive/older-leader.js';
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { isMerelyUnverified, judgeReports, type Verdict } from '../../../../messaging/rules/rollout/report-verdict.js';
import type { ReportSummary } from '../../../../messaging/wire/schemas/rollout.js';
import type { StageProgress } from '../../../../messaging/wire/schemas/stages.js';
import { firstStage, rejecting, summaryOf, unhealthy, written } from '../../../support/reports.js';

const table: readonly (readonly [string, ReportSummary, Verdict, 'promotes' | 'refuses', string])[] = [
  ['all applied', summaryOf({ applied: 2 }), 'confirmed', 'promotes', 'settled after 0 s'],
  ['no routers', summaryOf({}), 'confirmed', 'promotes', 'settled after 0 s'],
  ['applied or offline', summaryOf({ applied: 1, offline: 1 }), 'confirmed', 'promotes', 'settled after 0 s'],
  ['received or offline', summaryOf({ received: 1, offline: 1 }), 'confirmed', 'promotes', 'settled after 0 s'],
  ['superseded or offline', summaryOf({ superseded: 1, offline: 1 }), 'confirmed', 'promotes', 'settled after 0 s'],
  ['all offline', summaryOf({ offline: 1 }), 'unconfirmed', 'promotes', 'settled after 0 s'],
  ['pending', summaryOf({ applied: 1, pending: 1 }), 'pending', 'promotes', 'timeout after 60 s'],
  ['unhealthy', summaryOf({ applied: 1 }, { unhealthy }), 'unhealthy', 'refuses', 'settled after 0 s'],
  ['unhealthy or pending', summaryOf({ pending: 1 }, { unhealthy }), 'unhealthy', 'refuses', 'timeout after 60 s'],
  ['lost', summaryOf({ applied: 1, lost: 1 }), 'lost', 'refuses', 'lost after 0 s'],
  ['rejected once', rejecting({ final: false }), 'retrying', 'refuses', 'rejected after 60 s'],
  ['rejected, retries unknown', rejecting({}), 'retrying', 'refuses', 'rejected after 3 s'],
  ['rejected again', rejecting({ final: true }), 'rejected', 'refuses', 'rejected after 0 s'],
  ['rejected or pending', rejecting({ final: true }, 1), 'rejected', 'refuses', 'rejected after 2 s'],
  ['went back once', rejecting({ final: false, reverted: true }), 'rejected', 'refuses', 'rejected after 0 s'],
];

/** Options with a clock on which every pause passes at once. */
function polling() {
  let nowMs = 0;
  const after = (delayMs: number, call: () => void): void => {
    nowMs += delayMs;
    call();
  };
  return { timeoutMs: 60_000, signal: new AbortController().signal, clock: { monotonicMs: () => nowMs, after } };
}

function clientOf(answer: (verb: string, params: Record<string, unknown>) => unknown): ApiClient {
  return { request: async (verb: string, params: Record<string, unknown>) => answer(verb, params) } as ApiClient;
}

/** A leader that judges no request, and reports the given progress for every stage. */
function leaderWith(progress: () => Omit<StageProgress, 'bakeLeftMs'>): ApiClient {
  let rollout: object = firstStage;
  return clientOf((verb, params) => {
    if (verb === 'rollout.get') return { rollout, progress: { bakeLeftMs: 500, ...progress() } };
    rollout = { ...rollout, ...params, drive: undefined, state: params['as'] ?? 'running' };
    return rollout;
  });
}

for (const [title, routers, verdict, promotion, wait] of table)
  test(`${title}: the verdict is ${verdict}, promote ${promotion}, and a wait is ${wait}`, async (t) => {
    t.is(judgeReports(routers).verdict, verdict);
    const promoted = promoteRollout(
      leaderWith(() => ({ state: 'waiting', routers })),
      'r',
      true,
    );
    if (promotion === 'refuses') await t.throwsAsync(promoted, { code: 'check-failed' });
    else t.like(await promoted, { state: 'completed', unlessFailing: true });
    const options = { ...polling(), position: written };
    const { result } = await followWrite(
      clientOf(() => routers),
      options,
    );
    t.is(`${result} after ${Math.round(options.clock.monotonicMs() / 1_000)} s`, wait);
  });

test('each rejection without reported retries gets its own three seconds', (t) => {
  const first = judgeReports(rejecting({}), 1_000);
  t.is(judgeReports(rejecting({}), 3_999, first).verdict, 'retrying');
  t.is(judgeReports(rejecting({}), 4_000, first).verdict, 'rejected');
  t.is(judgeReports(rejecting({ router: 'b' }), 4_000, first).verdict, 'retrying');
  t.is(judgeReports(rejecting({}), 4_000, judgeReports(summaryOf({}), 2_000, first)).verdict, 'retrying');
});

test('an operator can promote a rollout that fails', async (t) => {
  const leader = leaderWith(() => ({ state: 'failed', routers: summaryOf({ lost: 1 }) }));
  t.like(await promoteRollout(leader, 'r', false), { state: 'completed', unlessFailing: false });
});

test('a stage that fails or times out is undone, with its cause', async (t) => {
  for (const [state, routers, reason] of [
    ['failed', summaryOf({}, { unhealthy }), 'the health check fails on a: down'],
    ['waiting', summaryOf({ pending: 1 }, { pending: ['a'] }), 'a did not confirm the change within 60 s'],
    ['waiting', summaryOf({ offline: 1 }), 'no router was online to confirm the change within 60 s'],
    ['waiting', rejecting({ final: false }), 'a: rejected the change: bad'],
  ] as const)
    t.like(
      await driveRollout(
        leaderWith(() => ({ state, routers })),
        firstStage,
        polling(),
      ),
      { state: 'undone', stage: 1, reason },
    );
});

test('neither the bake time nor the time without a leader counts towards the timeout', async (t) => {
  const options = polling();
  const states = [...Array<'baking'>(100).fill('baking'), 'waiting', 'waiting'] as const;
  let asked = 0;
  const leader = leaderWith(() => {
    options.clock.after(options.timeoutMs, () => undefined);
    return { state: states[asked++] ?? 'passed', routers: summaryOf({}) };
  });
  t.like(await driveRollout(leader, firstStage, options), { state: 'completed', stage: 2 });
  t.is(asked, states.length + 2);
});

test('a change is merely unverified only if no router has another objection', (t) => {
  const counts = { applied: 0, received: 0, rejected: 2, pending: 0, offline: 0 };
  const waiting = { router: 'a', unverified: true };
  t.true(isMerelyUnverified({ counts, rejections: [waiting] }));
  t.false(isMerelyUnverified({ counts, rejections: [waiting, { router: 'b' }] }));
  t.false(isMerelyUnverified({ counts: { ...counts, lost: 1 }, rejections: [waiting] }));
});
