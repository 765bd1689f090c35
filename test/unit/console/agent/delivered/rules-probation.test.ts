import test from 'ava';
import {
  firstHarm,
  trialOf,
  typesChargedToRules,
  type WatchedProgram,
} from '../../../../../console/agent/delivered/rules-probation.js';

const states = {
  well: {},
  ill: { health: { healthy: false, reason: 'ill' } },
  refusing: { refusal: 'refused' },
  illAndRefusing: { health: { healthy: false, reason: 'ill' }, refusal: 'refused' },
  idle: { hasConfig: false, isRunningConfig: false, health: { healthy: false, reason: 'off' } },
} as const;
type State = keyof typeof states;

const programsOf = (all: Readonly<Record<string, State>>): WatchedProgram[] =>
  Object.entries(all).map(([name, state]) => ({
    name,
    types: [name],
    hasConfig: true,
    isRunningConfig: true,
    health: { healthy: true },
    refusal: undefined,
    ...states[state],
  }));

interface Row {
  readonly before: Readonly<Record<string, State>>;
  readonly after: Readonly<Record<string, State>>;
  readonly harm?: string;
  readonly isStaged?: true;
  readonly hasGoneBack?: true;
  /** The programs before an earlier attempt, and the id of its rules. */
  readonly earlier?: readonly [Readonly<Record<string, State>>, string];
}

/** The rule `web` is the changed one. */
const rows: Readonly<Record<string, Row>> = {
  'all stay well': { before: { web: 'well' }, after: { web: 'well' } },
  'its program falls ill': { before: { web: 'well' }, after: { web: 'ill' }, harm: 'web: ill' },
  'another program falls ill': {
    before: { web: 'well', dns: 'well' },
    after: { web: 'well', dns: 'ill' },
    harm: 'dns: ill',
  },
  'its program was ill before': { before: { web: 'ill' }, after: { web: 'ill' } },
  'its program refuses the data': { before: { web: 'well' }, after: { web: 'refusing' }, harm: 'web: refused' },
  'its program refused the data before': { before: { web: 'refusing' }, after: { web: 'refusing' } },
  'a refusing program falls ill': { before: { web: 'refusing' }, after: { web: 'ill' }, harm: 'web: ill' },
  'another program refuses its data': { before: { dns: 'well' }, after: { dns: 'refusing' } },
  'it has no config': { before: { dns: 'well' }, after: { web: 'idle', dns: 'well' } },
  'it is new, and does not start': { before: { dns: 'well' }, after: { web: 'refusing' }, harm: 'web: refused' },
  'it does not start on a new site': { before: {}, after: { web: 'refusing' } },
  'it does not start on a new canary': { before: {}, after: { web: 'refusing' }, isStaged: true, harm: 'web: refused' },
  'an earlier attempt has left it ill': {
    earlier: [{ web: 'well' }, 'id'],
    before: { web: 'ill' },
    after: { web: 'ill' },
    harm: 'web: ill',
  },
  'other rules have left it ill': {
    earlier: [{ web: 'well' }, 'other'],
    before: { web: 'ill' },
    after: { web: 'ill' },
  },
  'it stays ill after going back': {
    before: { web: 'well' },
    after: { web: 'ill' },
    hasGoneBack: true,
    harm: 'web: ill',
  },
  'the earlier rule refuses the new data': { before: { web: 'well' }, after: { web: 'refusing' }, hasGoneBack: true },
};

for (const [title, { before, after, harm, isStaged = false, hasGoneBack, earlier }] of Object.entries(rows))
  test(`a changed rule has done ${harm ? 'harm' : 'no harm'} if ${title}`, (t) => {
    const arrival = { changed: ['web'], isStaged, last: undefined };
    const last = earlier && trialOf({ ...arrival, id: earlier[1], programs: programsOf(earlier[0]) });
    const trial = trialOf({ ...arrival, id: 'id', programs: programsOf(before), last });
    t.is(firstHarm(trial, programsOf(after), !hasGoneBack), harm && `the rule ${harm}`);
  });

test('a changed program is charged to the rules while they run, and afterwards until it has recovered', (t) => {
  for (const [before, after, isRunning, isCharged] of [
    ['well', 'well', true, true],
    ['well', 'ill', true, true],
    ['well', 'refusing', true, true],
    ['ill', 'ill', true, false],
    ['well', 'ill', false, true],
    ['well', 'well', false, false],
    ['well', 'illAndRefusing', false, false],
  ] as const) {
    const programs = programsOf({ web: before, dns: 'well' });
    const trial = trialOf({ id: 'id', changed: ['web'], isStaged: false, last: undefined, programs });
    const charged = typesChargedToRules(trial, programsOf({ web: after, dns: 'ill' }), isRunning);
    t.deepEqual(charged, isCharged ? ['web'] : [], `${before}, ${after}, ${isRunning}`);
  }
});
