import test from 'ava';
import { type SilenceFacts, silenceAllowanceMs } from '../../../../node/member/silence-allowance.js';
import { StabilityWatch } from '../../../../node/member/stability-watch.js';
import type { Message } from '../../../../node/raft/index.js';

const calm = { isLeader: false, electionTimeoutMs: 200, slowSyncMs: 0, survivedMs: 0 };
const outage = { isControlLost: true, isServiceLost: true, lastedMs: 0, sinceMs: Infinity, routers: 0 };

const allowances: readonly (readonly [string, Partial<SilenceFacts>, number])[] = [
  ['a calm follower', {}, 0],
  ['a calm leader', { isLeader: true }, 0],
  ['a follower after a pause', { survivedMs: 700 }, 700],
  ['a leader after a pause', { survivedMs: 700, isLeader: true }, 900],
  ['a pause at the bound', { survivedMs: 9_000 }, 2_000],
  ['a slow disk', { slowSyncMs: 150 }, 450],
  ['a very slow disk', { slowSyncMs: 2_500 }, 2_000],
  ['a very slow disk with a long timeout', { slowSyncMs: 2_500, electionTimeoutMs: 1_000 }, 7_500],
  ['a pause and a slow disk', { survivedMs: 700, slowSyncMs: 150 }, 700],
  ['an outage of NATS', { outage, survivedMs: 700 }, 5_000],
  ['the loss of one connection', { outage: { ...outage, isServiceLost: false } }, 1_000],
];

for (const [title, facts, expectedMs] of allowances)
  test(`the allowance for ${title} is ${expectedMs} ms`, (t) => {
    t.is(silenceAllowanceMs({ ...calm, ...facts }), expectedMs);
  });

/** The member `a` has followed `b` for `settledMs`. */
function follower(settledMs = 10_000, voters = 'abc') {
  const time = { nowMs: 0 };
  const watch = new StabilityWatch({
    nodeId: 'a',
    clock: { monotonicMs: () => time.nowMs },
    electionTimeoutMs: 200,
    isVoter: (id) => voters.includes(id),
    grown: () => undefined,
  });
  const hear = (afterMs: number, message: Partial<Message> = {}): void => {
    time.nowMs += afterMs;
    watch.heard({ type: 'heartbeat', from: 'b', to: 'a', term: 1, incarnation: 1, ...message } as Message, 'b');
  };
  const follow = (leader: string, term: number) => watch.leadershipChanged({ role: 'follower', term, leader });
  follow('b', 1);
  while (time.nowMs < settledMs) hear(50);
  return { time, watch, hear, follow };
}

interface Silence {
  readonly forMs?: number;
  readonly settledMs?: number;
  readonly voters?: string;
  readonly meanwhile?: (member: ReturnType<typeof follower>) => void;
  readonly endedBy?: Partial<Message>;
}

const silences: readonly (readonly [string, Silence, number])[] = [
  ['a pause', {}, 700],
  ['a pause in which this member was elected', { meanwhile: ({ follow }) => follow('a', 2) }, 700],
  ['jitter', { forMs: 199 }, 0],
  ['a silence beyond the bound', { forMs: 2_001 }, 0],
  ['a restart', { endedBy: { incarnation: 2 } }, 0],
  ['a pause just after a start', { settledMs: 1_000 }, 0],
  ['a pause that a learner sees', { voters: 'bc' }, 0],
  ['an outage of NATS', { meanwhile: ({ watch }) => watch.disconnected() }, 0],
  ['the term of another leader', { meanwhile: ({ follow }) => follow('c', 2) }, 0],
  ['the wait before a campaign', { endedBy: { type: 'preVote' } }, 0],
];

for (const [title, { forMs = 700, settledMs, voters, meanwhile, endedBy }, expectedMs] of silences)
  test(`${title} teaches ${expectedMs} ms`, (t) => {
    const member = follower(settledMs, voters);
    meanwhile?.(member);
    member.hear(forMs, endedBy);
    t.is(member.watch.longestSilenceMs, expectedMs);
  });

test('each silence is forgotten five minutes after it ended', (t) => {
  const { time, watch, hear } = follower();
  for (const afterMs of [900, 100_000, 400]) hear(afterMs);
  const remembered = [0, 200_000, 100_000].map((stepMs) => {
    time.nowMs += stepMs;
    return watch.longestSilenceMs;
  });
  t.deepEqual(remembered, [900, 400, 0]);
});

test('transfers are not counted as elections, and stalls are told apart by their cause', (t) => {
  const { time, watch, hear, follow } = follower();
  hear(0, { type: 'timeoutNow' });
  follow('a', 2);
  hear(0, { type: 'vote', term: 3, transfer: true });
  follow('b', 3);
  follow('c', 4);
  follow('c', 4);
  watch.ticked();
  time.nowMs += 500;
  watch.ticked();
  time.nowMs += 300;
  watch.blockedBySync(280);
  watch.ticked();
  t.like(watch.observations(), { elections: 1, processorStallMs: 500, diskStallMs: 300 });
  time.nowMs += 600_000;
  t.like(watch.observations(), { elections: 0, processorStallMs: 0, diskStallMs: 0 });
});
