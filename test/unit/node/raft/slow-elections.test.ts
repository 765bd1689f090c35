/**
 * An election in progress gets the extra time that slow disks need, but a dead leader is still detected after the
 * normal timeout.
 */
import test from 'ava';
import { silenceAllowanceMs } from '../../../../node/member/silence-allowance.js';
import { Lone } from './lone.js';

const hint = { commit: 0, commitTerm: 0 };

/** Number of election timeouts (10 to 19 ticks each) that pass until the member begins a pre-vote, rounded down. */
function timeoutsUntilPreVote(lone: Lone): number {
  let ticks = 0;
  for (; lone.raft.role !== 'preCandidate'; ticks += 1) lone.raft.tick();
  lone.member.work();
  return Math.floor(ticks / 10);
}

/** With ticks of 1 ms. */
function graceTicksOf(slowSyncMs: number, isLeader: boolean): number {
  return silenceAllowanceMs({ isLeader, slowSyncMs, electionTimeoutMs: 10, survivedMs: 0 });
}

function winPreVote(lone: Lone): void {
  lone.hear({ type: 'preVoteReply', term: lone.raft.term + 1, granted: true, ...hint });
}

test('with slow disks, a follower detects a dead leader in the normal time, but a candidate waits for three syncs', (t) => {
  const lone = new Lone();
  lone.raft.setSyncTicks(100);
  lone.hear({ type: 'heartbeat', term: 1, commit: 0 });
  t.is(timeoutsUntilPreVote(lone), 1);
  winPreVote(lone);
  t.is(timeoutsUntilPreVote(lone), 31);
});

test('a leader that has yielded lets the others campaign first, until a leader is elected', (t) => {
  const lone = new Lone().lead();
  lone.raft.yieldTo('b');
  const term = lone.raft.term + 1;
  lone.hear({ type: 'vote', term, lastIndex: 0, lastTerm: 0, transfer: true, ...hint });
  t.is(timeoutsUntilPreVote(lone), 9);
  lone.hear({ type: 'heartbeat', from: 'c', term: term + 1, commit: 0 });
  t.is(timeoutsUntilPreVote(lone), 1);
});

test('a follower gives a leader with a slow disk up to ten extra election timeouts for a checkpoint', (t) => {
  const waits = [10, 1_000].map((syncTicks) => {
    const lone = new Lone();
    lone.raft.setGraceTicks(graceTicksOf(syncTicks, false));
    lone.hear({ type: 'heartbeat', term: 1, commit: 0 });
    return timeoutsUntilPreVote(lone);
  });
  t.deepEqual(waits, [4, 11]);
});

test('a leader waits longer for followers with slow disks before it steps down', (t) => {
  const lone = new Lone().lead();
  lone.raft.setGraceTicks(graceTicksOf(15, true));
  let ticks = 0;
  for (; lone.raft.role === 'leader'; ticks += 1) lone.raft.tick();
  t.is(ticks, 50);
});

test('with slow disks, a member that has voted also waits longer for the result of the election', (t) => {
  const lone = new Lone();
  lone.raft.setSyncTicks(100);
  lone.hear({ type: 'vote', term: 1, lastIndex: 0, lastTerm: 0, transfer: false, ...hint });
  t.is(timeoutsUntilPreVote(lone), 31);
});

test('the election timeout backs off from the third failed election up to a limit, and resets with a leader', (t) => {
  const lone = new Lone({ limits: { electionBackoffTicksMax: 60 } });
  timeoutsUntilPreVote(lone);
  const waits = Array.from({ length: 6 }, () => {
    winPreVote(lone);
    return timeoutsUntilPreVote(lone);
  });
  t.deepEqual(waits, [1, 1, 3, 5, 7, 7]);
  lone.hear({ type: 'heartbeat', term: lone.raft.term, commit: 0 });
  t.is(timeoutsUntilPreVote(lone), 1);
  winPreVote(lone);
  t.is(timeoutsUntilPreVote(lone), 1);
});
