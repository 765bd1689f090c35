/** The status board keeps the newest incarnation of each controller, and detects two processes with the same id. */
import test from 'ava';
import { initialConfiguration } from '../../../../../../node/raft/index.js';
import { authorOf, StatusBoard } from '../../../../../../node/server/cluster/watch/status-board.js';
import { metaAt } from '../../../../../core/storage/model-store-contract.js';
import { nodeStatus } from '../../../../../core/workflows/world.js';
import { clockAt, fakeContext } from '../../../../../support/context.js';

/** `generations` lists the generation of each id that was joined again. */
function board(now = () => 0, generations: { id: string; generation: number }[] = []) {
  const configuration = { ...initialConfiguration(['a', 'x']), generations };
  const meta = { ...metaAt(5), clusterId: 'cluster-one', configuration };
  const storage = { model: { meta: () => meta } };
  const context = fakeContext({
    nodeId: 'a',
    clock: clockAt(now),
    state: { hasModel: true, clusterId: () => null },
    storage,
  });
  return new StatusBoard(context, { senders: { mismatch: () => undefined } });
}

/** Builds a status of x. `life` identifies the process by its incarnation and start time. */
function says(life: { readonly incarnation: number; readonly startedAt: number }, sequence: number) {
  return { ...nodeStatus('x', 'blank', null), clusterId: 'cluster-one', ...life, sequence };
}
const strays = (heard: StatusBoard) => heard.get('x')?.strays ?? 0;

test('a late status from before a restart is not mistaken for a second process', (t) => {
  const heard = board();
  heard.note(says({ incarnation: 1, startedAt: 100 }, 7));
  heard.note(says({ incarnation: 2, startedAt: 200 }, 1));
  heard.note(says({ incarnation: 1, startedAt: 100 }, 8));
  for (const sequence of [2, 3, 4]) heard.note(says({ incarnation: 2, startedAt: 200 }, sequence));
  t.is(strays(heard), 1);
  t.is(heard.get('x')?.status.incarnation, 2);
  heard.note(says({ incarnation: 3, startedAt: 300 }, 1));
  t.is(strays(heard), 0);
});

for (const [title, one, other] of [
  ['each on a directory of its own', { incarnation: 1, startedAt: 100 }, { incarnation: 1, startedAt: 200 }],
  ['the older one was opened more often', { incarnation: 5, startedAt: 100 }, { incarnation: 1, startedAt: 200 }],
  ['the older one was opened less often', { incarnation: 1, startedAt: 100 }, { incarnation: 5, startedAt: 200 }],
] as const) {
  test(`two processes under one id are told apart: ${title}`, (t) => {
    const heard = board();
    for (const sequence of [1, 2, 3, 4]) {
      heard.note(says(one, sequence));
      heard.note(says(other, sequence));
    }
    t.true(strays(heard) > 1, String(strays(heard)));
  });

  for (const [left, ended] of [
    [one, other],
    [other, one],
  ] as const) {
    const which = left === one ? 'first' : 'second';
    test(`when one of two processes with one id has ended, the board keeps only the ${which}: ${title}`, (t) => {
      let now = 0;
      const heard = board(() => now);
      for (const sequence of [1, 2, 3, 4]) {
        heard.note(says(ended, sequence));
        heard.note(says(left, sequence));
      }
      for (let sequence = 5; sequence < 20; sequence += 1) {
        now += 1_000;
        heard.note(says(left, sequence));
      }
      t.is(strays(heard), 0);
      t.like(heard.get('x'), { heardAtMs: now, status: left });
    });
  }
}

test("a status from an older generation of an id reaches listeners, but does not replace the new member's status", (t) => {
  const heard = board(undefined, [{ id: 'x', generation: 1 }]);
  const told: (number | undefined)[] = [];
  heard.onStatus(({ generation }) => told.push(generation));
  heard.note({ ...says({ incarnation: 1, startedAt: 100 }, 1), generation: 1 });
  heard.note(says({ incarnation: 9, startedAt: 900 }, 1));
  t.deepEqual(told, [1, undefined]);
  t.like(heard.get('x'), { status: { generation: 1 }, strays: 0 });
});

test('a status from a newer generation of an id replaces the old one at once, even if its clock is behind', (t) => {
  const heard = board();
  heard.note(says({ incarnation: 9, startedAt: 900 }, 1));
  heard.note({ ...says({ incarnation: 1, startedAt: 100 }, 1), generation: 1 });
  t.like(heard.get('x'), { status: { generation: 1 }, strays: 0 });
});

for (const [title, status, author] of [
  ['its own echo', { startedAt: 200, incarnation: 2, at: 250 }, 'self'],
  ['a late status from before its restart', { startedAt: 100, incarnation: 1, at: 190 }, 'predecessor'],
  ['an older process that still runs', { startedAt: 100, incarnation: 1, at: 250 }, 'twin'],
  ['a later copy with a slow clock', { startedAt: 100, incarnation: 3, at: 190 }, 'twin'],
] as const)
  test(`a controller recognises ${title}`, (t) => {
    t.is(authorOf(status, { startedAt: 200, incarnation: 2, at: 300 }), author);
  });
