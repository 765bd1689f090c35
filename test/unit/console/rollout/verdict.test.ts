/** The verdict on the routers' reports, and the commands that wait for it, on injected time. */
import test from 'ava';
import { followWrite } from '../../../../console/rollout/drive/follow-write.js';
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import {
  isMerelyUnverified,
  judgeReports,
  promotionRefusal,
  type Verdict,
} from '../../../../messaging/rules/rollout/report-verdict.js';
import type { ReportSummary } from '../../../../messaging/wire/schemas/rollout.js';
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

for (const [title, routers, verdict, promotion, wait] of table)
  test(`${title}: the verdict is ${verdict}, promote ${promotion}, and a wait is ${wait}`, async (t) => {
    t.is(judgeReports(routers).verdict, verdict);
    const refusal = promotionRefusal({ rollout: firstStage, progress: { state: 'waiting', bakeLeftMs: 500, routers } });
    t.is(refusal?.code, promotion === 'refuses' ? 'check-failed' : undefined);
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

test('a change is merely unverified only if no router has another objection', (t) => {
  const counts = { applied: 0, received: 0, rejected: 2, pending: 0, offline: 0 };
  const waiting = { router: 'a', unverified: true };
  t.true(isMerelyUnverified({ counts, rejections: [waiting] }));
  t.false(isMerelyUnverified({ counts, rejections: [waiting, { router: 'b' }] }));
  t.false(isMerelyUnverified({ counts: { ...counts, lost: 1 }, rejections: [waiting] }));
});
