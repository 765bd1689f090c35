/** A controller's reaction to the timelines that other controllers report. */
import test from 'ava';
import type { Timeline } from '../../../../../../messaging/wire/position.js';
import type { NodeStatus } from '../../../../../../messaging/wire/schemas/status.js';
import { initialConfiguration } from '../../../../../../node/raft/index.js';
import { TimelineWatch } from '../../../../../../node/server/cluster/watch/timelines.js';
import { metaAt } from '../../../../../core/storage/model-store-contract.js';
import { nodeStatus } from '../../../../../core/workflows/world.js';
import { clockAt, fakeContext } from '../../../../../support/context.js';

const one: Timeline = { id: 'one', epoch: 2 };

interface Seen {
  readonly watch: TimelineWatch;
  readonly leftBehind: [string, Timeline][];
  readonly told: string[];
  readonly events: string[];
  readonly alarms: () => readonly string[];
  readonly pass: (ms: number) => void;
}

function watching(
  change: { logTimeline?: Timeline | null; timeline?: Timeline; leads?: boolean; isLeftBehind?: boolean } = {},
): Seen {
  let now = 0;
  const leftBehind: [string, Timeline][] = [];
  const told: string[] = [];
  const events: string[] = [];
  const logTimeline = change.logTimeline === undefined ? one : change.logTimeline;
  const meta = { ...metaAt(5), configuration: { ...initialConfiguration(['n1']), removed: ['gone'] } };
  const context = fakeContext({
    clock: clockAt(() => now),
    events: { cluster: (type) => void events.push(type) },
    storage: { model: { meta: () => meta } },
    transport: { send: ({ to }) => void told.push(to) },
    state: {
      clusterId: () => 'cluster-one',
      logTimeline: () => logTimeline,
      timeline: () => change.timeline ?? logTimeline,
      generation: () => undefined,
      isLeading: change.leads ?? true,
      isLeftBehind: change.isLeftBehind ?? false,
    },
  });
  const { alarms, signals } = context;
  signals.on('leftBehind', (by, timeline) => leftBehind.push([by, timeline]));
  const watch = new TimelineWatch(context);
  const pass = (ms: number): void => {
    now += ms;
  };
  return { watch, leftBehind, told, events, pass, alarms: () => alarms.list().map(({ code }) => code) };
}

/** Builds a status of n2. */
function says(logTimeline: Timeline | null, change: Partial<NodeStatus> = {}): NodeStatus {
  const status = nodeStatus('n2', 'member', null);
  const position = logTimeline === null ? null : { timeline: logTimeline, indexType: 'raft' as const, index: 5 };
  return { ...status, logTimeline, position, ...change };
}

test('a member with the same log timeline causes no reaction, even if it has not applied a restore yet', (t) => {
  const { watch, leftBehind, told, alarms } = watching({ timeline: { id: 'restored', epoch: 3 } });
  watch.heard(says(one));
  t.deepEqual([leftBehind, told, alarms()], [[], [], []]);
});

test('a member is left behind when it hears of a log timeline with a higher epoch', (t) => {
  const newer = { id: 'two', epoch: 3 };
  const { watch, leftBehind, alarms } = watching();
  watch.heard(says(newer));
  t.deepEqual(leftBehind, [['n2', newer]]);
  t.deepEqual(alarms(), []);
});

test('a member also learns of a newer log timeline from a member that was itself left behind', (t) => {
  const newer = { id: 'two', epoch: 3 };
  const { watch, leftBehind } = watching();
  watch.heard(says(newer, { state: 'removed', position: { timeline: one, indexType: 'raft', index: 5 } }));
  t.deepEqual(leftBehind, [['n2', newer]]);
});

test('a member on a lower epoch is notified at most every 100 ms, until it reports that it is removed', (t) => {
  const older = { id: 'zero', epoch: 1 };
  const { watch, leftBehind, told, events, pass } = watching();
  watch.heard(says(older));
  watch.heard(says(older));
  t.deepEqual(told, ['n2']);
  pass(100);
  watch.otherLog('n2', older, 'older');
  t.deepEqual(told, ['n2', 'n2']);
  t.deepEqual(events, ['member.left-behind'], 'it is news once');
  pass(1_000);
  watch.heard(says(older, { state: 'removed' }));
  t.deepEqual(told, ['n2', 'n2']);
  t.deepEqual(leftBehind, []);
});

test('a timeline with the same epoch but another id raises timeline-conflict, until its member is reset or gone', (t) => {
  const twin = { id: 'twin', epoch: 2 };
  const { watch, leftBehind, told, alarms, events, pass } = watching();
  watch.heard(says(twin));
  watch.heard(says(twin));
  t.deepEqual(alarms(), ['timeline-conflict']);
  t.deepEqual(events, ['timeline.conflict']);
  t.deepEqual([leftBehind, told], [[], []], 'no machine chooses');
  watch.heard(nodeStatus('n2', 'blank', null));
  t.deepEqual(alarms(), []);
  watch.otherLog('n2', twin, 'conflict');
  t.deepEqual(alarms(), ['timeline-conflict']);
  pass(60_001);
  watch.heard(nodeStatus('n1', 'member', null));
  t.deepEqual(alarms(), []);
});

test('two timelines with the same epoch within one log also raise timeline-conflict', (t) => {
  const { watch, alarms } = watching({ timeline: { id: 'a', epoch: 3 } });
  watch.heard(says(one, { position: { timeline: { id: 'b', epoch: 3 }, indexType: 'raft', index: 9 } }));
  t.deepEqual(alarms(), ['timeline-conflict']);
});

test('a follower raises the alarm timeline-conflict, but does not publish the event', (t) => {
  const { watch, alarms, events } = watching({ leads: false });
  watch.heard(says({ id: 'twin', epoch: 2 }));
  t.deepEqual(alarms(), ['timeline-conflict']);
  t.deepEqual(events, []);
});

test('the timeline watch ignores other clusters with the same name, and controllers without a timeline', (t) => {
  const { watch, leftBehind, told, alarms } = watching();
  watch.heard(says({ id: 'x', epoch: 9 }, { clusterId: 'elsewhere' }));
  watch.heard(says(null, { clusterId: null, state: 'blank' }));
  watch.heard(says(null));
  t.deepEqual([leftBehind, told, alarms()], [[], [], []]);
  const blank = watching({ logTimeline: null });
  blank.watch.heard(says({ id: 'x', epoch: 9 }));
  t.deepEqual(blank.leftBehind, []);
});

test('a removed member is notified in reply to its status, until it reports that it is removed', (t) => {
  const { watch, told } = watching();
  watch.heard({ ...says(one), node: 'gone' });
  watch.heard({ ...says(one), node: 'gone', state: 'removed' });
  watch.heard(says(one));
  t.deepEqual(told, ['gone']);
});

test('a controller that was left behind does not pass on the removals of its old log', (t) => {
  const { watch, told } = watching({ isLeftBehind: true });
  watch.heard({ ...says(one), node: 'gone' });
  t.deepEqual(told, []);
});
