/**
 * A controller must not present its state to routers as current while committed entries are still unapplied. The last
 * test covers a new leader, which could otherwise send all routers an outdated list of members.
 */
import test from 'ava';
import { parseJson } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { type EndpointList, endpointListSchema } from '../../../messaging/wire/schemas/router.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import type { ReadCallback } from '../../../node/member/replica.js';
import { defaultTiming } from '../../../node/member/timing.js';
import type { Leadership, Message } from '../../../node/raft/index.js';
import { aloneAfterMs, CatchUp } from '../../../node/server/cluster/replica/catch-up.js';
import { endpointsOf, RouterService, readerOf } from '../../../node/server/fleet/routers/index.js';
import { leaderOf, propose, startMember, type TestMember } from '../../core/member/members.js';
import { clockAt, fakeContext } from '../../support/context.js';
import { startNatsServer } from '../../support/nats.js';
import { eventually } from '../../support/wait.js';

/** A controller whose reads and clock the test controls. */
function controller() {
  const reads: ReadCallback[] = [];
  let leadership: Leadership = { role: 'follower', term: 1 } as Leadership;
  let nowMs = 0;
  let changes = 0;
  const context = fakeContext({ clock: clockAt(() => nowMs) });
  context.signals.on('caughtUp', () => {
    changes += 1;
  });
  const current = { leadership: () => leadership, read: (callback: ReadCallback) => void reads.push(callback) };
  const catchUp = new CatchUp(context, { replica: { current } });
  return {
    catchUp,
    reads,
    changes: () => changes,
    pass: (durationMs: number) => {
      nowMs += durationMs;
      catchUp.look();
    },
    becomes: (role: Leadership['role'], term: number, leader?: string) => {
      leadership = { role, term, leader } as Leadership;
      catchUp.look();
    },
    answer: (refusal: Parameters<ReadCallback>[0] = null) => {
      for (const read of reads.splice(0)) read(refusal);
    },
  };
}

test('a member that has started counts as caught up only when the leader has answered its read', (t) => {
  const { catchUp, becomes, reads, answer, changes } = controller();
  catchUp.look();
  t.is(reads.length, 0, 'there is nobody to ask');
  becomes('follower', 2, 'n1');
  becomes('follower', 2, 'n1');
  t.is(reads.length, 1);
  t.false(catchUp.once);
  answer();
  t.true(catchUp.once);
  t.is(changes(), 1);
  becomes('follower', 3);
  t.true(catchUp.once, 'that it was so once does not pass');
});

test('a refused catch-up read is retried', (t) => {
  const { catchUp, becomes, reads, answer } = controller();
  becomes('follower', 2, 'n1');
  answer(new Error('no leader') as never);
  t.false(catchUp.once);
  catchUp.look();
  t.is(reads.length, 1);
  answer();
  t.true(catchUp.once);
});

test('a leader counts as up to date only after a read has completed in its current term', (t) => {
  const { catchUp, becomes, answer } = controller();
  becomes('follower', 2, 'n1');
  answer();
  becomes('leader', 3, 'n2');
  t.false(catchUp.leads);
  answer();
  t.true(catchUp.leads);
  becomes('follower', 4, 'n1');
  t.false(catchUp.leads);
  becomes('leader', 5, 'n2');
  t.false(catchUp.leads);
  answer();
  t.true(catchUp.leads);
});

test('a read that began before this member led does not count for its leadership', (t) => {
  const { catchUp, becomes, answer } = controller();
  becomes('follower', 2, 'n1');
  becomes('leader', 3, 'n2');
  answer();
  t.true(catchUp.once);
  t.false(catchUp.leads);
  becomes('leader', 3, 'n2');
  answer();
  t.true(catchUp.leads);
});

test('a member counts as alone after a timeout, measured from its start or from its last contact with a leader', (t) => {
  const { catchUp, becomes, pass } = controller();
  pass(aloneAfterMs - 1);
  t.false(catchUp.isAlone);
  pass(1);
  t.true(catchUp.isAlone);
  becomes('follower', 2, 'n1');
  t.false(catchUp.isAlone);
  becomes('follower', 3);
  pass(aloneAfterMs);
  t.true(catchUp.isAlone);
  becomes('follower', 4, 'n1');
  becomes('leader', 5, 'n2');
  pass(aloneAfterMs);
  t.true(catchUp.isAlone, 'nor has one that leads, and is not answered: it can commit nothing');
  t.false(catchUp.leads);
});

test('a new leader sends routers no list of controllers until it has applied all committed entries', async (t) => {
  const nats = await startNatsServer();
  const ids = ['a', 'b', 'c'];
  let heldAt = Number.POSITIVE_INFINITY;
  const onLeadership = new Map<string, () => void>();
  const members = await Promise.all(
    ids.map((id) =>
      startMember({
        id,
        url: nats.url,
        voters: ids,
        // The long election timeout ensures that leadership moves only by transfer, even if the machine stalls.
        timing: { ...defaultTiming, electionTimeoutTicks: 10 * defaultTiming.electionTimeoutTicks },
        onLeadership: () => onLeadership.get(id)?.(),
        hears: (message) => (id === 'a' ? knowingOf(message, heldAt) : message),
      }),
    ),
  );
  const [a] = members as [TestMember, ...TestMember[]];
  const first = await leaderOf(members);
  const old = first === a ? await leads(members, 'b') : first;
  await propose(old, describe('a', 'nats://a:4222'));
  await eventually(() => listOf(a)?.controllers.length === 1, { what: 'a to have applied it' });

  // The next entry is committed and reaches the log of member `a`, but `a` does not learn of the commit.
  heldAt = a.member.core.commit;
  const committed = await propose(old, describe('b', 'nats://b:4222'));
  t.true(committed.ok);
  const index = committed.ok ? committed.entry.index : 0;
  await eventually(() => a.storage.raft.lastIndex() >= index, { what: 'a to hold the entry' });
  t.is(listOf(a)?.controllers.length, 1, 'and not to have applied it');

  const connection = await openConnection({ servers: [nats.url], name: 'a-service' });
  const heard: EndpointList[] = [];
  const subjects = subjectsOf('test');
  connection.subscribe(subjects.endpoints(), {
    callback: (_error, message) => void heard.push(endpointListSchema.parse(parseJson(message)) as EndpointList),
  });
  const context = fakeContext({ clock: clockAt(() => performance.now()) });
  context.signals.on('caughtUp', () => service.refresh());
  const catchUp = new CatchUp(context, { replica: { current: a.member } });
  const service = new RouterService({
    connection,
    subjects,
    nodeId: 'a',
    model: readerOf(a.storage.model),
    serves: () => true,
    isLeader: () => a.member.core.role === 'leader',
    isCurrent: () => catchUp.leads,
    endpoints: () => listOf(a),
    publishEvent: () => undefined,
    log: () => undefined,
    every: () => () => undefined,
  });
  let stoodAt: number | undefined;
  onLeadership.set('a', () => {
    if (a.member.core.role !== 'leader') return;
    stoodAt ??= listOf(a)?.position.index;
    service.refresh();
    catchUp.look();
  });
  await leads(members, 'a');
  await eventually(() => heard.length > 0, { what: 'the list' });
  await connection.flush();
  t.true((stoodAt ?? index) < index, 'when it began to lead, it stood where the members were others');
  t.deepEqual(
    heard.map((list) => [list.position.index, list.controllers.map(({ id }) => id)]),
    [[index, ['a', 'b']]],
  );
  service.stop();
  await connection.close();
  await Promise.all(members.map((each) => each.stop()));
});

const listOf = (member: TestMember): EndpointList | null => endpointsOf(member.storage.model, 'test', member.id)();

function describe(id: string, address: string) {
  const protocol = { min: 1, max: 1 };
  const member = { id, name: id, version: '1', protocol, addresses: [address], addedAt: 1 };
  return { type: 'member.describe', member } as const;
}

/** Caps the commit index in a message at `commitMax`. */
function knowingOf(message: Message, commitMax: number): Message {
  return 'commit' in message ? { ...message, commit: Math.min(message.commit, commitMax) } : message;
}

async function leads(members: readonly TestMember[], id: string): Promise<TestMember> {
  return await eventually(
    async () => {
      const leader = await leaderOf(members);
      if (leader.id === id) return leader;
      leader.member.transferLeadership(id);
      return false;
    },
    { what: `${id} to lead` },
  );
}
