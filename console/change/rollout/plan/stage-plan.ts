/**
 * Divides the steps of a change into stages. Pure.
 *
 * - New data of a config that several routers refer to is *shared*: routers get it in their stage, through `spec.next`.
 * - A change of a router, or of a config that only one router refers to, is written in that router's stage.
 * - New configs and config types affect no router until an entity refers to them, so they are written first. So is
 *   a rename that frees a name for one of them.
 * - A window is written first too, so that it already applies to the data of the same change.
 * - Everything else reaches all routers at once, and is written with the last stage.
 */

import { isDeepStrictEqual } from 'node:util';
import { largePlanRemedy, planBytesMax, refuseLargePlan } from '../../../../messaging/contents/stored-plan.js';
import { type InheritedWrite, withInheritance } from '../../../../messaging/rules/rollout/inheritance.js';
import { cutOffBy } from '../../../../messaging/rules/rollout/lost-services.js';
import { handlesType, ignoresSuccessor, ignoresType, isTroubled } from '../../../../messaging/rules/rollout/reports.js';
import { inChange } from '../../../../messaging/rules/rollout/rule-health.js';
import { countOf, withoutFinalAll } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { targetsOf } from '../../../../messaging/rules/rollout/targets.js';
import {
  hasOnlyUnchecked,
  type Trial,
  trialsIn,
  uncheckedError,
  uncheckedRefusal,
} from '../../../../messaging/rules/rollout/unchecked.js';
import { urgentRouters } from '../../../../messaging/rules/rollout-policy/admission.js';
import { routersById } from '../../../../messaging/rules/rollout-policy/allowance.js';
import { exposedTo, type RepeatedChange } from '../../../../messaging/rules/rollout-policy/failed-changes.js';
import { jsonBytes } from '../../../../messaging/util/json-size.js';
import { byText } from '../../../../messaging/util/words.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { configIdsOf, typeOfConfig } from '../../../../messaging/wire/kinds/config.js';
import { findKind } from '../../../../messaging/wire/kinds/index.js';
import { entityKey, nameKey } from '../../../../messaging/wire/model/entity-key.js';
import { ModelGraph } from '../../../../messaging/wire/model/graph.js';
import type { FailedChange, PlannedWrite, RolloutPlan } from '../../../../messaging/wire/schemas/stages.js';
import type { Step } from '../../reconcile/step.js';
import { bestFirst, canariesAmong } from './canary-order.js';
import { ruleTrialsIn } from './delivered-rules.js';
import { changesWindowOnly, plannedWriteOf } from './in-the-way.js';
import type { MayWait } from './offline-canaries.js';
import { routersToAwait, withOpenStage } from './offline-canaries.js';
import { noCanaryRemedy, noStagesFlags, tooManyStoppedError } from './refusal-text.js';
import { fleetOf, splitStages } from './split-stages.js';

/** The rollout that a change replaces. */
export interface Replacement {
  readonly replaces: string;
  /** The routers that received the stalled change. The holders are those that still run its staged data. */
  readonly reached: readonly string[];
  readonly holders: readonly string[];
  /** The holders that would get untried data: neither that of the stalled rollout nor the stable data. */
  readonly untried: readonly string[];
  /** The routers that were unhealthy when they got the stalled change. */
  readonly wereUnhealthy: readonly string[];
  /** Whether the leader would return holders to the stable data. */
  readonly allowsReturn: boolean;
  readonly failures: readonly FailedChange[];
  readonly inherited: readonly InheritedWrite[];
}

export interface StageInput extends MayWait {
  readonly steps: readonly Step[];
  readonly replacement?: Replacement;
  /** Whether the holders of a replaced rollout's data keep their stages, instead of all going first. */
  readonly returnsHolders?: boolean;
  readonly repeated?: RepeatedChange | undefined;
  /** Present for an undo: the position of the change that it takes back. */
  readonly undoes?: string | undefined;
}

export interface StagePlan {
  readonly plan: RolloutPlan;
  /** The steps that reach several routers at once, with the last stage. */
  readonly unstaged: readonly Step[];
  /** Online routers that get the change last, because their programs cannot take part in stages. */
  readonly unable: readonly string[];
  /** Online routers that are already unhealthy, or reject a change. */
  readonly unhealthy: readonly string[];
  readonly repeated?: RepeatedChange | undefined;
  /** Routers in service that the change leaves without a config that they run. No health check fails for that. */
  readonly stopped: readonly string[];
  /** The offline routers of which one has to come online, because no other router can test their data. */
  readonly awaited?: readonly string[];
  /** Of the routers with a replaced rollout's data: those that return to the stable data, and those that get untried data. */
  readonly holders?: Readonly<Record<'returning' | 'untried', readonly string[]>>;
}

type Placement =
  | { readonly type: 'first' | 'last' }
  | { readonly type: 'own'; readonly router: string }
  | { readonly type: 'shared'; readonly routers: readonly string[] };

export interface Placed {
  readonly step: Step;
  readonly placement: Placement;
  readonly concerned: ReadonlySet<string>;
}

/**
 * Returns null if the steps concern no router that has ever connected, so that there is nothing to protect.
 * @throws QuorateError `check-failed` if no router can confirm the first stage, or if the steps stop more routers than
 * that stage has; `too-large`
 */
export function planStages(given: StageInput): StagePlan | null {
  const input = { ...given, sizes: withoutFinalAll(given.sizes, given.after) };
  const placed = placeSteps(input);
  const withoutStages = noStagesFlags(input.policy);
  const views = new Map(input.routers.map((view) => [view.id, view]));
  const all = [...new Set(placed.flatMap(({ concerned }) => [...concerned]))].sort(byText);
  const staged = Map.groupBy(
    placed.flatMap((each) => stagedRouters(each.placement).map((router) => ({ router, ...each }))),
    ({ router }) => router,
  );
  const fleet = fleetOf(input.routers);
  const { isInService, isOnline } = fleet;
  const reportIn = inChange(() => given);
  const appliedOf = (id: string) => reportIn(id, fleet.appliedOf(id));
  const ignores = (id: string, type: string): boolean => ignoresType(appliedOf(id), type);
  const targets = targetsOf(input);
  const cutOff = new Set(cutOffBy(input));
  const stops = (id: string): boolean =>
    cutOff.has(id) || targets.stops(id, ignoresSuccessor(appliedOf, input.policy != null), input.allowRemoval);
  // Only a policy protects an offline router from being stopped.
  const counts = input.policy ? isInService : isOnline;
  if (!all.some((id) => views.has(id) && (input.policy || isOnline(id) || !stops(id)))) return null;
  const stopped = all.filter((id) => isInService(id) && stops(id));
  if (stopped.filter(counts).length > firstStageSize(input, all.filter(counts)))
    throw tooManyStoppedError(stopped.filter(counts), input);
  const canTakePart = (id: string): boolean => {
    const applied = appliedOf(id);
    if (applied === undefined || targets.changedTypesOf(id).some((type) => ignores(id, type))) return false;
    const needed = staged.get(id)?.filter(({ placement }) => placement.type === 'shared') ?? [];
    return needed.every(({ step }) => handlesType(applied, typeOfConfig(step.entity)));
  };
  const online = all.filter((id) => views.get(id)?.online === true);
  const affected = online.filter((id) => staged.has(id));
  const known = all.filter((id) => staged.has(id) && views.has(id));
  const canaries = canariesAmong(known, input, stops);
  const witnesses = affected.length > 0 ? affected.filter((id) => canaries.has(id)) : online;
  const offline = all.filter((id) => views.has(id) && !isOnline(id));
  const hasCanary = witnesses.some(canTakePart);
  const awaited = routersToAwait(input, hasCanary);
  const isAwaited = new Set(awaited);
  if (!hasCanary && awaited.length === 0)
    throw noCanaryError(witnesses.length, affected.length, noCanaryRemedy(offline, input.policy));
  const ruleTrials = ruleTrialsIn(input, input.routers);
  const trials = [...trialsIn(input, fleet), ...ruleTrials].filter(
    ({ router, evidence }) => evidence === 'unchecked' || canTakePart(router),
  );
  const atOnce = `To give the change to all routers at once, add ${withoutStages}.`;
  const untestable = uncheckedRefusal(trials, atOnce);
  if (untestable !== null) throw untestable;
  const unhealthy = online.filter((id) => isTroubled(appliedOf(id)));
  const sharedOf = (id: string): string =>
    (staged.get(id) ?? []).flatMap(({ step, placement }) => (placement.type === 'shared' ? step.entity.id : [])).join();
  const candidates = bestFirst(hasCanary ? affected.filter(canTakePart) : [], input, {
    trials,
    ruleTrials,
    appliedOf,
    sharedOf,
  });
  // Under a policy, offline routers go last, when others have tried their data.
  const away = input.policy ? [] : all.filter((id) => staged.has(id) && !views.get(id)?.online && canTakePart(id));
  const bystanders = new Set(known.filter((id) => !canaries.has(id)));
  const sized = chooseStages(input, { all: all.filter((id) => !isAwaited.has(id)), candidates, away, bystanders });
  if (input.sizes[0]?.type === 'selector') refuseUncheckedStage(input.sizes[0].text, new Set(sized[0]), trials, atOnce);
  const chosen = withExposedFirst(sized, candidates, input);
  const ordered = hasCanary ? splitStages(chosen, candidates, input, ruleTrials) : chosen;
  const urgent = input.undoes ? urgentRouters(input, { ...fleet, appliedOf }) : new Set<string>();
  const hurried = withFirst(new Set([...(ordered[0] ?? []), ...candidates.filter((id) => urgent.has(id))]), ordered);
  const replacing = withFirst(firstOfReplacement(hurried, input), hurried);
  const early = new Set([...candidates, ...(hasCanary ? (replacing[0] ?? []) : [])]);
  const own = withOpenStage(replacing, awaited, input.sizes, (id) => early.has(id)).map((stage) => [...stage]);
  const { inherited = [], holders = [] } = input.replacement ?? {};
  const plan = withInheritance({ stages: own, writes: assignStages(placed, own) }, inherited, holders);
  const { stages } = plan;
  const remedy = `${largePlanRemedy} To give the change to all routers at once, add ${withoutStages}.`;
  refuseLargePlan(jsonBytes(plan), planBytesMax, remedy);
  const testing = new Set([...stages.slice(0, -1).flat(), ...awaited]);
  const isUnstaged = ({ placement, concerned }: Placed): boolean =>
    placement.type === 'shared'
      ? !placement.routers.some((id) => testing.has(id))
      : placement.type === 'last' && concerned.size > 0;
  return {
    plan,
    unstaged: placed.filter(isUnstaged).map(({ step }) => step),
    unable: affected.filter((id) => !canTakePart(id)),
    unhealthy,
    stopped,
    ...(awaited.length > 0 && { awaited }),
    repeated: input.repeated,
    ...(input.replacement && { holders: holdersIn(stages, input.replacement) }),
  };
}

/**
 * Refuses a first stage whose selector matches only routers without a health check. The leader would add a canary of its own
 * choice, although the operator has chosen which routers go first.
 */
function refuseUncheckedStage(
  selector: string,
  ids: ReadonlySet<string>,
  trials: readonly Trial[],
  atOnce: string,
): void {
  const own = trials.filter(({ router }) => ids.has(router));
  if (!hasOnlyUnchecked(own)) return;
  const otherWays = `Or let the first stage select a router with a check. ${atOnce}`;
  throw uncheckedError(`no router of the stage ${selector} can confirm this change`, own, otherWays);
}

/** Rule 7: the routers that go first because they have data of the replaced rollout. */
function firstOfReplacement(stages: readonly (readonly string[])[], input: StageInput): ReadonlySet<string> {
  const { holders = [], inherited = [] } = input.replacement ?? {};
  const [first = []] = stages;
  const exposed = new Set(inherited.map(({ router }) => router));
  const canaries = stages
    .flat()
    .filter((id) => exposed.has(id))
    .slice(0, first.length);
  const staying = !input.returnsHolders
    ? holders
    : canaries.length > 0
      ? first.filter((id) => holders.includes(id))
      : [];
  return new Set([...staying, ...canaries]);
}

function holdersIn(stages: RolloutPlan['stages'], { holders, untried }: Replacement) {
  const first = new Set(stages[0]);
  const later = new Set(stages.slice(1).flat());
  return { returning: holders.filter((id) => later.has(id)), untried: untried.filter((id) => first.has(id)) };
}

/**
 * The size that the operator gave the first stage. The planned first stage is no measure: it has all routers if none
 * can go early, as when they are all deleted.
 */
function firstStageSize({ sizes: [size], before }: StageInput, routers: readonly string[]): number {
  const ids = new Set(routers);
  return countOf(
    size,
    before.filter(({ kind, id }) => kind === 'router' && ids.has(id)),
    routers.length,
  );
}

export function stagedRouters(placement: Placement): readonly string[] {
  return placement.type === 'shared' ? placement.routers : placement.type === 'own' ? [placement.router] : [];
}

export function placeSteps({
  steps,
  before,
  after,
}: Pick<StageInput, 'steps' | 'before' | 'after'>): readonly Placed[] {
  const was = new ModelGraph(before);
  const will = new ModelGraph(after);
  const references = after.flatMap((router) =>
    router.kind === 'router' ? configIdsOf(router).map((id) => ({ id, router: router.id })) : [],
  );
  const holders = Map.groupBy(references, ({ id }) => id);
  const claimed = new Set(steps.flatMap(({ type, entity }) => (type === 'deleted' ? [] : nameKey(entity))));
  const onlyFreesName = ({ before, entity }: Step): boolean =>
    before !== null &&
    before.name !== entity.name &&
    claimed.has(nameKey(before)) &&
    isDeepStrictEqual(before.spec, entity.spec);
  return steps.map((step) => {
    const { type, kind, entity } = step;
    const concerned = new Set([
      ...(step.before === null ? [] : was.audienceOf(step.before)),
      ...(type === 'deleted' ? [] : will.audienceOf(entity)),
    ]);
    const place = (placement: Placement): Placed => ({ step, placement, concerned });
    if (type === 'deleted') return place({ type: 'last' });
    if (changesWindowOnly(step)) return place({ type: 'first' });
    if (kind === 'router') return place({ type: 'own', router: entity.id });
    if (type === 'created') return place({ type: kind === 'config' || kind === 'configType' ? 'first' : 'last' });
    if ((kind === 'config' || kind === 'configType') && onlyFreesName(step)) return place({ type: 'first' });
    const routers = kind === 'config' ? (holders.get(entity.id)?.map(({ router }) => router) ?? []) : [];
    const [router] = routers;
    if (router !== undefined && concerned.size === 1) return place({ type: 'own', router });
    const changesData = step.fields.some(({ field }) => field === 'spec.data');
    return place(router !== undefined && changesData ? { type: 'shared', routers } : { type: 'last' });
  });
}

interface ConcernedRouters {
  readonly all: readonly string[];
  /** The online routers that can confirm a stage, in the order in which they are chosen. */
  readonly candidates: readonly string[];
  /** The offline routers that could confirm a stage. Only a selector puts them into an early stage. */
  readonly away: readonly string[];
  /** The routers with only a minor change, such as a tag. They would test nothing, so none is in the first stage. */
  readonly bystanders: ReadonlySet<string>;
}

function chooseStages(
  { sizes, after }: StageInput,
  { all, candidates, away, bystanders }: ConcernedRouters,
): string[][] {
  const canaries = candidates.filter((id) => !bystanders.has(id));
  const entities = routersById(after);
  const taken = new Set<string>();
  const stages: string[][] = [];
  for (const size of candidates.length === 0 ? [] : sizes) {
    const others = stages.length === 0 ? [] : candidates.filter((id) => bystanders.has(id));
    const free = [...canaries, ...others].filter((id) => !taken.has(id));
    let stage: string[];
    if (size.type === 'selector') {
      const unknown = size.names?.find(
        (name) => !entities.has(name) && !entities.values().some((each) => each.name === name),
      );
      if (unknown !== undefined) throw emptySelectorError(`@${unknown}`, false);
      const matches = (id: string): boolean => [entities.get(id) ?? []].flat().some(size.selects);
      if (stages.length === 0 ? !free.some(matches) : ![...entities.keys()].some(matches))
        throw emptySelectorError(size.text, stages.length === 0);
      stage = [...free, ...(stages.length === 0 ? [] : away.filter((id) => !taken.has(id)))].filter(matches);
    } else if (size.type === 'count') stage = free.slice(0, Math.max(0, size.amount - taken.size));
    else {
      // Each group has its own percentage, so that many changed tags do not enlarge the stage of a changed config.
      const share = (group: readonly string[], total: number): string[] => {
        const open = group.filter((id) => !taken.has(id));
        return open.slice(0, Math.max(0, countOf(size, [], total) - (group.length - open.length)));
      };
      stage = [...share(canaries, all.length - bystanders.size), ...share(others, bystanders.size)];
    }
    for (const id of stage) taken.add(id);
    if (stage.length > 0) stages.push(stage);
  }
  const rest = all.filter((id) => !taken.has(id));
  return rest.length > 0 ? [...stages, rest] : stages;
}

/** A change that has failed begins on the routers that had it, whichever routers the first stage names. */
function withExposedFirst(stages: string[][], candidates: readonly string[], { repeated }: StageInput): string[][] {
  const exposed = repeated?.failedOn.length ? exposedTo(repeated) : [];
  return withFirst(new Set(candidates.filter((id) => exposed.includes(id)).slice(0, stages[0]?.length)), stages);
}

/** Moves the given routers out of their stages, into a new first stage. */
function withFirst(first: ReadonlySet<string>, stages: readonly (readonly string[])[]): string[][] {
  const planned = new Set(stages.flat());
  const later = stages.map((stage) => stage.filter((id) => !first.has(id)));
  return [[...first].filter((id) => planned.has(id)), ...later].filter(({ length }) => length > 0);
}

/** Gives each step its stage. A step never comes before an earlier step that it depends on. */
export function assignStages(placed: readonly Placed[], stages: readonly (readonly string[])[]): PlannedWrite[] {
  const stageOfRouter = new Map(stages.flatMap((routers, at) => routers.map((id) => [id, at + 1] as const)));
  /** The stage in which an entity was last written, was created, or gave up a name. */
  const [written, created, freed] = [new Map<string, number>(), new Map<string, number>(), new Map<string, number>()];
  return placed.map(({ step, placement }): PlannedWrite => {
    const { type, kind, entity, before } = step;
    const own = placement.type === 'own' ? stageOfRouter.get(placement.router) : undefined;
    const references = findKind(kind)?.references(entity.spec) ?? [];
    const stage = Math.max(
      placement.type === 'first' ? 1 : (own ?? stages.length),
      written.get(entityKey(entity)) ?? 1,
      freed.get(nameKey(entity)) ?? 1,
      ...references.map((reference) => created.get(entityKey(reference)) ?? 1),
    );
    written.set(entityKey(entity), stage);
    if (before === null) created.set(entityKey(entity), stage);
    else if (type === 'deleted' || before.name !== entity.name) freed.set(nameKey(before), stage);
    return { stage, ...plannedWriteOf(step), ...(placement.type === 'shared' && { shared: true }) };
  });
}

function noCanaryError(online: number, affected: number, remedy: string): QuorateError {
  const cause =
    online === 0
      ? `none of the routers that ${affected === 0 ? 'it concerns' : 'could test it'} is online`
      : affected === 0
        ? 'none of the routers that it concerns reports what it applies'
        : 'none of the online routers that it concerns takes its config through `onConfig` or a rule of the agent';
  return new QuorateError('check-failed', `no router can confirm the first stage of this change: ${cause}`, {
    remedy: `Nothing was changed. ${remedy}`,
  });
}

function emptySelectorError(selector: string, isFirst: boolean): QuorateError {
  const what = isFirst ? 'no online router that the change concerns and that can confirm it' : 'no router';
  return new QuorateError('check-failed', `the stage ${selector} selects ${what}`, {
    remedy: 'Nothing was changed. See `quorate routers`, which takes a selector with `-l`, or give other stages.',
  });
}
