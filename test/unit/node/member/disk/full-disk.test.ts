/** A leader whose log cannot be written keeps the unstored entries in memory, and transfers leadership immediately. */
import test from 'ava';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { systemClock } from '../../../../../node/member/clock.js';
import { FullDisk } from '../../../../../node/member/disk/full-disk.js';
import type { RaftStore } from '../../../../../node/storage/index.js';
import { create, leaderOf, propose, startMember } from '../../../../core/member/members.js';
import { startNatsServer } from '../../../../support/nats.js';
import { eventually } from '../../../../support/wait.js';

type Batch = Parameters<RaftStore['persist']>[0];

test('a leader with a full disk transfers leadership, refuses writes, and catches up once it has space', async (t) => {
  const nats = await startNatsServer();
  const voters = ['n1', 'n2', 'n3'];
  const members = await Promise.all(voters.map((id) => startMember({ id, url: nats.url, voters })));
  const leader = await leaderOf(members);
  const { raft } = leader.storage;
  const disk = { isFull: true };
  const unlessFull = <Result>(write: (batch: Batch) => Result) => {
    return (batch: Batch): Result => {
      if (disk.isFull && (batch.entries?.length ?? 0) > 0) throw new QuorateError('storage-full');
      return write(batch);
    };
  };
  raft.persist = unlessFull(raft.persist.bind(raft));
  // A member syncs in the background if the disk has been slow.
  if (raft.background !== undefined) raft.background.persist = unlessFull(raft.background.persist);
  const handedTo: (string | undefined)[] = [];
  const { core } = leader.member;
  const transfer = core.transferLeadership.bind(core);
  core.transferLeadership = (target) => {
    handedTo.push(target);
    return transfer(target);
  };

  const first = propose(leader, create('first'));
  await eventually(() => handedTo.length > 0, { what: 'leadership to be handed over' });
  t.not(handedTo[0], leader.id);
  const refused = await propose(leader, create('second'));
  t.is(refused.ok ? '' : refused.error.code, 'storage-full');
  await eventually(() => members.find(({ member }) => member.core.role === 'leader' && member !== leader.member), {
    what: 'another to lead',
  });
  const outcome = await first;
  t.is(outcome.ok ? 'ok' : outcome.error.code, 'leadership-lost', 'what became of the first, only a retry finds out');

  disk.isFull = false;
  const next = await leaderOf(members);
  await eventually(async () => (await propose(next, create('third'))).ok, { what: 'a write by the next leader' });
  await eventually(() => new Set(members.map(({ member }) => member.appliedIndex)).size === 1, {
    what: 'all to agree',
  });
  t.deepEqual(
    members.map(({ failures }) => failures),
    [[], [], []],
  );
  await Promise.all(members.map((member) => member.stop()));
});

test('a model without room even for one entry is retried later, and does not block the process', async (t) => {
  const disk = { hasRoom: false, index: 5, emptyCommits: 0 };
  const timers: (() => void)[] = [];
  const failures: unknown[] = [];
  const ignore = (): void => undefined;
  const fullDisk = new FullDisk({
    clock: {
      ...systemClock,
      after(_delayMs, call) {
        timers.push(call);
        return ignore;
      },
    },
    store: () => Promise.resolve(),
    modelIndex: () => disk.index,
    committedIndex: () => 9,
    replay(through) {
      if (!disk.hasRoom) throw new QuorateError('storage-full');
      disk.index = through;
    },
    // The failed replay has rolled back, so the commit has nothing to write, and succeeds.
    commitModel() {
      disk.emptyCommits += 1;
      if (disk.emptyCommits > 100) throw new Error('the member spins');
    },
    writable: ignore,
    changed: ignore,
    failedAgain: ignore,
    failed: (error) => failures.push(error),
  });
  const retry = () => new Promise((resolve) => setImmediate(resolve, timers.shift()?.()));
  fullDisk.modelFellBack();
  await retry();
  t.deepEqual([failures, fullDisk.isFull, timers.length], [[], true, 1]);
  disk.hasRoom = true;
  await retry();
  t.deepEqual([disk.index, fullDisk.isFull], [9, false]);
});
