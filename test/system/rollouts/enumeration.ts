/**
 * Plays a rollout on every small fleet: each condition of each router, each reaction to the change, and each order in
 * which the reports can arrive. The planner, the record, the classification and the decision are the real ones.
 */

import test from 'ava';
import { planWithinPolicy } from '../../../console/change/rollout/plan/policy.js';
import { healthOfRules } from '../../../messaging/clients/router/config/rule-health.js';
import { reportOf as reportInView } from '../../../messaging/rules/rollout/programs.js';
import { parseStages } from '../../../messaging/rules/rollout/stage-sizes.js';
import { exposedTo, failuresWith } from '../../../messaging/rules/rollout-policy/failed-changes.js';
import type { Applied } from '../../../messaging/wire/schemas/rollout.js';
import type { FailedChange, StagedRollout } from '../../../messaging/wire/schemas/stages.js';
import {
  isIllWithoutChange,
  newIllnessOf,
  programsOf,
  worstOf,
} from '../../../node/server/fleet/rollouts/program-state.js';
import {
  conditionsIn,
  conditionsWith,
  type RouterReport,
  stateOf,
} from '../../../node/server/fleet/rollouts/router-state.js';
import { decideStage } from '../../../node/server/fleet/rollouts/stage-decision.js';
import { type StageDecision, wholeChange } from '../../../node/server/fleet/rollouts/stage-state.js';
import { firstStage, written } from '../../support/reports.js';
import { quickSample } from '../../support/sample.js';
import { able, changeOf, config, reporting, router } from './plan-fixtures.js';

type Status = 'well' | 'sick' | 'rejecting' | 'offline';

/** A router's status before the change and with it. A `hub` makes all others unhealthy; `same` keeps its files. */
interface Kind {
  readonly before: Status;
  readonly after: Status;
  readonly effect?: 'hub' | 'same';
  /** A second program, which is `down` throughout, or is the one that the change makes sick. */
  readonly exporter?: 'down' | 'breaks';
}

const statuses = ['well', 'sick', 'rejecting', 'offline'] as const;
const kinds: readonly Kind[] = [
  ...statuses.flatMap((before) => statuses.map((after) => ({ before, after }))),
  { before: 'well', after: 'well', effect: 'same' },
  { before: 'well', after: 'well', effect: 'hub' },
  { before: 'sick', after: 'well', effect: 'hub' },
  ...statuses.map((after) => ({ before: 'well', after, exporter: 'down' }) as const),
  { before: 'well', after: 'sick', exporter: 'breaks' },
];

const isHarmful = ({ before, after, effect }: Kind): boolean =>
  effect === 'hub' || (after !== 'well' && after !== before);

/** The planner orders routers by their condition, so fleets that differ only in that order are the same. */
function fleetsOf(size: number, from = 0): readonly (readonly Kind[])[] {
  if (size === 0) return [[]];
  return kinds.flatMap((kind) => {
    const rank = statuses.indexOf(kind.before);
    return rank < from ? [] : fleetsOf(size - 1, rank).map((rest) => [kind, ...rest]);
  });
}

const rejection = { kind: 'config', id: 'web', version: 2, reason: 'bad', final: true };
const appliedBy = Object.fromEntries(
  statuses.map((status): [Status, Applied] => [
    status,
    {
      ...{ ...reporting, position: written, configTypes: ['web.v1'], health: { healthy: status !== 'sick' } },
      ...(status === 'rejecting' && { rejected: [rejection], rejectedCount: 1 }),
    },
  ]),
);
const withExporter = (exporter: 'down' | 'breaks') =>
  Object.fromEntries(
    statuses.map((status): [Status, Applied] => {
      const [isSick, rejects] = [status === 'sick', status === 'rejecting' ? [rejection.id] : []];
      const programs = healthOfRules([
        { types: ['web.v1'], isIdle: false, health: { healthy: !isSick || exporter === 'breaks' }, rejects },
        { types: ['exporter.v1'], isIdle: false, health: { healthy: exporter === 'breaks' && !isSick } },
      ]);
      return [status, { ...reporting, ...appliedBy[status], configTypes: ['web.v1', 'exporter.v1'], ...programs }];
    }),
  );
const appliedWith = { none: appliedBy, down: withExporter('down'), breaks: withExporter('breaks') };
const appliedOf = (kind: Kind | undefined, status: Status) => appliedWith[kind?.exporter ?? 'none'][status];
const reportOf = (kind: Kind | undefined, status: Status) => reportInView({ applied: appliedOf(kind, status) });
const presenceOf = (status: Status | undefined) => (status === 'offline' ? 'offline' : 'online');
const subjects = [wholeChange];
const plans = new Map<string, { stages: string[][]; exposed: readonly string[] } | null>();

function changeFor(size: number) {
  const ids = Array.from({ length: size }, (_, at) => String(at));
  return changeOf([config('web', 80), ...ids.map((id) => router(id, ['web']))], [config('web', 81)]);
}

/** Null if the change is refused. */
function planOf(fleet: readonly Kind[], stages: string, failures: readonly FailedChange[]) {
  const key = JSON.stringify([fleet.map(({ before, exporter }) => [before, exporter]), stages, failures]);
  if (plans.has(key)) return plans.get(key);
  const routers = fleet.map(({ before }, at) =>
    able(String(at), { online: before !== 'offline', lastContactMs: 0, applied: appliedOf(fleet[at], before) }),
  );
  const policy = { stages, bakeMs: 1, allowance: { limit: Number.parseInt(stages, 10), used: [] } };
  try {
    const sizes = parseStages(stages) ?? [];
    const planned = planWithinPolicy({ ...changeFor(fleet.length), routers, policy, sizes, bakeMs: 1, failures });
    plans.set(key, planned && { stages: planned.plan.stages, exposed: exposedTo(planned.repeated) });
  } catch (error) {
    if (!/no router can|tried before/.test(String(error))) throw error;
    plans.set(key, null);
  }
  return plans.get(key);
}

interface Run {
  readonly rollout: StagedRollout;
  /** For each router: its stage, its status as the leader knows it, and whether that report is of the change. */
  readonly stageOf: readonly number[];
  readonly known: readonly Status[];
  readonly hasReported: readonly boolean[];
  readonly latest: readonly string[];
  readonly excused: readonly string[];
  readonly time: 'early' | 'late' | 'overdue';
}

interface End {
  readonly run: Run;
  readonly decision: StageDecision;
  readonly statuses: readonly Status[];
}

/** Every way in which the rollout can end. */
function endsOf(fleet: readonly Kind[], plan: { stages: string[][]; exposed: readonly string[] }, tolerate: string) {
  const [ends, visited, ids] = [[] as End[], new Set<string>(), fleet.map((_, at) => String(at))];
  const size = plan.stages[0]?.length ?? 1;
  const hasChange = (run: Run, at: number): boolean => (run.stageOf[at] ?? 0) <= run.rollout.stage;
  const truthOf = (run: Run) =>
    fleet.map(({ before, after }, at): Status => {
      const own = hasChange(run, at) ? after : before;
      const isCutOff = fleet.some(({ effect }, hub) => effect === 'hub' && hub !== at && hasChange(run, hub));
      return isCutOff && own !== 'offline' ? 'sick' : own;
    });
  const joining = (run: Run, stage: number, latest: readonly string[]): Run => {
    const reports = run.known.map(
      (status, at) => ({ id: String(at), presence: presenceOf(status), applied: reportOf(fleet[at], status) }) as const,
    );
    const rollout = {
      ...run.rollout,
      ...conditionsWith(run.rollout, { planned: ids, joining: latest }, reports, stage === 1 ? plan.exposed : []),
      stage,
    };
    const stageOf = run.stageOf.map((own, at) => (latest.includes(String(at)) ? stage : own));
    return { ...run, rollout, stageOf, latest, time: 'early' };
  };
  const decide = (run: Run): StageDecision => {
    const [conditionOf, { stage }] = [conditionsIn(run.rollout), run.rollout];
    const routers = run.known.map((status, at) => {
      const id = String(at);
      return {
        id,
        at,
        status,
        subjects,
        stage: run.stageOf[at] ?? 0,
        condition: conditionOf(id),
        isHealthy: status !== 'sick',
      };
    });
    const given = routers
      .filter((each) => each.stage <= stage)
      .map((each) => {
        const hasTime = run.time === 'early' && each.stage === stage;
        const views = programsOf(each.condition, reportOf(fleet[each.at], each.status), ['web.v1']);
        const programs = views.map((view) => {
          const { applied } = view;
          const verdict = applied?.rejectedCount
            ? ({ state: 'rejected', rejection, final: true } as const)
            : ({ state: 'applied' } as const);
          const report: RouterReport = {
            presence: presenceOf(each.status),
            applied,
            verdict: run.hasReported[each.at] ? verdict : { state: 'pending' },
            isSettled: true,
            hasRecovered: applied?.health?.healthy === true,
            hasTime,
          };
          return { ...view, report, state: stateOf(view.condition, report) };
        });
        const worst = worstOf(programs);
        const [tests, renders] = fleet[each.at]?.effect === 'same' ? [[], subjects] : [subjects, []];
        return Object.assign(each, {
          state: worst.state,
          condition: worst.condition,
          tests,
          renders,
          hasTime,
          isExcused: run.excused.includes(each.id),
          isIllWithoutChange: isIllWithoutChange(worst),
          runsChange: tests.length > 0,
        });
      });
    const later = routers
      .filter((each) => each.stage > stage)
      .map((each) => Object.assign(each, { presence: each.status === 'offline' ? 'offline' : 'able' } as const));
    return decideStage({
      stage,
      given,
      later,
      tolerate,
      fleetSize:
        given.filter(({ state }) => state.type !== 'offline').length +
        later.filter(({ presence }) => presence === 'able').length,
      illAhead: later.flatMap(({ id, at, status, condition }) =>
        newIllnessOf(condition, reportOf(fleet[at], status)) ? id : [],
      ),
      silent: [],
      onlineAtStart: 0,
      latest: run.latest,
      isOverdue: run.time === 'overdue',
      firstSize: size,
      roundSize: size,
      untriedMax: size,
      hasPassed: false,
      hasLostCanary: false,
      followsHalt: false,
    });
  };
  const visit = (run: Run): void => {
    const { rollout, stageOf, known, hasReported, latest, excused, time } = run;
    const atStage = rollout.programFaults?.map(({ unhealthyAtStage }) => unhealthyAtStage.length);
    const key = [
      rollout.stage,
      rollout.unhealthyAtStage,
      atStage,
      stageOf,
      known,
      hasReported,
      latest,
      excused,
      time,
    ].join('|');
    if (visited.has(key)) return;
    visited.add(key);
    const [decision, truth] = [decide(run), truthOf(run)];
    if (decision.type === 'fail') return void ends.push({ run, decision, statuses: truth });
    if (decision.type === 'excuse') return visit({ ...run, excused: [...excused, ...decision.routers] });
    const due = ids.map(Number).filter((at) => known[at] !== truth[at] || hasReported[at] !== hasChange(run, at));
    for (const at of due)
      visit({
        ...run,
        known: known.with(at, truth[at] ?? 'well'),
        hasReported: hasReported.with(at, hasChange(run, at)),
      });
    if (decision.type === 'add' && !decision.bakesFirst) return visit(joining(run, rollout.stage, decision.routers));
    // Time passes only once the online routers of the stages so far have been heard.
    if (due.some((at) => hasChange(run, at) && known[at] !== 'offline')) return;
    if (decision.type === 'add') return visit(joining(run, rollout.stage, decision.routers));
    if (decision.type === 'wait' && time === 'overdue') throw new Error(`the rollout never ends: ${key}`);
    if (decision.type === 'wait') return visit({ ...run, time: time === 'early' ? 'late' : 'overdue' });
    const next = ids.filter((_, at) => stageOf[at] === rollout.stage + 1);
    if (rollout.stage < plan.stages.length) return visit(joining(run, rollout.stage + 1, next));
    ends.push({ run, decision, statuses: truth.map((status, at) => (known[at] === 'offline' ? 'offline' : status)) });
  };
  const begun: Run = {
    rollout: { ...firstStage, stage: 0, drivers: ['ann'] },
    stageOf: ids.map((id) => plan.stages.findIndex((stage) => stage.includes(id)) + 1),
    known: fleet.map(({ before }) => before),
    hasReported: fleet.map(() => false),
    ...{ latest: [], excused: [], time: 'early' },
  };
  visit(joining(begun, 1, plan.stages[0] ?? []));
  return ends;
}

const givenIn = ({ rollout, stageOf }: Run): number[] =>
  stageOf.flatMap((stage, at) => (stage <= rollout.stage ? at : []));

/** The routers that have had the change after it was applied `times` more. A harmed router recovers, or does not. */
function reachedByRepeats(
  fleet: readonly Kind[],
  stages: string,
  times: number,
  failures: FailedChange[] = [],
): Set<number> {
  const plan = planOf(fleet, stages, failures);
  if (plan == null || times === 0) return new Set();
  const reached = endsOf(fleet, plan, '0').flatMap(({ run, decision }) => {
    if (decision.type !== 'fail') return givenIn(run);
    const failed = { ...run.rollout, failures, failedOn: [...decision.routers], reason: 'harm' };
    const remembered = failuresWith(failed, { stages: plan.stages, writes: [] }, changeFor(fleet.length));
    const harmed = fleet.map((kind, at) =>
      decision.routers.includes(String(at)) ? { ...kind, before: kind.after } : kind,
    );
    return [
      ...givenIn(run),
      ...[fleet, harmed].flatMap((next) => [...reachedByRepeats(next, stages, times - 1, remembered)]),
    ];
  });
  return new Set(reached);
}

/** A canary that stays offline may have lost its power. If another was good, a repetition may rely on that one. */
function showsHarm(canaries: readonly Kind[]): boolean {
  const harmed = canaries.filter(({ before, after }) => before === 'well' && after !== 'well');
  return (
    harmed.some(({ after }) => after !== 'offline') ||
    (harmed.length > 0 && canaries.every(({ after }) => after !== 'well'))
  );
}

/** The price of the background: among three or more, one router that fell ill before it got the change is only named. */
function isHarmNoticed(fleet: readonly Kind[], { run, statuses }: End): boolean {
  const harmed = fleet
    .flatMap(({ before }, at) => (before !== 'sick' && statuses[at] === 'sick' ? String(at) : []))
    .filter((id) => !run.excused.includes(id));
  const wasIllAtStage = (id: string): boolean =>
    fleet[Number(id)]?.exporter === 'down'
      ? conditionsIn(run.rollout)(id).programFaults?.unhealthyAtStage.includes('web.v1') === true
      : run.rollout.unhealthyAtStage?.includes(id) === true;
  return harmed.length <= (fleet.length > 2 ? 1 : 0) && harmed.every(wasIllAtStage);
}

/** Returns the promises that a rollout breaks on this fleet, and counts in `tried` those that it could have broken. */
function brokenPromises(
  fleet: readonly Kind[],
  stages: string,
  tolerate: string,
  tried: Record<string, number>,
): string[] {
  const plan = planOf(fleet, stages, []);
  const ends = plan == null ? [] : endsOf(fleet, plan, tolerate);
  const completed = ends.filter(({ decision }) => decision.type === 'pass');
  const canaries = (plan?.stages[0] ?? []).flatMap((id) => fleet[Number(id)] ?? []);
  const promises: Record<string, boolean | undefined> = {
    'no unnoticed harm': completed.length === 0 ? undefined : completed.every((end) => isHarmNoticed(fleet, end)),
    'harm stays in the first stage':
      tolerate === '0' && showsHarm(canaries) ? reachedByRepeats(fleet, stages, 3).size <= canaries.length : undefined,
    'a harmless change completes':
      fleet.some(isHarmful) || !fleet.some(({ before }) => before === 'well')
        ? undefined
        : ends.length > 0 && completed.length === ends.length,
  };
  const name = fleet
    .map(({ before, after, effect, exporter }) => `${before}>${effect ?? after}${exporter ? `/${exporter}` : ''}`)
    .join(' ');
  return Object.entries(promises).flatMap(([promise, isKept]) => {
    if (isKept !== undefined) tried[promise] = (tried[promise] ?? 0) + 1;
    return isKept === false ? `${promise}: ${name}` : [];
  });
}

/** The stages and the tolerance of a policy. */
export const settings = ['1', '1,2', '2'].flatMap((stages) =>
  ['0', '1'].map((tolerate) => [stages, tolerate] as const),
);

export const keepsPromises = test.macro({
  title: (_title, _sizes: number[], stages: string, tolerate: string) =>
    `with the stages ${stages} and a tolerance of ${tolerate}, every rollout keeps its promises`,
  exec(t, sizes: number[], stages: string, tolerate: string) {
    const tried: Record<string, number> = {};
    const fleets = quickSample(sizes.flatMap((size) => fleetsOf(size)));
    t.deepEqual(fleets.flatMap((fleet) => brokenPromises(fleet, stages, tolerate, tried)).slice(0, 10), []);
    t.is(Object.keys(tried).length, tolerate === '0' ? 3 : 2);
    t.log(fleets.length, 'fleets', tried);
  },
});
