/**
 * Splits each stage that lacks a canary, or would violate `--spread` or the policy, by moving some routers to an earlier stage.
 * Pure.
 */

import { reportOf } from '../../../../messaging/rules/rollout/programs.js';
import { applyStateOf, namesText } from '../../../../messaging/rules/rollout/reports.js';
import { parseStages, type StageSize } from '../../../../messaging/rules/rollout/stage-sizes.js';
import type { AllowedChange } from '../../../../messaging/rules/rollout/targets.js';
import type { ReportingFleet, Trial } from '../../../../messaging/rules/rollout/unchecked.js';
import {
  type Fleet,
  type Groups,
  idsOf,
  reachedBy,
  unspreadGroups,
} from '../../../../messaging/rules/rollout-policy/admission.js';
import { isInService } from '../../../../messaging/rules/rollout-policy/allowance.js';
import { type Untried, untriedIn } from '../../../../messaging/rules/rollout-policy/untried.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { CurrentPolicy } from '../../../../messaging/wire/schemas/rollout-policy.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { stagesMax } from '../../../../messaging/wire/schemas/stages.js';

/** The cluster's policy, or the one that the default stages imply. */
export type PlannedPolicy = CurrentPolicy & { readonly isImplied?: true };

/** A change of the whole model. */
export interface FleetChange extends AllowedChange {
  readonly routers: readonly RouterView[];
  readonly sizes: readonly StageSize[];
  /** A tag. Routers that share a value of it are never all in one stage. */
  readonly spread?: string | undefined;
  /** The policy that the rollout has to satisfy. */
  readonly policy?: PlannedPolicy | null;
  /** The routers in the current stages of other rollouts. */
  readonly tested?: ReadonlySet<string>;
  /** The current time; undefined if the change ignores windows. */
  readonly at?: number | undefined;
}

export function fleetOf(routers: readonly RouterView[]): Required<Omit<Fleet, 'model'>> & ReportingFleet {
  const views = new Map(routers.map((view) => [view.id, view]));
  const inService = new Set(idsOf(routers.filter(isInService)));
  return {
    isOnline: (id) => views.get(id)?.online === true,
    isInService: (id) => inService.has(id),
    appliedOf: (id) => reportOf(views.get(id)),
    isCurrent(id, type) {
      const view = views.get(id);
      return (
        view !== undefined && applyStateOf(view) === 'applied' && !view.notCurrent?.some((each) => each.type === type)
      );
    },
  };
}

type Stages = readonly (readonly string[])[];

/**
 * @param candidates the routers that can get a change early, best first
 * @throws QuorateError `check-failed`
 */
export function splitStages(
  given: string[][],
  candidates: readonly string[],
  input: FleetChange,
  ruleTrials: readonly Trial[],
): string[][] {
  const { after, routers, sizes, spread, policy } = input;
  const trialsOf = Map.groupBy(ruleTrials, ({ router }) => router);
  const reached = new Map(
    reachedBy(input, fleetOf(routers)).map((each) => [
      each.id,
      { ...each, others: [...(each.others ?? []), ...(trialsOf.get(each.id) ?? []).map(({ subject }) => subject)] },
    ]),
  );
  const reachedIn = (stages: Stages) => stages.map((stage) => stage.flatMap((id) => reached.get(id) ?? []));
  const rank = new Map(candidates.map((id, at) => [id, at]));
  const best = (ids: readonly string[], count: number): readonly string[] =>
    ids
      .filter((id) => rank.has(id))
      .sort((one, other) => (rank.get(one) ?? 0) - (rank.get(other) ?? 0))
      .slice(0, count);
  const halfOfEach = (groups: Groups): Stages =>
    groups.map((stage) => stage.flatMap(([, ids]) => best(ids, Math.floor(ids.length / 2))));
  let stages = given;
  if (policy) {
    const { limit } = policy.allowance;
    const first = stages[0]?.filter((id) => reached.has(id)) ?? [];
    // The policy's percentage counts only online routers. A first stage that the operator made too large is refused.
    const isOfPolicy = sizes[0]?.text === parseStages(policy.stages)?.[0]?.text;
    if (isOfPolicy && first.length > limit) stages = split(stages, [best(first, limit)]);
  }
  const size = policy?.allowance.limit ?? given[0]?.length ?? 1;
  while (stages.length <= stagesMax) {
    const untried = untriedIn(reachedIn(stages), size).filter(({ isSite }) => policy || isSite);
    const unreachable = untried.find((each) => !each.routers.some(({ isOnline }) => isOnline));
    if (policy && unreachable !== undefined) throw unreachableError(unreachable, policy);
    const finer = split(
      stages,
      stages.map((stage, at) => {
        const canaries = new Set(untried.flatMap((each) => (at > 0 && each.at === at ? best(testersOf(each), 1) : [])));
        // Together, the canaries of several configs may exceed the limit of a change that those configs share.
        return best([...canaries], canaries.size < stage.length ? Infinity : 1);
      }),
    );
    if (finer.length === stages.length) break;
    stages = finer;
  }
  if (spread !== undefined) {
    if (spread !== policy?.spread && !after.some(({ kind, tags }) => kind === 'router' && Object.hasOwn(tags, spread)))
      throw refusal(`no router has the tag ${spread}`, 'See the tags with `quorate model list router`.');
    stages = split(stages, halfOfEach(unspreadGroups(reachedIn(stages), spread)));
    const [group] = unspreadGroups(reachedIn(stages), spread).flat();
    if (group !== undefined)
      throw refusal(
        `none of the routers with ${spread}=${group[0]} can get the change before the others`,
        'Change them one at a time.',
      );
  }
  if (stages.length > stagesMax)
    throw refusal(`the change needs more than ${stagesMax} stages`, 'Apply it in several commands.');
  return stages;
}

function testersOf({ routers }: Untried): readonly string[] {
  const handlers = routers.filter(({ isHandled }) => isHandled);
  return idsOf(handlers.length > 0 ? handlers : routers);
}

function unreachableError({ subject, routers }: Untried, { isImplied }: PlannedPolicy): QuorateError {
  const flags = isImplied ? '--stages none' : '--stages LIST --i-understand CLUSTER';
  return refusal(
    `no router can try ${subject}: ${namesText(idsOf(routers), routers.length)} are offline, and would get it together when they return`,
    `Wait until one of them is online, or leave that part out. To write it untried, add \`${flags}\`.`,
  );
}

function split(stages: Stages, early: Stages): string[][] {
  return stages.flatMap((stage, at) => {
    const first = new Set(early[at]);
    return [[...first], stage.filter((id) => !first.has(id))].filter((part) => part.length > 0);
  });
}

function refusal(message: string, remedy: string): QuorateError {
  return new QuorateError('check-failed', message, { remedy: `Nothing was changed. ${remedy}` });
}
