/** Reads from the plan and the model which routers a rollout concerns at present, and what each of them gets. */

import { retiredTag, revokedTag } from '../../../../messaging/rules/registers/revocation.js';
import { allowsUnchecked } from '../../../../messaging/rules/rollout/unchecked.js';
import { afterWrites } from '../../../../messaging/rules/rollout-policy/pending-writes.js';
import { subjectsAmong } from '../../../../messaging/rules/rollout-policy/untried.js';
import { nthRequestId } from '../../../../messaging/wire/identifiers.js';
import { configIdsOf, nextOfConfig, rulesType, typeOfConfig } from '../../../../messaging/wire/kinds/config.js';
import { type Windows, windowsOf } from '../../../../messaging/wire/kinds/window.js';
import { patchFor } from '../../../../messaging/wire/model/changed-configs.js';
import { entityKey } from '../../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import type { RolloutPlan, StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import { contentBefore, type ModelStore } from '../../../model/index.js';
import { wholeChange } from './stage-state.js';

export interface Stage {
  readonly rollout: StagedRollout;
  readonly plan: RolloutPlan;
  readonly model: Pick<ModelStore, 'get' | 'outcomeOf' | 'referrers'>;
}

export interface Participant {
  readonly id: string;
  readonly stage: number;
  /** True if the router is not in the plan, and has come to use a changed config since. */
  readonly isNew: boolean;
  /** The configs of which it gets new data. `isStaged`: through `spec.next`. `isInherited`: from a replaced rollout. */
  readonly configs: readonly {
    readonly config: string;
    readonly type: string;
    readonly isStaged: boolean;
    readonly isInherited?: boolean;
    readonly allowsUnchecked?: boolean;
    readonly subjects: string[];
  }[];
  readonly subjects: readonly string[];
  readonly windows?: Windows | undefined;
  /** The indexes of the planned writes that concern this router alone. */
  readonly writes: readonly number[];
  /** The types of its configs before the rollout, and now. */
  readonly types: () => Readonly<Record<'before' | 'after', readonly string[]>>;
}

export interface Participants {
  readonly routers: readonly Participant[];
  /** The routers of the current stage that an operator has revoked, retired or reassigned. */
  readonly withdrawn: readonly string[];
}

export const isInherited = ({ inherited }: StagedRollout, entity: Pick<Entity, 'kind' | 'id'>): boolean =>
  inherited?.writes[entityKey(entity)] !== undefined;

export const getsRules = ({ configs }: Participant): boolean => configs.some(({ type }) => type === rulesType);

/** Leaves out withdrawn routers, and those that the rollout disables, which go offline without being lost. */
export function participantsOf(given: Stage, isInService: (router: string) => boolean): Participants {
  const stage = { ...given, model: readingOnce(given.model) };
  const { rollout, plan } = stage;
  const changeOf = changesIn(stage);
  const isWithdrawn = withdrawalIn(stage);
  const all = [
    ...plan.stages.flatMap((ids, at) => ids.map((id) => ({ id, stage: at + 1, isNew: false }))),
    ...newcomersIn(stage).map((id) => ({ id, stage: plan.stages.length, isNew: true })),
  ].filter((each) => each.stage <= rollout.stage || isInService(each.id));
  const { kept = [], withdrawn = [] } = Object.groupBy(all, (each) => (isWithdrawn(each) ? 'withdrawn' : 'kept'));
  const changes = kept.map((each) => ({ ...each, ...changeOf(each.id) })).filter(({ isDisabled }) => !isDisabled);
  const namesOf = subjectsAmong(changes);
  const hasData = changes.some(({ configs }) => configs.length > 0);
  const routers = changes.map((change) => {
    const configs = change.configs.map((each) => {
      const { isSite, config, sort } = namesOf(each);
      return { ...each, subjects: [wholeChange, sort, ...(isSite ? [] : [config])] };
    });
    return { ...change, configs, subjects: hasData ? configs.flatMap(({ subjects }) => subjects) : [wholeChange] };
  });
  return { routers, withdrawn: withdrawn.flatMap((each) => (each.stage === rollout.stage ? each.id : [])) };
}

/** The routers outside the plan that refer to a changed config. They get its new data with the last stage. */
export function newcomersIn({ rollout, plan, model }: Stage): readonly string[] {
  if (rollout.stage < plan.stages.length) return [];
  const planned = new Set(plan.stages.flat());
  const users = plan.writes
    .filter(({ kind, patch }) => kind === 'config' && patch.spec?.['data'] !== undefined)
    .flatMap(({ id }) => model.referrers('config', id, Number.MAX_SAFE_INTEGER));
  return [...new Set(users.flatMap(({ kind, id }) => (kind === 'router' && !planned.has(id) ? id : [])))];
}

/** Moves the routers that have joined a stage, and their writes, into that stage. */
export function withCanaries(plan: RolloutPlan, early: StagedRollout['early'] = []): RolloutPlan {
  return early.reduce((moved, { stage, ...joined }) => {
    const routers = new Set(joined.routers);
    const writes = new Set(joined.writes);
    return {
      stages: moved.stages.map((ids, at) => [
        ...ids.filter((id) => !routers.has(id)),
        ...(at + 1 === stage ? routers : []),
      ]),
      writes: moved.writes.map((write, at) => (writes.has(at) && write.stage > stage ? { ...write, stage } : write)),
    };
  }, plan);
}

/** The rollout's field `early` once these routers have joined its current stage. */
export function earlyWith({ stage, early = [] }: StagedRollout, added: readonly Participant[]): StagedRollout['early'] {
  const before = early.find((joined) => joined.stage === stage);
  const routers = [...(before?.routers ?? []), ...added.map(({ id }) => id)];
  const writes = [...(before?.writes ?? []), ...added.flatMap((each) => each.writes)];
  return [...early.filter((joined) => joined !== before), { stage, routers, writes, latest: added.length }];
}

/** Reads entities as they were before the rollout, and before the writes that it has inherited. They come from the history, so a new leader finds the same. */
export function originalsIn({ rollout, plan, model }: Stage): (kind: string, id: string) => Entity | undefined {
  const planned = writesByEntity(plan);
  return (kind, id) => {
    const own = planned(kind, id).map(({ at }) => nthRequestId(rollout.id, at + 1));
    const inherited = rollout.inherited?.writes[entityKey({ kind, id })] ?? [];
    const outcomes = [inherited, own].flat().map((requestId) => model.outcomeOf(requestId));
    const done = outcomes.find((each) => each !== undefined && each.type !== 'refused');
    if (done === undefined) return model.get(kind, id);
    const content = contentBefore(done);
    return content ? { ...done.entity, ...content } : undefined;
  };
}

function writesByEntity({ writes }: RolloutPlan) {
  const planned = Map.groupBy(
    writes.map((write, at) => ({ ...write, at })),
    entityKey,
  );
  return (kind: string, id: string) => planned.get(entityKey({ kind, id })) ?? [];
}

function changesIn(stage: Stage) {
  const { rollout, plan, model } = stage;
  const writesOf = writesByEntity(plan);
  const originalOf = originalsIn(stage);
  const stagedFor = stagedRoutersIn(stage);
  const typesOf = (ids: readonly string[], read = model.get) =>
    ids.flatMap((id) => read('config', id) ?? []).map(typeOfConfig);
  // The tags of a shared config are written with the last stage, but take effect from the first stage.
  const unchecked = new Map<string, boolean>();
  const isUncheckedAllowed = (id: string): boolean =>
    unchecked.getOrInsertComputed(id, () => {
      const held = [model.get('config', id) ?? []].flat();
      return afterWrites(held, writesOf('config', id)).some(({ tags }) => allowsUnchecked(tags));
    });
  return (router: string) => {
    const own = writesOf('router', router).filter(({ type }) => type !== 'deleted');
    const assignment = own.findLast(({ patch }) => patch.spec?.['configs'] !== undefined);
    const original = originalOf('router', router);
    const had = configIdsOf(original ?? { spec: {} });
    const held = assignment ? configIdsOf({ spec: patchFor(original, assignment).spec ?? {} }) : had;
    const isOwn = (id: string): boolean =>
      model.referrers('config', id, 2).every((user) => user.kind === 'router' && user.id === router);
    const edits = held
      .flatMap((id) => writesOf('config', id))
      .filter(
        ({ id, shared, stage, patch }) =>
          patch.spec?.['data'] !== undefined && (shared || stage <= rollout.stage || isOwn(id)),
      );
    const changed = held.filter((id) => !had.includes(id) || edits.some((edit) => edit.id === id));
    return {
      windows: rollout.now ? undefined : windowsOf(model.get('router', router)),
      isDisabled: own.some(({ patch }) => patch.spec?.['disabled'] === true),
      configs: changed.flatMap((id) =>
        typesOf([id]).map((type) => ({
          config: id,
          type,
          isStaged: stagedFor.get(id)?.has(router) === true,
          ...((isInherited(rollout, { kind: 'config', id }) ||
            isInherited(rollout, { kind: 'router', id: router })) && { isInherited: true }),
          allowsUnchecked: isUncheckedAllowed(id),
        })),
      ),
      writes: [...own, ...edits.filter(({ shared }) => !shared)].map(({ at }) => at),
      types: () => ({
        before: typesOf(had, originalOf),
        after: typesOf(configIdsOf(model.get('router', router) ?? { spec: {} })),
      }),
    };
  };
}

/** For each config of the plan that has staged data, the routers that were given it. */
export function stagedRoutersIn({ plan, model }: Omit<Stage, 'rollout'>): ReadonlyMap<string, ReadonlySet<string>> {
  return new Map(
    plan.writes.flatMap(({ kind, id }) => {
      const next = kind === 'config' ? nextOfConfig(model.get('config', id) ?? { spec: {} }) : undefined;
      return next === undefined ? [] : [[id, new Set(next.routers)] as const];
    }),
  );
}

/** A router that an operator has revoked, retired or given other configs neither fails a stage nor confirms it. */
function withdrawalIn(stage: Stage): (router: Pick<Participant, 'id' | 'stage'>) => boolean {
  const { rollout, plan, model } = stage;
  const writesOf = writesByEntity(plan);
  const stagedFor = stagedRoutersIn(stage);
  const holders = new Set([...stagedFor.values()].flatMap((routers) => [...routers]));
  return ({ id, stage: own }) => {
    const router = model.get('router', id);
    const writes = writesOf('router', id);
    if (router === undefined)
      return !writes.some(({ type, stage, at }) =>
        type === 'created'
          ? stage > rollout.written
          : model.outcomeOf(nthRequestId(rollout.id, at + 1))?.type === 'deleted',
      );
    if (revokedTag in router.tags || retiredTag in router.tags) return true;
    const isEarly = own <= Math.min(rollout.stage, plan.stages.length - 1);
    const mayHaveLeft = isEarly && writes.length === 0 && (holders.has(id) || router.updatedAt > rollout.startedAt);
    const gets = (config: string): boolean =>
      writesOf('config', config).length > 0 && stagedFor.get(config)?.has(id) !== false;
    return mayHaveLeft && !configIdsOf(router).some(gets);
  };
}

/** Each router is read several times, and thousands of them may share a config. */
function readingOnce(model: Stage['model']): Stage['model'] {
  const read = new Map<string, Entity | undefined>();
  return {
    get(kind, id) {
      const key = entityKey({ kind, id });
      if (!read.has(key)) read.set(key, model.get(kind, id));
      return read.get(key);
    },
    outcomeOf: (requestId) => model.outcomeOf(requestId),
    referrers: (kind, id, limit) => model.referrers(kind, id, limit),
  };
}
