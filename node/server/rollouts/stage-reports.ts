/** Counts the reports of the routers in the stages so far, as `routers.rollout` does for an ordinary change. */

import { nthRequestId } from '../../../messaging/identifiers.js';
import { configIdsOf, nextOfConfig, typeOfConfig } from '../../../messaging/kinds/config.js';
import { comparable, type Position } from '../../../messaging/position.js';
import { retiredTag, revokedTag } from '../../../messaging/registers/revocation.js';
import { unhealthyOf } from '../../../messaging/rollout/reports.js';
import { type ReportSummary, rolloutListedMax } from '../../../messaging/schemas/rollout.js';
import type { RolloutPlan, StagedRollout } from '../../../messaging/schemas/stages.js';
import type { ModelStore } from '../../model/index.js';
import type { Progress, RouterReports } from '../routers/index.js';
import { stateAt } from './command-changes.js';
import type { ReportCounter } from './report-counter.js';
import type { StageWatch } from './stage-watch.js';
import { stoppedAmong } from './stopped-routers.js';

export interface Stage {
  readonly rollout: StagedRollout;
  readonly plan: RolloutPlan;
  readonly watch: StageWatch;
  readonly model: Pick<ModelStore, 'get' | 'outcomeOf' | 'referrers'>;
}

interface StageReports {
  readonly summary: ReportSummary;
  readonly routers: readonly Progress[];
  readonly unrecovered: readonly string[];
}

/** The routers of the stages so far that can still fail them. */
function watchedIn(stage: Stage, reports: RouterReports): Set<string> {
  const { rollout, plan, watch } = stage;
  const ids = new Set(plan.stages.slice(0, rollout.stage).flat());
  const newcomers = newcomersIn(stage);
  for (const router of reports.progress((id) => newcomers.has(id)))
    if (router.presence === 'online' || watch.hasEnded(router)) ids.add(router.id);
  // The controllers refuse a router that the rollout itself disables, so it goes offline without being lost.
  for (const { kind, id, patch } of plan.writes)
    if (kind === 'router' && patch.spec?.['disabled'] === true) ids.delete(id);
  for (const { router } of watch.excusedIn(rollout)) ids.delete(router);
  for (const id of withdrawnAmong([...ids], stage)) ids.delete(id);
  return ids;
}

/** The routers that were unhealthy before the change and have not recovered, and those of them that are still awaited. */
function unrecoveredAmong(
  ids: ReadonlySet<string>,
  { rollout, plan, watch }: Stage,
  reports: RouterReports,
  { position, nowMs }: { readonly position: Position; readonly nowMs: number },
) {
  const unrecovered = new Set(rollout.unhealthy?.filter((id) => ids.has(id)));
  const current = new Set(plan.stages[rollout.stage - 1]);
  const [applying, others]: [Progress[], Progress[]] = [[], []];
  for (const each of [...reports.progress((id) => unrecovered.has(id))]) {
    const hasChange = !current.has(each.id) || stateAt(position, each) !== 'pending';
    const isAway = each.presence === 'offline' && rollout.offline.includes(each.id);
    if (isAway || watch.hasRecovered(each, hasChange)) unrecovered.delete(each.id);
    else if (!hasChange && each.presence === 'online' && watch.awaitsUnhealthy(rollout, nowMs)) applying.push(each);
    else others.push(each);
  }
  return { unrecovered, applying, named: unhealthyOf(others, rolloutListedMax) };
}

/** @param prompt whether to ask the pending routers for their reports */
export async function reportsOfStage(
  { counter, reports }: { readonly counter: ReportCounter; readonly reports: RouterReports },
  stage: Stage,
  prompt: boolean,
  nowMs = 0,
): Promise<StageReports> {
  const { rollout, watch } = stage;
  // After a migration or a recovery, rejections can no longer be traced to the rollout's writes, so all of them count.
  const written = rollout.position !== null && comparable(rollout.position, watch.position) ? rollout.position : null;
  const position = written ?? watch.position;
  const ids = watchedIn(stage, reports);
  const { unrecovered, applying, named } = unrecoveredAmong(ids, stage, reports, { position, nowMs });
  for (const id of unrecovered) ids.delete(id);
  const present = () => [...reports.progress((id) => ids.has(id))];
  const routers = present();
  const lost = watch.lostAmong(routers, rollout);
  const gone = new Set(lost.map(({ router }) => router));
  const known = new Set([...routers.map(({ id }) => id), ...rollout.offline]);
  // A router that was online for its stage is awaited, even if this leader has not heard of it yet.
  const unproven = new Set(
    [
      ...[...ids].filter((id) => !known.has(id)),
      ...notUsingNext(stage, routers),
      ...applying.map(({ id }) => id),
    ].filter((id) => !gone.has(id)),
  );
  const isSettled = (each: Progress): boolean =>
    each.presence === 'online' && !gone.has(each.id) && !unproven.has(each.id) && stateAt(position, each) === 'applied';
  const settled = routers.filter(isSettled);
  const stops = stoppedAmong(settled, stage);
  const stopped = new Set(stops.map(({ router }) => router));
  const counted = await counter.summarize(reports, {
    position,
    allRejections: written === null,
    prompt: false,
    routers: [...ids].filter((id) => !gone.has(id) && !unproven.has(id) && !stopped.has(id)),
  });
  if (prompt) {
    const awaited = [...routers, ...applying].filter(
      (each) =>
        each.presence !== 'offline' && (stateAt(counted.position, each) === 'pending' || each.applied?.rejectedCount),
    );
    reports.prompt([...new Set([...counted.pending, ...awaited.map(({ id }) => id)])], 'heartbeat');
  }
  // A report that arrived during the count may be counted as applied, although it says that the router has stopped.
  const checked = new Set(settled.map(({ id }) => id));
  const late = present().filter((each) => !checked.has(each.id) && isSettled(each));
  if (stoppedAmong(late, stage).length > 0) return reportsOfStage({ counter, reports }, stage, false, nowMs);
  const { counts } = counted;
  const isDisabled = (id: string): boolean => stage.model.get('router', id)?.spec['disabled'] === true;
  const summary = {
    ...counted,
    counts: {
      ...counts,
      rejected: counts.rejected + stops.length,
      pending: counts.pending + unproven.size,
      ...(lost.length > 0 && { lost: lost.length }),
    },
    rejections: [...stops, ...counted.rejections].slice(0, rolloutListedMax),
    unrecovered: named,
    pending: [...counted.pending, ...unproven].slice(0, rolloutListedMax),
    lost: lost.slice(0, rolloutListedMax).map((each) => (isDisabled(each.router) ? { ...each, disabled: true } : each)),
  };
  return { summary, routers: present(), unrecovered: [...unrecovered] };
}

/** The routers outside the plan that refer to a changed config. They get its new data with the last stage. */
export function newcomersIn({ rollout, plan, model }: Omit<Stage, 'watch'>): ReadonlySet<string> {
  if (rollout.stage < plan.stages.length) return new Set();
  const planned = new Set(plan.stages.flat());
  const users = plan.writes
    .filter(({ kind, patch }) => kind === 'config' && patch.spec?.['data'] !== undefined)
    .flatMap(({ id }) => model.referrers('config', id, Number.MAX_SAFE_INTEGER));
  return new Set(users.flatMap(({ kind, id }) => (kind === 'router' && !planned.has(id) ? id : [])));
}

/** Whether all routers of the stage have passed as canaries of earlier stages, and it changes nothing else. */
export function isLeftEmpty(stage: Stage): boolean {
  const { rollout, plan } = stage;
  return (
    rollout.early !== undefined &&
    (rollout.passed ?? 0) >= rollout.stage - 1 &&
    plan.stages[rollout.stage - 1]?.length === 0 &&
    plan.writes.every((write) => write.stage !== rollout.stage || write.shared) &&
    newcomersIn(stage).size === 0
  );
}

/** Finds the routers that an operator has revoked, retired or reassigned. They neither fail a stage nor confirm it. */
export function withdrawnAmong(
  ids: readonly string[],
  { rollout, plan, model }: Omit<Stage, 'watch'>,
): readonly string[] {
  const isAbsentByPlan = (id: string): boolean =>
    plan.writes.some((write, at) => {
      if (write.kind !== 'router' || write.id !== id || write.type === 'updated') return false;
      return write.type === 'created'
        ? write.stage > rollout.written
        : model.outcomeOf(nthRequestId(rollout.id, at + 1))?.type === 'deleted';
    });
  const reassigned = new Set(reassignedIn({ rollout, plan, model }));
  return ids.filter((id) => {
    if (reassigned.has(id)) return true;
    const tags = model.get('router', id)?.tags;
    return tags === undefined ? !isAbsentByPlan(id) : revokedTag in tags || retiredTag in tags;
  });
}

/** The routers that were given the staged data of a config, and no longer refer to that config. */
export function formerHolders({ plan, model }: Omit<Stage, 'watch'>): readonly string[] {
  const configs = plan.writes.flatMap(({ id, shared }) => (shared === true ? (model.get('config', id) ?? []) : []));
  return configs.flatMap((config) =>
    (nextOfConfig(config)?.routers ?? []).filter(
      (id) => !configIdsOf(model.get('router', id) ?? { spec: {} }).includes(config.id),
    ),
  );
}

/** The canaries so far that were changed during the rollout, so that none of its changes reaches them any more. */
function reassignedIn(stage: Omit<Stage, 'watch'>): readonly string[] {
  const { rollout, plan, model } = stage;
  const idsOf = (kind: string) => new Set(plan.writes.flatMap((write) => (write.kind === kind ? write.id : [])));
  const [routers, configs, former] = [idsOf('router'), idsOf('config'), new Set(formerHolders(stage))];
  const gets = (router: string, config: string): boolean =>
    configs.has(config) &&
    nextOfConfig(model.get('config', config) ?? { spec: {} })?.routers.includes(router) !== false;
  return plan.stages
    .slice(0, Math.min(rollout.stage, plan.stages.length - 1))
    .flat()
    .filter((id) => {
      const router = routers.has(id) ? undefined : model.get('router', id);
      const wasChanged = router !== undefined && (former.has(id) || router.updatedAt > rollout.startedAt);
      return wasChanged && !configIdsOf(router).some((config) => gets(id, config));
    });
}

/**
 * Finds the online routers whose report says nothing about the staged data: since the plan was made, their program
 * was replaced with one that does not take part in stages.
 */
function notUsingNext({ plan, model }: Stage, routers: readonly Progress[]): readonly string[] {
  const online = new Map(routers.flatMap((router) => (router.presence === 'online' ? [[router.id, router]] : [])));
  const configs = plan.writes.flatMap(({ id, shared }) => (shared === true ? (model.get('config', id) ?? []) : []));
  return configs.flatMap((config) =>
    (nextOfConfig(config)?.routers ?? []).filter((id) => {
      if (!online.has(id)) return false;
      const takesPart = online.get(id)?.applied?.configTypes?.includes(typeOfConfig(config)) === true;
      return !takesPart && configIdsOf(model.get('router', id) ?? { spec: {} }).includes(config.id);
    }),
  );
}
