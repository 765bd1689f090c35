/**
 * The command-line side of the workflow that revokes or rotates a controller's key: plan, checks, confirmation and
 * progress. If the cluster cannot run an operation, the key is still revoked after the local checks, because it must be
 * possible to revoke a stolen key without a quorum.
 */

import { effectDifferences, worseFindings } from '../../../messaging/rules/operations/confirmed-plan.js';
import { fromLeader } from '../../../messaging/rules/operations/finding.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Finding, KeyParameters, OperationPlan } from '../../../messaging/wire/schemas/operations.js';
import { originOf } from '../../local/user.js';
import {
  type CheckFlags,
  confirm,
  namedInScript,
  refuseOutdated,
  refuseUnnamed,
  replanning,
} from '../../terminal/confirm.js';
import type { CommandContext, ExitCode } from '../../terminal/context.js';
import { checkLines, planLines } from '../../terminal/operation-lines.js';
import type { Output } from '../../terminal/output.js';
import { StepPrinter } from '../../terminal/step-printer.js';
import { type Access, flagsOf } from '../access.js';
import { keyLossFindings, mergeFindings, uncheckedByLeader } from '../controllers/controller-checks.js';
import { askControllers, type ControllerFacts } from '../controllers/controllers.js';
import { planKeyOperation, runKeyOperation } from '../controllers/key-operation.js';
import type { Applied } from '../effect.js';
import { wasRevoked } from '../folder/deployment.js';
import { isCopiedByHand } from '../static/reload.js';
import type { Repetition } from './outcome.js';

export interface KeyPlan {
  readonly parameters: KeyParameters;
  /** The findings of the local checks and of the leader's checks. */
  readonly findings: readonly Finding[];
  /** The leader's plan, or the reason why there will be no operation. */
  readonly operation: OperationPlan | string;
  /** Runs the checks again. */
  readonly again?: () => Promise<KeyPlan>;
  /** The command to suggest for overriding the checks, if it differs from the running command. */
  readonly overriddenBy?: Repetition;
}

/** A result with the id of the operation that produced it. The id is null if no operation was run. */
export type Recorded<Result> = Result & { readonly operation: string | null };

/**
 * Plans the revocation of a controller's key, and merges the leader's findings with `own`. `own` contains the findings
 * of the local checks, which need the key folder or must be available without a leader.
 */
export async function planKeyLoss(
  context: CommandContext,
  access: Access,
  wanted: { readonly parameters: KeyParameters; readonly facts: ControllerFacts; readonly own: readonly Finding[] },
): Promise<KeyPlan> {
  const { parameters, facts, own } = wanted;
  const plan = await context.out.during('Running the checks', planKeyOperation(access, parameters, facts));
  if (typeof plan === 'string') return { parameters, findings: own, operation: plan };
  if (plan instanceof QuorateError)
    return { parameters, findings: [...own, uncheckedByLeader(plan)], operation: 'no leader has answered' };
  const operation = isCopiedByHand(access)
    ? 'the change takes effect only when you copy the accounts to the servers'
    : plan;
  return {
    parameters,
    findings: mergeFindings(own, plan.findings.map(fromLeader)),
    operation,
    again: () => planKeyLoss(context, access, wanted),
  };
}

export async function planRevocation(context: CommandContext, access: Access, id: string): Promise<KeyPlan> {
  const facts = await context.out.during('Asking the controllers', askControllers(access, id));
  const parameters = { workflow: 'revoke-key', node: id } as const;
  const remedy = facts.statuses.some(({ node, state }) => node === id && state === 'standalone')
    ? `Give it a new key instead: \`quorate auth rotate controller ${shellOperands(id, flagsOf(access).dirAndNats)}\`.`
    : `Remove ${id} before you revoke its key: \`quorate members remove ${shellOperands(id)}\`.`;
  if (!wasRevoked(access.deployment, { role: 'controller', name: id }))
    return {
      ...(await planKeyLoss(context, access, { parameters, facts, own: keyLossFindings({ ...facts, id, remedy }) })),
      again: () => planRevocation(context, access, id),
    };
  // Repeating a revocation only delivers it to the servers that were unreachable, so a failed check must not block it.
  const plan = await planKeyLoss(context, access, { parameters, facts, own: [] });
  const failed = failureIn(plan.findings);
  return failed === undefined ? plan : { parameters, findings: [], operation: failed.sentence };
}

/** Returns the last line of a result, which names the operation. Returns no line if no operation was run. */
export function operationLines({ operation }: Recorded<Applied>): readonly string[] {
  return operation === null ? [] : [`  operation ${operation}`];
}

const failureIn = (findings: readonly Finding[]) => findings.find(({ outcome }) => outcome === 'fail');

function linesOf(out: Output, access: Access, verbose: boolean, plan: KeyPlan): readonly string[] {
  const { parameters, findings, operation } = plan;
  const where = ` in cluster ${access.deployment.cluster}`;
  if (typeof operation !== 'string')
    return planLines(out, { ...operation, findings: [...findings] }, where, { verbose });
  const title = `${parameters.workflow === 'revoke-key' ? 'Revoke' : 'Rotate'} the key of ${parameters.node}`;
  const checks = findings.length === 0 ? [] : ['Checks', ...checkLines(out, findings, verbose), ''];
  return [`${out.style('bold', title)}${where}`, '', ...checks, withoutOperation(operation), ''];
}

const withoutOperation = (reason: string): string => `This does not run as an operation: ${reason.replace(/\.$/, '')}.`;

/** Prints the plan of a dry run. If the change revokes no controller key, `plan` is only the title of the change. */
export function showDryRun(out: Output, access: Access, given: CheckFlags, plan: KeyPlan | string): ExitCode {
  const findings = typeof plan === 'string' ? [] : plan.findings;
  const mayRun = failureIn(findings) === undefined;
  const lines =
    typeof plan === 'string'
      ? [`${out.style('bold', plan)} in cluster ${access.deployment.cluster}`]
      : linesOf(out, access, given.verbose, plan);
  const last = mayRun ? 'Nothing was changed (--dry-run).' : 'It cannot start; nothing was changed.';
  out.result({ findings, mayRun }, () => [...lines, last]);
  return mayRun ? 0 : 1;
}

/** @throws QuorateError `check-failed` if a check has failed, and the operator does not override it. */
export function refuseFailed({ understood }: CheckFlags, { findings, parameters, overriddenBy }: KeyPlan): void {
  const failed = failureIn(findings);
  if (failed === undefined || understood !== undefined) return;
  const override = overriddenBy?.(` ${namedInScript(parameters.node)}`) ?? namedInScript(parameters.node);
  throw new QuorateError('check-failed', `${failed.sentence.replace(/\.$/, '')}; its key is still valid`, {
    remedy: `${failed.remedy} If the key was stolen and must be revoked immediately: \`${override}\`.`,
    details: { findings },
  });
}

/**
 * Returns the plan that the operator has confirmed, which is a later one if `first` has become outdated.
 * @throws QuorateError `check-failed`, `not-confirmed`
 */
function passChecks(
  { out, signal }: CommandContext,
  access: Access,
  given: CheckFlags,
  first: KeyPlan,
): Promise<KeyPlan> {
  let now = first;
  return replanning(async () => {
    const plan = now;
    const { findings, parameters } = plan;
    const { node } = parameters;
    out.note(linesOf(out, access, given.verbose, plan).join('\n'));
    refuseFailed(given, plan);
    refuseUnnamed({ yes: false, understood: given.understood }, 'cut off a controller', node);
    if (findings.every(({ outcome }) => outcome === 'ok')) return plan;
    const { yes } = given;
    await confirm({ out, signal }, { action: 'revoke', word: node, purpose: `cut ${node} off`, yes });
    if (yes || plan.again === undefined) return plan;
    // These checks show their own progress, so they run before the recheck does.
    now = { ...plan, ...(await plan.again()) };
    const effects =
      typeof plan.operation === 'string' || typeof now.operation === 'string'
        ? []
        : effectDifferences(plan.operation, now.operation);
    await refuseOutdated(out, Promise.resolve([...effects, ...worseFindings(findings, now.findings)]));
    return plan;
  });
}

/**
 * Revokes a controller's key by calling `change`. It first shows the plan, and asks for confirmation if a check has not
 * passed. If an operation runs, `change` is called when the operation reaches its revocation step.
 */
export async function takeKey<Result extends Applied>(
  context: CommandContext,
  access: Access,
  given: CheckFlags,
  first: KeyPlan,
  change: (access: Access) => Promise<Result>,
): Promise<Recorded<Result>> {
  const { out, signal } = context;
  const plan = await passChecks(context, access, given, first);
  const push = `quorate auth push${flagsOf(access).dirAndNats}`;
  const warn = (): void =>
    out.warn(`the key of ${plan.parameters.node} may be revoked already; \`${push}\` completes that`);
  const revoke = (guarded: Access): Promise<Result> => {
    signal.addEventListener('abort', warn);
    return change(guarded).finally(() => signal.removeEventListener('abort', warn));
  };
  if (typeof plan.operation !== 'string') {
    const failed = failureIn(plan.findings);
    const printer = new StepPrinter(out);
    const show = printer.show.bind(printer);
    const work = { parameters: plan.parameters, origin: originOf(), signal, revoke, show };
    const ran = failed === undefined ? await runKeyOperation(access, work).finally(() => printer.end()) : null;
    if (ran !== null && !(ran instanceof QuorateError)) return { ...ran.result, operation: ran.operation };
    if (ran !== null && given.understood === undefined) throw ran;
    out.note(withoutOperation(ran?.message ?? `the check ${failed?.check} is overridden`));
  }
  signal.throwIfAborted();
  return { ...(await out.during('Revoking', revoke(access))), operation: null };
}
