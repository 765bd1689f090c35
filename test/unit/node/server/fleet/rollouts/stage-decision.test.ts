/** What the leader does with a stage, for each state of its routers. */
import test from 'ava';
import { outcomeText } from '../../../../../../messaging/rules/rollout/reports.js';
import { type Fleet, type Given, stageOf, timeoutMs } from './stage-fixtures.js';

/** Lets time pass until the leader takes a step. `late` marks a step that has to wait for a timeout. */
function outcomeOf(given: Given, now: Fleet): string {
  const at = stageOf(given);
  for (const nowMs of [
    0,
    1_000,
    1_001,
    timeoutMs / 2,
    timeoutMs / 2 + 1_000,
    timeoutMs / 2 + 1_001,
    timeoutMs,
    11_000,
    11_001,
  ]) {
    const { step, excused = [] } = at(nowMs, now);
    const routers =
      step.type === 'add-canaries' ? step.canaries.map(({ id }) => id) : excused.map(({ router }) => router);
    if (step.type !== 'wait') return [nowMs > 1_001 ? 'late' : '', step.type, routers.join('')].join(' ').trim();
  }
  return 'wait';
}

const second = { stage: 2, passed: 1 };
const last = { stage: 3, passed: 2 };
const joined = (routers: string) => ({ early: [{ stage: 1, routers: [...routers], writes: [], latest: 1 }] });
const replaced = { id: 'old', title: '', revision: 1, halted: true };

const table: readonly [title: string, Given, now: Fleet, outcome: string][] = [
  ['a ready canary whose files change is enough', { start: { offline: 'bcde' } }, {}, 'pass'],
  ['a canary that rejects the change fails it', {}, { rejects: 'a' }, 'undo'],
  ['a canary that becomes unhealthy fails it', {}, { sick: 'a' }, 'undo'],
  ['a canary that goes offline fails it', {}, { offline: 'a' }, 'undo'],
  ['a canary that restarts fails it', {}, { restarted: 'a' }, 'undo'],
  ['a restart before the stage does not count', { start: { restarted: 'a' } }, {}, 'pass'],
  ['a router of a later stage is not judged yet', {}, { restarted: 'b', sick: 'c' }, 'pass'],
  ['a canary that never reports fails at the timeout', {}, { pending: 'a' }, 'late undo'],
  ['its health counts only once it has the change', {}, { pending: 'a', sick: 'a' }, 'late undo'],
  ['a new leader waits for a canary that it has not heard', {}, { unheard: 'a' }, 'late undo'],
  ['a router that the rollout disables is not lost', { disables: 'a' }, { offline: 'a' }, 'pass'],

  ['rules without health confirm nothing', { start: { unchecked: 'abcde' } }, {}, 'undo'],
  ['nor do those of 0.12.0, and none of them is tried next', { start: { older: 'abcde' } }, {}, 'undo'],
  ['nor does the only router', { stages: 'a', start: { unchecked: 'a' } }, {}, 'undo'],
  ['a tag that the rollout adds lets them count', { allowed: 'web', start: { unchecked: 'abcde' } }, {}, 'pass'],
  ['a canary without health is joined by one with it', { start: { unchecked: 'abc' } }, {}, 'add-canaries d'],
  ['an offline router with health is awaited', { start: { unchecked: 'abcd', offline: 'e' } }, {}, 'late undo'],
  ['one router with health is enough', { stages: 'ab cde', start: { unchecked: 'acde' } }, {}, 'pass'],
  ['later stages need no health', { rollout: second, start: { unchecked: 'bcde' } }, {}, 'pass'],
  ['nor does the last', { rollout: last, start: { unchecked: 'bcde' } }, {}, 'pass'],
  ['a rule without health still rejects', { rollout: second, start: { unchecked: 'bcde' } }, { rejects: 'b' }, 'undo'],
  ['its router is still lost', { rollout: second, start: { unchecked: 'bcde' } }, { offline: 'b' }, 'undo'],
  ['a checked rule does not vouch for another', { sites: 'abcde', start: { uncheckedSite: 'abcde' } }, {}, 'undo'],
  ['unless no further router gets its data', { sites: 'a', start: { uncheckedSite: 'abcde' } }, {}, 'pass'],
  ['if no file changes, a router with health is next', { start: { unchecked: 'bc' } }, { same: 'a' }, 'add-canaries d'],
  ['and one without health last', { start: { unchecked: 'bcde' } }, { same: 'a' }, 'add-canaries b'],
  ['files that stay the same need no health', { stages: 'ab', start: { unchecked: 'b' } }, { same: 'ab' }, 'pass'],

  ['the next canary is ready', { start: { sick: 'b' } }, { same: 'a' }, 'add-canaries c'],
  ['a rejecting router is not ready', { start: { rejects: 'b' } }, { same: 'a' }, 'add-canaries c'],
  ['a ready canary may come from any stage', { start: { sick: 'bc' } }, { same: 'a' }, 'add-canaries d'],
  ['a troubled canary is the last resort', { start: { sick: 'bcde' } }, { same: 'a' }, 'add-canaries b'],
  ['a canary without a handler is joined by one that has one', {}, { unhandled: 'a' }, 'add-canaries b'],
  ['no handler is needed if no router has one', {}, { unhandled: 'abcde' }, 'pass'],
  [
    'untested data does not go to several offline handlers',
    { start: { offline: 'bcde' } },
    { unhandled: 'a' },
    'late undo',
  ],
  ['a canary that stays unhealthy is joined by another', { start: { sick: 'abcde' } }, {}, 'add-canaries b'],
  ['a canary that keeps rejecting is joined by another', { start: { rejects: 'a' } }, {}, 'add-canaries b'],
  [
    'a change that helps nobody stops after three canaries',
    { stages: 'abc de', rollout: joined('bc'), start: { sick: 'abcde' } },
    {},
    'late undo',
  ],
  ['a single router that stays unhealthy confirms nothing', { stages: 'a', start: { sick: 'a' } }, {}, 'late undo'],
  ['a single router that keeps rejecting fails at once', { stages: 'a', start: { rejects: 'a' } }, {}, 'undo'],
  [
    'an unhealthy canary that falls silent is joined by no other',
    { start: { sick: 'a' } },
    { offline: 'a' },
    'late halt',
  ],
  [
    'files that stay the same pass beside a router that keeps rejecting',
    { stages: 'ab', rollout: joined('b'), start: { rejects: 'b' } },
    { same: 'a' },
    'pass',
  ],
  ['files that stay the same pass, whoever is offline', { start: { offline: 'bcde' } }, { same: 'a' }, 'pass'],
  ['but not before the leader knows who is', {}, { same: 'a', unheard: 'bcde' }, 'late undo'],
  ['an offline canary is replaced', { start: { offline: 'a' } }, {}, 'add-canaries b'],
  ['so is a retired one', { retired: 'a' }, { offline: 'a' }, 'add-canaries b'],
  ['but not one that the same change has taken offline', { start: { offline: 'a' }, failedOn: 'a' }, {}, 'late undo'],
  [
    'a canary that the same change has made unhealthy counts as ready',
    { start: { sick: 'a' }, failedOn: 'a' },
    {},
    'undo',
  ],
  [
    'site configs that only unhealthy routers have tried, and taken back, fail beside a good shared config',
    { stages: 'abc', sites: 'bc', start: { sick: 'bc' } },
    { reverts: 'bc' },
    'undo',
  ],
  [
    'they pass if those routers run them',
    { stages: 'abc', sites: 'bc', start: { sick: 'bc' } },
    { unverified: 'bc' },
    'pass',
  ],
  ['or if another router does', { stages: 'abc', sites: 'abc', start: { sick: 'bc' } }, { reverts: 'bc' }, 'pass'],
  ['a site config without an effect tests nothing for other sites', { sites: 'ade' }, { same: 'a' }, 'add-canaries d'],
  [
    'an offline site canary is replaced',
    { stages: 'ab cde', sites: 'acde', start: { offline: 'a' } },
    {},
    'add-canaries c',
  ],
  ['a canary whose program no longer uses staged data is awaited', { staged: 'a' }, { unhandled: 'a' }, 'late undo'],
  [
    'a single stage needs a router that has tested the change',
    { stages: 'ab', rollout: { tolerate: '1' } },
    { rejects: 'a', same: 'b' },
    'undo a',
  ],
  [
    'a router that was offline, and is gone again, is unknown',
    { rollout: last, atStage: { offline: 'e' } },
    { offline: 'e', restarted: 'e' },
    'undo',
  ],
  [
    'a router whose health had just failed has time to verify the change',
    {},
    { unverified: 'a', sick: 'a' },
    'late undo',
  ],
  ['one site config with an effect is enough', { sites: 'ade' }, {}, 'pass'],

  ['a router that stays unhealthy fails nothing', { rollout: last, start: { sick: 'e' } }, {}, 'pass'],
  [
    'even if it cannot verify the change, and restarts',
    { rollout: last, start: { sick: 'e' } },
    { unverified: 'e', restarted: 'e' },
    'pass',
  ],
  ['or refuses data that others have confirmed', { rollout: last, start: { sick: 'e' } }, { rejects: 'e' }, 'pass'],
  ['or is switched off', { rollout: last, start: { sick: 'e' } }, { offline: 'e' }, 'pass'],
  ['but two that refuse do', { rollout: last, start: { sick: 'de' } }, { rejects: 'de' }, 'undo'],
  ['as does one with data of its own', { rollout: last, sites: 'e', start: { sick: 'e' } }, { rejects: 'e' }, 'undo'],
  ['or one that had recovered before its stage', { rollout: last, start: { sick: 'e' }, atStage: {} }, {}, 'undo'],
  [
    'a router that was rejecting fails a change for a new reason',
    { rollout: last, start: { rejects: 'e' } },
    { rejects: '', reverts: 'e' },
    'undo',
  ],
  [
    'an unhealthy router that never reports fails nothing',
    { rollout: last, start: { sick: 'e' } },
    { pending: 'e' },
    'late pass',
  ],
  ['a router that keeps rejecting fails nothing', { rollout: last, start: { rejects: 'e' } }, {}, 'pass'],
  ['even if all site configs change', { rollout: last, sites: 'ae', start: { rejects: 'e' } }, {}, 'pass'],
  ['but it does if only its own does', { rollout: last, sites: 'e', start: { rejects: 'e' } }, {}, 'undo'],
  ['or if it becomes unhealthy', { rollout: last, start: { rejects: 'e' } }, { sick: 'e' }, 'late undo'],
  [
    'a router that was offline for its stage is not awaited',
    { rollout: last, atStage: { offline: 'e' } },
    { offline: 'e' },
    'pass',
  ],
  ['but it is judged when it returns', { rollout: last, atStage: { offline: 'e' } }, { sick: 'e' }, 'undo'],

  [
    'routers that the canary has made unhealthy are harmed',
    { rollout: second, atStage: { sick: 'bcde' } },
    { sick: 'bcde' },
    'late undo',
  ],
  [
    'routers that turn unhealthy before their stage may recover',
    { rollout: second, atStage: { sick: 'bcde' } },
    { sick: 'de' },
    'pass',
  ],
  [
    'one router that fell ill before its stage is background',
    { rollout: last, atStage: { sick: 'e' } },
    { sick: 'e' },
    'late pass',
  ],
  ['also if it never reports', { rollout: last, atStage: { sick: 'e' } }, { sick: 'e', pending: 'e' }, 'late pass'],
  [
    'it leaves the tolerance to others',
    { rollout: { ...last, tolerate: '1' }, atStage: { sick: 'e' } },
    { sick: 'de' },
    'late pass d',
  ],
  ['one that was healthy when it got the change is not', { rollout: last }, { sick: 'e' }, 'undo'],
  ['one outside the rollout is', { rollout: last }, { sick: 'z' }, 'late pass'],
  ['those of later stages count too', { rollout: second, atStage: { sick: 'cd' } }, { sick: 'cd' }, 'late undo'],
  ['two of six are too many', { rollout: last, atStage: { sick: 'e' } }, { sick: 'ez' }, 'late undo'],
  ['in a fleet of two, the other router must not become unhealthy', { stages: 'a' }, { sick: 'z' }, 'late undo'],
  ['but only by the last stage', { rollout: second }, { sick: 'z' }, 'pass'],
  ['it may have been unhealthy before', { rollout: last, start: { sick: 'z' } }, {}, 'pass'],
  ['or be new', { rollout: last, start: { unheard: 'z' } }, { unheard: '', sick: 'z' }, 'pass'],
  ['or go offline', { rollout: last }, { offline: 'z', sick: 'z' }, 'pass'],
  ['or be excused', { stages: 'a', rollout: { tolerate: '1' } }, { sick: 'z' }, 'late pass z'],

  ['a canary that cuts most routers off fails', {}, { silent: 'bcdz' }, 'late undo'],
  [
    'also if they count as offline in their stage',
    { rollout: last, atStage: { silent: 'cde' }, stages: 'a b cde' },
    { silent: 'cdez' },
    'late undo',
  ],
  ['even if it has recovered with the change', { start: { sick: 'a' } }, { sick: '', silent: 'bcde' }, 'late undo'],
  ['half of the routers may fall silent', {}, { silent: 'bcd' }, 'pass'],
  ['all may say goodbye', {}, { offline: 'bcdez' }, 'pass'],
  ['or have been silent before', { start: { silent: 'bcdez' } }, {}, 'pass'],
  ['one silent router is never most', { stages: 'a' }, { silent: 'z' }, 'pass'],
  ['even if no other was online', { stages: 'a', start: { offline: 'a' } }, { offline: '', silent: 'z' }, 'pass'],
  [
    'a pause does not count',
    { rollout: { passed: 1, drive: { timeoutMs, detach: true, untilStage: 1 } } },
    { silent: 'bcde' },
    'wait',
  ],

  [
    'one recovery does not outweigh two unhealthy routers',
    { rollout: last, atStage: { sick: 'e' } },
    { sick: 'ab' },
    'undo',
  ],
  [
    'a router whose files stayed the same has no fix to lose',
    { rollout: last, atStage: { sick: 'e' } },
    { same: 'e', rejects: 'a' },
    'undo',
  ],
  [
    'nor has one that left before it applied the change',
    { rollout: last, atStage: { sick: 'e' } },
    { pending: 'e', offline: 'e' },
    'undo',
  ],
  [
    'nor does it outweigh two that the change has not helped',
    { rollout: last, atStage: { sick: 'de' } },
    { sick: 'ez' },
    'late undo',
  ],
  [
    'a fix is not taken from as many routers as are unhealthy',
    { rollout: last, atStage: { sick: 'de' } },
    { sick: 'ab' },
    'halt',
  ],
  [
    'nor from a router that was unhealthy at the start',
    { rollout: second, start: { sick: 'a' } },
    { sick: '', rejects: 'b' },
    'halt',
  ],
  [
    'even if the next stage fails before that router has confirmed its write',
    { rollout: second, start: { sick: 'a' } },
    { sick: 'b', pending: 'a' },
    'halt',
  ],
  [
    'but a router that has yet to confirm its own stage shows no fix',
    { rollout: second, start: { sick: 'c' } },
    { sick: '', rejects: 'b', pending: 'c' },
    'undo',
  ],
  [
    'nor does one that now rejects the change',
    { rollout: second, start: { sick: 'a' } },
    { sick: '', rejects: 'b', retrying: 'a' },
    'undo',
  ],
  [
    'unless it had recovered without the change',
    { rollout: second, start: { sick: 'c' }, atStage: {} },
    { sick: '', rejects: 'b' },
    'undo',
  ],
  [
    'nor if all routers without it have become unhealthy',
    { rollout: second },
    { sick: 'd', offline: 'e', rejects: 'b' },
    'halt',
  ],
  ['but if only some have', { rollout: second }, { sick: 'd', rejects: 'b' }, 'undo'],
  ['or if they were so before', { rollout: second, start: { sick: 'de' } }, { rejects: 'b' }, 'undo'],
  ['nor if the replaced rollout could not be undone', { rollout: { ...second, replaced } }, { rejects: 'b' }, 'halt'],
  [
    'whether or not its canary has confirmed the latest write',
    { rollout: { ...second, replaced } },
    { rejects: 'bc', pending: 'a' },
    'halt',
  ],
  [
    'but a router that was offline for its stage does not run the change yet',
    { rollout: { ...second, replaced }, start: { offline: 'a' } },
    { offline: '', rejects: 'bc', pending: 'a' },
    'undo',
  ],
  [
    'nor does one whose failure was tolerated',
    { rollout: { ...second, replaced, tolerate: '1', excused: [{ router: 'a', reason: 'no report' }] } },
    { rejects: 'bc', pending: 'a' },
    'undo a',
  ],
  [
    'a silent sick router does not keep a harmful change',
    { rollout: second, start: { sick: 'c' } },
    { offline: 'c', rejects: 'b' },
    'undo',
  ],

  [
    'a failure within the tolerance is excused',
    { rollout: { ...second, tolerate: '1' } },
    { restarted: 'b' },
    'pass b',
  ],
  ['two are not', { rollout: { ...second, tolerate: '1' } }, { restarted: 'bc' }, 'undo'],
  [
    'earlier ones count',
    { rollout: { ...second, tolerate: '1', excused: [{ router: 'c' }] } },
    { restarted: 'b' },
    'undo c',
  ],
  ['a percentage is of the routers so far', { rollout: { ...second, tolerate: '34%' } }, { sick: 'b' }, 'pass b'],
  ['and is rounded down', { rollout: { ...second, tolerate: '33%' } }, { sick: 'b' }, 'undo'],
  [
    'a router that never reports is excused at the timeout',
    { rollout: { ...second, tolerate: '1' } },
    { pending: 'b' },
    'late pass b',
  ],
  ['the last router is never excused', { rollout: { tolerate: '5' } }, { rejects: 'a' }, 'undo'],
  [
    'nor the only one that has tested something',
    { stages: 'ab cd', rollout: { tolerate: '1' } },
    { rejects: 'a', same: 'b' },
    'undo a',
  ],
  ['also in a later stage', { sites: 'bd', rollout: { ...second, tolerate: '1' } }, { rejects: 'b' }, 'undo b'],
];

for (const [title, given, now, expected] of table)
  test(`${title}: ${expected}`, (t) => t.is(outcomeOf(given, now), expected));

test('a stage passes only once its routers are heard after the bake time', (t) => {
  const at = stageOf();
  t.like(at(0), { state: 'baking', bakeLeftMs: 1_000 });
  t.like(at(999), { state: 'baking', bakeLeftMs: 1 });
  t.like(at(1_000, { mute: 'a' }), { state: 'baking', unheard: ['a'] });
  t.like(at(5_000, { mute: 'a' }), { state: 'baking', unheard: ['a'] });
  t.is(at(5_001).state, 'passed');
  t.is(stageOf({ rollout: { bakeMs: 0 } })(0).state, 'passed');
});

test('a router that is pending again restarts the bake time, and must be heard again', (t) => {
  const at = stageOf();
  at(0);
  at(1_000);
  t.is(at(1_100, { pending: 'a' }).state, 'waiting');
  t.like(at(1_200), { state: 'baking', bakeLeftMs: 1_000 });
  t.like(at(2_200), { state: 'baking', unheard: ['a'] });
});

test('further canaries wait for the bake time only if routers of the stage have changed', (t) => {
  t.is(stageOf()(0, { same: 'a' }).step.type, 'add-canaries');
  t.is(stageOf({ start: { sick: 'a' } })(0).step.type, 'wait');
});

test('a stage whose routers have all gone early needs no bake time, unless it changes something else', (t) => {
  const stateWith = (sites: string) =>
    stageOf({ stages: 'ab ', sites, rollout: { ...second, ...joined('b') } })(0).state;
  t.deepEqual([stateWith(''), stateWith('x')], ['passed', 'baking']);
});

test('a rejection holds its stage, and fails it once it has lasted', (t) => {
  const at = stageOf();
  t.deepEqual(
    [0, 2_999, 3_000].map((nowMs) => at(nowMs, { retrying: 'a' }).state),
    ['waiting', 'waiting', 'failed'],
  );
});

test('a router that recovers bakes from then on, and is judged like any other', (t) => {
  const at = stageOf({ stages: 'a', start: { sick: 'a' } });
  t.is(at(0, { restarted: 'a' }).state, 'waiting');
  t.like(at(500, { sick: '', restarted: 'a' }), { state: 'baking', bakeLeftMs: 1_000 });
  t.is(at(timeoutMs / 2, { restarted: 'a' }).step.type, 'undo');
});

test('the progress names the routers that are no evidence', (t) => {
  const textOf = (given: Given, now: Fleet = {}) => outcomeText(stageOf(given)(0, now).routers);
  t.is(
    textOf({ rollout: last, start: { sick: 'c', rejects: 'd', offline: 'e' } }),
    '2 applied, 1 unhealthy as before (c: down), 1 rejecting as before (d: bad at 0), 1 offline (e)',
  );
  t.is(textOf({ start: { sick: 'e' } }, { sick: 'bez' }), '1 applied, 2 unhealthy without the change (b, z)');
  t.is(textOf({ rollout: last }, { sick: 'z' }), '5 applied, 1 pending (z), 1 unhealthy without the change (z)');
  t.is(textOf({}, { silent: 'z' }), '1 applied, 1 silent without the change (z)');
  t.is(
    textOf({ rollout: last, start: { sick: 'e' } }, { offline: 'e' }),
    '4 applied, 1 in trouble without the change (e: went offline)',
  );
  t.is(textOf({ start: { offline: 'bcde' } }, { same: 'a' }), '1 applied, not tried by b, c, d and 1 more (offline)');
});

test('a stage that fails at its timeout says what was missing', (t) => {
  for (const [given, now, reason] of [
    [{}, { pending: 'a' }, /^a did not confirm the change within 10 s$/],
    [{ stages: 'a', start: { offline: 'a' } }, {}, /^no router was online to confirm/],
    [{ start: { offline: 'bcde' } }, { unhandled: 'a' }, /^a part of the change is untested/],
    [{}, { silent: 'bcde' }, /^most routers have fallen silent .* 10 s: b, c, d and 1 more$/],
    [{ start: { sick: 'a' } }, { offline: 'a' }, /^a: went offline; it was not undone/],
  ] as const) {
    const at = stageOf(given);
    at(0, now);
    const { step } = at(timeoutMs, now);
    t.regex('reason' in step ? (step.reason ?? '') : '', reason);
  }
});

test('a halt waits for further reports of the same harm, and the stage stays failed if the harm passes', (t) => {
  const stepsWith = (later: Fleet) => {
    const at = stageOf({ rollout: last, atStage: { sick: 'e' } });
    return [at(0, { sick: 'a' }), at(500, later), at(1_000, later)].map(({ step }) => step.type).join();
  };
  t.deepEqual([stepsWith({ sick: 'ab' }), stepsWith({})], ['wait,undo,undo', 'wait,wait,halt']);
});

test('a halt does not wait if routers need the change in any case', (t) => {
  t.is(stageOf({ rollout: { ...last, replaced }, atStage: { sick: 'e' } })(0, { sick: 'a' }).step.type, 'halt');
});

test('an ill router is background only if another one vouches for its data', (t) => {
  const backgroundWith = (sites: string, excused: string) => {
    const rollout = { ...last, tolerate: '1', excused: [...excused].map((router) => ({ router })) };
    const at = stageOf({ rollout, sites, atStage: { sick: 'e' } });
    return at(timeoutMs / 2, { sick: 'e', pending: 'e' }).routers.background?.count ?? 0;
  };
  t.deepEqual([backgroundWith('de', ''), backgroundWith('e', ''), backgroundWith('de', 'd')], [1, 0, 0]);
});

test('a background router that has recovered is judged like any other', (t) => {
  const at = stageOf({ rollout: last, atStage: { sick: 'e' } });
  at(0);
  t.is(at(timeoutMs / 2, { sick: 'e' }).step.type, 'undo');
});

test('routers that return in time let the stage pass', (t) => {
  const at = stageOf();
  t.is(at(0, { silent: 'bcde' }).state, 'waiting');
  t.is(at(timeoutMs - 1, { silent: 'b' }).state, 'baking');
});

test('a replacement that watches the victims of an abandoned rollout passes only if they return', (t) => {
  const given = { rollout: { onlineAtStart: { count: 6, routers: [...'abcdez'] } }, start: { silent: 'bcde' } };
  t.deepEqual([outcomeOf(given, {}), outcomeOf(given, { silent: '' })], ['late undo', 'pass']);
});
