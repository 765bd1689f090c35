import test from 'ava';
import { Idempotency } from '../../../../../node/server/changes/idempotency.js';

test('a request that is repeated while in flight or afterwards runs only once', async (t) => {
  const requests = new Idempotency(8);
  let done = 0;
  const send = (scope: string, id: string) => requests.once(scope, id, { name: 'x' }, async () => ++done);
  t.deepEqual(await Promise.all([send('a', 'one'), send('a', 'one')]), [1, 1]);
  t.is(await send('a', 'one'), 1);
  t.is(await send('a', 'two'), 2);
  t.is(await send('b', 'one'), 3);
});

test('a known request id with other contents is refused, in flight and afterwards', async (t) => {
  const requests = new Idempotency(8);
  const send = (name: string) => requests.once('a', 'one', { name }, async () => name);
  const first = send('web');
  t.throws(() => send('db'), { code: 'invalid-request' });
  t.is(await first, 'web');
  t.throws(() => send('db'), { code: 'invalid-request' });
});

test('a refused request runs again when it is repeated', async (t) => {
  const requests = new Idempotency(8);
  let tries = 0;
  const work = async () => {
    tries += 1;
    if (tries === 1) throw new Error('not now');
    return tries;
  };
  await t.throwsAsync(requests.once('a', 'one', null, work), { message: 'not now' });
  t.is(await requests.once('a', 'one', null, work), 2);
});

test('only finished requests count against the bound, and the oldest is forgotten first', async (t) => {
  const requests = new Idempotency(1);
  const slow = Promise.withResolvers<string>();
  const send = (id: string, result: string) => requests.once('a', id, null, async () => result);
  void requests.once('a', 'slow', null, () => slow.promise);
  await send('one', 'first');
  await send('two', 'first');
  t.deepEqual([await send('two', 'again'), await send('one', 'again')], ['first', 'again']);
  const repeated = send('slow', 'again');
  slow.resolve('first');
  t.is(await repeated, 'first');
});
