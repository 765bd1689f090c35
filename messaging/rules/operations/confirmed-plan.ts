/** Decides whether a confirmation still covers an operation, by comparing the plan that was shown with the present one. Pure. */
import * as z from 'zod';
import { QuorateError, type WireError } from '../../wire/errors.js';
import { canonicalJson } from '../../wire/model/entity-hash.js';
import {
  type ConfirmedPlan,
  type Finding,
  type OperationPlan,
  operationPlanSchema,
} from '../../wire/schemas/operations.js';
import { variantOf } from './finding.js';

/** The checks of a restore that become worse while clients write. */
const writeChecks: readonly string[] = ['what-is-lost', 'routers-affected'];

const planChangeSchema = z.object({
  plan: operationPlanSchema.extend({ how: z.enum(['anew', 'forward', 'back', 'none']).optional() }),
  differences: z.array(z.string()),
  /** Writes have outdated a confirmation. The next one covers further writes, or a busy model could never be restored. */
  coversWrites: z.boolean(),
});
export type PlanChange = z.infer<typeof planChangeSchema>;
export type ShownPlan = PlanChange['plan'];

export function confirmedOf(
  { parameters, findings, before, after, losses, how }: ShownPlan,
  coversWrites = false,
): ConfirmedPlan {
  return { parameters, outcomes: outcomesOf(findings), before, after, losses, how, coversWrites };
}

/** @throws QuorateError `plan-changed`, with a `PlanChange` as its details */
export function refuseChanged(confirmed: ConfirmedPlan | undefined, plan: ShownPlan): void {
  if (confirmed === undefined) return;
  const worse = plan.findings.flatMap((finding) => {
    const text = worsening(confirmed, plan, finding);
    return text === null ? [] : { text, isByWrites: writeChecks.includes(finding.check) };
  });
  const differences = [...effectDifferences(confirmed, plan), ...worse.map(({ text }) => text)];
  const coversWrites = confirmed.coversWrites || worse.some(({ isByWrites }) => isByWrites);
  if (differences.length > 0) throw planChanged(differences, { plan, coversWrites });
}

export function planChanged(differences: readonly string[], details = {}): QuorateError {
  return new QuorateError('plan-changed', `the confirmation is outdated: ${differences.join('; ')}`, {
    details: { ...details, differences },
  });
}

/** Null if the error is another refusal. */
export function planChangeOf({ code, details }: Pick<WireError, 'code' | 'details'>): PlanChange | null {
  return code === 'plan-changed' ? (planChangeSchema.safeParse(details).data ?? null) : null;
}

/** Describes the findings that are new, worse, or of another variant. Their texts contain measurements, so they may differ. */
export function worseFindings(shown: readonly Finding[], now: readonly Finding[]): readonly string[] {
  const count = (findings: readonly Finding[], like: Finding): number =>
    findings.filter(
      (each) =>
        each.check === like.check &&
        variantOf(each) === variantOf(like) &&
        severity(each.outcome) >= severity(like.outcome),
    ).length;
  return now
    .filter((each) => each.outcome !== 'ok' && count(now, each) > count(shown, each))
    .map(({ sentence }) => sentence);
}

const figures = [
  ['voters', 'voters'],
  ['healthyVoters', 'healthy voters'],
  ['quorum', 'quorum'],
  ['failuresSurvived', 'failures survived'],
] as const;

type Effect = Pick<ConfirmedPlan, 'parameters' | 'before' | 'after' | 'how'>;

export function effectDifferences(shown: Effect, now: Effect): readonly string[] {
  const values = ({ parameters, before, after, how }: Effect) =>
    new Map<string, string>([
      ...figures.map(([key, name]) => [name, `${before[key]} → ${after[key]}`] as const),
      ...Object.keys(shown.parameters).map((key) => [key, canonicalJson(parameters[key] ?? null)] as const),
      ['resumption', how ?? 'none'],
    ]);
  const earlier = values(shown);
  return [...values(now)].flatMap(([name, value]) =>
    value === earlier.get(name) ? [] : `${name}: ${value} instead of ${earlier.get(name)}`,
  );
}

const severity = (outcome = 'ok'): number => (outcome === 'ok' ? 0 : outcome === 'fail' ? 2 : 1);

const outcomesOf = (findings: readonly Finding[]) =>
  Object.fromEntries(findings.map(({ check, outcome }) => [check, outcome]));

function worsening(
  confirmed: ConfirmedPlan,
  plan: OperationPlan,
  { check, outcome, sentence }: Finding,
): string | null {
  if (confirmed.coversWrites && check === 'what-is-lost') return null;
  if (severity(outcome) > severity(confirmed.outcomes[check])) return `new warning: ${sentence}`;
  if (confirmed.coversWrites && writeChecks.includes(check)) return null;
  const shown = confirmed.losses?.[check];
  const now = plan.losses?.[check];
  if (shown === undefined || now === undefined || now === shown) return null;
  return check === 'what-is-lost' ? 'the model has been written since the checks' : `changed: ${sentence}`;
}
