/** The verdict on the routers' reports, and the commands that wait for it, on injected time. */
import test from 'ava';
import { type FollowOptions, followWrite } from '../../../../../console/change/rollout/drive/follow-write.js';
import type { ApiClient } from '../../../../../messaging/clients/api/client.js';
import { promotionRefusal } from '../../../../../messaging/rules/rollout/report-verdict.js';
import type { ReportSummary } from '../../../../../messaging/wire/schemas/rollout.js';
import { firstStage, rejecting, summaryOf, unhealthy, written } from '../../../../support/reports.js';

const table: readonly (readonly [string, ReportSummary, 'promotes' | 'refuses', string])[] = [
  ['all applied', summaryOf({ applied: 2 }), 'promotes', 'confirmed after 0 s'],
  ['no routers', summaryOf({}), 'promotes', 'unconfirmed after 0 s'],
  ['applied or offline', summaryOf({ applied: 1, offline: 1 }), 'promotes', 'confirmed after 0 s'],
  ['received or offline', summaryOf({ received: 1, offline: 1 }), 'promotes', 'unconfirmed after 0 s'],
  ['superseded or offline', summaryOf({ superseded: 1, offline: 1 }), 'promotes', 'unconfirmed after 0 s'],
  ['all offline', summaryOf({ offline: 1 }), 'promotes', 'unconfirmed after 0 s'],
  ['pending', summaryOf({ applied: 1, pending: 1 }), 'promotes', 'failed after 60 s'],
  ['unhealthy', summaryOf({ applied: 1 }, { unhealthy }), 'refuses', 'confirmed after 0 s'],
  ['unhealthy or pending', summaryOf({ pending: 1 }, { unhealthy }), 'refuses', 'failed after 60 s'],
  ['lost', summaryOf({ applied: 1, lost: 1 }), 'refuses', 'failed after 0 s'],
  ['rejected once', rejecting({ final: false }), 'refuses', 'failed after 60 s'],
  ['rejected, retries unknown', rejecting({}), 'refuses', 'failed after 3 s'],
  ['rejected again', rejecting({ final: true }), 'refuses', 'failed after 0 s'],
  ['rejected or pending', rejecting({ final: true }, 1), 'refuses', 'failed after 2 s'],
  ['went back once', rejecting({ final: false, reverted: true }), 'refuses', 'failed after 0 s'],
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

async function waitFor(answerAt: (nowMs: number) => ReportSummary, more: Partial<FollowOptions> = {}): Promise<string> {
  const options = { ...polling(), position: written, ...more };
  const client = clientOf(() => answerAt(options.clock.monotonicMs()));
  const { verdict } = await followWrite(client, options);
  return `${verdict.outcome} after ${Math.round(options.clock.monotonicMs() / 1_000)} s`;
}

for (const [title, routers, promotion, wait] of table)
  test(`${title}: promote ${promotion}, and a wait has ${wait}`, async (t) => {
    const refusal = promotionRefusal({ rollout: firstStage, progress: { state: 'waiting', bakeLeftMs: 500, routers } });
    t.is(refusal?.code, promotion === 'refuses' ? 'check-failed' : undefined);
    t.is(await waitFor(() => routers), wait);
  });

test('each rejection without reported retries gets its own three seconds', async (t) => {
  t.is(await waitFor((nowMs) => rejecting({ router: nowMs < 2_000 ? 'a' : 'b' })), 'failed after 5 s');
});

test('a rejection within the tolerance does not cut short the wait for the others', async (t) => {
  const { rejections } = rejecting({ final: true });
  const answerAt = (nowMs: number) =>
    summaryOf({ rejected: 1, ...(nowMs < 10_000 ? { pending: 1 } : { applied: 1 }) }, { rejections });
  t.is(await waitFor(answerAt, { tolerate: '1' }), 'confirmed after 10 s');
});

test('a router that a rollout has excused is not waited for', async (t) => {
  const routers = summaryOf({ applied: 1, pending: 1 }, { pending: ['a'] });
  t.is(await waitFor(() => routers, { excused: ['a'] }), 'confirmed after 0 s');
});
