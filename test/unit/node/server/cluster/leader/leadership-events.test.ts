import test from 'ava';
import type { Clock } from '../../../../../../node/member/clock.js';
import type { Role } from '../../../../../../node/raft/index.js';
import { LeadershipNews, leaderlessAfterMs } from '../../../../../../node/server/cluster/leader/leadership-events.js';
import { NatsOutage } from '../../../../../../node/server/context/nats-outage.js';
import { clockAt, fakeContext } from '../../../../../support/context.js';

/** Records the leadership events of one member, with a clock that the test advances. */
function member() {
  const told: string[] = [];
  let timers: { readonly at: number; readonly call: () => void }[] = [];
  let now = 0;
  const clock: Clock = {
    now: () => now,
    monotonicMs: () => now,
    after: (delayMs, call) => {
      const timer = { at: now + delayMs, call };
      timers.push(timer);
      return () => {
        timers = timers.filter((each) => each !== timer);
      };
    },
    every: () => () => undefined,
  };
  const events = { cluster: (type: string) => void told.push(type), publishedIndex: 0 };
  const news = new LeadershipNews(fakeContext({ clock, events }));
  return {
    becomes: (role: Role, term: number, leader?: string) => news.changed({ role, term, leader }),
    pass: (durationMs: number) => {
      now += durationMs;
      for (const timer of timers.filter(({ at }) => at <= now)) {
        timers = timers.filter((each) => each !== timer);
        timer.call();
      }
    },
    told: () => told.splice(0),
  };
}

test('a member publishes events when it gains and when it loses leadership', (t) => {
  const { becomes, told } = member();
  becomes('leader', 2, 'n1');
  t.deepEqual(told(), ['leadership.gained', 'state.has_leader']);
  becomes('follower', 3, 'n2');
  t.deepEqual(told(), ['leadership.lost']);
});

test('a leader that steps down in its own term publishes quorum.lost, and quorum.regained when it is re-elected', (t) => {
  const { becomes, told } = member();
  becomes('leader', 2, 'n1');
  told();
  becomes('follower', 2);
  t.deepEqual(told(), ['leadership.lost', 'quorum.lost']);
  becomes('candidate', 3);
  becomes('leader', 3, 'n1');
  t.deepEqual(told(), ['leadership.gained', 'state.has_leader', 'quorum.regained']);
});

test('a leader that steps down for a higher term does not publish quorum.lost', (t) => {
  const { becomes, told } = member();
  becomes('leader', 2, 'n1');
  told();
  becomes('follower', 5);
  t.deepEqual(told(), ['leadership.lost']);
});

test('state.is_leaderless is published once, and only if there is no leader for some time', (t) => {
  const { becomes, pass, told } = member();
  becomes('follower', 2, 'n2');
  becomes('preCandidate', 2);
  pass(leaderlessAfterMs / 2);
  becomes('follower', 3, 'n3');
  pass(leaderlessAfterMs);
  t.deepEqual(told(), [], 'an ordinary change of leader is no news');
  becomes('preCandidate', 3);
  pass(leaderlessAfterMs);
  becomes('candidate', 4);
  pass(leaderlessAfterMs * 3);
  t.deepEqual(told(), ['state.is_leaderless']);
});

test('only a member that reported a lost quorum reports its return, also under another leader', (t) => {
  const { becomes, pass, told } = member();
  becomes('leader', 2, 'n1');
  becomes('follower', 2);
  t.deepEqual(told().slice(-2), ['leadership.lost', 'quorum.lost']);
  becomes('follower', 3, 'n2');
  t.deepEqual(told(), ['quorum.regained']);
  becomes('follower', 4, 'n3');
  t.deepEqual(told(), [], 'once');
  becomes('follower', 4);
  pass(leaderlessAfterMs);
  t.deepEqual(told(), ['state.is_leaderless']);
  becomes('follower', 5, 'n2');
  t.deepEqual(told(), ['quorum.regained']);
});

for (const [what, restoredAtMs, expectedMs] of [
  ['from the loss of NATS, if the leader stepped down without it', undefined, 22_000],
  ['from the loss of NATS, if the others did not return with the leader', 4_000, 22_000],
  ['from the end of the leadership, if NATS had long been back', 1_000, 17_000],
] as const)
  test(`the wait of writes counts ${what}`, (t) => {
    let nowMs = 0;
    const clock = clockAt(() => nowMs);
    const outage = new NatsOutage(clock);
    const waits: unknown[] = [];
    const events = { cluster: (_type: string, fields?: { waitedMs?: number }) => void waits.push(fields?.waitedMs) };
    const news = new LeadershipNews(fakeContext({ clock, events, outage }));
    news.changed({ role: 'leader', term: 2, leader: 'n1' });
    outage.lost('control', 0);
    nowMs = restoredAtMs ?? 0;
    if (restoredAtMs !== undefined) outage.restored('control');
    nowMs = 5_000;
    news.changed({ role: 'follower', term: 2, leader: undefined });
    nowMs = 22_000;
    news.changed({ role: 'leader', term: 3, leader: 'n1' });
    news.writable(undefined);
    t.is(waits.at(-1), expectedMs);
  });
