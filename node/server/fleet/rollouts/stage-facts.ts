/** Turns the participants of a rollout and their reports into the facts that decide its stage. Pure. */

import { effectOfRules, expectingRules } from '../../../../messaging/rules/rollout/delivered-rules.js';
import type { Probation } from '../../../../messaging/rules/rollout/probation.js';
import { probationOf } from '../../../../messaging/rules/rollout/probation.js';
import { lostTypesOf, programOf } from '../../../../messaging/rules/rollout/programs.js';
import { handlesType, unintendedStop } from '../../../../messaging/rules/rollout/reports.js';
import { evidenceOf } from '../../../../messaging/rules/rollout/unchecked.js';
import { exposedTo } from '../../../../messaging/rules/rollout-policy/failed-changes.js';
import { rulesType } from '../../../../messaging/wire/kinds/config.js';
import { nextChances } from '../../../../messaging/wire/kinds/window.js';
import { earlyRouters, hasStagePassed } from '../../../../messaging/wire/schemas/stages.js';
import type { Progress } from '../routers/index.js';
import type { RouterVerdict } from './command-changes.js';
import { silentWithoutChange } from './cut-off.js';
import { getsRules, type Participant, type Participants, type Stage } from './participants.js';
import { isIllWithoutChange, type JudgedProgram, newIllnessOf, programsOf, worstOf } from './program-state.js';
import { conditionsIn, isReady, programKeyOf, type RouterReport, stateOf } from './router-state.js';
import type { GivenRouter, LaterRouter, StageFacts } from './stage-state.js';
import type { StageWatch } from './stage-watch.js';

export interface Observation {
  readonly reports: ReadonlyMap<string, Progress>;
  /** What a router's report says about the writes of the rollout. */
  readonly verdictOf: (router: Progress) => RouterVerdict;
  /** For a router of which the leader has no report. */
  readonly mayBeOnline: (router: string) => boolean;
  /** The routers on which another rollout has harmed a program that it changed, each with the title of that rollout. */
  readonly harmedByOthers?: ReadonlyMap<string, string>;
  readonly nowMs: number;
  /** Milliseconds since 1970, for windows. */
  readonly at?: number;
}

export type ReportedRouter = GivenRouter & {
  readonly report: RouterReport;
  readonly isElsewhere?: boolean;
  readonly uncheckedTypes?: readonly string[];
  /** The longest probation among the programs that the current stage has changed. */
  readonly probation?: Probation;
};
export type ReportedStage = Omit<StageFacts, 'given'> & { readonly given: readonly ReportedRouter[] };

export function factsOf(
  { rollout, plan }: Omit<Stage, 'model'>,
  { routers, withdrawn }: Participants,
  watch: StageWatch,
  { reports, verdictOf, mayBeOnline, harmedByOthers, nowMs, at = 0 }: Observation,
): ReportedStage {
  const { stage, reservation, repeats } = rollout;
  const conditionOf = conditionsIn(rollout);
  const timeoutMs = rollout.drive?.timeoutMs;
  // Half of the timeout, so that routers with a fault cannot make the stage overdue.
  const hasTime = nowMs - watch.startedAtMs < (timeoutMs ?? 0) / 2;
  const nextChance = nextChances(at);
  // A rollout with windows can take days, so if a new leader finds a router offline, it cannot know whether the change was the
  // cause.
  const hasWindows = routers.some(({ windows }) => windows !== undefined);
  const excused = new Set((watch.excused ?? rollout.excused)?.map(({ router }) => router));
  const expectedOf = ({ id, stage: own, configs }: Participant) =>
    expectingRules(reports.get(id)?.applied, own > stage ? configs.map(({ type }) => type) : []);
  const checksOf = (participant: Participant) => {
    const applied = expectedOf(participant);
    const counting = participant.configs.filter((each) => evidenceOf(applied, each, false) === 'counts');
    return [...subjectsOf(counting), ...ruleSubjectsOf(participant)];
  };
  const routerOf = (participant: Participant) => ({
    id: participant.id,
    stage: participant.stage,
    subjects: [...participant.subjects, ...ruleSubjectsOf(participant)],
    ...(participant.configs.length > 0 && { checks: checksOf(participant) }),
    condition: conditionOf(participant.id),
    isHealthy: reports.get(participant.id)?.applied?.health?.healthy,
  });
  // A rollout stored by a release before 0.5.0 has no `drivers`, and uses only its planned stages.
  const others = rollout.drivers === undefined ? [] : routers.filter((each) => each.stage > stage);
  // Under a policy, only a handler tests a type that the routers of later stages will pass to their handlers.
  const handled = new Set(
    (reservation === undefined ? [] : others).flatMap(({ id, configs }) =>
      configs.flatMap(({ type }) => (handlesType(reports.get(id)?.applied, type) ? type : [])),
    ),
  );

  /** Defined if the router waits for its window. */
  const windowVerdictOf = (
    { id, windows }: Participant,
    verdicts: readonly RouterVerdict[],
  ): RouterVerdict | undefined => {
    if (windows === undefined) return undefined;
    const [verdict = pending] = ['rejected', 'waiting', 'pending', 'applied', 'received', 'superseded'].flatMap(
      (state) => verdicts.filter((each) => each.state === state),
    );
    const opensAt = nextChance(windows) > at ? nextChance(windows) : undefined;
    const seen = reports.get(id);
    const isOnline = seen === undefined ? mayBeOnline(id) : seen.presence !== 'offline';
    const judged = watch.windows.verdictOn(id, { verdict, isOnline, opensAt, isLate: !hasTime }, nowMs);
    return judged.state === 'waiting' ? judged : undefined;
  };
  const judgedPrograms = (participant: Participant): readonly JudgedProgram[] => {
    const { id, configs } = participant;
    const seen = withOverdueChecks(reports.get(id), watch.overdueChecks(id, timeoutMs ?? Infinity, nowMs));
    const views = programsOf(
      conditionOf(id),
      seen?.applied,
      configs.map(({ type }) => type),
    );
    const verdicts = views.map(({ applied }) => {
      const own = seen && { ...seen, applied };
      return own ? checkedVerdict(verdictOf(own), participant, own, reservation !== undefined) : pending;
    });
    const wait = windowVerdictOf(participant, verdicts);
    const waitedAtMs = watch.windows.waitedAtMs(id);
    const isBakedNow =
      rollout.waiting !== undefined &&
      nowMs - waitedAtMs > rollout.bakeMs &&
      verdicts.every(({ state }) => state === 'applied' || state === 'received');
    if (seen && (watch.windows.hasBaked(id, isBakedNow) || wait)) watch.forgive(seen);
    return views.map((given, place) => {
      const { key, applied } = given;
      const own = seen && { ...seen, applied };
      const reported = verdicts[place] ?? pending;
      const verdict = wait ?? (reported.state === 'waiting' ? pending : reported);
      const wasIll = hasWindows && watch.windows.wasIllBefore(`${id} ${key}`, verdict, applied?.health?.healthy);
      const condition = {
        ...given.condition,
        ...(hasWindows && { offlineAtStage: true }),
        ...(wasIll && { unhealthyAtStage: true }),
      };
      const view = { ...given, condition };
      // A ready router that was online for its stage is awaited, even if this leader has not heard of it yet.
      const isAway = (condition.offlineAtStage || condition.wasUnhealthy) && !mayBeOnline(id);
      const wasUnhealthy = condition.wasUnhealthy || condition.unhealthyAtStage;
      const report: RouterReport = {
        verdict,
        applied,
        presence: seen?.presence ?? (isAway ? 'offline' : 'unheard'),
        ...watch.observe(own ?? { id, ended: [] }, verdict, wasUnhealthy, nowMs, key),
        hasTime: (hasTime && participant.stage === stage) || nowMs - waitedAtMs < (timeoutMs ?? 0) / 2,
      };
      return { ...view, report, state: stateOf(condition, report) };
    });
  };

  const rulesEffect = effectOfRules(
    routers.flatMap((each) => {
      const seen = each.stage <= stage && getsRules(each) ? reports.get(each.id) : undefined;
      return seen?.applied && verdictOf(seen).state === 'applied' ? seen.applied : [];
    }),
  );
  const testsNoRule = (each: Participant): boolean =>
    each.configs.length === 1 && getsRules(each) && !rulesEffect.mayReach(each.types().after);

  /**
   * Returns one subject for each changed rule.
   * @param among if given, only the rules of these programs count
   */
  const ruleSubjectsOf = (participant: Participant, among?: readonly { readonly key: string }[]): readonly string[] =>
    (getsRules(participant) ? rulesEffect.programsFor(participant.types().after) : [])
      .map(programKeyOf)
      .flatMap((own) => (among?.some(({ key }) => key === own) === false ? [] : `the rule for ${own}`));

  const givenOf = (participant: Participant): ReportedRouter | [] => {
    const { id, configs, subjects } = participant;
    const programs = judgedPrograms(participant);
    const worst = worstOf(programs);
    const { condition, report, state } = worst;
    const { verdict } = report;
    if (participant.isNew && report.presence !== 'online' && report.ended === undefined) return [];
    const isSame = ({ type }: { readonly type: string }) =>
      programOf(report.applied, type)?.unchangedTypes.includes(type) === true;
    // New rules are unproven if one of their programs still has the fault that it had before.
    const areRulesUnproven = programs.some((each) => each.types.includes(rulesType) && each.state.type === 'as before');
    const good = programs.filter((each) => each.state.type === 'good');
    const goodTypes = good.flatMap(({ types }) => types);
    const isPartlyGood = state.type !== 'good' && goodTypes.length > 0;
    const shown = configs.filter(({ type }) => !isPartlyGood || goodTypes.includes(type));
    const { counts = [], unchecked = [] } = Object.groupBy(
      shown.filter((each) => !isSame(each)),
      (each) => evidenceOf(reports.get(id)?.applied, each, goodTypes.includes(each.type)),
    );
    const tested = counts.filter(({ type }) => handlesType(report.applied, type) || !handled.has(type));
    const loaded = unchecked.filter(({ type }) => goodTypes.includes(type));
    const hasConfirmedOwnStage =
      participant.stage <= (rollout.passed ?? 0) && !condition.offlineAtStage && !excused.has(id);
    const probations = participant.stage === stage ? configs.map(({ type }) => probationOf(report.applied, type)) : [];
    const hasMissedIt = report.presence === 'offline' && verdict.state === 'pending';
    return {
      ...routerOf(participant),
      condition,
      report,
      state,
      isPartlyGood,
      probation: probations.includes('running') ? 'running' : probations.find(Boolean),
      waitsOffline: state.type === 'offline' && verdict.state === 'waiting',
      isHealthy: report.applied?.health?.healthy,
      isExcused: excused.has(id),
      isIllWithoutChange: isIllWithoutChange(worst),
      hasTime: report.hasTime,
      isCatchingUp: hasConfirmedOwnStage && verdict.state === 'pending',
      runsChange: !hasMissedIt && (configs.length === 0 ? subjects.length > 0 : !configs.every(isSame)),
      lacksChange:
        areRulesUnproven ||
        (verdict.state === 'rejected' ? verdict.rejection.unverified !== true : verdict.state === 'pending'),
      tests:
        configs.length === 0
          ? subjects
          : [...subjectsOf(tested), ...ruleSubjectsOf(participant, state.type === 'good' ? undefined : good)],
      renders: subjectsOf(shown.filter((each) => isSame(each) && (each.type !== rulesType || !rulesEffect.isTested))),
      unchecked: subjectsOf(loaded),
      uncheckedTypes: loaded.map(({ type }) => type),
    };
  };
  const illnessOf = (id: string) => {
    const seen = reports.get(id);
    return seen?.presence === 'online' ? newIllnessOf(conditionOf(id), seen.applied) : undefined;
  };
  const given = routers.filter((each) => each.stage <= stage).flatMap(givenOf);
  // Before the rollout completes, routers outside it must be as healthy as they were.
  const judged = new Set(given.map(({ id }) => id));
  for (const id of stage < plan.stages.length ? [] : (rollout.healthyElsewhere ?? [])) {
    const applied = illnessOf(id);
    if (applied === undefined || judged.has(id)) continue;
    const condition = { ...conditionOf(id), unhealthyAtStage: true };
    const report: RouterReport = { presence: 'online', applied, hasTime, verdict: { state: 'applied' } };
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
  const presenceOf = (participant: Participant): LaterRouter['presence'] => {
    const { id, configs } = participant;
    if (reports.get(id)?.presence !== 'online') return mayBeOnline(id) ? 'unknown' : 'offline';
    const applied = expectedOf(participant);
    const isAble = applied !== undefined && configs.every(({ type }) => handlesType(applied, type));
    return isAble && !testsNoRule(participant) && (!isBound || exposedTo(repeats).includes(id)) ? 'able' : 'online';
  };
  const readySubjectsOf = (participant: Participant): readonly string[] => {
    const { id, configs } = participant;
    const views = programsOf(
      conditionOf(id),
      reports.get(id)?.applied,
      configs.map(({ type }) => type),
    );
    const ready = views.filter(({ condition }) => isReady(condition));
    const readyConfigs = configs.filter(({ type }) => ready.some(({ types }) => types.includes(type)));
    return [...subjectsOf(readyConfigs), ...ruleSubjectsOf(participant, ready)];
  };
  const sizeOf = (at: number): number => (plan.stages[at - 1]?.length ?? 0) - earlyRouters(rollout, at).length;
  // The unhealthy routers in the first stage of an undo do not entitle it to more canaries.
  const urgent = rollout.undoes ? (plan.stages[0] ?? []).filter((id) => conditionOf(id).wasUnhealthy).length : 0;
  const isOpen = rollout.openStage === stage;
  const firstSize = urgent > 0 || rollout.openStage ? Math.max(1, sizeOf(1) - urgent) : sizeOf(1);
  const untriedMax = reservation?.limit ?? (isOpen ? firstSize : Infinity);
  const reached = new Set(given.flatMap(({ id, state }) => (state.type === 'offline' ? [] : id)));
  const ahead = stage < plan.stages.length ? [...others.map(({ id }) => id), ...(rollout.healthyElsewhere ?? [])] : [];
  const othersOnline = [...reports.values()].filter(({ id, presence }) => presence !== 'offline' && !reached.has(id));
  return {
    stage,
    given,
    untriedMax,
    tolerate: rollout.tolerate,
    fleetSize: reached.size + othersOnline.length,
    illAhead: ahead.filter((id) => illnessOf(id) !== undefined),
    harmedByOthers: given.flatMap(({ id, isExcused }) => (harmedByOthers?.has(id) && !isExcused ? id : [])),
    silent: silentWithoutChange(rollout, reports, reached),
    onlineAtStart: rollout.onlineAtStart?.count ?? 0,
    later: others.map((each) => ({
      ...routerOf(each),
      presence: presenceOf(each),
      readyFor: readySubjectsOf(each),
      opensAt: nextChance(each.windows),
    })),
    latest: plan.stages[stage - 1]?.slice(-(rollout.early?.find((each) => each.stage === stage)?.latest ?? 0)) ?? [],
    hasPassed: hasStagePassed(rollout),
    hasLostCanary: withdrawn.length > 0,
    followsHalt: rollout.replaced?.halted === true,
    isOverdue: watch.waitedMs(nowMs) >= (timeoutMs ?? Infinity),
    firstSize,
    roundSize: isOpen ? 1 : Math.min(firstSize, sizeOf(stage), untriedMax),
    isOpen,
  };
}

const subjectsOf = (configs: Participant['configs']): readonly string[] => configs.flatMap(({ subjects }) => subjects);

/** A program whose health nobody could check within the timeout counts as unhealthy. */
function withOverdueChecks(router: Progress | undefined, overdue: readonly string[]): Progress | undefined {
  if (router?.applied === undefined || overdue.length === 0) return router;
  const health = { healthy: false, reason: `the health check of ${overdue.join(', ')} is held up by other work` };
  const programs = router.applied.programs.map((each) =>
    each.types.some((type) => overdue.includes(type)) ? { ...each, health } : each,
  );
  return { ...router, applied: { ...router.applied, health, programs } };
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
  const inherited = verdict.state === 'applied' ? verdictOnStagedData(configs, applied) : undefined;
  if (inherited !== undefined) return inherited;
  const mayHaveStopped = applied !== undefined && lostTypesOf(applied).length > 0 && verdict.state !== 'pending';
  const reason = mayHaveStopped ? unintendedStop(types(), applied, isUnderPolicy) : undefined;
  if (reason === undefined) return verdict;
  return { state: 'rejected', final: true, rejection: { kind: 'router', id, version: 1, reason } };
}

/**
 * Derives a router's verdict from its staged and inherited configs. A replacement gives its routers data that they may already
 * have, so their reports about that data can refer to an earlier write.
 */
function verdictOnStagedData(configs: Participant['configs'], applied: Progress['applied']): RouterVerdict | undefined {
  const staged = configs.filter(({ isStaged, isInherited }) => isStaged || isInherited);
  const wait = staged.flatMap(({ type }) => programOf(applied, type)?.waiting ?? []);
  if (wait[0] !== undefined)
    return { state: 'waiting', until: wait[0].until, types: wait.flatMap(({ types }) => types) };
  const rejection = applied?.rejected.find(
    ({ kind, id }) => kind === 'config' && staged.some(({ config }) => config === id),
  );
  return rejection && { state: 'rejected', rejection, final: rejection.final };
}
