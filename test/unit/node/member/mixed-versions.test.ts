/**
 * Tests members with different protocol versions in one cluster, exchanging real Raft messages over a real nats-server.
 */
import test from 'ava';
import { create, leaderOf, propose, read, startMember, type TestMember } from '../../../core/member/members.js';
import { startNatsServer } from '../../../support/nats.js';
import { eventually } from '../../../support/wait.js';

const older = { min: 14, max: 14 };
const both = { min: 14, max: 15 };
const newer = { min: 15, max: 15 };

/** Writes through this member, and retries while leadership changes. */
async function writes(member: TestMember, name: string): Promise<void> {
  const command = create(name);
  await eventually(async () => (await propose(member, command)).ok, { what: `${name} to be written` });
}

async function lead(members: readonly TestMember[], id: string): Promise<TestMember> {
  const leader = await eventually(
    async () => {
      const now = await leaderOf(members);
      if (now.id === id) return now;
      now.member.transferLeadership(id);
      return undefined;
    },
    { what: `${id} to lead` },
  );
  return leader;
}

test.serial('members of two versions replicate with each other, whichever version leads', async (t) => {
  const nats = await startNatsServer();
  const ids = ['old', 'new', 'also-old'];
  const start = (id: string): Promise<TestMember> =>
    startMember({ id, url: nats.url, voters: ids, protocol: id === 'new' ? both : older });
  const members = await Promise.all(ids.map(start));
  for (const id of ids) {
    const leader = await lead(members, id);
    for (const from of members) {
      await writes(from, `${leader.id}-leads-${from.id}-writes`);
      t.is(await eventually(async () => (await read(from)) === null, { what: 'a read' }), true);
    }
  }
  const written = ids.flatMap((leader) => ids.map((from) => `service-${leader}-leads-${from}-writes`));
  for (const { id, storage } of members)
    await eventually(() => written.every((each) => storage.model.get('service', each) !== undefined), {
      what: `${id} to hold all`,
    });
  for (const { transport, refused } of members) {
    t.deepEqual([...refused], []);
    t.is(transport.dropped['unsupported-version'] ?? 0, 0);
  }
  await Promise.all(members.map((each) => each.stop()));
});

test.serial('members with no protocol version in common refuse each other and report it', async (t) => {
  const nats = await startNatsServer();
  const ids = ['a', 'b', 'far'];
  const start = (id: string): Promise<TestMember> =>
    startMember({ id, url: nats.url, voters: ids, protocol: id === 'far' ? newer : older });
  const [a, b, far] = await Promise.all(ids.map(start));
  if (a === undefined || b === undefined || far === undefined) throw new Error('three were started');
  await leaderOf([a, b]);
  await writes(a, 'without-it');
  for (const each of [a, b]) await eventually(() => each.refused.has('far'), { what: `${each.id} to hear of it` });
  await eventually(() => far.refused.size > 0, { what: 'it to hear the leader' });
  t.is(far.storage.model.get('service', 'service-without-it'), undefined);
  t.is(far.member.core.leader, undefined, 'nobody leads it, and it leads nobody');
  t.true((far.transport.dropped['unsupported-version'] ?? 0) > 0);
  await Promise.all([a, b, far].map((each) => each.stop()));
});
