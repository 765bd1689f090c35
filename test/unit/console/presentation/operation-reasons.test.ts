/** The health report names running and failed operations, and gives no advice that would interfere with them. */
import test from 'ava';
import { withOperation } from '../../../../console/presentation/operation-reasons.js';
import type { Reason } from '../../../../messaging/rules/health/word/reasons.js';
import { type OperationView, operationViewSchema } from '../../../../messaging/wire/schemas/operations.js';

const now = 1_000_000;
const silent = (node: string): Reason => ({
  code: 'member-silent',
  level: 'bad',
  sentence: `${node} does not answer.`,
  node,
  remedy: `Start it, or fix its network. If it is lost for good: :remove ${node}`,
});
const impact = { voters: 3, healthyVoters: 3, quorum: 2, failuresSurvived: 1 };

function upgradeOf(node: string, more: Partial<OperationView> = {}, detail = `start ${node} again`): OperationView {
  return operationViewSchema.parse({
    id: 'upgrade-1',
    parameters: { workflow: 'upgrade', node, from: null },
    requestedBy: 'olga',
    state: 'running',
    startedAt: 1,
    updatedAt: 1,
    finishedAt: null,
    runner: 'n1',
    findings: [],
    before: impact,
    after: impact,
    steps: [
      {
        step: 'restart',
        title: 'Wait',
        state: 'running',
        detail,
        startedAt: 1,
        finishedAt: null,
      },
    ],
    verifications: [],
    error: null,
    ...more,
  });
}

test('health advises removing a silent member, unless that member is being upgraded', (t) => {
  const reasons = withOperation([silent('n2'), silent('n3')], upgradeOf('n2'), now);
  const remedies = new Map(reasons.map(({ node, remedy }) => [node, remedy]));
  t.is(remedies.get('n2'), 'Upgrade n2 is running: start n2 again');
  t.regex(remedies.get('n3') ?? '', /:remove n3/);
  t.is(reasons.at(-1)?.sentence, 'Upgrade n2 is waiting for olga to restart n2.');
  t.like(reasons.at(-1), { code: 'operation-running', operation: 'upgrade-1', remedy: 'Current step: start n2 again' });
});

test('a step that begins with an id or a file name keeps its first letter', (t) => {
  for (const detail of ['n2 is away', 'n3 has not applied it', 'n2, n3 are behind', 'edge-1: offline', 'old.snapshot'])
    t.is(withOperation([], upgradeOf('n2', {}, detail), now)[0]?.remedy, `Current step: ${detail}`);
});

test('a failed operation is reported for a limited time, with advice for the present state', (t) => {
  const error = { code: 'operation-failed', message: 'n2 did not come back', remedy: 'Start it.' };
  const failed = upgradeOf('n2', { state: 'failed', finishedAt: now - 1_000, error });
  t.like(withOperation([], failed, now), { 0: { code: 'operation-failed', level: 'warn' } });
  const adviceBeside = (...present: ReturnType<typeof silent>[]) =>
    withOperation(present, failed, now).find(({ operation }) => operation)?.remedy ?? '';
  t.regex(adviceBeside(), /^`quorate operations resume/);
  t.regex(adviceBeside(silent('n2')), /^n2 still does not answer/);
  t.regex(adviceBeside(silent('n2'), { ...silent('n3'), code: 'nats-route-lost' }), /^Repair the lost route/);
  t.deepEqual(withOperation([silent('n2')], failed, now + 10 * 86_400_000), [silent('n2')]);
});

test('a failed replacement needs the new controller, not the one that it replaces', (t) => {
  const parameters = { workflow: 'replace', node: 'n3', with: 'n4', role: 'voter' } as const;
  const failed = upgradeOf('n3', { parameters, state: 'failed', finishedAt: now });
  const adviceBeside = (...ids: string[]) =>
    withOperation(ids.map(silent), failed, now).find(({ operation }) => operation)?.remedy ?? '';
  t.regex(adviceBeside('n3', 'n4'), /^n4 still does not answer\. Start it/);
  t.regex(adviceBeside('n3'), /^If n4 runs/);
});
