/**
 * Decides whether a rollout is at least as careful as the policy. It judges what the writes of each stage do, so it
 * does not depend on the client that made the plan. Pure.
 */

import { shellOption } from '../../util/shell-word.js';
import { exactDuration, plural } from '../../util/words.js';
import { QuorateError } from '../../wire/errors.js';
import { configIdsOf } from '../../wire/kinds/config.js';
import { entityKey } from '../../wire/model/entity-key.js';
import type { Entity } from '../../wire/schemas/model.js';
import type { Admission, CurrentPolicy } from '../../wire/schemas/rollout-policy.js';
import type { RolloutPlan } from '../../wire/schemas/stages.js';
import { ownValue } from '../model/patch.js';
import type { AppliedReport } from '../rollout/programs.js';
import { handlesType, ignoresSuccessor, namesText, needsUndoFirst } from '../rollout/reports.js';
import { countOf, parseStages, type StageSize } from '../rollout/stage-sizes.js';
import type { AllowedChange } from '../rollout/targets.js';
import { isAllowedRemoval, type Models, targetsOf } from '../rollout/targets.js';
import { limitedRouters, routersById } from './allowance.js';
import { afterWrites } from './pending-writes.js';
import { toleratedAmong } from './settings.js';
import { type Recipient, untriedIn } from './untried.js';

export interface ProposedRollout {
  readonly plan: RolloutPlan;
  readonly bakeMs: number;
  readonly tolerate?: string;
  readonly allowRemoval?: readonly string[] | undefined;
  /** The stage in which the leader finds a canary for all data that is still untried. */
  readonly openStage?: number | undefined;
  /** Present for an undo. */
  readonly undoes?: string | undefined;
  /** The routers with staged or untried data of a rollout that this one replaces. They may all be in the first stage. */
  readonly holders?: readonly string[] | undefined;
}

export interface Fleet {
  /** All routers, and at least the configs that the rollout changes, or gives to a router or takes from it. */
  readonly model: readonly Entity[];
  readonly isOnline: (router: string) => boolean;
  readonly isInService: (router: string) => boolean;
  /** The router's last report, which names the config types that it handles. */
  readonly appliedOf?: (router: string) => AppliedReport | undefined;
}

export const isWellIn =
  (fleet: Omit<Fleet, 'model'>) =>
  (router: string): boolean =>
    fleet.isOnline(router) && fleet.appliedOf?.(router)?.health?.healthy !== false;

/** A router that a stage changes. */
export interface Reached extends Recipient {
  readonly router: Entity;
  readonly stops: boolean;
}

/**
 * Returns the part of the allowance that the rollout needs. `allowanceRefusal` decides whether that part is free.
 * @throws QuorateError `policy-violation`
 */
export function admitRollout(policy: CurrentPolicy, rollout: ProposedRollout, whole: Fleet): Admission {
  const { limit } = policy.allowance;
  const models = [whole.model, ...rollout.plan.stages.map((_, at) => modelInStage(whole.model, rollout.plan, at + 1))];
  const steps = models.slice(1).map((after, at) => ({ before: models[at] ?? [], after }));
  const fleet = rollout.undoes !== undefined && steps[0] ? withoutUrgentRouters(whole, steps[0]) : whole;
  const limited = new Set(steps.flatMap(limitedRouters).filter(fleet.isInService));
  const stages = steps.map((step) => reachedBy({ ...step, allowRemoval: rollout.allowRemoval }, fleet));
  const hidden = repeatedWriteFault(rollout.plan) ?? selfStaged(rollout.plan) ?? transient(rollout.plan, stages, fleet);
  if (limited.size === 0 && hidden === undefined) return { limit, canaries: [], stopped: [] };
  const holders = new Set(rollout.holders);
  const held = onlineOf(stages[0] ?? []).filter(({ id }) => holders.has(id)).length;
  const lax = hidden ?? laxSetting(policy, rollout);
  const fault =
    lax ??
    unwatched(rollout.plan, stages) ??
    oversized(policy, rollout.plan, stages.map(onlineOf), { ...fleet, model: models.flat() }, held) ??
    untried(stages, Math.max(limit, held), rollout.openStage) ??
    together(stages, policy.spread, holders);
  if (fault !== undefined) {
    const flags = `${shellOption('stages', policy.stages)} ${shellOption('bake', exactDuration(policy.bakeMs))}`;
    throw new QuorateError('policy-violation', `the rollout is laxer than the rollout policy: ${fault}`, {
      remedy: `Nothing was changed. Use the policy's settings (\`${flags}\`), or divide the change. In an emergency, add \`--i-understand CLUSTER\`.`,
      ...(lax === undefined && { details: { fault: 'stages' } }),
    });
  }
  const reached = new Set(idsOf(stages.flat()));
  const stopping = new Set(idsOf(stages.flat().filter(({ stops }) => stops)));
  // A first stage of holders is a test too, even if they keep the data that they have.
  const first = stages.find(
    (stage, at) =>
      stage.length > 0 || at + 1 === rollout.openStage || rollout.plan.stages[at]?.some((id) => holders.has(id)),
  );
  const canaries = idsOf(first ?? []).filter((id) => limited.has(id) && !holders.has(id));
  return { limit, canaries, stopped: [...limited].filter((id) => stopping.has(id) || !reached.has(id)) };
}

/** The routers that get an undo with its first stage, beside the canary, because they have nothing to lose. */
export function urgentRouters(undo: Models, { isOnline, appliedOf }: Omit<Fleet, 'model'>): ReadonlySet<string> {
  const targets = targetsOf(undo);
  const isUrgent = (id: string): boolean =>
    isOnline(id) && !targets.stops(id) && needsUndoFirst(appliedOf?.(id), targets.changedTypesOf(id));
  return new Set(targets.routers.filter(isUrgent));
}

/** Those routers count against no limit, and do not count as canaries. */
function withoutUrgentRouters(fleet: Fleet, firstStage: Models): Fleet {
  const urgent = urgentRouters(firstStage, fleet);
  return {
    ...fleet,
    isOnline: (id) => fleet.isOnline(id) && !urgent.has(id),
    isInService: (id) => fleet.isInService(id) && !urgent.has(id),
  };
}

/** The online routers that a change reaches, and the offline ones that count against the allowance. */
export function reachedBy(
  change: AllowedChange,
  { isOnline, isInService, appliedOf = () => undefined }: Omit<Fleet, 'model'>,
): readonly Reached[] {
  const routers = routersById([...change.before, ...change.after]);
  const targets = targetsOf(change);
  const limited = new Set(limitedRouters(change).filter(isInService));
  const ignores = ignoresSuccessor(appliedOf, true);
  return targets.routers.flatMap((id) => {
    const router = routers.get(id);
    if (router === undefined || !(isOnline(id) || limited.has(id))) return [];
    const configs = targets.newDataOf(id).map((row) => ({ ...row, isHandled: handlesType(appliedOf(id), row.type) }));
    const stops = targets.stops(id, ignores, change.allowRemoval);
    const removals = targets.of(id).filter((row) => isAllowedRemoval(row, change.allowRemoval));
    const others = removals.map(({ type }) => `the removal of the configs of the type ${type}`);
    return { id, router, isOnline: isOnline(id), stops, configs, others };
  });
}

export const idsOf = (routers: readonly { readonly id: string }[]): string[] => routers.map(({ id }) => id);

function modelInStage(model: readonly Entity[], { stages, writes }: RolloutPlan, stage: number): readonly Entity[] {
  const routers = stages.slice(0, stage).flat();
  const staged = writes
    .filter((write) => write.stage > stage && write.shared === true && write.patch.spec?.['data'] !== undefined)
    .map((write) => ({ ...write, patch: { spec: { next: { data: write.patch.spec?.['data'], routers } } } }));
  const due = writes.filter((write) => write.stage <= stage).sort((one, other) => one.stage - other.stage);
  return afterWrites(model, [...due, ...staged]);
}

type Stages = readonly (readonly Reached[])[];

/** Offline routers cannot fill a stage, so they would block the rules about its size and its spread. */
const onlineOf = (stage: readonly Reached[]) => stage.filter(({ isOnline }) => isOnline);

/**
 * Describes a config or a router that the plan changes more than once. The other rules compare the ends of stages, and the leader
 * keeps its evidence by config, so each config and router may have only one new state. Further writes of names, tags and windows
 * are allowed: they are harmless, and swapping two names needs them.
 */
function repeatedWriteFault({ writes }: RolloutPlan): string | undefined {
  const effective = writes.filter(
    ({ kind, type, patch }) =>
      (kind === 'config' || kind === 'router') &&
      (type !== 'updated' || Object.keys(patch.spec ?? {}).some((field) => field !== 'window')),
  );
  const [, again] = [...Map.groupBy(effective, entityKey).values()].find((own) => own.length > 1) ?? [];
  return again && `it changes the ${again.kind} ${again.id} more than once`;
}

/** The model drops `spec.next` from a planned write, so the prediction of its effects would be wrong. */
function selfStaged({ writes }: RolloutPlan): string | undefined {
  const write = writes.find(({ kind, patch }) => kind === 'config' && patch.spec?.['next'] != null);
  return write && `it sets spec.next of the config ${write.id}, which only the leader may do`;
}

/** Within one stage, a router may leave a config just after its data changes, or join it just before. */
function transient({ writes }: RolloutPlan, stages: Stages, { model, isOnline }: Fleet): string | undefined {
  const routers = routersById(model);
  const canaries = new Set(idsOf(stages[0] ?? []));
  const tried = new Set(
    stages
      .slice(0, -1)
      .flat()
      .flatMap(({ configs }) => configs.map(({ config }) => config)),
  );
  const updates = (kind: string, field: string) =>
    writes.flatMap((write, at) =>
      write.kind === kind && write.type === 'updated' && write.patch.spec?.[field] !== undefined
        ? { ...write, at }
        : [],
    );
  const edits = new Map(updates('config', 'data').map((edit) => [edit.id, edit]));
  for (const { id, stage, patch, at } of updates('router', 'configs')) {
    if (!isOnline(id) || canaries.has(id)) continue;
    const had = configIdsOf(routers.get(id) ?? { spec: {} });
    const held = configIdsOf({ spec: patch.spec ?? {} });
    const config = [...had, ...held].find((config) => {
      const edit = edits.get(config);
      if (edit?.stage !== stage) return false;
      return edit.at > at ? !had.includes(config) : !held.includes(config) && !(edit.shared && tried.has(config));
    });
    if (config !== undefined)
      return `during stage ${stage}, the router ${id} would briefly run untried data of the config ${config}`;
  }
  return undefined;
}

function laxSetting(policy: CurrentPolicy, { plan, bakeMs, tolerate }: ProposedRollout): string | undefined {
  if (bakeMs < policy.bakeMs) return `its bake time is shorter than ${exactDuration(policy.bakeMs)}`;
  const totals = plan.stages.map((_, at) => plan.stages.slice(0, at + 1).flat().length);
  if (totals.every((total) => toleratedAmong(total, tolerate) <= toleratedAmong(total, policy.tolerate)))
    return undefined;
  return `it tolerates more failed routers than ${policy.tolerate ?? 0}`;
}

function unwatched(plan: RolloutPlan, stages: Stages): string | undefined {
  for (const [at, reached] of stages.entries()) {
    const watched = new Set(plan.stages.slice(0, at + 1).flat());
    const others = idsOf(reached).filter((id) => !watched.has(id));
    if (others.length > 0)
      return `stage ${at + 1} changes routers that are not part of it (${namesText(others, others.length)})`;
  }
  return undefined;
}

/**
 * A client may take a percentage of the routers that the change concerns, or of the fleet. The larger number is the
 * limit, and a stage may be left out if it is empty by either.
 */
function oversized(
  policy: CurrentPolicy,
  plan: RolloutPlan,
  stages: Stages,
  fleet: Fleet,
  held: number,
): string | undefined {
  const sizes = parseStages(policy.stages) ?? [];
  const planned = new Set(plan.stages.flat());
  const all = [...routersById(fleet.model).values()].filter(({ id }) => fleet.isOnline(id) || planned.has(id));
  const concerned = stages.flat().map(({ router }) => router);
  const most = totalsOf(sizes, [...routersById([...all, ...concerned]).values()]);
  const least = totalsOf(sizes, concerned);
  const later = most.filter((_, at) => at > 0 && [most, least].every((totals) => totals[at] !== totals[at - 1]));
  const limits = [Math.max(policy.allowance.limit, held), ...later.filter((total) => total > held)];
  const reached = new Set<string>();
  for (const [at, stage] of stages.entries()) {
    if (stage.length === 0) continue;
    for (const id of idsOf(stage)) reached.add(id);
    const limit = limits.shift() ?? Infinity;
    if (reached.size > limit)
      return `by stage ${at + 1} it reaches ${plural(reached.size, 'online router')} instead of at most ${limit}`;
  }
  return undefined;
}

/** The number of routers in each stage and those before it. */
function totalsOf(sizes: readonly StageSize[], routers: readonly Entity[]): readonly number[] {
  let total = 0;
  return sizes.map((size) => {
    total = size.type === 'selector' ? total + countOf(size, routers) : Math.max(total, countOf(size, routers));
    return total;
  });
}

/** The routers of each stage that break a rule together, with the value of their tag. */
export type Groups = readonly (readonly (readonly [name: string, routers: readonly string[]])[])[];

/** Finds the values of a tag whose routers are all in one stage. */
export function unspreadGroups(stages: Stages, tag: string): Groups {
  const byValue = (reached: readonly Reached[]) =>
    Map.groupBy(onlineOf(reached), ({ router }) => ownValue(router.tags, tag));
  const all = byValue(stages.flat());
  return stages.map((stage) =>
    [...byValue(stage)].flatMap(([value, group]) =>
      value != null && group.length > 1 && group.length === all.get(value)?.length
        ? [[value, idsOf(group)] as const]
        : [],
    ),
  );
}

function untried(stages: Stages, limit: number, openStage: number | undefined): string | undefined {
  const [found] = untriedIn(stages, limit, openStage);
  const noun = found?.routers.every(({ isOnline }) => isOnline) ? 'online routers' : 'routers';
  return found && `${found.subject} reaches ${found.routers.length} ${noun} before any stage has tried it`;
}

function together(stages: Stages, tag: string | undefined, holders: ReadonlySet<string>): string | undefined {
  const groups = tag === undefined ? [] : unspreadGroups(stages, tag).flat();
  const group = groups.find(([, routers]) => !routers.every((id) => holders.has(id)));
  return group && `the routers with ${tag}=${group[0]} are all in one stage`;
}

/**
 * Checks whether a stage, together with the stages that other rollouts are testing, would cover all routers that have the same
 * value of the policy's tag. If so, returns one of those routers that is only in another rollout's stage.
 * @param routers the online routers
 */
export function spreadConflict(
  stage: ReadonlySet<string>,
  tested: Pick<ReadonlySet<string>, 'has'>,
  routers: readonly Entity[],
  tag: string,
): string | undefined {
  for (const [value, group] of Map.groupBy(routers, ({ tags }) => ownValue(tags, tag))) {
    const others = idsOf(group).filter((id) => !stage.has(id));
    if (value != null && others.length < group.length && others.length > 0 && others.every((id) => tested.has(id)))
      return others[0];
  }
  return undefined;
}
