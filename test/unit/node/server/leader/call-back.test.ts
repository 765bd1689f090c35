/** The leader calls back a member that has become blank, and blames that member's version only with evidence. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import test from 'ava';
import { type ErrorCode, QuorateError } from '../../../../../messaging/wire/errors.js';
import { systemClock } from '../../../../../node/member/clock.js';
import { LargeChanges } from '../../../../../node/model/large-changes.js';
import { initialConfiguration } from '../../../../../node/raft/index.js';
import { LeaderDuties, type LeaderDutiesDeps } from '../../../../../node/server/leader/duties.js';
import { metaAt } from '../../../../core/storage/model-store-contract.js';
import { nodeStatus } from '../../../../core/workflows/world.js';
import { fakeContext, type Given } from '../../../../support/context.js';

async function alarmsAfter(failure: ErrorCode, isDeposed = false): Promise<readonly string[]> {
  const looks: (() => void)[] = [];
  const never = () => () => undefined;
  const every = (_intervalMs: number, look: () => void) => {
    looks.push(look);
    return () => undefined;
  };
  const clock = { ...systemClock, after: never, every };
  const blank = { ...nodeStatus('b', 'blank', null), clusterId: null };
  const meta = { ...metaAt(0), configuration: initialConfiguration(['a', 'b']) };
  const context = fakeContext({
    nodeId: 'a',
    clock,
    storage: {
      raft: { notes: () => ({}) },
      model: { meta: () => meta, record: () => undefined, records: () => [], largeChanges: () => new LargeChanges() },
    },
    events: { listen: never, publishedIndex: 0 },
    transport: { request: () => Promise.reject(new QuorateError(failure)) },
  });
  const parts: Given<LeaderDutiesDeps> = {
    replica: { status: () => null, propose: () => undefined },
    isCurrent: () => true,
    board: { all: () => [{ status: blank, heardAtMs: 0, strays: 0, strayAtMs: 0 }], onStatus: never },
  };
  const duties = new LeaderDuties(context, parts as LeaderDutiesDeps);
  duties.start();
  looks[0]?.();
  if (isDeposed) duties.stop();
  await nextTurn();
  return context.alarms.list().map(({ code }) => code);
}

test('calling back a blank member raises lost-log if it does not support the request, but not on a timeout', async (t) => {
  t.deepEqual(await alarmsAfter('unknown-verb'), ['lost-log']);
  t.deepEqual(await alarmsAfter('timeout'), []);
  t.deepEqual(await alarmsAfter('no-responders'), []);
});

test('a leader that is deposed while it calls back a blank member raises no alarm', async (t) => {
  t.deepEqual(await alarmsAfter('unknown-verb', true), []);
});
