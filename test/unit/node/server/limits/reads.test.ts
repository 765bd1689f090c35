/** Many reads with large answers: how many run, which are merged, dropped or refused, and how many bytes are queued. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import test from 'ava';
import type { Msg } from '../../../../../messaging/nats/connection.js';
import { jsonBytes } from '../../../../../messaging/util/json-size.js';
import type { Replica } from '../../../../../node/member/replica.js';
import { prepareDelete } from '../../../../../node/model/index.js';
import { Replies, unsentBytesMax } from '../../../../../node/server/api/replies.js';
import { configBytesInFlightMax, EntityWrites } from '../../../../../node/server/changes/entity-writes.js';
import {
  attemptsMax,
  type ReadRequest,
  Reads,
  type Recipients,
  readsRunningMax,
  readWaitMsMax,
} from '../../../../../node/server/limits/reads.js';
import { stamp } from '../../../../core/model/support.js';
import { clockAt, fakeContext } from '../../../../support/context.js';
import { largeConfig } from '../../../../support/large-configs.js';
import { MemoryModelStore } from '../../../../support/memory-model-store.js';
import { ManualClock } from '../../../../system/router/support/manual-clock.js';

const slots = readsRunningMax.get('model.list') ?? 0;

/** Each message is its own name. All slots for lists are taken, by the reads `0`, `1` and so on. */
function busy() {
  const clock = new ManualClock();
  const started = new Map<string, Recipients<string>>();
  const refused: string[] = [];
  const reads = new Reads<string>({ ...clockAt(clock.now), after: clock.after.bind(clock) }, (message, { code }) =>
    refused.push(`${message} ${code}`),
  );
  const ask = (message: string, given: Partial<ReadRequest<string>> = {}): void => {
    const request = { message, bytes: 100, verb: 'model.list', from: 'olga', requestId: message, params: {} };
    reads.admit({ ...request, deadlineMs: clock.now() + 2_500, start: (them) => started.set(message, them), ...given });
  };
  for (let number = 0; number < slots; number += 1) ask(String(number));
  const later = (): string[] => [...started.keys()].slice(slots);
  return { clock, reads, refused, ask, later, finish: (message: string) => started.get(message)?.take() };
}

test('reads wait for a slot by turns of their senders, and are refused before their clients give up', async (t) => {
  const { clock, reads, refused, ask, later, finish } = busy();
  ask('first');
  ask('second');
  ask('of-bob', { from: 'bob' });
  ask('huge', { bytes: 5 << 20 });
  t.deepEqual([later(), refused], [[], ['huge overloaded']]);
  finish('0');
  finish('1');
  await nextTurn();
  clock.advance(readWaitMsMax);
  finish('2');
  await nextTurn();
  t.deepEqual([later(), refused.slice(1), reads.waiting], [['first', 'of-bob'], ['second overloaded'], 0]);
});

test('busy lists delay neither other verbs nor stale reads', (t) => {
  const { ask, later } = busy();
  ask('get', { verb: 'model.get' });
  ask('stale', { params: { stale: true } });
  t.deepEqual(later(), ['get', 'stale']);
});

test('a retry joins the read that it repeats, and only attempts that are still awaited are answered', (t) => {
  const { clock, reads, refused, ask, finish } = busy();
  clock.advance(2_500);
  ask('retry', { requestId: '0' });
  ask('other-params', { requestId: '0', params: { after: 'x' } });
  ask('other-sender', { requestId: '0', from: 'bob' });
  for (let number = 0; number <= attemptsMax; number += 1) ask('again', { requestId: '1' });
  t.is(reads.waiting, 3);
  t.deepEqual(finish('0'), ['retry']);
  t.deepEqual([finish('1')?.length, refused.length], [attemptsMax, 0]);
});

test('a read whose client has given up is never started, and a stop refuses the waiting ones', async (t) => {
  const { clock, reads, refused, ask, later, finish } = busy();
  ask('impatient', { deadlineMs: 100 });
  ask('patient');
  ask('last');
  clock.advance(100);
  finish('0');
  await nextTurn();
  reads.stop();
  t.deepEqual([later(), refused], [['patient'], ['last stopping']]);
});

test('pages are not read while earlier answers have not reached NATS, nor after their clients have gone', async (t) => {
  const link = Promise.withResolvers<void>();
  const replies = new Replies(fakeContext({ connection: { flush: () => link.promise } }), () => undefined);
  const message = { subject: 'quorate.test.api.leader.olga.model.list', reply: '_INBOX.a', respond: () => true };
  let read = 0;
  const result = (): string => {
    read += 1;
    return 'x'.repeat(unsentBytesMax / 8);
  };
  for (let number = 0; number < 20; number += 1) {
    const messages = number < 12 ? [message as unknown as Msg] : [];
    const recipients = { areGone: () => messages.length === 0, take: () => messages };
    replies.queue({ from: 'olga', verb: 'model.list', result, recipients });
  }
  await nextTurn();
  t.is(read, 8);
  link.resolve();
  for (let turn = 0; turn < 20; turn += 1) await nextTurn();
  t.is(read, 12);
});

test('small writes to large configs count the size of their answers', async (t) => {
  const config = largeConfig('list', 1);
  const model = { meta: () => undefined, get: () => config, outcomeOf: () => undefined };
  const writes = new EntityWrites({ ...model, contents: new MemoryModelStore().contents }, () => 'leadership');
  const proposed: (() => void)[] = [];
  const replica = {
    leadership: () => ({ role: 'leader', term: 1 }),
    propose: (_data: Uint8Array, done: () => void) => proposed.push(done),
  } as unknown as Replica;
  const write = () => writes.propose(replica, prepareDelete({ kind: 'config', id: 'list' }, stamp()));
  const all = Promise.allSettled(Array.from({ length: 400 }, write));
  t.true(Math.abs(proposed.length - configBytesInFlightMax / jsonBytes(config)) < 2);
  await t.throwsAsync(write(), { code: 'overloaded' });
  for (const done of proposed.splice(0)) done();
  await all;
  void write();
  t.is(proposed.length, 1);
});
