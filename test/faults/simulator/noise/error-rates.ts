/** Plays rollouts on a noisy fleet, and counts the right decisions. */

import { planWithinPolicy } from '../../../../console/change/rollout/plan/policy.js';
import { parseStages } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { toleratedAmong } from '../../../../messaging/rules/rollout-policy/settings.js';
import { type Watched, watchedAtStart } from '../../../../node/server/fleet/rollouts/cut-off.js';
import { RollCall } from '../../../../node/server/fleet/rollouts/roll-call.js';
import { seededRandom } from '../../../support/random.js';
import { steppingClock } from '../../../support/reports.js';
import { able, changeOf, config, entity, reporting, router } from '../../../system/rollouts/plan-fixtures.js';
import { bakeMs, modelOf, type PlayedChange, PlayedRollout } from '../../../system/rollouts/played-rollout.js';
import { type Effect, NoisyFleet } from './noisy-fleet.js';

export const guidePolicy = { stages: '1,25%,100%', tolerate: '5%' };

export interface Scenario {
  readonly routers: number;
  /** The number of routers whose own config changes. */
  readonly sites: number;
  readonly policy: typeof guidePolicy;
  /** The effect of a second rollout, which changes the shared config of another program on all routers. */
  readonly beside?: Effect;
}

/** `of` leaves out the changes whose harm never exceeds the tolerance. */
export async function rateOf(
  scenario: Scenario,
  effect: Effect,
  seeds: number,
): Promise<{ readonly right: number; readonly of: number }> {
  const setup = setUp(scenario);
  const outcomes = await Promise.all(
    Array.from({ length: seeds }, (_, seed) => isDecidedRightly(scenario, setup, effect, seed + 1)),
  );
  return { right: outcomes.filter(Boolean).length, of: outcomes.filter((each) => each !== undefined).length };
}

interface Setup {
  readonly ids: readonly string[];
  readonly own: PlayedChange;
  readonly other: PlayedChange | undefined;
}

function setUp({ routers, sites, beside, policy: { stages } }: Scenario): Setup {
  const ids = Array.from({ length: routers }, (_, at) => `edge-${at}`);
  const dns = (port: number) => entity('config', 'dns', { type: 'dns.v1', data: { port } });
  const before = [dns(53), ...ids.flatMap((id) => [config(id, 80), router(id, beside ? [id, 'dns'] : [id])])];
  const applied = { ...reporting, configTypes: ['web.v1', 'dns.v1'] };
  const changeTo = (type: string, changed: typeof before, tested?: readonly string[]): PlayedChange => {
    const planned = planWithinPolicy({
      ...changeOf(before, changed),
      routers: ids.map((id) => able(id, { applied })),
      policy: { stages, bakeMs, allowance: { limit: Number.parseInt(stages, 10), used: [] } },
      ...{ sizes: parseStages(stages) ?? [], bakeMs, failures: [], tested: new Set(tested) },
    });
    if (planned === null) throw new Error('the change has no stages');
    return { type, model: modelOf(before), plan: planned.plan };
  };
  const own = changeTo(
    'web.v1',
    ids.slice(0, sites).map((id) => config(id, 81)),
  );
  return { ids, own, other: beside && changeTo('dns.v1', [dns(54)], own.plan.stages[0]) };
}

/** Harm must stop the first stage in which it exceeds the tolerance, and indirect harm the one after it. */
async function isDecidedRightly(
  { beside, policy: { tolerate } }: Scenario,
  setup: Setup,
  effect: Effect,
  seed: number,
): Promise<boolean | undefined> {
  const effects = { 'web.v1': effect, ...(beside && { 'dns.v1': beside }) };
  const fleet = new NoisyFleet(setup.ids, effects, setup.own.plan.stages.length * bakeMs, seededRandom(seed));
  const planned = new Set(setup.own.plan.stages.flat());
  const random = seededRandom(seed + 1_000_000);
  fleet.addEarlierTrouble(
    setup.ids.filter((id) => !planned.has(id)),
    random,
  );
  const { end, record, plan } = await play(setup, fleet, tolerate, random.between(0, bakeMs));
  const stoppedIn = end === 'complete' ? Infinity : record.stage;
  if (effect === 'harmless') return end === 'complete';
  if (effect === 'indirect') return stoppedIn <= 2;
  const exceededAt = plan.stages.findIndex((_, at) => {
    const reached = plan.stages.slice(0, at + 1).flat();
    return reached.filter((id) => fleet.harmed.has(`web.v1 ${id}`)).length > toleratedAmong(reached.length, tolerate);
  });
  return exceededAt === -1 ? undefined : stoppedIn <= exceededAt + 1;
}

function callSample(fleet: NoisyFleet, time: { nowMs: number }): Promise<Watched> {
  return new RollCall().call(
    watchedAtStart(fleet.reports(time.nowMs)),
    {
      progress: (among) => fleet.reports(time.nowMs, (id) => among?.has(id) ?? true),
      prompt: () => {},
      presence: { requests: { ask: () => {} } },
      answersPrompts: () => true,
    },
    steppingClock(time),
  );
}

/** Returns the first rollout once it has ended. The other one begins `laterMs` after it. */
async function play({ own, other }: Setup, fleet: NoisyFleet, tolerate: string, laterMs: number) {
  const time = { nowMs: 0 };
  const record = { tolerate, onlineAtStart: await callSample(fleet, time) };
  const first = new PlayedRollout(own, fleet, record);
  const all = other ? [first, new PlayedRollout(other, fleet, { ...record, startedAt: laterMs })] : [first];
  while (first.end === undefined) time.nowMs += Math.min(...all.map((each) => each.look(time.nowMs, all)));
  return first;
}
