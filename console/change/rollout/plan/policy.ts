import { type ProgramReport, reportOf } from '../../../../messaging/rules/rollout/programs.js';
import { ignoresSuccessor, namesText } from '../../../../messaging/rules/rollout/reports.js';
import { targetsOf } from '../../../../messaging/rules/rollout/targets.js';
import { admitRollout, isWellIn, type ProposedRollout } from '../../../../messaging/rules/rollout-policy/admission.js';
import {
  type AffectedRouters,
  admissionRefusal,
  affectedRouters,
  allowanceRefusal,
  isInService,
} from '../../../../messaging/rules/rollout-policy/allowance.js';
import { repeatedChange, repetitionRefusal } from '../../../../messaging/rules/rollout-policy/failed-changes.js';
import { shellOption, shellWord } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { CurrentPolicy } from '../../../../messaging/wire/schemas/rollout-policy.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import type { FailedChange } from '../../../../messaging/wire/schemas/stages.js';
import { openStageOf } from '../../../../messaging/wire/schemas/stages.js';
import { enforced, nounOf, stopRemedy } from './refusal-text.js';
import { type FleetChange, fleetOf } from './split-stages.js';
import { planStages, type StageInput, type StagePlan } from './stage-plan.js';

const needsAdmin = 'That needs admin access.';

/** The effect of a change on the routers that the policy counts. Without a policy, all online routers count. */
export interface Impact extends AffectedRouters {
  /** Why the policy refuses to write the change at once, if it does. */
  readonly refusal: QuorateError | null;
  /** Whether stages can satisfy the policy. They cannot if too many routers are stopped, because no check fails for that. */
  readonly isStageable: boolean;
}

export function impactOf(change: Omit<FleetChange, 'sizes'>): Impact {
  const { routers, policy } = change;
  const fleet = fleetOf(routers);
  const all = affectedRouters(change, ignoresSuccessor(fleet.appliedOf, policy != null));
  const counts = policy ? fleet.isInService : fleet.isOnline;
  const changed = all.changed.filter(counts);
  const stopped = all.stopped.filter(counts);
  const ids = [...stopped, ...changed];
  return {
    changed,
    stopped,
    refusal: policy ? allowanceRefusal(policy.allowance, ids, nounOf(ids, routers)) : null,
    isStageable: changed.length > 0 && stopped.length < (policy?.allowance.limit ?? Infinity),
  };
}

/**
 * Whether a change gets stages under a policy. If not, it is written at once or refused. A change within the allowance is
 * written at once if stages would have to wait for another rollout, or for a router that can confirm them.
 */
export function usesStages(
  change: FleetChange & { readonly isOptional?: boolean },
  { isBlocked }: { readonly isBlocked?: boolean },
): boolean {
  const { changed, refusal, isStageable } = impactOf(change);
  if (refusal !== null) return isStageable;
  const able = change.routers.filter((view) =>
    changed.includes(view.id)
      ? Boolean(reportOf(view)?.programs.length)
      : mayServeManualFiles(view, targetsOf(change).changedTypesOf(view.id)),
  );
  if (!change.isOptional || able.length > (change.policy?.allowance.limit ?? 0)) return true;
  return !isBlocked && able.some(({ online }) => online);
}

/**
 * Whether a program of the router may be serving from files that were written by hand, which its first config would replace.
 * The commands therefore guard a first config, although the leader allows it at once.
 */
export function mayServeManualFiles(view: RouterView, among?: readonly string[]): boolean {
  const mayServe = ({ types, lostTypes }: ProgramReport): boolean =>
    types.some((type) => among?.includes(type) !== false && !lostTypes.includes(type));
  return isInService(view) && view.refused === null && reportOf(view)?.programs.some(mayServe) === true;
}

interface Attempt extends Omit<ProposedRollout, 'plan'> {
  readonly failures?: readonly FailedChange[];
  /** A hash of the command's input. */
  readonly input?: string;
  readonly retry?: boolean;
}

/** Like {@link planStages}, and refuses a plan that the leader would refuse. @throws QuorateError `policy-violation` */
export function planWithinPolicy(input: StageInput & Attempt): StagePlan | null {
  const repeated = repeatedChange(input.failures ?? [], input, input.input);
  const planned = planStages({ ...input, repeated });
  const policy = enforced(input.policy);
  if (planned === null) return null;
  const fleet = { model: input.before, ...fleetOf(input.routers) };
  const repetition = repetitionRefusal(repeated, {
    ...input,
    policy,
    stages: planned.plan.stages,
    isWell: isWellIn(fleet),
  });
  if (repetition !== null) throw repetition;
  if (!policy) return planned;
  const { canaries, stopped } = admitted(planned, () =>
    admitRollout(policy, { ...input, plan: planned.plan, openStage: openStageOf(planned.plan) }, fleet),
  );
  const ids = [...canaries, ...stopped];
  const refusal = admissionRefusal(policy.allowance, { canaries, stopped }, nounOf(ids, input.routers));
  if (refusal === null) return planned;
  const remedy =
    stopped.length > 0 && ids.length > policy.allowance.limit
      ? `The change also stops routers. ${stopRemedy(stopped, input)}`
      : 'Try again when no other change counts (`quorate rollout policy show`).';
  throw new QuorateError('policy-violation', refusal.message, {
    remedy: `Nothing was changed. ${remedy} In an emergency, add \`${shellOption('stages', policy.stages)} --i-understand CLUSTER\`. ${needsAdmin}`,
    details: refusal.details,
  });
}

/**
 * Runs `admit`, and explains a refusal that routers without a rule have caused. They all go into the last stage, which can make
 * it too large even with the policy's own stages. The usual advice to use those stages would not help.
 */
function admitted<Admission>({ unable }: StagePlan, admit: () => Admission): Admission {
  try {
    return admit();
  } catch (error) {
    if (!(error instanceof QuorateError) || error.details?.['fault'] !== 'stages' || unable.length === 0) throw error;
    const names = namesText(unable, unable.length);
    throw new QuorateError(
      'policy-violation',
      `${error.message}, because ${names} cannot take part in stages without a rule or handler for each changed config type`,
      'Nothing was changed. Give those routers a rule first, or leave them out of this change. In an emergency, add `--stages LIST --i-understand CLUSTER`.',
    );
  }
}

interface RefusedWrite extends Pick<FleetChange, 'before' | 'after' | 'allowRemoval' | 'routers'> {
  readonly policy: CurrentPolicy;
  readonly cluster: string;
  readonly args: readonly string[] | undefined;
}

/** The policy's refusal of a write without stages, with its remedy. */
export function atOnceRefusal(impact: Impact, write: RefusedWrite): QuorateError | null {
  const { refusal, stopped, changed } = impact;
  if (refusal === null) return null;
  const note = [...stopped, ...changed].every(fleetOf(write.routers).isOnline)
    ? ''
    : ' An offline router may still serve, so it counts for a day.';
  return new QuorateError('policy-violation', refusal.message, {
    remedy: `Nothing was changed.${note} ${wayOut(impact, write)}\nIn an emergency, add \`${shellOption('i-understand', write.cluster)}\`, which writes the whole change at once. ${needsAdmin}`,
    details: { ...refusal.details, stopped: stopped.length },
  });
}

function wayOut({ refusal, stopped, changed, isStageable }: Impact, write: RefusedWrite): string {
  const { stages, allowance } = write.policy;
  if (refusal?.details?.['allowedInMs'] !== undefined) return 'Repeat the command after that time.';
  if (refusal?.details?.['isWaiting'])
    return 'Repeat the command after that window, or apply the changes together, in stages.';
  if (stopped.length + changed.length <= allowance.limit)
    return 'Wait for the rollout, or abort it: see `quorate rollout status`.';
  if (isStageable) return `Do it in stages: ${commandWithStages(write.args ?? [], stages)}`;
  return `${namesText(stopped, stopped.length)} would be disabled, deleted, or left without a config or any service, which no stage can test. ${stopRemedy(stopped, write)}`;
}

/** The same command line with other stages, and without the credentials that a URL may contain. */
function commandWithStages(args: readonly string[], stages: string): string {
  const kept = args.filter((word, at) => !/^--stages(=|$)/.test(word) && args[at - 1] !== '--stages');
  const words = kept.map((word) => shellWord(word.replaceAll(/:\/\/[^/@\s]*@/g, '://CREDENTIALS@')));
  const end = kept.includes('--') ? kept.indexOf('--') : kept.length;
  return ['quorate', ...words.toSpliced(end, 0, shellOption('stages', stages))].join(' ');
}
