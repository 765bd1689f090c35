import test from 'ava';
import { judgeHealth } from '../../../../../messaging/rules/health/judge/judge.js';
import type { Instability } from '../../../../../messaging/wire/schemas/status.js';
import { healthyState, size, statusOf } from '../../../../ui/console/fixtures.js';

const calm = {
  electionTimeoutMs: 200,
  addedMs: 0,
  silenceMs: 0,
  processorStallMs: 0,
  diskStallMs: 0,
  longStallMs: 0,
  elections: 0,
};
const grown = { addedMs: 700, silenceMs: 700 };

const notes: readonly (readonly [string, Partial<Instability>, RegExp])[] = [
  ['a few elections', { elections: 3 }, /^$/],
  ['a pause under a fixed timeout', { silenceMs: 700, processorStallMs: 650 }, /^$/],
  ['a pause', { ...grown, processorStallMs: 650 }, /^election-timeout-grown .* to 900 ms.* processor: n2 /],
  ['a blocking sync', { ...grown, diskStallMs: 650, processorStallMs: 160 }, /disk: n2 .* faster disk/],
  ['a silence that no stall explains', { ...grown, processorStallMs: 160 }, /the network\./],
  ['long pauses', { elections: 4, longStallMs: 2_510 }, /^leader-changes-often .*processor.*-timeout above 2\.6 s/],
  ['pauses of which one fell into a sync', { ...grown, diskStallMs: 690, processorStallMs: 500 }, /processor: /],
  ['a silence beside one long stall', { ...grown, longStallMs: 5_000 }, /the network\./],
  ['elections with a grown timeout', { ...grown, elections: 4 }, /leader-changes-often .*election-timeout-grown/],
  ['elections without evidence', { elections: 4 }, /the network, or controllers that crash/],
];

for (const [title, seen, expected] of notes)
  test(`the note after ${title} leaves the cluster healthy`, (t) => {
    const statuses = [statusOf('n1'), statusOf('n2', { instability: { ...calm, ...seen } }), statusOf('n3')];
    const { level, reasons } = judgeHealth(healthyState(size, statuses));
    t.is(level, 'ok');
    t.regex(reasons.map(({ code, sentence, remedy }) => `${code} ${sentence} ${remedy}`).join(), expected);
  });
