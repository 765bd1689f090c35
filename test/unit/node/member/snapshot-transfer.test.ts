import { decode, encode } from '@msgpack/msgpack';
import test from 'ava';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import {
  chunkBytesMax,
  defaultPace,
  pullChunks,
  SnapshotFetcher,
  SnapshotServer,
} from '../../../../node/member/snapshot-transfer.js';
import type { Transport } from '../../../../node/member/transport/index.js';
import { initialConfiguration } from '../../../../node/raft/index.js';
import { openQuietDisk } from '../../../faults/simulator/quiet-disk.js';

/** Stubs for the transport methods that a fetch does not use. */
const asksOnly: Omit<Transport, 'request'> = {
  send: () => undefined,
  receive: () => undefined,
  answer: () => undefined,
};

test('a snapshot fetch fails at once on a full disk, and sends no further request until a delay has passed', async (t) => {
  const { disk, storage } = openQuietDisk('a');
  disk.full = 'everything';
  let asked = 0;
  const transport: Transport = {
    ...asksOnly,
    request: async (_to, verb) => {
      asked += 1;
      return verb === 'snapshot.describe'
        ? encode({ sizeBytes: 1, sha256: 'ab'.repeat(32), index: 7 })
        : Uint8Array.from([1]);
    },
  };
  let nowMs = 0;
  const clock = {
    now: () => nowMs,
    monotonicMs: () => nowMs,
    every: () => () => undefined,
    after: (delayMs: number, call: () => void) => {
      nowMs += delayMs;
      const immediate = setImmediate(call);
      return () => clearImmediate(immediate);
    },
  };
  const abandoned: unknown[] = [];
  const pace = { chunkBytes: 1, requestTimeoutMs: 10, describeTimeoutMs: 10, retryWaitMs: 1, noRoomWaitMs: 10_000 };
  const fetcher = new SnapshotFetcher({
    storage,
    transport,
    clock,
    pace,
    onAbandoned: (error) => abandoned.push(error),
  });

  t.is(await fetcher.fetchFrom('b', 7), undefined);
  t.like(abandoned, [{ code: 'storage-full' }]);
  const before = asked;
  t.is(await fetcher.fetchFrom('b', 7), undefined, 'it said nothing for ever');
  t.is(asked, before);
  nowMs += pace.noRoomWaitMs;
  await fetcher.fetchFrom('b', 7);
  t.true(asked > before);
});

const realClock = {
  now: () => 0,
  monotonicMs: () => performance.now(),
  every: () => () => undefined,
  after: (delayMs: number, call: () => void) => {
    const timer = setTimeout(call, delayMs);
    return () => clearTimeout(timer);
  },
};

/** Creates the storage of a member whose log began in a timeline with this epoch. */
async function memberOf(nodeId: string, epoch: number) {
  const { storage } = openQuietDisk(nodeId);
  await storage.initialise({
    identity: { clusterName: 'c', clusterId: 'id', nodeId },
    timeline: { id: `timeline-${epoch}`, epoch },
    snapshot: { index: 1, term: 1, configuration: initialConfiguration(['a', 'b']) },
    hardState: { term: 1, vote: '', commit: 1 },
  });
  return storage;
}

function fetcherFrom(server: SnapshotServer, storage: Awaited<ReturnType<typeof memberOf>>) {
  const abandoned: unknown[] = [];
  const transport: Transport = {
    ...asksOnly,
    request: async (_to, verb, body) =>
      verb === 'snapshot.describe' ? server.describe(body) : server.chunk('b', body),
  };
  const fetcher = new SnapshotFetcher({ storage, transport, clock: realClock, onAbandoned: (e) => abandoned.push(e) });
  return { fetcher, abandoned };
}

test('a request for the description of a snapshot is retried after a timeout', async (t) => {
  const server = new SnapshotServer(await memberOf('a', 1));
  const storage = await memberOf('b', 1);
  let descriptions = 0;
  const late = (timeoutMs: number) =>
    new Promise<never>((_, reject) => {
      setTimeout(() => reject(new QuorateError('timeout')), timeoutMs);
    });
  const transport: Transport = {
    ...asksOnly,
    request: async (_to, verb, body, timeoutMs) => {
      if (verb === 'snapshot.chunk') return server.chunk('b', body);
      descriptions += 1;
      return descriptions < 3 ? late(timeoutMs) : server.describe(body);
    },
  };
  const abandoned: unknown[] = [];
  // If a single request were allowed to use the whole time limit, this test would not end.
  const pace = { ...defaultPace, requestTimeoutMs: 5, describeTimeoutMs: 600_000 };
  const onAbandoned = (error: unknown) => abandoned.push(error);
  const fetcher = new SnapshotFetcher({ storage, transport, clock: realClock, pace, onAbandoned });
  const staged = await fetcher.fetchFrom('a', 1);
  t.is(staged?.snapshot.index, 1);
  t.is(descriptions, 3);
  t.deepEqual(abandoned, []);
});

test('a leader whose snapshot file is corrupt creates a new one instead of sending it again', async (t) => {
  const leader = await memberOf('a', 1);
  const { fetcher, abandoned } = fetcherFrom(new SnapshotServer(leader), await memberOf('b', 1));
  await leader.snapshotForFollowers(1);
  t.true(leader.rotSnapshot());
  t.is(await fetcher.fetchFrom('a', 1), undefined);
  t.like(abandoned, [{ code: 'snapshot-invalid' }]);
  const staged = await fetcher.fetchFrom('a', 1);
  t.is(staged?.snapshot.index, 1);
});

test('a member of the old log timeline rejects a snapshot of a recovered cluster', async (t) => {
  const { fetcher, abandoned } = fetcherFrom(new SnapshotServer(await memberOf('a', 2)), await memberOf('b', 1));
  t.is(await fetcher.fetchFrom('a', 1), undefined);
  t.like(abandoned, [{ code: 'timeline-conflict' }]);
});

test('a snapshot transfer resumes at its offset, keeps at most four chunks in flight, and retries a lost chunk', async (t) => {
  const pace = { ...defaultPace, chunkBytes: 100, retryWaitMs: 1 };
  const [sizeBytes, stoppedAt] = [1_950, 300];
  const bytes = Uint8Array.from({ length: sizeBytes }, (_, at) => at % 251);
  const received = [...bytes.subarray(0, stoppedAt)];
  const staging = {
    meta: { sizeBytes, sha256: 'ab'.repeat(32) },
    get receivedBytes() {
      return received.length;
    },
    writeChunk: (offset: number, chunk: Uint8Array) => {
      if (offset === received.length) received.push(...chunk);
      return offset + chunk.length === received.length;
    },
    finish: () => Promise.reject(new Error('not here')),
    discard: () => undefined,
  };
  const asked: number[] = [];
  let underWay = 0;
  let mostUnderWay = 0;
  const transport: Transport = {
    send: () => undefined,
    receive: () => undefined,
    answer: () => undefined,
    request: async (_to, _verb, body) => {
      const { offset, bytes: length } = decode(body) as { readonly offset: number; readonly bytes: number };
      const isLost = offset === 700 && !asked.includes(offset);
      asked.push(offset);
      t.true(length <= pace.chunkBytes);
      underWay += 1;
      mostUnderWay = Math.max(mostUnderWay, underWay);
      await new Promise((resolve) => setImmediate(resolve));
      underWay -= 1;
      if (isLost) throw new QuorateError('timeout');
      return bytes.subarray(offset, offset + length);
    },
  };
  await pullChunks({ transport, clock: realClock, pace }, 'a', staging, () => true);
  t.deepEqual(received, [...bytes]);
  t.is(mostUnderWay, 4);
  const expected = Array.from({ length: 17 }, (_, place) => stoppedAt + 100 * place);
  t.deepEqual(
    asked.toSorted((a, b) => a - b),
    [...expected, 700].sort((a, b) => a - b),
  );
  t.true(chunkBytesMax <= 512 * 1024, "well under NATS's default max_payload");
});
