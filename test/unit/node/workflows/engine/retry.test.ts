/** A request whose answer was lost finds its operation, whatever the leader has filled in. */
import test from 'ava';
import type { WorkflowParameters } from '../../../../../messaging/wire/schemas/operations.js';
import { workflows } from '../../../../../node/workflows/all.js';
import { planFrom } from '../../../../../node/workflows/engine/plan.js';
import { isRetryOf } from '../../../../../node/workflows/engine/retry.js';
import { whole } from '../../../../core/workflows/check-cases.js';

const { adopt, join, replace, transfer, upgrade } = workflows;
const recordOf = (request: WorkflowParameters) => planFrom(request, whole(request)).parameters;

const requests: Readonly<Record<string, WorkflowParameters>> = {
  ...Object.fromEntries(Object.values(workflows).map(({ name, example }) => [name, example])),
  'adopt, from an outdated plan': { ...adopt.example, clusterIds: ['older'], epoch: 99 },
  'replace, with another role': { ...replace.example, role: 'learner' },
  'transfer, without a target': { ...transfer.example, to: null },
  'upgrade, from an outdated plan': { ...upgrade.example, from: { incarnation: 99, version: '0.1.0', protocolMax: 1 } },
  'upgrade, as a restart': { ...upgrade.example, restartOnly: true },
  'upgrade, explicitly no restart': { ...upgrade.example, restartOnly: false },
};

for (const [title, request] of Object.entries(requests))
  test(`the same request is a retry: ${title}`, (t) => {
    t.true(isRetryOf(recordOf(request), request));
  });

const others: readonly [title: string, first: WorkflowParameters, second: WorkflowParameters][] = [
  ['workflow', join.example, adopt.example],
  ['role of a join', join.example, { ...join.example, role: 'learner' }],
  ['replacement', replace.example, { ...replace.example, with: 'other' }],
  ['target of a transfer', transfer.example, { ...transfer.example, to: 'other' }],
  ['member to upgrade', upgrade.example, { ...upgrade.example, node: 'other' }],
];

for (const [title, first, second] of others)
  test(`a request with another ${title} is no retry`, (t) => {
    t.false(isRetryOf(recordOf(first), second));
  });
