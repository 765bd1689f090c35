/** Plans an operation before anything changes: its target, the findings of its checks, and its effect. Pure. */

import { forPod } from '../../../messaging/rules/health/word/pods.js';
import { plural } from '../../../messaging/util/words.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type {
  Finding,
  Operation,
  OperationPlan,
  WorkflowParameters,
} from '../../../messaging/wire/schemas/operations.js';
import { workflowOf } from '../all.js';
import { causeAndRemedy } from '../checks/causes.js';
import { defaultRemedy } from '../checks/check.js';
import type { Check } from '../checks/index.js';
import { type Facts, heardNow, isMemberNow, placeIn } from '../facts.js';
import { impactNow, lossesOf } from '../impact.js';
import { stepsOf } from './record.js';

/** The target controller, or the cluster; empty if a transfer finds no voter. */
function targetOf(parameters: WorkflowParameters, facts: Facts): string {
  const workflow = workflowOf(parameters);
  const chosen = workflow.chooseTarget === undefined ? facts.leader.id : workflow.chooseTarget(facts);
  return workflow.controller(parameters) ?? chosen ?? '';
}

export function evaluate(check: Check, facts: Facts, parameters: WorkflowParameters): Finding {
  const workflow = workflowOf(parameters);
  const target = check.ofCandidate === true ? (workflow.candidate?.(parameters) ?? '') : targetOf(parameters, facts);
  const blank = heardNow(facts).find(
    ({ status: { state, node } }) => state === 'blank' && node !== target && !isMemberNow(facts, node),
  );
  const subject = { parameters, target, after: workflow.impact(parameters, facts), blank: blank?.status.node };
  const place = placeIn(facts, facts.leader.id);
  const { outcome, sentence, remedy, blames = [], operation } = check.answer(facts, subject);
  return {
    check: check.name,
    outcome,
    sentence,
    remedy:
      outcome === 'ok'
        ? ''
        : forPod(
            remedy ?? defaultRemedy(check, subject),
            place && { ...place, name: check.ofCandidate ? target : 'POD' },
            true,
          ),
    ...(outcome !== 'ok' && causeAndRemedy(facts, blames, subject)),
    ...(operation && { operation }),
  };
}

/** Runs the workflow's checks on the facts, and returns the plan. If `only` is given, other checks are skipped. */
export function planFrom(given: WorkflowParameters, facts: Facts, only?: ReadonlySet<Check>): OperationPlan {
  const workflow = workflowOf(given);
  const target = targetOf(given, facts);
  const parameters = workflow.settle?.(given, facts, target) ?? given;
  const checks = workflow.checks.filter((check) => only?.has(check) ?? true);
  const entities = workflow.entities?.(facts);
  const diffs = workflow.diffs?.(facts);
  const findings = checks.map((check) => evaluate(check, facts, given));
  return {
    parameters,
    title: workflow.title(parameters),
    findings,
    before: impactNow(facts),
    after: workflow.impact(parameters, facts),
    steps: stepsOf(workflow, parameters).map((step) => ({ step: step.name, title: step.title(target, parameters) })),
    mayRun: findings.every(({ outcome }) => outcome !== 'fail'),
    confirmation: target,
    ...(entities === undefined ? {} : { entities }),
    ...(diffs === undefined ? {} : { diffs }),
    ...(facts.restore?.file.type === 'whole' ? { snapshotAt: facts.restore.file.createdAt } : {}),
    losses: lossesOf(facts),
  };
}

/** The steps and verifications that an operation still has to do. */
export function leftOf({ steps, verifications }: Operation): OperationPlan['steps'] {
  return [...steps, ...verifications]
    .filter(({ state }) => state !== 'done')
    .map(({ step, title }) => ({ step, title }));
}

export function checkFailed(plan: Pick<OperationPlan, 'findings'>): QuorateError {
  const failures = plan.findings.filter(({ outcome }) => outcome === 'fail');
  const [first] = failures;
  const more = failures.length > 1 ? `; ${plural(failures.length - 1, 'other check')} failed too` : '';
  return new QuorateError('check-failed', `the check ${first?.check} failed: ${first?.sentence}${more}`, {
    remedy: first?.remedy,
    details: { findings: plan.findings },
  });
}
