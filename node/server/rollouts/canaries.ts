/**
 * Decides whether a stage has tested the new data of each of its configs, and which routers try it next if not. A router
 * tests nothing if its agent has rendered the same files as before, or if it was withdrawn.
 */
import { nthRequestId } from '../../../messaging/identifiers.js';
import { configIdsOf, typeOfConfig } from '../../../messaging/kinds/config.js';
import { entityKey } from '../../../messaging/model/entity-key.js';
import { handlesType } from '../../../messaging/rollout.js';
import {
  earlyRouters,
  hasStagePassed,
  type RolloutPlan,
  type StagedRollout,
} from '../../../messaging/schemas/stages.js';
import { contentBefore } from '../../model/index.js';
import type { Progress, RouterReports } from '../routers/index.js';
import { formerHolders, type Stage, withdrawnAmong } from './stage-reports.js';
import type { EvidenceType } from './stage-watch.js';

export interface Canaries {
  readonly routers: readonly string[];
  readonly writes: readonly number[];
}

export type Evidence =
  | { readonly type: Exclude<EvidenceType, 'untested'> }
  | {
      readonly type: 'untested';
      readonly next: Canaries;
      /** Whether routers of the stage have changed. They must pass their bake time before others join them. */
      readonly bakesFirst: boolean;
    };

type PlannedStage = Omit<Stage, 'watch'>;
type Reports = Pick<RouterReports, 'progress' | 'presence'>;

interface RouterChange {
  readonly id: string;
  /** The configs of which the router gets new data if it is in the current stage. */
  readonly configs: readonly { readonly id: string; readonly type: string }[];
  /** The writes that concern this router alone. */
  readonly writes: readonly number[];
}

/** Moves the routers that have joined a stage, and their writes, into that stage. */
export function withCanaries(plan: RolloutPlan, early: StagedRollout['early'] = []): RolloutPlan {
  return early.reduce((moved, { stage, ...joined }) => {
    const [routers, writes] = [new Set(joined.routers), new Set(joined.writes)];
    return {
      stages: moved.stages.map((ids, at) => [
        ...ids.filter((id) => !routers.has(id)),
        ...(at + 1 === stage ? routers : []),
      ]),
      writes: moved.writes.map((write, at) => (writes.has(at) && write.stage > stage ? { ...write, stage } : write)),
    };
  }, plan);
}

/** The rollout's field `early` once these canaries have joined its current stage. */
export function earlyWith({ stage, early = [] }: StagedRollout, { routers, writes }: Canaries): StagedRollout['early'] {
  const before = early.find((joined) => joined.stage === stage);
  return [
    ...early.filter((joined) => joined !== before),
    {
      stage,
      routers: [...(before?.routers ?? []), ...routers],
      writes: [...(before?.writes ?? []), ...writes],
      latest: routers.length,
    },
  ];
}

/** @param judged the routers of the stages so far that are neither excused nor withdrawn */
export function evidenceOf(
  stage: PlannedStage,
  judged: readonly Progress[],
  excused: readonly string[],
  reports: Reports,
): Evidence {
  const { rollout, plan } = stage;
  const isOpen = !hasStagePassed(rollout) && (rollout.stage === 1 || rollout.stage < plan.stages.length);
  if (!isOpen && excused.length === 0) return { type: 'tested' };
  const changeOf = changesIn(stage);
  const witnesses = judged.filter(({ presence }) => presence === 'online');
  const { testers, tested } = testsBy(witnesses, changeOf, needsHandlerIn(stage, reports));
  if (isOpen && rollout.stage === 1 && testers.size === 0)
    return excused.length > 0 ? { type: 'refuted' } : withoutAnyTest(stage, witnesses.length > 0, reports);

  const untestedOf = (routers: readonly string[]): readonly string[] =>
    routers.flatMap((router) => changeOf(router).configs.flatMap(({ id }) => (tested.has(id) ? [] : id)));
  const offline = new Set(rollout.offline);
  const current = isOpen ? (plan.stages[rollout.stage - 1] ?? []) : [];
  const [failed, open] = [untestedOf(excused), untestedOf(current.filter((id) => !offline.has(id)))];
  const hasGap = absentAmong(current, stage).length > 0 || (isOpen && formerHolders(stage).length > 0);
  if (failed.length === 0 && open.length === 0 && !hasGap) return { type: 'tested' };
  const later = laterChanges(stage);
  if (usersOf(failed, later).flat().length > 0) return { type: 'refuted' };
  // The model no longer says which configs a retired or reassigned router was to test.
  const orphaned = hasGap ? withoutCanary(later, plannedSize(stage, 1)).filter((id) => !tested.has(id)) : [];
  const latest = current.slice(
    -(rollout.early?.find((joined) => joined.stage === rollout.stage)?.latest ?? current.length),
  );
  const bakesFirst = latest.some((id) => testers.has(id) || excused.includes(id));
  return chooseAmong(usersOf([...open, ...orphaned], later), stage, reports, bakesFirst);
}

/** The routers that cannot test their stage: they were withdrawn, or already offline when it began. */
function absentAmong(ids: readonly string[], stage: PlannedStage): readonly string[] {
  const offline = new Set(stage.rollout.offline);
  return [...withdrawnAmong(ids, stage), ...ids.filter((id) => offline.has(id))];
}

type LaterStages = readonly (readonly RouterChange[])[];

/** Under a policy, only a handler tests a type that the routers of later stages will pass to their handlers. */
function needsHandlerIn(stage: PlannedStage, reports: Reports): (type: string) => boolean {
  if (stage.rollout.reservation === undefined) return () => false;
  const handledLater = (): readonly string[] => {
    const later = new Map(
      laterChanges(stage)
        .flat()
        .map(({ id, configs }) => [id, configs]),
    );
    return [...reports.progress()]
      .filter(({ presence }) => presence === 'online')
      .flatMap(
        ({ id, applied }) => later.get(id)?.flatMap(({ type }) => (handlesType(applied, type) ? type : [])) ?? [],
      );
  };
  let types: ReadonlySet<string> | undefined;
  return (type) => {
    types ??= new Set(handledLater());
    return types.has(type);
  };
}

/** The routers that have tested something, and the configs that they have tested. */
function testsBy(
  witnesses: readonly Progress[],
  changeOf: (router: string) => RouterChange,
  needsHandler: (type: string) => boolean,
) {
  const [testers, tested] = [new Set<string>(), new Set<string>()];
  for (const { id, applied } of witnesses) {
    const { configs } = changeOf(id);
    const changed = configs.filter(
      ({ type }) => !applied?.unchanged?.includes(type) && (handlesType(applied, type) || !needsHandler(type)),
    );
    if (configs.length === 0 || changed.length > 0) testers.add(id);
    for (const config of changed) tested.add(config.id);
  }
  return { testers, tested };
}

/** The first stage must test something, even if the change has no config data. */
function withoutAnyTest(stage: PlannedStage, hasWitness: boolean, reports: Reports): Evidence {
  // The rollout itself has disabled the routers of this stage.
  if (!hasWitness && absentAmong(stage.plan.stages[0] ?? [], stage).length === 0) return { type: 'exhausted' };
  const later = laterChanges(stage);
  const withData = later.map((changes) => changes.filter(({ configs }) => configs.length > 0));
  const wanted = withData.flat().length > 0 || hasWitness ? withData : later;
  const evidence = chooseAmong(wanted, stage, reports, false);
  return evidence.type === 'exhausted' && !hasWitness && wanted.flat().length > 0 ? { type: 'missing' } : evidence;
}

function chooseAmong(wanted: LaterStages, stage: PlannedStage, reports: Reports, bakesFirst: boolean): Evidence {
  const online = new Map(
    [...reports.progress()].flatMap((each) => (each.presence === 'online' ? [[each.id, each.applied]] : [])),
  );
  const isAble = ({ id, configs }: RouterChange) =>
    online.get(id) && configs.every(({ type }) => online.get(id)?.configTypes?.includes(type));
  // A router that is already unhealthy would fail a good change, so it is the last resort.
  const isHealthy = (change: RouterChange) => isAble(change) && online.get(change.id)?.health?.healthy !== false;
  const isChosen = wanted.flat().some(isHealthy) ? isHealthy : isAble;
  // Routers of different stages may be each other's redundancy, so they do not go together.
  const able = wanted.find((changes) => changes.some(isChosen))?.filter(isChosen) ?? [];
  const next = able.slice(
    0,
    Math.min(
      plannedSize(stage, 1),
      plannedSize(stage, stage.rollout.stage),
      stage.rollout.reservation?.limit ?? Infinity,
    ),
  );
  if (next.length > 0)
    return {
      type: 'untested',
      next: { routers: next.map(({ id }) => id), writes: next.flatMap(({ writes }) => writes) },
      bakesFirst,
    };
  const isAwaited = wanted.flat().some(({ id }) => !online.has(id) && reports.presence.mayBeOnline(id));
  return { type: isAwaited ? 'missing' : 'exhausted' };
}

function plannedSize({ rollout, plan }: PlannedStage, stage: number): number {
  return (plan.stages[stage - 1]?.length ?? 0) - earlyRouters(rollout, stage).length;
}

function laterChanges(stage: PlannedStage): LaterStages {
  const later = stage.plan.stages.slice(stage.rollout.stage);
  const [withdrawn, changeOf] = [new Set(withdrawnAmong(later.flat(), stage)), changesIn(stage)];
  return later.map((ids) => ids.filter((id) => !withdrawn.has(id)).map(changeOf));
}

function usersOf(configIds: readonly string[], later: LaterStages): LaterStages {
  const ids = new Set(configIds);
  return later.map((changes) => changes.filter(({ configs }) => configs.some(({ id }) => ids.has(id))));
}

/** The configs whose next stage gives them to more than `limit` routers. */
function withoutCanary(later: LaterStages, limit: number): readonly string[] {
  const uses = later.flatMap((changes, at) => changes.flatMap(({ configs }) => configs.map(({ id }) => ({ id, at }))));
  return [...Map.groupBy(uses, ({ id }) => id)].flatMap(([id, all]) => (all[limit]?.at === all[0]?.at ? id : []));
}

function changesIn({ rollout, plan, model }: PlannedStage): (router: string) => RouterChange {
  const planned = Map.groupBy(
    plan.writes.map((write, at) => ({ ...write, at })).filter(({ type }) => type !== 'deleted'),
    entityKey,
  );
  const writesOf = (kind: string, id: string) => planned.get(entityKey({ kind, id })) ?? [];
  return (router) => {
    const own = writesOf('router', router);
    if (own.some(({ patch }) => patch.spec?.['disabled'] === true))
      return { id: router, configs: [], writes: own.map(({ at }) => at) };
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
        ({ id, shared, stage, patch }) =>
          patch.spec?.['data'] !== undefined && (shared || stage <= rollout.stage || isOwn(id)),
      );
    const changed = held.filter((id) => !had.includes(id) || edits.some((edit) => edit.id === id));
    return {
      id: router,
      configs: changed
        .flatMap((id) => model.get('config', id) ?? [])
        .map((config) => ({ id: config.id, type: typeOfConfig(config) })),
      writes: [...own, ...edits.filter(({ shared }) => !shared)].map(({ at }) => at),
    };
  };
}
