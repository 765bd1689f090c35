/** Plays rollouts on a noisy fleet. The planner, the record's conditions, the judge and the choice of steps are real. */

import { planWithinPolicy } from '../../../../console/rollout/plan/policy.js';
import { parseStages } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { toleratedAmong } from '../../../../messaging/rules/rollout-policy/settings.js';
import type { RolloutPlan, StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import type { RouterVerdict } from '../../../../node/server/rollouts/command-changes.js';
import { type Watched, watchedAtStart } from '../../../../node/server/rollouts/cut-off.js';
import { nextStep, type RolloutStep } from '../../../../node/server/rollouts/next-step.js';
import { earlyWith, participantsOf, type Stage, withCanaries } from '../../../../node/server/rollouts/participants.js';
import { RollCall } from '../../../../node/server/rollouts/roll-call.js';
import { conditionsWith } from '../../../../node/server/rollouts/router-state.js';
import { judgeStage } from '../../../../node/server/rollouts/stage-judge.js';
import { StageWatch } from '../../../../node/server/rollouts/stage-watch.js';
import type { Progress } from '../../../../node/server/routers/index.js';
import { seededRandom } from '../../../support/random.js';
import { firstStage, steppingClock, written } from '../../../support/reports.js';
import { able, changeOf, config, router } from '../../../system/rollouts/plan-fixtures.js';
import { type Effect, NoisyFleet } from './noisy-fleet.js';

export const guidePolicy = { stages: '1,25%,100%', tolerate: '5%' };
const bakeMs = 60_000;
const timeoutMs = 120_000;
const lookEveryMs = 15_000;

export interface Scenario {
  readonly routers: number;
  /** The number of routers whose own config changes. */
  readonly sites: number;
  readonly policy: typeof guidePolicy;
}

interface Setup extends Omit<Stage, 'rollout'> {
  readonly ids: readonly string[];
  readonly tolerate: string;
}

/** `of` leaves out the changes whose harm never exceeds the tolerance. */
export async function rateOf(
  scenario: Scenario,
  effect: Effect,
  seeds: number,
): Promise<{ readonly right: number; readonly of: number }> {
  const setup = setUp(scenario);
  const outcomes = await Promise.all(
    Array.from({ length: seeds }, (_, seed) => isDecidedRightly(setup, effect, seed + 1)),
  );
  return { right: outcomes.filter(Boolean).length, of: outcomes.filter((each) => each !== undefined).length };
}

function setUp({ routers, sites, policy: { stages, tolerate } }: Scenario): Setup {
  const ids = Array.from({ length: routers }, (_, at) => `edge-${at}`);
  const before = ids.flatMap((id) => [config(id, 80), router(id, [id])]);
  const planned = planWithinPolicy({
    ...changeOf(
      before,
      ids.slice(0, sites).map((id) => config(id, 81)),
    ),
    routers: ids.map((id) => able(id)),
    policy: { stages, bakeMs, allowance: { limit: Number.parseInt(stages, 10), used: [] } },
    sizes: parseStages(stages) ?? [],
    bakeMs,
    failures: [],
  });
  if (planned === null) throw new Error('the change has no stages');
  const entities = new Map(before.map((each) => [`${each.kind}/${each.id}`, each]));
  const model = {
    get: (kind: string, id: string) => entities.get(`${kind}/${id}`),
    outcomeOf: () => undefined,
    referrers: (_kind: string, id: string) => [entities.get(`router/${id}`)],
  } as unknown as Stage['model'];
  return { ids, model, plan: planned.plan, tolerate };
}

/** Harm must stop the first stage in which it exceeds the tolerance, and indirect harm the one after it. */
async function isDecidedRightly(setup: Setup, effect: Effect, seed: number): Promise<boolean | undefined> {
  const fleet = new NoisyFleet(setup.ids, effect, setup.plan.stages.length * bakeMs, seededRandom(seed));
  const planned = new Set(setup.plan.stages.flat());
  fleet.addEarlierTrouble(
    setup.ids.filter((id) => !planned.has(id)),
    seededRandom(seed + 1_000_000),
  );
  const { stoppedIn, plan } = await play(setup, fleet);
  if (effect === 'harmless') return stoppedIn === undefined;
  if (effect === 'indirect') return stoppedIn !== undefined && stoppedIn <= 2;
  const exceededAt = plan.stages.findIndex((_, at) => {
    const reached = plan.stages.slice(0, at + 1).flat();
    return reached.filter((id) => fleet.harmed.has(id)).length > toleratedAmong(reached.length, setup.tolerate);
  });
  return exceededAt === -1 ? undefined : stoppedIn !== undefined && stoppedIn <= exceededAt + 1;
}

function callSample(fleet: NoisyFleet, time: { nowMs: number }): Promise<Watched> {
  return new RollCall().call(
    watchedAtStart(fleet.reports(time.nowMs)),
    {
      progress: (isWanted) => fleet.reports(time.nowMs, isWanted),
      prompt: () => {},
      presence: { requests: { ask: () => {} } },
      answersPrompts: () => true,
    },
    steppingClock(time),
  );
}

async function play(
  setup: Setup,
  fleet: NoisyFleet,
): Promise<{ readonly stoppedIn: number | undefined; readonly plan: RolloutPlan }> {
  const time = { nowMs: 0 };
  let { plan } = setup;
  let rollout: StagedRollout = {
    ...firstStage,
    stage: 0,
    stages: plan.stages.map(({ length }) => length),
    bakeMs,
    tolerate: setup.tolerate,
    onlineAtStart: await callSample(fleet, time),
    drivers: ['ann'],
    drive: { timeoutMs },
    reservation: { limit: plan.stages[0]?.length ?? 1, canaries: [], stopped: [] },
  };
  let stage = 1;
  let joining = plan.stages[0] ?? [];
  while (stage <= plan.stages.length) {
    const conditions = conditionsWith(rollout, { planned: plan.stages.flat(), joining }, fleet.reports(time.nowMs), []);
    rollout = { ...rollout, ...conditions, stage, written: stage };
    fleet.give(joining, time.nowMs);
    const step = awaitStep({ rollout, plan, model: setup.model }, fleet, time);
    if (step.type === 'add-canaries') {
      rollout = { ...rollout, early: earlyWith(rollout, step.canaries) };
      plan = withCanaries(setup.plan, rollout.early);
      joining = step.canaries.map(({ id }) => id);
    } else if (step.type === 'pass') {
      rollout = { ...rollout, passed: stage, excused: step.progress.excused };
      joining = plan.stages[stage] ?? [];
      stage += 1;
    } else return { stoppedIn: stage, plan };
  }
  return { stoppedIn: undefined, plan };
}

function awaitStep(stage: Stage, fleet: NoisyFleet, time: { nowMs: number }): RolloutStep {
  const participants = participantsOf(stage, () => true);
  const watch = new StageWatch('key', fleet.reports(time.nowMs), { atMs: time.nowMs, position: written });
  for (;;) {
    const reports = new Map(fleet.reports(time.nowMs).map((each) => [each.id, each]));
    const seen = { reports, verdictOf, mayBeOnline: () => false, nowMs: time.nowMs, position: written };
    const { judged, unheard } = judgeStage(stage, participants, watch, seen);
    const step = nextStep(stage.rollout, judged);
    if (step.type !== 'wait') return step;
    // After the bake time, the leader prompts the routers, which answer at once.
    time.nowMs += unheard.length > 0 ? 1 : lookEveryMs;
  }
}

function verdictOf({ applied }: Progress): RouterVerdict {
  const rejection = applied?.rejected[0];
  return rejection === undefined ? { state: 'applied' } : { state: 'rejected', rejection, final: true };
}
