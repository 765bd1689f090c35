/** Turns the participants of a rollout and their reports into the facts that decide its stage. Pure. */
import { handlesType } from '../../../messaging/rules/rollout/reports.js';
import { unintendedStop } from '../../../messaging/rules/rollout/router-effects.js';
import { exposedTo } from '../../../messaging/rules/rollout-policy/failed-changes.js';
import { earlyRouters, hasStagePassed } from '../../../messaging/wire/schemas/stages.js';
import type { Progress } from '../routers/index.js';
import type { RouterVerdict } from './command-changes.js';
import { silentWithoutChange } from './cut-off.js';
import type { Participant, Participants, Stage } from './participants.js';
import { conditionsIn, type RouterReport, stateOf } from './router-state.js';
import type { GivenRouter, LaterRouter, StageFacts } from './stage-state.js';
import type { StageWatch } from './stage-watch.js';

export interface Observation {
  readonly reports: ReadonlyMap<string, Progress>;
  /** What a router's report says about the writes of the rollout. */
  readonly verdictOf: (router: Progress) => RouterVerdict;
  /** For a router of which the leader has no report. */
  readonly mayBeOnline: (router: string) => boolean;
  readonly nowMs: number;
}

export type ReportedRouter = GivenRouter & { readonly report: RouterReport; readonly isElsewhere?: boolean };
export type ReportedStage = Omit<StageFacts, 'given'> & { readonly given: readonly ReportedRouter[] };

export function factsOf(
  { rollout, plan }: Omit<Stage, 'model'>,
  { routers, withdrawn }: Participants,
  watch: StageWatch,
  { reports, verdictOf, mayBeOnline, nowMs }: Observation,
): ReportedStage {
  const { stage, reservation, repeats } = rollout;
  const conditionOf = conditionsIn(rollout);
  const timeoutMs = rollout.drive?.timeoutMs;
  // Half of the timeout, so that routers with a fault cannot make the stage overdue.
  const hasTime = nowMs - watch.startedAtMs < (timeoutMs ?? 0) / 2;
  const excused = new Set((watch.excused ?? rollout.excused)?.map(({ router }) => router));
  const routerOf = ({ id, stage, subjects }: Participant) => ({
    id,
    stage,
    subjects,
    condition: conditionOf(id),
    isHealthy: reports.get(id)?.applied?.health?.healthy,
  });
  // Without drivers, the client of an earlier release drives the rollout, and knows only the planned stages.
  const others = rollout.drivers === undefined ? [] : routers.filter((each) => each.stage > stage);
  // Under a policy, only a handler tests a type that the routers of later stages will pass to their handlers.
  const handled = new Set(
    (reservation === undefined ? [] : others).flatMap(({ id, configs }) =>
      configs.flatMap(({ type }) => (handlesType(reports.get(id)?.applied, type) ? type : [])),
    ),
  );

  const givenOf = (participant: Participant): ReportedRouter | [] => {
    const router = routerOf(participant);
    const seen = reports.get(participant.id);
    const { id, condition } = router;
    const verdict = seen ? checkedVerdict(verdictOf(seen), participant, seen, reservation !== undefined) : pending;
    // A ready router that was online for its stage is awaited, even if this leader has not heard of it yet.
    const isAway = (condition.offlineAtStage || condition.wasUnhealthy) && !mayBeOnline(id);
    const report: RouterReport = {
      verdict,
      applied: seen?.applied,
      presence: seen?.presence ?? (isAway ? 'offline' : 'unheard'),
      ...watch.observe(seen ?? { id, ended: [] }, verdict, condition.wasUnhealthy || condition.unhealthyAtStage, nowMs),
      hasTime: hasTime && router.stage === stage,
    };
    if (participant.isNew && report.presence !== 'online' && report.ended === undefined) return [];
    const { same = [], changed = [] } = Object.groupBy(participant.configs, ({ type }) =>
      report.applied?.unchanged?.includes(type) ? 'same' : 'changed',
    );
    const tested = changed.filter(({ type }) => handlesType(report.applied, type) || !handled.has(type));
    const hasConfirmedOwnStage = router.stage <= (rollout.passed ?? 0) && !condition.offlineAtStage && !excused.has(id);
    const hasMissedIt = report.presence === 'offline' && verdict.state === 'pending';
    return {
      ...router,
      report,
      state: stateOf(condition, report),
      isExcused: excused.has(id),
      isIllWithoutChange: (condition.wasUnhealthy || condition.unhealthyAtStage) && report.hasRecovered !== true,
      hasTime: report.hasTime,
      isCatchingUp: hasConfirmedOwnStage && verdict.state === 'pending',
      runsChange: !hasMissedIt && (participant.configs.length === 0 ? router.subjects : changed).length > 0,
      lacksChange: verdict.state === 'rejected' ? verdict.rejection.unverified !== true : verdict.state === 'pending',
      tests: participant.configs.length === 0 ? router.subjects : tested.flatMap(({ subjects }) => subjects),
      renders: same.flatMap(({ subjects }) => subjects),
    };
  };
  const given = routers.filter((each) => each.stage <= stage).flatMap(givenOf);
  // Before the rollout completes, routers outside it must be as healthy as they were.
  const judged = new Set(given.map(({ id }) => id));
  for (const id of stage < plan.stages.length ? [] : (rollout.healthyElsewhere ?? [])) {
    const seen = reports.get(id);
    if (!isOnlineAndIll(seen) || judged.has(id)) continue;
    const condition = { ...conditionOf(id), unhealthyAtStage: true };
    const report: RouterReport = { presence: 'online', applied: seen?.applied, hasTime, verdict: { state: 'applied' } };
    const router = { id, stage, condition, report, subjects: [], tests: [], renders: [], isHealthy: false };
    given.push({
      ...router,
      state: stateOf(condition, report),
      isExcused: excused.has(id),
      isIllWithoutChange: true,
      hasTime,
      runsChange: false,
      isElsewhere: true,
    });
  }

  // If an earlier attempt has taken its canary offline, only routers that had that attempt may replace it.
  const isBound =
    repeats?.failedOn.some((id) => conditionOf(id).offlineAtStage) && !given.some(({ state }) => state.type === 'good');
  const presenceOf = ({ id, configs }: Participant): LaterRouter['presence'] => {
    const seen = reports.get(id);
    if (seen?.presence !== 'online') return mayBeOnline(id) ? 'unknown' : 'offline';
    const isAble = seen.applied !== undefined && configs.every(({ type }) => handlesType(seen.applied, type));
    return isAble && (!isBound || exposedTo(repeats).includes(id)) ? 'able' : 'online';
  };
  const sizeOf = (at: number): number => (plan.stages[at - 1]?.length ?? 0) - earlyRouters(rollout, at).length;
  const untriedMax = reservation?.limit ?? Infinity;
  const reached = new Set(given.flatMap(({ id, state }) => (state.type === 'offline' ? [] : id)));
  const ahead = stage < plan.stages.length ? [...others.map(({ id }) => id), ...(rollout.healthyElsewhere ?? [])] : [];
  const othersOnline = [...reports.values()].filter(({ id, presence }) => presence !== 'offline' && !reached.has(id));
  return {
    stage,
    given,
    untriedMax,
    tolerate: rollout.tolerate,
    fleetSize: reached.size + othersOnline.length,
    illAhead: ahead.filter((id) => isOnlineAndIll(reports.get(id)) && !conditionOf(id).wasUnhealthy),
    silent: silentWithoutChange(rollout, reports, reached),
    onlineAtStart: rollout.onlineAtStart?.count ?? 0,
    later: others.map((each) => ({ ...routerOf(each), presence: presenceOf(each) })),
    latest: plan.stages[stage - 1]?.slice(-(rollout.early?.find((each) => each.stage === stage)?.latest ?? 0)) ?? [],
    hasPassed: hasStagePassed(rollout),
    hasLostCanary: withdrawn.length > 0,
    followsHalt: rollout.replaced?.halted === true,
    isOverdue: watch.waitedMs(nowMs) >= (timeoutMs ?? Infinity),
    firstSize: sizeOf(1),
    roundSize: Math.min(sizeOf(1), sizeOf(stage), untriedMax),
  };
}

function isOnlineAndIll(router: Progress | undefined): boolean {
  return router?.presence === 'online' && router.applied?.health?.healthy === false;
}

const pending: RouterVerdict = { state: 'pending' };

/** Corrects a report that says "applied", although the router does not run the change. */
function checkedVerdict(
  verdict: RouterVerdict,
  { id, configs, types }: Participant,
  { applied }: Progress,
  isUnderPolicy: boolean,
): RouterVerdict {
  // Since the plan was made, the router's program was replaced with one that does not take part in stages.
  if (configs.some(({ type, isStaged }) => isStaged && !handlesType(applied, type))) return pending;
  const isChecked = applied?.notServing?.length && verdict.state !== 'pending';
  const reason = isChecked ? unintendedStop(types(), applied, isUnderPolicy) : undefined;
  if (reason === undefined) return verdict;
  return { state: 'rejected', final: true, rejection: { kind: 'router', id, version: 1, reason } };
}
