/** Enter takes exactly the typed name, in every command that changes something. */

import assert from 'node:assert/strict';
import test from 'ava';
import * as fc from 'fast-check';
import { advisedIn } from '../../../../../../console/tui/state/actions/advised.js';
import { dialogOf } from '../../../../../../console/tui/state/actions/workflow.js';
import { type Command, verbOf } from '../../../../../../console/tui/state/commands/command.js';
import { commandsOf } from '../../../../../../console/tui/state/commands/index.js';
import { paletteCommands } from '../../../../../../console/tui/state/commands/palette.js';
import { noSnapshotsText } from '../../../../../../console/tui/state/data/snapshots.js';
import { open } from '../../../../../../console/tui/state/input/navigation.js';
import { consoleRemedy } from '../../../../../../console/tui/state/remedies.js';
import type { State } from '../../../../../../console/tui/state/state.js';
import { placeOf } from '../../../../../../console/tui/state/state.js';
import { noMemberReason } from '../../../../../../messaging/rules/health/advise/no-member.js';
import { leaderOrStandalone, membersOf } from '../../../../../../messaging/rules/health/judge/members.js';
import { shellCommands } from '../../../../../../messaging/rules/health/word/commands.js';
import { quickCount } from '../../../../../support/sample.js';
import { drawn } from '../../../../../support/texts.js';
import {
  answerOf,
  at,
  blankStatus,
  degradedState,
  entityOf,
  failedJoin,
  healthyState,
  keys,
  removePlanThatFails,
  routerEvent,
  runningJoin,
  size,
  startAt,
  stateAfter,
  statusOf,
  tick,
  typing,
} from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';

const name = fc.stringMatching(/^x[12]{1,2}(-[12])?$/);
const entered = (text: string) => [...keys(':'), ...typing(text), ...keys('enter')];

/** Each name is that of a controller, a process and a snapshot. The first also names an operation and the open entity. */
function stateWith(names: readonly string[], role: 'voter' | 'learner' | 'blank'): State {
  const [first = ''] = names;
  const configuration = {
    voters: ['n1', ...(role === 'voter' ? names : [])],
    votersOutgoing: [],
    learners: role === 'learner' ? [...names] : [],
    removed: [],
  };
  const member = (id: string) =>
    statusOf(id, { raft: { configuration: Object.assign({}, statusOf(id).raft?.configuration, configuration) } });
  const snapshots = names.map((id) => ({
    name: `${id}.snapshot`,
    path: id,
    sizeBytes: 1,
    position: at(1),
    createdAt: startAt,
    createdBy: 'n1',
    origin: 'manual' as const,
    problem: null,
  }));
  const state = stateAfter(
    healthyState(size, [member('n1'), ...names.map((id) => (role === 'blank' ? blankStatus(id) : member(id)))]),
    {
      type: 'processes',
      processes: names.map((id) => ({ id, kind: 'controller', isRunning: role === 'voter', logFile: '' })),
    },
    { type: 'operation', operation: { ...(role === 'voter' ? runningJoin : failedJoin), id: first } },
    ...keys('9'),
    tick(startAt + 400),
    answerOf('snapshot.list', { verb: 'snapshot.list', node: 'n1', params: {} }, { snapshots }),
  );
  const service = entityOf('service', first);
  const opened = open(state, { screen: 'entity', kind: 'service', id: first })[0];
  return stateAfter(
    opened,
    answerOf(
      'model.get',
      { verb: 'model.get', params: { kind: 'service', id: first } },
      { entity: service, position: at(1) },
    ),
  );
}

test('a typed name selects the command with that name, or none', async (t) => {
  const verbs = new Set<string>();
  const roles = fc.constantFrom('voter', 'learner', 'blank');
  const property = fc.property(
    fc.uniqueArray(name, { minLength: 1, maxLength: 3 }),
    name,
    roles,
    (names, other, role) => {
      const state = stateWith(names, role);
      const acts = ({ id, changes, needs }: Command) =>
        changes || (needs === undefined && /^(start|snapshot) /.test(id));
      const nameIn = (id: string) => /\bx[\d-]+/.exec(id)?.[0];
      for (const { id } of commandsOf(state).filter((each) => acts(each) && nameIn(each.id))) {
        verbs.add(verbOf(id));
        const short = id.replace(/n1\/|\.snapshot/g, '');
        assert.equal(paletteCommands(state, short)[0]?.id, id);
        const typed = short.replace(/\bx[\d-]+/, other);
        for (const text of [typed, typed.replace(/^(\w{3})\w*/, '$1'), typed.replace(' ', ''), other]) {
          const [first] = paletteCommands(state, text);
          if (first !== undefined && acts(first)) assert.equal(nameIn(first.id), other, text);
        }
        const aim = dialogOf(stateAfter(state, ...entered(typed)))?.aim;
        if (aim !== undefined) assert.equal(nameIn(JSON.stringify(aim)), other, typed);
      }
    },
  );
  await fc.assert(property, drawn(quickCount(40)));
  t.is(
    [...verbs].sort().join(' '),
    'cancel delete demote edit join kill promote remove replace reset restore resume snapshot start transfer upgrade',
  );
});

test('a similar name is reported by Enter, and chosen with Tab or an arrow key', (t) => {
  const typed = stateAfter(stateWith(['x12'], 'voter'), ...keys(':'), ...typing('remove x1'));
  const refused = stateAfter(typed, ...keys('enter'));
  t.is(dialogOf(refused), null);
  t.deepEqual(placeOf(refused), placeOf(typed));
  t.regex(frameOf(refused), /x1 is unknown.*Similar names: x12/s);
  for (const key of ['tab', 'down'])
    t.like(dialogOf(stateAfter(typed, ...keys(key, 'enter')))?.parameters, { node: 'x12' });
});

test('one key opens the dialog that the advice names', (t) => {
  const asked = stateAfter(degradedState(), ...entered('remove n2'));
  for (const [outcome, key] of [
    ['fail', 'm'],
    ['warn', 'ctrl-f'],
  ] as const) {
    const findings = [
      { check: 'quorum-after', outcome, sentence: '', remedy: '', cause: { type: 'unreachable', nodes: ['n3'] } },
    ];
    const plan = { ...removePlanThatFails, findings, mayRun: outcome === 'warn' };
    const answer = answerOf(
      'operation.plan',
      { verb: 'operation.plan', params: plan.parameters, number: asked.count },
      plan,
    );
    t.like(dialogOf(stateAfter(asked, answer, ...keys(key)))?.parameters, {
      workflow: 'replace',
      node: 'n3',
      with: 'n4',
    });
  }
});

test('advice names the newest operation without its id, and each advised command opens', (t) => {
  for (const [role, verb] of [
    ['voter', 'cancel'],
    ['blank', 'resume'],
  ] as const) {
    const state = stateWith(['x1'], role);
    const advice = consoleRemedy(`Or: \`quorate operations ${verb} x1\`.`, ':', undefined, 'x1');
    t.is(advice, `Or: \`:${verb}\`.`);
    t.deepEqual(advisedIn(state, advice), [`${verb} x1`]);
    t.like(dialogOf(stateAfter(state, ...entered(verb)))?.aim, { type: verb, operation: 'x1' });
  }
  const ids = ['migrate x1', 'restore n1/x1.snapshot'];
  t.deepEqual(advisedIn(healthyState(), 'Try `:migrate`, :restore x1.snapshot, or :remove n11.', ids), ids);
});

test('equal events of many routers are one row with a count', (t) => {
  const events = Array.from({ length: 40 }, (_, at) => ({
    ...routerEvent(`shop-${at}`, false, 100 - at),
    message: `router shop-${at} is offline: /srv/${at}/state`,
  }));
  for (const key of ['1', '0'])
    t.regex(
      frameOf(stateAfter(healthyState(), { type: 'events', events }, ...keys(key))),
      /\[\+\] 4\d routers: offline/,
    );
});

test('a kind is not taken for a name, and a second operand is not dropped', (t) => {
  const state = stateWith(['x1'], 'voter');
  const acts = (text: string) => paletteCommands(state, text)[0]?.changes === true;
  const typed = ['delete service', 'delete service x1', 'undo r5@1 r6@1', 'undo r5@1'];
  t.deepEqual(typed.filter(acts), ['delete service x1', 'undo r5@1']);
  t.regex(paletteCommands(state, 'cancel join')[0]?.run(state)[0].view.flash?.sentence ?? '', /^join is not the id/);
});

test('a command may be entered with the colon that advice shows', (t) => {
  t.like(dialogOf(stateAfter(degradedState(), ...entered(':remove n2')))?.parameters, { node: 'n2' });
});

test('a warning that writes would stop precedes the other warnings', (t) => {
  const asked = stateAfter(degradedState(), ...entered('remove n2'));
  const findings = ['quorum-healthy', 'quorum-after'].map((check) => ({
    check,
    outcome: 'warn' as const,
    sentence: check,
    remedy: '',
  }));
  const plan = { ...removePlanThatFails, findings, mayRun: true };
  const answer = answerOf(
    'operation.plan',
    { verb: 'operation.plan', params: plan.parameters, number: asked.count },
    plan,
  );
  t.regex(frameOf(stateAfter(asked, answer)), /quorum-after.*quorum-healthy/is);
});

const standalone = { ...blankStatus('n10'), state: 'standalone' as const };
const flashAfter = (state: State, text: string): string => {
  const { flash } = stateAfter(state, ...entered(text)).view;
  return `${flash?.sentence} ${flash?.remedy}`;
};

test('a wrong name is refused for that reason', (t) => {
  t.regex(flashAfter(healthyState(size, [standalone]), 'migrate n1'), /is n10, not n1/);
  for (const verb of ['kill', 'start', 'reset'])
    t.regex(flashAfter(stateWith(['x1'], 'voter'), `${verb} x11`), /No process is named x11/);
});

test('a standalone controller that has died is to be started, not migrated', (t) => {
  const alive = healthyState(size, [standalone]);
  const dead = stateAfter(alive, ...Array.from({ length: 60 }, (_, second) => tick(alive.now + second * 1_000)));
  for (const verb of ['recover', 'join', 'remove']) t.regex(flashAfter(dead, verb), /does not answer\. Start it/);
});

for (const [kind, more, advice] of [
  ['the controller that a rollback has left', { position: at(9, 2) }, /n10 serves the routers without it/],
  ['an old copy', { position: at(1) }, /Keep its data directory/],
  ['a stray standalone', { position: at(9, 2), clusterId: 'other' }, /Keep its data directory/],
] as const)
  test(`the advice for a removed member beside ${kind}`, (t) => {
    const state = healthyState(size, [
      { ...standalone, clusterId: 'own', ...more },
      { ...blankStatus('n2'), state: 'removed', clusterId: 'own', position: at(5) },
    ]);
    t.regex(frameOf(stateAfter(state, ...entered('attention'))), advice);
  });

test('a snapshot is not taken from a stray standalone controller', (t) => {
  const chosen = (...members: string[]) =>
    leaderOrStandalone(membersOf(healthyState(size, [standalone, ...members.map((id) => statusOf(id))])))?.id;
  t.deepEqual([chosen(), chosen('n1', 'n2'), chosen('n2')], ['n10', 'n1', undefined]);
});

test('without a member, the backups are unknown, and no bootstrap is advised that would be refused', (t) => {
  const state = healthyState(size, [{ ...blankStatus('x1'), bootstrapExpect: null }]);
  t.regex(noSnapshotsText({ ...state, snapshots: { ...state.snapshots, readAt: state.now } }), /^Unknown/);
  t.notRegex(noMemberReason(state, shellCommands).remedy, /`quorate bootstrap`/);
});
