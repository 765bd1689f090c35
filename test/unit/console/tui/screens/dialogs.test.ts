/** The first screen of the dialogs at 80x24, for the plans that the real checks make. */

import test from 'ava';
import { beginWorkflow } from '../../../../../console/tui/state/actions/workflow.js';
import { consoleRemedy } from '../../../../../console/tui/state/remedies.js';
import type { OperationPlan, WorkflowParameters } from '../../../../../messaging/wire/schemas/operations.js';
import type { ProgressView } from '../../../../../messaging/wire/schemas/status.js';
import { planFrom } from '../../../../../node/workflows/engine/plan.js';
import { recorded } from '../../../../../node/workflows/engine/record.js';
import { all, healthy, join, remove, whole } from '../../../../core/workflows/check-cases.js';
import { quickSample } from '../../../../support/sample.js';
import { alertEvent, answerOf, healthyState, stateAfter } from '../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../ui/console/frame.js';

function firstScreen(plan: OperationPlan): string {
  const [opened] = beginWorkflow(healthyState({ columns: 80, rows: 24 }), plan.parameters);
  const request = { verb: 'operation.plan', params: plan.parameters, number: opened.count } as const;
  return frameOf(stateAfter(opened, answerOf('operation.plan', request, plan)));
}

function planWith(parameters: WorkflowParameters, ofB: Partial<ProgressView>): OperationPlan {
  const facts = healthy(parameters);
  return planFrom(parameters, {
    ...facts,
    progress: facts.progress.map((each) => (each.id === 'b' ? { ...each, ...ofB } : each)),
  });
}

const remediesOf = ({ findings }: OperationPlan) => [
  ...new Set(findings.flatMap(({ outcome, remedy }) => (outcome === 'ok' ? [] : remedy))),
];

for (const [cause, progress, remedy] of [
  ['unreachable', { active: false }, /^Start b, .* quorate members replace b x$/],
  ['disk-full', { full: true }, /^Free space on the data disk of b/],
  ['catching-up', { state: 'snapshot' }, /^Wait until b has caught up/],
  ['not-acknowledging', { stalledMs: 60_000 }, /^Check the disk of b/],
] as const)
  test(`the findings of a removal and a join that blame a voter have one remedy if it is ${cause}`, (t) => {
    for (const parameters of [remove, join]) {
      const plan = planWith(parameters, progress);
      const shared = remediesOf({ ...plan, findings: plan.findings.filter((finding) => finding.cause) });
      t.is(shared.length, 1);
      t.regex(shared.join(), remedy);
      const ofNumber = cause === 'unreachable' && parameters === join ? /replace b x/ : /3 or 5 voters/;
      t.regex(plan.findings.find(({ check }) => check === 'voters-odd-after')?.remedy ?? '', ofNumber);
      t.true(plan.findings.some((finding) => finding.cause?.type === cause));
      t.false(recorded(plan.findings).some((finding) => 'cause' in finding));
      t.is(firstScreen(plan).match(/^ +→ (?!Plan for 3 or 5)/gm)?.length, 1);
    }
  });

test('the first screen of every plan has its verdict and its first advice, or counts what it hides', (t) => {
  for (const [outcome, parameters, change] of quickSample(Object.values(all).flat())) {
    const plan = planFrom(parameters, { ...whole(parameters), ...change });
    const screen = firstScreen(plan);
    t.is(screen.includes('Refused'), !plan.mayRun, screen);
    t.regex(screen, / Checks {2}|PgDn for \d+ (failure|warning)/);
    if (outcome !== 'ok') t.regex(screen, /^ +→ /m);
  }
});

test('a join of a member with the other role names the change of the role, and no reset', (t) => {
  const parameters = { workflow: 'join', node: 'c', role: 'learner' } as const;
  const facts = healthy(join);
  const probe = { ...facts.probe, state: 'member', clusterId: facts.clusterId } as const;
  const advice = remediesOf(planFrom(parameters, { ...facts, probe })).join();
  t.regex(advice, /members demote c/);
  t.notRegex(advice, /reset/);
});

test('advice names the palette, unless the command needs a shell', (t) => {
  t.is(
    consoleRemedy('Then `quorate members replace a b`, or: quorate routers adopt.', ':', undefined),
    'Then `:replace a b`, or: :adopt.',
  );
  for (const remedy of [
    '`quorate members join a --role learner`',
    'Run `quorate status` on its host',
    '`quorate verify`',
  ])
    t.is(consoleRemedy(remedy, ':', undefined), remedy);
});

test("a router's first start is no event of the overview", (t) => {
  const overviewWith = (severity: 'info' | 'warning') => {
    const event = { ...alertEvent('edge-1', 'no file', 0), severity, details: ['router.endpoints.fallback'] };
    return frameOf(stateAfter(healthyState({ columns: 200, rows: 60 }), { type: 'events', events: [event] }));
  };
  t.notRegex(overviewWith('info'), /no file/);
  t.regex(overviewWith('warning'), /no file/);
});
