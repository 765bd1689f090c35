/** The leader calls a blank member back, and blames its version only on evidence. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import test from 'ava';
import { type ErrorCode, QuorateError } from '../../../messaging/errors.js';
import { systemClock } from '../../../node/member/clock.js';
import { initialConfiguration } from '../../../node/raft/index.js';
import { LeaderDuties, type LeaderDutiesOptions } from '../../../node/server/leader/duties.js';
import { createLog } from '../../../node/server/log/index.js';
import { Alarms } from '../../../node/server/publish/alarms.js';
import { nodeStatus } from '../../core/workflows/world.js';

async function alarmsAfter(failure: ErrorCode): Promise<readonly string[]> {
  const looks: (() => void)[] = [];
  const never = () => () => undefined;
  const every = (_intervalMs: number, look: () => void) => {
    looks.push(look);
    return () => undefined;
  };
  const clock = { ...systemClock, after: never, every };
  const alarms = new Alarms(clock, () => undefined);
  const blank = { ...nodeStatus('b', 'blank', null), clusterId: null };
  const meta = { clusterId: 'c', configuration: initialConfiguration(['a', 'b']), lastChangeIndex: 0 };
  const duties = new LeaderDuties({
    nodeId: 'a',
    clock,
    alarms,
    log: createLog({ clock, write: () => undefined }),
    replica: { status: () => null, propose: () => undefined },
    storage: { raft: { notes: () => ({}) }, model: { meta: () => meta, record: () => undefined, records: () => [] } },
    board: { all: () => [{ status: blank, heardAtMs: 0 }], get: () => undefined, onStatus: never },
    events: { listen: never, publishedIndex: 0 },
    protocol: { min: 1, max: 1 },
    callBack: () => Promise.reject(new QuorateError(failure)),
  } as unknown as LeaderDutiesOptions);
  duties.start();
  looks[0]?.();
  await nextTurn();
  return alarms.list().map(({ code }) => code);
}

test('only a member that does not know the request raises lost-log; a timeout does not', async (t) => {
  t.deepEqual(await alarmsAfter('unknown-verb'), ['lost-log']);
  t.deepEqual(await alarmsAfter('timeout'), []);
  t.deepEqual(await alarmsAfter('no-responders'), []);
});
