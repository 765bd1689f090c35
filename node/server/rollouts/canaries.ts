/**
 * Decides whether the first stage has tested the change, and which routers try it next if not. A router tests nothing if
 * its agent has rendered the same files as before, or if it was revoked or retired.
 */
import { nthRequestId } from '../../../messaging/identifiers.js';
import { configIdsOf, typeOfConfig } from '../../../messaging/kinds/config.js';
import { entityKey } from '../../../messaging/model/entity-key.js';
import type { RolloutPlan, StagedRollout } from '../../../messaging/schemas/stages.js';
import { contentBefore } from '../../model/index.js';
import type { Progress, RouterReports } from '../routers/index.js';
import { type Stage, withdrawnAmong } from './stage-reports.js';
import type { EvidenceType } from './stage-watch.js';

export type Canaries = NonNullable<StagedRollout['early']>;
type FirstStage = Omit<Stage, 'watch'>;

export type Evidence =
  | { readonly type: Exclude<EvidenceType, 'untested'> }
  | { readonly type: 'untested'; readonly next: Canaries };

/** Moves the routers that have joined the first stage, and their writes, into that stage. */
export function withCanaries(plan: RolloutPlan, early: Canaries | undefined): RolloutPlan {
  if (early === undefined) return plan;
  const [routers, writes] = [new Set(early.routers), new Set(early.writes)];
  return {
    stages: plan.stages.map((ids, at) => (at === 0 ? [...ids, ...routers] : ids.filter((id) => !routers.has(id)))),
    writes: plan.writes.map((write, at) => (writes.has(at) ? { ...write, stage: 1 } : write)),
  };
}

/** @param judged the routers of the first stage that are neither excused nor withdrawn */
export function evidenceOf(
  stage: FirstStage,
  judged: readonly Progress[],
  reports: Pick<RouterReports, 'progress' | 'presence'>,
): Evidence {
  const { rollout, plan } = stage;
  const [first = [], ...later] = plan.stages;
  const changeOf = changesIn(stage);
  const witnesses = judged.filter(({ presence }) => presence === 'online');
  const tests = ({ id, applied }: Progress): boolean => {
    if (applied?.unchanged === undefined) return true;
    const { types } = changeOf(id);
    return types.length === 0 || types.some((type) => !applied.unchanged?.includes(type));
  };
  if (witnesses.some(tests)) return { type: 'tested' };
  const withdrawn = new Set(withdrawnAmong(plan.stages.flat(), stage));
  // The rollout itself has disabled the routers of this stage.
  if (witnesses.length === 0 && !first.some((id) => withdrawn.has(id))) return { type: 'exhausted' };
  const rest = later.flatMap((ids, at) =>
    ids.filter((id) => !withdrawn.has(id)).map((id) => ({ id, at, ...changeOf(id) })),
  );
  const withData = rest.filter(({ types }) => types.length > 0);
  const wanted = withData.length > 0 || witnesses.length > 0 ? withData : rest;
  const online = new Map(
    [...reports.progress()].flatMap((each) => (each.presence === 'online' ? [[each.id, each.applied]] : [])),
  );
  const able = wanted.filter(
    ({ id, types }) => online.get(id) && types.every((type) => online.get(id)?.configTypes?.includes(type)),
  );
  // Routers of different stages may be each other's redundancy, so they do not go together.
  const next = able
    .filter(({ at }) => at === able[0]?.at)
    .slice(0, first.length - (rollout.early?.routers.length ?? 0));
  if (next.length > 0)
    return {
      type: 'untested',
      next: { routers: next.map(({ id }) => id), writes: next.flatMap(({ writes }) => writes) },
    };
  const isAwaited = ({ id }: { readonly id: string }): boolean =>
    witnesses.length === 0 || (!online.has(id) && reports.presence.mayBeOnline(id));
  return { type: wanted.some(isAwaited) ? 'missing' : 'exhausted' };
}

/** For a router: the config types of which it gets new data in the first stage, and the writes that concern it alone. */
function changesIn({ rollout, plan, model }: FirstStage) {
  const planned = Map.groupBy(
    plan.writes.map((write, at) => ({ ...write, at })).filter(({ type }) => type !== 'deleted'),
    entityKey,
  );
  const writesOf = (kind: string, id: string) => planned.get(entityKey({ kind, id })) ?? [];
  return (router: string): { readonly types: readonly string[]; readonly writes: readonly number[] } => {
    const own = writesOf('router', router);
    if (own.some(({ patch }) => patch.spec?.['disabled'] === true))
      return { types: [], writes: own.map(({ at }) => at) };
    const assignment = own.findLast(({ patch }) => patch.spec?.['configs'] !== undefined);
    const done = assignment && model.outcomeOf(nthRequestId(rollout.id, assignment.at + 1));
    const before = done && done.type !== 'refused' ? contentBefore(done) : model.get('router', router);
    const had = configIdsOf(before ?? { spec: {} });
    const held = assignment ? configIdsOf({ spec: assignment.patch.spec ?? {} }) : had;
    const isOwn = (id: string): boolean =>
      model.referrers('config', id, 2).every((user) => user.kind === 'router' && user.id === router);
    const edits = held
      .flatMap((id) => writesOf('config', id))
      .filter(
        ({ id, shared, stage, patch }) => patch.spec?.['data'] !== undefined && (shared || stage === 1 || isOwn(id)),
      );
    const changed = held.filter((id) => !had.includes(id) || edits.some((edit) => edit.id === id));
    return {
      types: changed.flatMap((id) => model.get('config', id) ?? []).map(typeOfConfig),
      writes: [...own, ...edits.filter(({ shared }) => !shared)].map(({ at }) => at),
    };
  };
}
