/** A stage on a site with several programs. The site `a` is the canary, and gets new data of the `changed` types. */

import test from 'ava';
import * as fc from 'fast-check';
import { healthOfRules } from '../../../../../../messaging/clients/router/config/rule-health.js';
import { readReport } from '../../../../../../messaging/rules/rollout/programs.js';
import type { Applied } from '../../../../../../messaging/wire/schemas/rollout.js';
import { type StagedRollout, stagedRolloutSchema } from '../../../../../../messaging/wire/schemas/stages.js';
import type { RouterVerdict } from '../../../../../../node/server/fleet/rollouts/command-changes.js';
import { nextStep } from '../../../../../../node/server/fleet/rollouts/next-step.js';
import type { Participant, Stage } from '../../../../../../node/server/fleet/rollouts/participants.js';
import { conditionsWith } from '../../../../../../node/server/fleet/rollouts/router-state.js';
import { judgeStage } from '../../../../../../node/server/fleet/rollouts/stage-judge.js';
import { wholeChange } from '../../../../../../node/server/fleet/rollouts/stage-state.js';
import { StageWatch } from '../../../../../../node/server/fleet/rollouts/stage-watch.js';
import type { Progress } from '../../../../../../node/server/fleet/routers/index.js';
import { firstStage, written } from '../../../../../support/reports.js';
import { testSeed } from '../../../../../support/seed.js';

const types = ['web', 'dns', 'exporter'] as const;
type State = 'up' | 'down' | 'unchecked' | 'reverts' | 'refuses' | 'held';
/** A program that is not named is up. */
type Site = Partial<Record<(typeof types)[number], State>> & { readonly isOld?: true; readonly restarts?: true };
const timeoutMs = 10_000;
const restart = { cause: 'restarted' } as Progress['ended'][number];

function reportOf(site: Site, nowMs: number): Progress {
  const having = (...states: readonly State[]) => types.filter((type) => states.includes(site[type] ?? 'up'));
  const rejected = having('reverts', 'refuses').map((id) => ({
    ...{ kind: 'config', id, version: 2, reason: 'bad', final: true, reverted: site[id] === 'reverts' },
  }));
  const rules = types.map((type) => ({
    types: [type],
    isIdle: false,
    isUnchecked: site[type] === 'unchecked',
    health: site[type] === 'unchecked' ? undefined : { healthy: site[type] !== 'down' },
    rejects: rejected.flatMap(({ id }) => (id === type ? id : [])),
  }));
  const applied: Applied = {
    ...{ position: written, rejected, rejectedCount: rejected.length, configTypes: [...types], heldUp: having('held') },
    ...healthOfRules(rules),
    ...(site.isOld && { programs: undefined }),
  };
  const ended = site.restarts ? [restart] : [];
  return {
    id: 'a',
    position: written,
    applied: readReport(applied),
    presence: 'online',
    isSilent: false,
    ended,
    heardAt: nowMs,
  };
}

/** Returns the leader's first step. `late` marks one that has waited for a timeout. */
function outcomeOf(before: Site, after: Site | ((nowMs: number) => Site), changed = ['web']): string {
  const verdictOf = ({ applied }: Progress): RouterVerdict => {
    const rejection = applied?.rejected.find(({ id }) => changed.includes(id));
    return rejection ? { state: 'rejected', rejection, final: true } : { state: 'applied' };
  };
  const begun: StagedRollout = {
    ...firstStage,
    stage: 0,
    stages: [1],
    drivers: ['ann'],
    drive: { timeoutMs, detach: true },
  };
  const conditions = conditionsWith(begun, { planned: ['a'], joining: ['a'] }, [reportOf(before, 0)], []);
  // A new leader has only the record.
  const rollout = stagedRolloutSchema.parse(
    JSON.parse(JSON.stringify({ ...begun, ...conditions, stage: 1, written: 1 })),
  );
  const configs = changed.map((type) => ({ config: type, type, isStaged: false, subjects: [wholeChange, type] }));
  const subjects = configs.flatMap((each) => each.subjects);
  const router: Participant = {
    id: 'a',
    stage: 1,
    isNew: false,
    configs,
    subjects,
    writes: [],
    types: () => ({ before: [], after: [] }),
  };
  const stage = { rollout, plan: { stages: [['a']], writes: [] }, model: { get: () => undefined } } as unknown as Stage;
  const watch = new StageWatch('key', [], { atMs: 0, position: written });
  for (let nowMs = 0; nowMs <= 2 * timeoutMs; nowMs += 500) {
    const reports = new Map([['a', reportOf(typeof after === 'function' ? after(nowMs) : after, nowMs)]]);
    const seen = { reports, verdictOf, mayBeOnline: () => false, nowMs, position: written };
    const { type } = nextStep(rollout, judgeStage(stage, { routers: [router], withdrawn: [] }, watch, seen).judged);
    if (type !== 'wait') return nowMs > 2_000 ? `late ${type}` : type;
  }
  return 'wait';
}

const down = { exporter: 'down' } as const;
for (const [title, before, after, outcome, changed] of [
  ['a healthy program is evidence beside one that was down', down, down, 'pass'],
  ['a program that was down does not excuse the death of another', down, { ...down, web: 'down' }, 'undo'],
  ['it does not excuse that another goes back', down, { ...down, web: 'reverts' }, 'undo'],
  ['it does not excuse a third program', down, { ...down, dns: 'down' }, 'undo'],
  ['it does not excuse a restart of the router', down, { ...down, restarts: true }, 'undo'],
  ['its recovery is no obstacle', down, {}, 'pass'],
  ['a program that the change breaks indirectly is harm', {}, down, 'undo'],
  ['a program that stays down is no evidence for itself', { web: 'down' }, { web: 'down' }, 'late undo'],
  ['a good program is no evidence for the change of one that stays down', down, down, 'late undo', ['web', 'exporter']],
  [
    'an excused rejection does not hide another',
    { web: 'refuses' },
    { web: 'refuses', dns: 'refuses' },
    'undo',
    ['web', 'dns'],
  ],
  [
    'a rule without health has that of its router',
    { ...down, web: 'unchecked' },
    { ...down, web: 'unchecked' },
    'late undo',
  ],
  ['a rule without health passes on a healthy router', { web: 'unchecked' }, { web: 'unchecked' }, 'pass'],
  ['an older agent counts as one program', { ...down, isOld: true }, { ...down, isOld: true }, 'late undo'],
  ['a check that stays held up fails the stage at the timeout', {}, { web: 'held' }, 'late undo'],
] as const satisfies readonly (readonly [string, Site, Site, string, (readonly string[])?])[])
  test(title, (t) => {
    t.is(outcomeOf(before, after, changed && [...changed]), outcome);
  });

test('a stage waits for a check that is held up, and goes by its result', (t) => {
  const ending =
    (web: State) =>
    (nowMs: number): Site => ({ web: nowMs < 5_000 ? 'held' : web });
  t.deepEqual([outcomeOf({}, ending('up')), outcomeOf({}, ending('down'))], ['late pass', 'late undo']);
});

test('checks that are held up in turn do not keep a stage waiting', (t) => {
  t.is(
    outcomeOf({}, (nowMs) => (nowMs % 1_000 === 0 ? { web: 'held' } : { dns: 'held' })),
    'pass',
  );
});

test('a change of a healthy program passes exactly if no healthy program falls ill', async (t) => {
  const states = fc.constantFrom<State>('up', 'down');
  const sites = fc.record({ web: states, dns: states, exporter: states });
  const holds = fc.property(sites, sites, fc.constantFrom(...types), (before, after, changed) => {
    fc.pre(before[changed] === 'up');
    const isHarmed = types.some((type) => before[type] === 'up' && after[type] === 'down');
    t.is(outcomeOf(before, after, [changed]) === 'pass', !isHarmed);
  });
  await fc.assert(holds, { seed: testSeed() });
});
