/** Keeps the watch of the current stage, asks for its decision, and describes its progress. */

import { watchedForMs } from '../../../../messaging/rules/rollout/probation.js';
import {
  cutOffText,
  failureText,
  foreignHarmText,
  timeoutText,
} from '../../../../messaging/rules/rollout/report-verdict.js';
import { healthReasonOf, lossOf } from '../../../../messaging/rules/rollout/reports.js';
import { type InChange, inChange } from '../../../../messaging/rules/rollout/rule-health.js';
import { uncheckedText } from '../../../../messaging/rules/rollout/unchecked.js';
import { idsOf } from '../../../../messaging/rules/rollout-policy/admission.js';
import { boundedCache } from '../../../../messaging/util/caches.js';
import { cached } from '../../../../messaging/util/memoize.js';
import { formatDuration } from '../../../../messaging/util/words.js';
import { comparable, formatPosition, type Position } from '../../../../messaging/wire/position.js';
import {
  type ReportSummary,
  rolloutListedMax,
  type UnhealthyRouters,
} from '../../../../messaging/wire/schemas/rollout.js';
import type { RolloutVerdict } from '../../../../messaging/wire/schemas/stages.js';
import { earlyRouters, type RolloutPlan, type StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import { requireMeta } from '../../../member/callers/requests.js';
import type { Clock } from '../../../member/clock.js';
import type { Replica } from '../../../member/replica.js';
import type { ModelStore } from '../../../model/index.js';
import { lastChangeOf } from '../../../model/transition.js';
import type { Progress, RouterReports } from '../routers/index.js';
import { backgroundIn } from './background.js';
import { isCutOff } from './cut-off.js';
import type { VerdictSources } from './final-verdict.js';
import { finalVerdict } from './final-verdict.js';
import { type Neighbour, withoutForeignHarm } from './foreign-harm.js';
import type { JudgedStage } from './next-step.js';
import { getsRules, originalsIn, type Participants, participantsOf, type Stage } from './participants.js';
import type { PolicyGuard } from './policy-guard.js';
import { returnStateOf } from './replacement.js';
import { type Outcome, type ReportCounter, summaryOf } from './report-counter.js';
import { decideStage } from './stage-decision.js';
import { factsOf, type Observation, type ReportedRouter, type ReportedStage } from './stage-facts.js';
import { confirms } from './stage-state.js';
import { StageWatch } from './stage-watch.js';

export interface JudgeContext {
  readonly replica: Replica;
  readonly reports: RouterReports;
  readonly counter: ReportCounter;
  readonly policy: Pick<PolicyGuard, 'hasJustChanged' | 'changeOf'>;
}

export class StageJudge {
  readonly #storage: { readonly model: ModelStore };
  readonly #clock: Pick<Clock, 'monotonicMs' | 'now'>;
  readonly #inChange = boundedCache<string, InChange>(1);
  #watch: StageWatch | undefined;
  /** Read once for each change of the model or of the stage. */
  #participants: { readonly key: string; readonly value: Participants } | undefined;

  constructor(storage: { readonly model: ModelStore }, clock: Pick<Clock, 'monotonicMs' | 'now'>) {
    this.#storage = storage;
    this.#clock = clock;
  }

  get isWatching(): boolean {
    return this.#watch?.isUnbroken(this.#clock.monotonicMs()) === true;
  }

  get watchedAtMs(): number {
    return this.#watch?.askedAtMs ?? -Infinity;
  }

  /** Starts to watch the rollout's stage, with its whole bake time. */
  restart(leading: JudgeContext, rollout: StagedRollout): void {
    this.#watch = this.#newWatch(leading, rollout);
  }

  keepWatching(): void {
    if (this.#watch !== undefined) this.#watch.askedAtMs = this.#clock.monotonicMs();
  }

  /** The reports of all routers, with the health that counts for this rollout. */
  reportsOn({ reports, policy }: JudgeContext, rollout: StagedRollout, plan: RolloutPlan): readonly Progress[] {
    const read = () => policy.changeOf(plan, originalsIn({ rollout, plan, model: this.#storage.model }));
    const reportIn = cached<string, InChange>(this.#inChange, rollout.id, () => inChange(read));
    return Array.from(reports.progress(), (each) => ({ ...each, applied: reportIn(each.id, each.applied) }));
  }

  /** @param drives false for a judgement that only answers a request, and prompts no router */
  async judge(
    leading: JudgeContext,
    rollout: StagedRollout,
    plan: RolloutPlan,
    drives: boolean,
    neighbours: readonly Neighbour[],
  ): Promise<JudgedStage> {
    const { reports, counter, policy } = leading;
    const { model } = this.#storage;
    const watch = this.#watchOf(leading, rollout, drives);
    const { position, verdictOf } = await verdictsOn(rollout, watch, counter);
    const stage = { rollout, plan, model };
    const nowMs = this.#clock.monotonicMs();
    const key = [watch.key, rollout.written, rollout.now, formatPosition(lastChangeOf(requireMeta(model)))].join(' ');
    if (this.#participants?.key !== key)
      this.#participants = { key, value: participantsOf(stage, reports.isInService) };
    const participants = this.#participants.value;
    const ruled = new Set(
      participants.routers.flatMap((each) => (each.stage <= rollout.stage && getsRules(each) ? each.id : [])),
    );
    const own = withoutForeignHarm(this.reportsOn(leading, rollout, plan), neighbours, (id) => ruled.has(id));
    const { judged, awaited, unheard } = judgeStage(stage, participants, watch, {
      position,
      verdictOf,
      nowMs,
      reports: new Map(own.reports.map((each) => [each.id, each])),
      harmedByOthers: own.harmed,
      at: this.#clock.now(),
      mayBeOnline: (id) => reports.presence.mayBeOnline(id),
    });
    if (drives)
      reports.prompt([...(watch.shouldPrompt(awaited.length, nowMs) ? awaited : []), ...unheard], 'heartbeat');
    // These routers received the change before the rollout got `--now`, so tell them to stop waiting for their windows.
    const pending = new Set(drives && rollout.now ? awaited : []);
    const hurried = own.reports.filter(({ id, applied }) => pending.has(id) && applied?.window?.waiting);
    const configsOf = new Map(hurried.length > 0 ? participants.routers.map(({ id, configs }) => [id, configs]) : []);
    for (const router of hurried) {
      const verdict = verdictOf(router);
      const changed = configsOf.get(router.id)?.map(({ type }) => type) ?? [];
      reports.hurry(router.id, [...changed, ...(verdict.state === 'waiting' ? verdict.types : [])]);
    }
    // A canary that was deleted or disabled still counts against the policy, so its replacement has to wait.
    const mustWait = judged.canaries && rollout.reservation && policy.hasJustChanged(participants.withdrawn);
    return mustWait ? { ...judged, canaries: undefined } : judged;
  }

  /** Undefined while a router that the stages have not awaited still has time to report. */
  async verdictOn(sources: VerdictSources, rollout: StagedRollout): Promise<RolloutVerdict | undefined> {
    const newest = lastChangeOf(requireMeta(this.#storage.model));
    const { verdict, isOpen } = await finalVerdict(sources, rollout, this.#participants?.value.routers ?? [], newest);
    const waitedMs = this.#clock.monotonicMs() - (this.#watch?.startedAtMs ?? -Infinity);
    return isOpen && waitedMs < (rollout.drive?.timeoutMs ?? 0) ? undefined : verdict;
  }

  /** Null until the returning routers have had the stable data for the bake time. Then lists those that fail with it. */
  async judgeReturn(leading: JudgeContext, rollout: StagedRollout): Promise<ReadonlySet<string> | null> {
    const { reports, counter } = leading;
    const watch = this.#watchOf(leading, rollout, true);
    const { verdictOf } = await verdictsOn(rollout, watch, counter);
    const returning = new Set(rollout.returning);
    const nowMs = this.#clock.monotonicMs();
    const seen = [...reports.progress(returning)];
    const { failed = [], returned = [] } = Object.groupBy(seen, (each) => returnStateOf(each, verdictOf(each)));
    const answered = new Set([...failed, ...returned].map(({ id }) => id));
    const awaited = [...returning].filter((id) => !answered.has(id) && reports.presence.mayBeOnline(id));
    const timeoutMs = rollout.drive?.timeoutMs ?? 0;
    if (awaited.length > 0 && nowMs - watch.startedAtMs < timeoutMs) {
      watch.wait(nowMs);
      if (watch.shouldPrompt(awaited.length, nowMs)) reports.prompt(awaited, 'heartbeat');
      return null;
    }
    const { leftMs, unheard } = watch.bake(rollout.bakeMs, [...failed, ...returned], nowMs, timeoutMs);
    reports.prompt(unheard, 'heartbeat');
    return leftMs > 0 || unheard.length > 0 ? null : new Set(failed.map(({ id }) => id));
  }

  #watchOf(leading: JudgeContext, rollout: StagedRollout, drives: boolean): StageWatch {
    const isCovered = this.#watch?.key === this.#keyOf(leading, rollout) && this.isWatching;
    const watch = (isCovered && this.#watch) || this.#newWatch(leading, rollout);
    if (drives) {
      this.#watch = watch;
      this.keepWatching();
    }
    return watch;
  }

  #newWatch(leading: JudgeContext, rollout: StagedRollout): StageWatch {
    const start = { atMs: this.#clock.monotonicMs(), position: lastChangeOf(requireMeta(this.#storage.model)) };
    return new StageWatch(this.#keyOf(leading, rollout), leading.reports.progress(), start);
  }

  #keyOf({ replica }: JudgeContext, { id, stage, early }: StagedRollout): string {
    const { timeline } = requireMeta(this.#storage.model).position;
    return [id, stage, earlyRouters({ early }).length, replica.leadership().term, timeline.id].join(' ');
  }
}

function verdictsOn(rollout: StagedRollout, watch: StageWatch, counter: ReportCounter) {
  // After a migration or a recovery, rejections can no longer be traced to the rollout's writes, so all of them count.
  const written = rollout.position !== null && comparable(rollout.position, watch.position) ? rollout.position : null;
  return counter.verdicts(written ?? watch.position, written === null);
}

/** Also returns the routers whose reports are `awaited`, and those that are `unheard` since the bake time ended. */
export function judgeStage(
  stage: Stage,
  participants: Participants,
  watch: StageWatch,
  observation: Observation & { readonly position: Position },
): { readonly judged: JudgedStage; readonly awaited: readonly string[]; readonly unheard: readonly string[] } {
  const { rollout, model } = stage;
  const { position, reports, nowMs } = observation;
  const facts = factsOf(stage, participants, watch, observation);
  const decision = decideStage(facts);
  const excused = watch.excused ?? rollout.excused ?? [];
  const background = new Set(backgroundIn(facts).map(({ id }) => id));
  const awaitedWindows = new Set(decision.type === 'window' ? decision.routers : []);
  const counted = facts.given
    .filter(({ id, isExcused }) => !isExcused && !background.has(id))
    .map((each) => (awaitedWindows.has(each.id) ? ({ ...each, state: { type: 'waiting' } } as const) : each));
  const failed = new Set(decision.type === 'fail' || decision.type === 'excuse' ? decision.routers : []);
  if (decision.type === 'excuse') {
    const added = counted.flatMap((each) => (failed.has(each.id) ? { router: each.id, reason: reasonOf(each) } : []));
    watch.excused = [...excused, ...added].map((each, at) => (at < rolloutListedMax ? each : { router: each.router }));
    return judgeStage(stage, participants, watch, observation);
  }
  const online = counted.flatMap(
    ({ id, state, report }) => (report.presence === 'online' && state.type !== 'waiting' && reports.get(id)) || [],
  );
  const rests = decision.type === 'window' || decision.type === 'offline';
  const isBaking = decision.type === 'add' || decision.type === 'pass' || rests;
  const isUnchanged = rests && !decision.bakesFirst;
  const bakeMs = facts.hasPassed || isUnchanged || isLeftEmpty(stage, participants) ? 0 : rollout.bakeMs;
  const timeoutMs = rollout.drive?.timeoutMs ?? 0;
  if (!isBaking) watch.wait(nowMs);
  const probing =
    rollout.awaitsProbation && bakeMs > 0 ? counted.filter((each) => each.probation && confirms(each)) : [];
  const watchedMs = probing.reduce((longest, { probation }) => Math.max(longest, watchedForMs(probation)), bakeMs);
  const { leftMs, unheard } = isBaking
    ? watch.bake(watchedMs, online, nowMs, timeoutMs)
    : { leftMs: watchedMs, unheard: [] };
  const onProbation = idsOf(probing.filter(({ probation }) => probation === 'running' || leftMs > 0));
  const isBaked = leftMs === 0 && unheard.length === 0;
  const harmedByOthers = (facts.harmedByOthers ?? []).slice(0, rolloutListedMax).map((router) => ({
    router,
    reason: `the rollout of ${observation.harmedByOthers?.get(router)}`,
  }));
  const progress = {
    state: (
      {
        wait: 'waiting',
        window: isBaked ? 'waiting' : 'baking',
        offline: isBaked ? 'waiting' : 'baking',
        fail: 'failed',
        add: 'baking',
        pass: isBaked ? 'passed' : 'baking',
      } as const
    )[decision.type],
    bakeLeftMs: Math.max(0, leftMs - (watchedMs - bakeMs)),
    routers: {
      ...stageSummary(counted, failed, { model, position }),
      ...onlyNamed(facts, background, decision.type === 'pass' ? decision.untried : []),
      ...(onProbation.length > 0 && { onProbation: listOf(onProbation) }),
      ...(decision.type === 'offline' && { waiting: [{ until: null, offline: true, ...listOf(decision.routers) }] }),
    },
    ...(excused.length > 0 && { excused: [...excused] }),
    ...(harmedByOthers.length > 0 && { harmedByOthers }),
  };
  const added = new Set(decision.type === 'add' && (isBaked || !decision.bakesFirst) ? decision.routers : []);
  const suspects = counted.filter(
    ({ id, state, report, isElsewhere }) =>
      (failed.has(id) && !isElsewhere) ||
      state.type === 'unknown' ||
      (state.type === 'pending' && report.verdict.state === 'rejected'),
  );
  const cause =
    decision.type === 'fail' && decision.unchecked
      ? uncheckedCause(decision.unchecked, counted)
      : decision.type === 'fail' && decision.isForeign
        ? `${foreignHarmText(harmedByOthers)}, and has not recovered within ${formatDuration(timeoutMs)}`
        : overdueText(facts, progress.routers, timeoutMs);
  const current = {
    progress,
    failedOn: [...suspects.map(({ id }) => id), ...excused.map(({ router }) => router)].slice(0, rolloutListedMax),
    failure:
      decision.type === 'fail'
        ? { reason: failureText(progress, cause), spared: decision.spared, isForeign: decision.isForeign }
        : undefined,
    waiting: rests && isBaked ? progress.routers.waiting : undefined,
    canaries: added.size > 0 ? participants.routers.filter(({ id }) => added.has(id)) : undefined,
  };
  const judged = watch.settle(current, decision, Math.min(rollout.bakeMs, timeoutMs / 2), nowMs);
  return { judged, unheard, awaited: counted.flatMap(({ id, state }) => (state.type === 'pending' ? id : [])) };
}

function uncheckedCause(subjects: readonly string[], given: readonly ReportedRouter[]): string {
  const rules = given
    .filter(({ unchecked }) => unchecked?.some((each) => subjects.includes(each)))
    .flatMap(({ id, uncheckedTypes = [] }) => uncheckedTypes.map((type) => ({ router: id, type })));
  return `no router has confirmed the change: ${uncheckedText(rules)}`;
}

function overdueText(facts: ReportedStage, routers: ReportSummary, timeoutMs: number): string | undefined {
  if (!facts.isOverdue) return undefined;
  return isCutOff(facts) ? cutOffText(facts.silent, timeoutMs) : timeoutText(routers, timeoutMs);
}

const listOf = (ids: readonly string[]) => ({ count: ids.length, routers: ids.slice(0, rolloutListedMax) });

/** The routers that are listed beside the counts. */
function onlyNamed(
  facts: ReportedStage,
  background: ReadonlySet<string>,
  untried: readonly string[],
): Pick<ReportSummary, 'untried' | 'background' | 'silent' | 'fallenIll'> {
  const named = new Set([...untried, ...facts.given.map(({ id }) => id)]);
  const silent = facts.silent.filter((id) => !named.has(id));
  const awaited = facts.given.filter(
    ({ id, state, isElsewhere, isExcused }) =>
      isElsewhere && state.type === 'pending' && !isExcused && !background.has(id),
  );
  const fallenIll = [...facts.illAhead, ...awaited.map(({ id }) => id)];
  return {
    ...(untried.length > 0 && { untried: listOf(untried) }),
    ...(background.size > 0 && { background: withReasons(facts.given.filter(({ id }) => background.has(id))) }),
    ...(silent.length > 0 && { silent: listOf(silent) }),
    ...(fallenIll.length > 0 && { fallenIll: listOf(fallenIll) }),
  };
}

function withReasons(listed: readonly ReportedRouter[]): UnhealthyRouters {
  const routers = listed.slice(0, rolloutListedMax).map((each) => ({ router: each.id, reason: reasonOf(each) }));
  return { count: listed.length, routers };
}

/** Whether all routers of the stage have passed as canaries of earlier stages, and it changes nothing else. */
function isLeftEmpty({ rollout, plan }: Stage, { routers }: Participants): boolean {
  return (
    rollout.early !== undefined &&
    (rollout.passed ?? 0) >= rollout.stage - 1 &&
    plan.stages[rollout.stage - 1]?.length === 0 &&
    plan.writes.every((write) => write.stage !== rollout.stage || write.shared) &&
    !routers.some(({ isNew }) => isNew)
  );
}

function reasonOf({ id, state, report: { verdict, applied } }: ReportedRouter): string {
  if (state.type === 'unknown') return lossOf({ router: id, cause: state.cause }).reason;
  if ('by' in state && state.by === 'health') return healthReasonOf(applied);
  return verdict.state === 'rejected' ? verdict.rejection.reason : 'did not confirm the change';
}

/** Routers that are no worse than before are named apart from the counts, unless they have `failed` the stage. */
function stageSummary(
  routers: readonly ReportedRouter[],
  failed: ReadonlySet<string>,
  { model, position }: Pick<Stage, 'model'> & { readonly position: Position },
): ReportSummary {
  const {
    unrecovered,
    rejecting,
    counted = [],
  } = Object.groupBy(routers, ({ id, state }) => {
    if (failed.has(id) || (state.type !== 'as before' && state.type !== 'unknown')) return 'counted';
    return state.type === 'as before' && state.by === 'rejection' ? 'rejecting' : 'unrecovered';
  });
  const outcomeOf = ({ id, state, report: { verdict } }: ReportedRouter): Outcome => {
    if (state.type === 'offline') return { state: 'offline' };
    if (state.type === 'pending' && verdict.state !== 'rejected') return { state: 'pending' };
    if (state.type !== 'unknown') return verdict;
    return { state: 'lost', cause: state.cause, disabled: model.get('router', id)?.spec['disabled'] === true };
  };
  const unhealthy = counted.filter(({ state }) => state.type === 'harmed' && state.by === 'health');
  const outcomes = counted.flatMap((each) =>
    each.isElsewhere && failed.has(each.id) ? [] : { id: each.id, ...outcomeOf(each) },
  );
  return {
    ...summaryOf(model, position, outcomes),
    ...(unhealthy.length > 0 && { unhealthy: withReasons(unhealthy) }),
    ...(unrecovered && { unrecovered: withReasons(unrecovered) }),
    ...(rejecting && { rejecting: withReasons(rejecting) }),
  };
}
