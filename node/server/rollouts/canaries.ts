/**
 * Decides whether a stage has tested the new data of each of its configs, and which routers try it next if not. A router
 * tests nothing if its agent has rendered the same files as before, if it was withdrawn, or if it is as unhealthy as
 * before.
 */
import { nthRequestId } from '../../../messaging/identifiers.js';
import { configIdsOf, typeOfConfig } from '../../../messaging/kinds/config.js';
import { entityKey } from '../../../messaging/model/entity-key.js';
import { handlesType } from '../../../messaging/rollout/reports.js';
import { idsOf } from '../../../messaging/rollout-policy/admission.js';
import { exposedTo } from '../../../messaging/rollout-policy/failed-changes.js';
import { subjectsAmong } from '../../../messaging/rollout-policy/untried.js';
import {
  earlyRouters,
  hasStagePassed,
  type RolloutPlan,
  type StagedRollout,
} from '../../../messaging/schemas/stages.js';
import { contentBefore } from '../../model/index.js';
import type { Progress, RouterReports } from '../routers/index.js';
import { formerHolders, type Stage, withdrawnAmong } from './stage-reports.js';
import type { Canaries, Evidence } from './stage-verdict.js';

/** The routers of the stages so far, without those that were withdrawn. */
export interface Participants {
  readonly judged: readonly Progress[];
  readonly excused: readonly string[];
  readonly unrecovered: readonly string[];
  /** Those of the unrecovered routers that fell silent after they were given the change. */
  readonly unknown: readonly string[];
}

/** A fix may fail on a router with a fault of its own. But a change that heals none must not pass through them all. */
const unhealthyRoundsMax = 3;

type PlannedStage = Omit<Stage, 'watch'>;
type Reports = Pick<RouterReports, 'progress' | 'presence' | 'isInService'>;

interface RouterChange {
  readonly id: string;
  readonly stage: number;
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

/** The rollout's field `unhealthy` once these routers join. A change cannot plead the harm of its own earlier attempt. */
export function unhealthyWith(
  rollout: StagedRollout,
  joining: readonly string[],
  reports: Reports,
): StagedRollout['unhealthy'] {
  // Without drivers, the leader asks for no positive evidence.
  const ids = new Set(rollout.drivers === undefined ? [] : joining);
  for (const id of rollout.stage <= 1 && !rollout.passed ? exposedTo(rollout.repeats) : []) ids.delete(id);
  const added = [...reports.progress((id) => ids.has(id))].filter(({ applied }) => applied?.health?.healthy === false);
  const all = [...(rollout.unhealthy ?? []).filter((id) => !ids.has(id)), ...idsOf(added)];
  return all.length === 0 ? undefined : all;
}

/** Whether the routers that still run the earlier data have all become unhealthy during the rollout. */
export function hasEarlierDataFailed({ rollout, plan }: PlannedStage, reports: Reports): boolean {
  const later = new Set(plan.stages.slice(rollout.stage).flat());
  for (const id of rollout.unhealthy ?? []) later.delete(id);
  const checks = [...reports.progress((id) => later.has(id))].flatMap(
    ({ presence, applied }) => (presence === 'online' && applied?.health) || [],
  );
  return checks.length > 0 && checks.every(({ healthy }) => !healthy);
}

export function evidenceOf(stage: PlannedStage, participants: Participants, reports: Reports): Evidence {
  const [{ rollout, plan }, { judged, excused, unrecovered, unknown }] = [stage, participants];
  const isOpen = !hasStagePassed(rollout) && (rollout.stage === 1 || rollout.stage < plan.stages.length);
  if (!isOpen && excused.length === 0) return { type: 'tested' };
  const changeOf = changesIn(stage);
  const witnesses = judged.filter(({ presence }) => presence === 'online');
  const current = isOpen ? (plan.stages[rollout.stage - 1] ?? []) : [];
  const hasFormerHolders = isOpen && formerHolders(stage).length > 0;
  // Usually each router tests all that it gets, so the later stages of a large fleet need not be read.
  const strict = testsBy(witnesses, changeOf);
  const testsAll = (id: string): boolean => strict.get(id)?.length === changeOf(id).configs.length;
  if (strict.size > 0 && excused.length === 0 && !hasFormerHolders && current.every(testsAll))
    return { type: 'tested' };
  const { later, subjectsOf } = changesOf(stage, changeOf, reports);
  const tests = testsBy(witnesses, changeOf, rollout.reservation === undefined ? [] : handledTypes(later, reports));
  const tested = new Set([...tests.values()].flatMap(subjectsOf));
  const untestedOf = ({ configs }: RouterChange) => subjectsOf(configs).filter((each) => !tested.has(each));
  const usersOf = (subjects: readonly string[], wanted = new Set(subjects)) =>
    later.filter((change) => untestedOf(change).some((each) => wanted.has(each)));
  const offline = new Set(rollout.offline);
  const hasGap = withdrawnAmong(current, stage).length > 0 || current.some((id) => offline.has(id));
  const latest = current.slice(
    -(rollout.early?.find((each) => each.stage === rollout.stage)?.latest ?? current.length),
  );
  const bakesFirst = latest.some((id) => tests.has(id) || excused.includes(id) || unrecovered.includes(id));
  const chooseAmong = (wanted: readonly RouterChange[], isNeeded = false): Evidence => {
    // The change may have killed a silent canary, so no further router is risked.
    if (wanted.length > 0 && current.some((id) => unknown.includes(id))) return { type: 'missing' };
    const next = nextCanaries(wanted, stage, reports, current.filter((id) => unrecovered.includes(id)).length);
    if (next.routers.length > 0) return { type: 'untested', next, bakesFirst };
    return { type: isNeeded || mustWaitFor(wanted, stage, reports) ? 'missing' : 'tested' };
  };

  // The first stage must test something, even if the change has no config data.
  if (isOpen && rollout.stage === 1 && tests.size === 0) {
    if (excused.length > 0) return { type: 'refuted' };
    const withData = later.filter(({ configs }) => configs.length > 0);
    if (witnesses.length > 0) return chooseAmong(withData);
    // The rollout itself has disabled the routers of this stage.
    if (!hasGap && unrecovered.length === 0) return { type: 'tested' };
    const wanted = withData.length > 0 ? withData : later;
    const isBound = rollout.repeats?.failedOn.some((id) => offline.has(id)) === true;
    const allowed = wanted.filter(({ id }) => !isBound || exposedTo(rollout.repeats).includes(id));
    return chooseAmong(allowed, wanted.length + unrecovered.length > 0);
  }
  if (usersOf(excused.map(changeOf).flatMap(untestedOf)).length > 0) return { type: 'refuted' };
  const open = current.flatMap((id) => (offline.has(id) ? [] : untestedOf(changeOf(id))));
  // The model no longer says what a retired or reassigned router was to test.
  const isOrphaned = hasGap || hasFormerHolders;
  return chooseAmong(
    usersOf([...open, ...(isOrphaned ? withoutCanary(later, untestedOf, plannedSize(stage, 1)) : [])]),
  );
}

/** Under a policy, only a handler tests a type that the routers of later stages will pass to their handlers. */
function handledTypes(later: readonly RouterChange[], reports: Reports): readonly string[] {
  const applied = new Map([...reports.progress()].map((each) => [each.id, each.applied]));
  return [
    ...new Set(
      later.flatMap(({ id, configs }) =>
        configs.flatMap(({ type }) => (handlesType(applied.get(id), type) ? type : [])),
      ),
    ),
  ];
}

/** For each router that has tested something, the configs that it has tested. `handled`: by default, all types. */
function testsBy(
  witnesses: readonly Progress[],
  changeOf: (router: string) => RouterChange,
  handled?: readonly string[],
) {
  return new Map(
    witnesses.flatMap(({ id, applied }) => {
      const { configs } = changeOf(id);
      const tested = configs.filter(
        ({ type }) =>
          !applied?.unchanged?.includes(type) && (handlesType(applied, type) || handled?.includes(type) === false),
      );
      return configs.length === 0 || tested.length > 0 ? [[id, tested] as const] : [];
    }),
  );
}

/** @param unrecovered the number of unhealthy routers in this stage that the change has not helped */
function nextCanaries(
  wanted: readonly RouterChange[],
  stage: PlannedStage,
  reports: Reports,
  unrecovered: number,
): Canaries {
  const size = Math.min(
    plannedSize(stage, 1),
    plannedSize(stage, stage.rollout.stage),
    stage.rollout.reservation?.limit ?? Infinity,
  );
  const online = onlineAmong(wanted, reports);
  const able = wanted.filter(
    ({ id, configs }) => online.get(id) && configs.every(({ type }) => handlesType(online.get(id), type)),
  );
  const healthy = able.filter(({ id }) => online.get(id)?.health?.healthy !== false);
  const chosen = healthy.length > 0 || unrecovered >= unhealthyRoundsMax * size ? healthy : able;
  // Routers of different stages may be each other's redundancy, so they do not go together.
  const next = chosen.filter((each) => each.stage === chosen[0]?.stage).slice(0, size);
  return { routers: idsOf(next), writes: next.flatMap(({ writes }) => writes) };
}

/** Whether untested data has to wait, because one of its routers may yet answer, or too many of them cannot. */
function mustWaitFor(wanted: readonly RouterChange[], { rollout }: PlannedStage, reports: Reports): boolean {
  const online = onlineAmong(wanted, reports);
  const silent = wanted.filter(({ id }) => !online.has(id));
  const unhealthy = [...online.values()].filter((applied) => applied?.health?.healthy === false);
  return (
    silent.some(({ id }) => reports.presence.mayBeOnline(id)) ||
    silent.length + unhealthy.length > (rollout.reservation?.limit ?? Infinity)
  );
}

function onlineAmong(changes: readonly RouterChange[], reports: Reports) {
  const ids = new Set(idsOf(changes));
  return new Map(
    [...reports.progress((id) => ids.has(id))].flatMap((each) =>
      each.presence === 'online' ? [[each.id, each.applied]] : [],
    ),
  );
}

function plannedSize({ rollout, plan }: PlannedStage, stage: number): number {
  return (plan.stages[stage - 1]?.length ?? 0) - earlyRouters(rollout, stage).length;
}

/** The subjects whose next stage gives them to more than `limit` routers. */
function withoutCanary(
  later: readonly RouterChange[],
  untestedOf: (change: RouterChange) => readonly string[],
  limit: number,
): readonly string[] {
  const uses = later.flatMap((change) => untestedOf(change).map((subject) => ({ subject, stage: change.stage })));
  return [...Map.groupBy(uses, ({ subject }) => subject)].flatMap(([subject, all]) =>
    all[limit]?.stage === all[0]?.stage ? subject : [],
  );
}

function changesOf(stage: PlannedStage, changeOf: (router: string) => RouterChange, reports: Reports) {
  const all = stage.plan.stages.flat().filter(reports.isInService).map(changeOf);
  const later = all.filter((each) => each.stage > stage.rollout.stage);
  const withdrawn = new Set(withdrawnAmong(idsOf(later), stage));
  const subjects = subjectsAmong(all);
  return {
    later: later.filter(({ id }) => !withdrawn.has(id)),
    subjectsOf: (configs: RouterChange['configs']) =>
      configs.map(subjects).flatMap(({ config, sort }) => [config, sort]),
  };
}

function changesIn({ rollout, plan, model }: PlannedStage): (router: string) => RouterChange {
  const planned = Map.groupBy(
    plan.writes.map((write, at) => ({ ...write, at })).filter(({ type }) => type !== 'deleted'),
    entityKey,
  );
  const writesOf = (kind: string, id: string) => planned.get(entityKey({ kind, id })) ?? [];
  const stages = new Map(plan.stages.flatMap((ids, at) => ids.map((id) => [id, at + 1])));
  return (router) => {
    const stage = stages.get(router) ?? plan.stages.length;
    const own = writesOf('router', router);
    if (own.some(({ patch }) => patch.spec?.['disabled'] === true))
      return { id: router, stage, configs: [], writes: own.map(({ at }) => at) };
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
      stage,
      configs: changed
        .flatMap((id) => model.get('config', id) ?? [])
        .map((config) => ({ id: config.id, type: typeOfConfig(config) })),
      writes: [...own, ...edits.filter(({ shared }) => !shared)].map(({ at }) => at),
    };
  };
}
