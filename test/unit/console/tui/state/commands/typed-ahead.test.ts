/** Commands that are typed in one burst, while the lists that hold their targets are late or lost. */

import test from 'ava';
import { commandsOf, runCommand } from '../../../../../../console/tui/state/commands/index.js';
import { preparingOf } from '../../../../../../console/tui/state/data/snapshots.js';
import { listWaitMaxMs } from '../../../../../../console/tui/state/limits.js';
import type { Message } from '../../../../../../console/tui/state/messages.js';
import { unread } from '../../../../../../console/tui/state/poll.js';
import type { State } from '../../../../../../console/tui/state/state.js';
import type { SnapshotView } from '../../../../../../messaging/wire/schemas/api.js';
import { quickSample } from '../../../../../support/sample.js';
import {
  answerOf,
  at,
  failedJoin,
  healthyState,
  keys,
  runningJoin,
  startAt,
  stateAfter,
  tick,
  typing,
} from '../../../../../ui/console/fixtures.js';
import { stagedView } from '../../../../../ui/console/fleet-fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';

const file = (name: string, ageMs: number, origin: SnapshotView['origin'] = 'manual'): SnapshotView => ({
  name,
  path: `/b/${name}`,
  sizeBytes: 1,
  position: at(5),
  createdAt: startAt - ageMs,
  createdBy: null,
  origin,
  problem: null,
});
const listed = (node: string, ...snapshots: SnapshotView[]) =>
  answerOf('snapshot.list', { verb: 'snapshot.list', node, params: {} }, { snapshots });
const early = [
  listed('n1', file('before-upgrade.snapshot', 9), file('before-restore-1.snapshot', 1, 'automatic')),
  listed('n2'),
];
const late = [
  listed('n3', file('upgrade.snapshot', 5)),
  answerOf(
    'operation.list',
    { verb: 'operation.list', params: {} },
    { operations: [runningJoin, { ...failedJoin, id: 'op-failed' }] },
  ),
  answerOf('rollout.get', { verb: 'rollout.get', params: {} }, stagedView),
];

/** Lets time pass, during which the controllers keep publishing. */
function after(state: State, ms: number, ...messages: readonly Message[]): State {
  const now = state.now + ms;
  const nodes = new Map([...state.nodes].map(([id, record]) => [id, { ...record, heardAt: now }]));
  return stateAfter({ ...state, nodes }, tick(now), ...messages, tick(now));
}
const idle: State = {
  ...after(healthyState({ columns: 80, rows: 24 }), 2_000),
  operations: { ...unread, byId: new Map() },
};
const burst = (text: string): State => stateAfter(idle, ...typing(`:${text}`), ...keys('enter'));
const answered = (text: string): State => after(after(burst(text), 10, ...early), 1_000, ...late);
const unanswered = (text: string): State => after(burst(text), listWaitMaxMs);

test('every command means the same after a late answer, and is never denied after a lost one', (t) => {
  const informed = after(stateAfter(burst('rollout'), ...typing(':')), 10, ...early, ...late);
  const known = commandsOf(idle).map(({ id }) => id);
  const all = commandsOf(informed).filter(({ id, needs }) => needs === undefined && !id.startsWith('sort'));
  const fetched = all.filter(({ id }) => !known.includes(id));
  t.deepEqual([...new Set(fetched.map(({ id }) => id.split(' ')[0]))].sort(), [
    'cancel',
    'restore',
    'resume',
    'rollout',
    'verify',
    'watch',
  ]);
  for (const { id } of quickSample(all)) t.is(answered(id).view.history.at(-1), id);
  for (const { id } of quickSample(all.filter((each) => !fetched.includes(each))))
    t.is(unanswered(id).view.history.at(-1), id);
  for (const command of fetched) {
    t.is(answered(command.id).view.overlay?.kind, runCommand(informed, command)[0].view.overlay?.kind, command.id);
    t.regex(frameOf(unanswered(command.id)), /Unknown: no match so far/, command.id);
  }
});

test('words that are typed ahead are no hotkeys', (t) => {
  for (const state of [burst('restore'), answered('restore'), burst('remove n2')])
    t.deepEqual(stateAfter(state, ...typing('restore q demo'), ...keys('enter')).view, state.view);
});

test('an exact name wins, and a bare restore takes the newest file that is no safety backup', (t) => {
  for (const text of ['restore upgrade.snapshot', 'restore upgrade', 'rest upgrade.snapshot', 'restore', 'rest'])
    t.like(preparingOf(answered(text)), { name: 'upgrade.snapshot', listing: { newer: 1, unlisted: [] } }, text);
  t.like(preparingOf(answered('restore before-restore-1.snapshot')), { listing: { origin: 'automatic', newer: 0 } });
});

test('a complete file name never selects another file', (t) => {
  const withoutN3 = (text: string) => after(after(burst(text), 10, ...early), listWaitMaxMs);
  t.like(withoutN3('restore upgrade.snapshot').view.overlay, { kind: 'waiting' });
  t.like(preparingOf(withoutN3('restore')), { name: 'before-upgrade.snapshot', listing: { unlisted: ['n3'] } });
  for (const name of ['restore-1.snapshot', 'Upgrade.snapshot', 'n1/upgrade.snapshot'])
    t.true(answered(`restore ${name}`).view.flash?.sentence.startsWith(`No controller lists ${name}.`), name);
});

test('a command names the controller that is unknown', (t) => {
  t.regex(burst('remove n9').view.flash?.sentence ?? '', /^n9 is unknown/);
});

test('a command says what it needs once its list is complete and empty', (t) => {
  const noRollout = answerOf(
    'rollout.get',
    { verb: 'rollout.get', params: {} },
    { rollout: null, driven: false, progress: null },
  );
  t.regex(
    frameOf(after(burst('restore'), 10, listed('n1'), listed('n2'), listed('n3'))),
    /› Backups.*:restore needs a snapshot/s,
  );
  t.regex(frameOf(after(burst('rollout abort'), 10, noRollout)), /› Rollout.*needs an unfinished rollout/s);
});

test('the confirmation of a refused command is dropped, and the refusal stays', (t) => {
  for (const command of ['remove hq-1', 'replace n7 n8', 'restore nope.db']) {
    const refused = answered(command);
    const then = stateAfter(refused, ...typing(command), ...keys('enter'));
    t.deepEqual(
      { ...then.view, flash: then.view.flash?.sentence },
      { ...refused.view, flash: refused.view.flash?.sentence },
    );
    for (const state of [refused, then]) t.is(stateAfter(state, ...typing(':')).view.overlay?.kind, 'palette');
  }
});

test('a restore reads the list again, and waits for a snapshot that is being written', (t) => {
  const restore = (state: State) => stateAfter(state, ...typing(':restore'), ...keys('enter'));
  const afterOldList = restore(after(answered('backups'), 100));
  t.is(preparingOf(after(afterOldList, 10, ...early, listed('n3', file('new.db', 0))))?.name, 'new.db');
  const whileWriting = after(restore(burst('snapshot n2')), 10, ...early, ...late);
  t.is(after(whileWriting, listWaitMaxMs).view.overlay?.kind, 'waiting');
});

test('a restore names the other files with the same name', (t) => {
  const lists = [listed('n1'), listed('n2', file('same.db', 9)), listed('n3', file('same.db', 5))];
  t.like(preparingOf(after(burst('restore same.db'), 10, ...lists)), {
    node: 'n3',
    listing: { namesakes: ['n2/same.db'] },
  });
});

test('a named target is taken, or refused for its own cause', (t) => {
  t.like(burst('rollback n2').view.overlay, { aim: { parameters: { workflow: 'rollback', node: 'n2' } } });
  t.like(preparingOf(burst('restore "./a b.db"')), { node: null, name: './a b.db' });
  t.is(burst('rollback n9').view.flash?.sentence, 'n9 is unknown.');
  t.is(burst('join n2').view.flash?.sentence, 'n2 is a member already.');
});

test('a locked console refuses at once, also just after its start', (t) => {
  const locked = { ...burst('lock'), startedAt: idle.now };
  t.regex(stateAfter(locked, ...typing(':remove n3'), ...keys('enter')).view.flash?.sentence ?? '', /is locked/);
});
