/** Splits the stages that would break `--spread` or the rollout policy, by letting some of their routers go first. Pure. */
import { QuorateError } from '../../messaging/errors.js';
import { type Fleet, type Groups, reachedBy, unspreadGroups, untriedGroups } from '../../messaging/policy/admission.js';
import type { Entity } from '../../messaging/schemas/model.js';
import type { CurrentPolicy } from '../../messaging/schemas/rollout-policy.js';
import type { RouterView } from '../../messaging/schemas/router.js';
import { stagesMax } from '../../messaging/schemas/stages.js';
import { parseStages, type StageSize } from '../../messaging/stage-sizes.js';

export interface FleetChange {
  /** The whole model before and after the change. */
  readonly before: readonly Entity[];
  readonly after: readonly Entity[];
  readonly routers: readonly RouterView[];
  readonly sizes: readonly StageSize[];
  /** A tag. Routers that share a value of it are never all in one stage. */
  readonly spread?: string | undefined;
  /** The policy that the rollout has to satisfy. */
  readonly policy?: CurrentPolicy | null;
}

export function fleetOf(routers: readonly RouterView[]): Required<Omit<Fleet, 'model'>> {
  const online = new Map(routers.filter((view) => view.online).map(({ id, applied }) => [id, applied]));
  return { isOnline: (id) => online.has(id), appliedOf: (id) => online.get(id) };
}

type Stages = readonly (readonly string[])[];

/**
 * @param candidates the routers that can get a change early, best first
 * @throws QuorateError `check-failed`
 */
export function splitStages(given: string[][], candidates: readonly string[], input: FleetChange): string[][] {
  const { before, after, routers, sizes, spread, policy } = input;
  if (!policy && spread === undefined) return given;
  const reached = new Map(reachedBy(before, after, fleetOf(routers)).map((each) => [each.router.id, each]));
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
    const canaryOf = ([config, ids]: Groups[number][number]): readonly string[] => {
      const handlers = ids.filter((id) =>
        reached.get(id)?.configs.some((each) => each.id === config && each.isHandled),
      );
      return best(handlers.length > 0 ? handlers : ids, 1);
    };
    const canaries = untriedGroups(reachedIn(stages), limit).map((groups) => groups.flatMap(canaryOf));
    stages = split(stages, canaries.with(0, []));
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
    throw refusal(`the change needs more than ${stagesMax} stages`, 'Roll it out in parts.');
  return stages;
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
