/** When the leader compares the members' models, and how long a difference is remembered. */
import test from 'ava';
import type { NodeStatus } from '../../../../../../messaging/wire/schemas/status.js';
import { type Clock, systemClock } from '../../../../../../node/member/clock.js';
import { initialConfiguration } from '../../../../../../node/raft/index.js';
import { hasDiverged } from '../../../../../../node/server/cluster/leader/diverged-log.js';
import { ModelWatch } from '../../../../../../node/server/cluster/leader/model-comparison.js';
import type { Context } from '../../../../../../node/server/context/index.js';
import { Log } from '../../../../../../node/server/log/index.js';
import type { Notes } from '../../../../../../node/storage/index.js';
import { metaAt } from '../../../../../core/storage/model-store-contract.js';
import { VirtualClock } from '../../../../../core/workflows/clock.js';
import { nodeStatus } from '../../../../../core/workflows/world.js';
import { fakeContext, type Given } from '../../../../../support/context.js';

const members = ['n1', 'n2', 'n3'];

function statusOf(node: string, { incarnation = 1, alarm = '', role = 'follower', term = 2 } = {}): NodeStatus {
  const alarms = alarm === '' ? [] : [{ code: alarm, severity: 'error', message: alarm, remedy: '', since: 0 }];
  const changes = { incarnation, alarms, held: { entities: 1 }, raft: { role, term, leader: 'n1' } };
  return { ...nodeStatus(node, 'member', null), ...changes } as NodeStatus;
}

/** Creates the model watch of n1. `hashes` has each member's model hash; a member without one cannot be compared. */
function watchOf(hashes: Record<string, string>, notes: Notes = {}) {
  const time = new VirtualClock();
  const after: Clock['after'] = (delayMs, call) => {
    let isWanted = true;
    time.at(time.now() + delayMs, () => isWanted && call());
    return () => {
      isWanted = false;
    };
  };
  const clock = { ...systemClock, after, monotonicMs: () => time.now() };
  const seen = { comparisons: 0, logCodes: [] as string[], events: [] as unknown[] };
  const comparisons = { takeMs: 0 };
  const meta = { ...metaAt(5), configuration: initialConfiguration(members) };
  const storage: Given<Context['storage']> = {
    raft: {
      notes: () => notes,
      note: (changes) => void Object.assign(notes, changes),
      hardState: () => ({ term: 2, vote: '', commit: 5 }),
    },
    model: { meta: () => meta },
  };
  const context = fakeContext({
    clock,
    storage,
    log: new Log({ clock, write: (line) => void seen.logCodes.push(JSON.parse(line).code) }),
    events: { alarm: () => undefined, cluster: (type, fields) => void seen.events.push([type, fields?.peers]) },
  });
  const { alarms } = context;
  const watch = new ModelWatch(context, {
    compare: async () => {
      seen.comparisons++;
      const answering = { ...hashes };
      if (comparisons.takeMs > 0) await new Promise<void>((resolve) => after(comparisons.takeMs, resolve));
      const groups = Map.groupBy(Object.keys(answering), (node) => answering[node] ?? '');
      return {
        position: statusOf('n1').position,
        groups: [...groups].map(([sha256, nodes]) => ({ sha256, nodes })),
        missing: members.filter((node) => !(node in answering)).map((node) => ({ node, reason: 'away' })),
      };
    },
  });
  const hear = async (status: NodeStatus): Promise<void> => {
    watch.heard(status);
    await time.pass(1_000);
  };
  const isAlarmed = (): boolean => alarms.list().some(({ code }) => code === 'model-differs');
  return { watch, time, notes, seen, comparisons, hear, isAlarmed };
}

/** A leader that has found the models equal, after which the model of n3 has changed unnoticed. */
async function afterUnseenChange() {
  const hashes: Record<string, string> = { n1: 'a', n2: 'a', n3: 'a' };
  const leader = watchOf(hashes);
  for (const node of members) leader.watch.heard(statusOf(node));
  leader.watch.start();
  await leader.time.pass(60_000);
  hashes['n3'] = 'b';
  await leader.hear(statusOf('n3'));
  return { ...leader, hashes };
}

test('a member that was restarted is compared at once, and only once', async (t) => {
  const { hear, isAlarmed, seen } = await afterUnseenChange();
  t.false(isAlarmed());
  await hear(statusOf('n3', { incarnation: 2 }));
  t.true(isAlarmed());
  await hear(statusOf('n3', { incarnation: 2 }));
  t.is(seen.comparisons, 2);
});

test('each new difference is logged once and published once, and a restart does not publish it again', async (t) => {
  const { time, seen, hashes, notes } = await afterUnseenChange();
  await time.pass(700_000);
  Object.assign(hashes, { n2: 'b', n3: 'a' });
  await time.pass(700_000);
  t.deepEqual(seen.logCodes, ['models-differ', 'models-differ']);
  t.deepEqual(seen.events, [
    ['model.differs', [{ id: 'n3' }]],
    ['model.differs', [{ id: 'n2' }]],
  ]);
  t.deepEqual(watchOf({}, notes).seen.events, []);
});

test('a member that returns is compared at once, and again if the comparison missed it', async (t) => {
  const { watch, hear, isAlarmed, hashes } = await afterUnseenChange();
  delete hashes['n3'];
  watch.returned('n3');
  await hear(statusOf('n3'));
  t.false(isAlarmed());
  hashes['n3'] = 'b';
  await hear(statusOf('n3'));
  t.true(isAlarmed());
});

test('a member with past-lost is compared once it has caught up, and voted-after-loss causes a comparison at once', async (t) => {
  const filled = await afterUnseenChange();
  await filled.hear(statusOf('n3', { alarm: 'past-lost' }));
  t.false(filled.isAlarmed());
  await filled.hear(statusOf('n3'));
  t.true(filled.isAlarmed());
  const late = await afterUnseenChange();
  await late.hear(statusOf('n2', { alarm: 'voted-after-loss' }));
  t.true(late.isAlarmed());
});

test('the alarm model-differs survives an election and a restart, until the next leader has raised it too', async (t) => {
  const { watch, time, notes, isAlarmed } = await afterUnseenChange();
  watch.compareNow();
  await time.pass(1);
  watch.stop();
  t.true(isAlarmed());
  const restarted = watchOf({}, notes);
  await restarted.hear(statusOf('n2', { role: 'leader' }));
  t.true(restarted.isAlarmed());
  await restarted.hear(statusOf('n2', { role: 'leader', alarm: 'model-differs' }));
  t.false(restarted.isAlarmed());
});

test('a new leader takes over the alarm model-differs, and ends it only when all members agree', async (t) => {
  const hashes: Record<string, string> = { n1: 'a', n2: 'a' };
  const { watch, time, hear, isAlarmed } = watchOf(hashes);
  watch.start();
  await hear(statusOf('n2', { alarm: 'model-differs' }));
  t.true(isAlarmed());
  hashes['n3'] = 'a';
  await time.pass(30_000);
  t.false(isAlarmed());
});

test('a new leader raises the alarm model-differs of a leader that has died, unless that leader had cleared it', async (t) => {
  for (const [lastAlarm, expected] of [
    ['model-differs', true],
    ['', false],
  ] as const) {
    const { watch, hear, isAlarmed } = watchOf({ n1: 'a', n3: 'a' });
    await hear(statusOf('n2', { role: 'leader', alarm: 'model-differs' }));
    await hear(statusOf('n2', { role: 'leader', alarm: lastAlarm }));
    t.false(isAlarmed());
    watch.start();
    await hear(statusOf('n3'));
    t.is(isAlarmed(), expected);
  }
});

test('a former leader does not hand the alarm model-differs back to the leader of an earlier term', async (t) => {
  const { hear, isAlarmed } = watchOf({}, { modelsDiffer: { message: 'n3 differs', remedy: '' } });
  await hear(statusOf('n2', { role: 'leader', alarm: 'model-differs', term: 1 }));
  t.true(isAlarmed());
});

test('a difference is reported even if leadership is lost during the comparison, but not after the member has stopped', async (t) => {
  for (const [end, expected] of [
    ['stop', true],
    ['close', false],
  ] as const) {
    const { watch, time, comparisons, isAlarmed } = await afterUnseenChange();
    comparisons.takeMs = 2_000;
    watch.compareNow();
    await time.pass(1_000);
    watch[end]();
    await time.pass(2_000);
    t.is(isAlarmed(), expected, end);
  }
});

test('a comparison that is requested while one from an earlier term is running follows that one', async (t) => {
  const { watch, time, hashes, comparisons, isAlarmed } = await afterUnseenChange();
  hashes['n3'] = 'a';
  comparisons.takeMs = 2_000;
  watch.compareNow();
  await time.pass(1_000);
  watch.start();
  hashes['n3'] = 'b';
  watch.compareNow();
  await time.pass(5_000);
  t.true(isAlarmed());
});

test('a comparison that an operator has requested is repeated if it missed a member', async (t) => {
  const { watch, time, hear, hashes, isAlarmed } = await afterUnseenChange();
  delete hashes['n3'];
  watch.requested();
  await time.pass(2_000);
  hashes['n3'] = 'b';
  await hear(statusOf('n3'));
  t.true(isAlarmed());
});

test('a follower has diverged if it has committed an entry that its leader lacks', (t) => {
  const leader = { id: 'n1', term: 5, lastIndex: 12, commit: 9, stable: 11 };
  const log = { term: (index: number) => (index < 5 ? undefined : index <= 8 ? 2 : 5) };
  const diverged = (lastIndex: number, lastTerm: number, more = {}) =>
    hasDiverged({ leader: 'n1', term: 5, lastIndex, lastTerm, commit: lastIndex, ...more } as never, leader, log);
  t.true(diverged(13, 3), 'beyond the end');
  t.true(diverged(10, 3), 'another entry at that index');
  t.true(diverged(11, 3, { commit: 10 }), 'another entry below an uncommitted tail');
  t.false(diverged(12, 3), 'the store may still hold an entry that is being replaced');
  t.false(diverged(8, 2), 'only behind');
  t.false(diverged(3, 1), 'behind the compaction point');
  t.false(diverged(13, 3, { commit: 8 }), 'an uncommitted tail');
  t.false(diverged(13, 6, { term: 6 }), 'this leader is outdated');
});
