/** A leader raises feature gates as soon as it knows that all members support them, without waiting for a timer. */
import test from 'ava';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { supportedVersions } from '../../../../../messaging/wire/protocol.js';
import type { NodeStatus } from '../../../../../messaging/wire/schemas/status.js';
import { requireMeta } from '../../../../../node/member/callers/requests.js';
import { systemClock } from '../../../../../node/member/clock.js';
import { initialConfiguration } from '../../../../../node/raft/index.js';
import { LeaderDuties, type LeaderDutiesDeps } from '../../../../../node/server/leader/duties.js';
import { Model } from '../../../../core/model/support.js';
import { nodeStatus } from '../../../../core/workflows/world.js';
import { fakeContext, type Given } from '../../../../support/context.js';

const never = () => () => undefined;

/** The controller `a` of a new cluster, whose timers never fire. */
function newCluster(members: readonly string[]) {
  const { store: model } = new Model();
  model.putMeta({ ...requireMeta(model), configuration: initialConfiguration(members) });
  for (const id of members)
    model.putRecord('member', id, {
      id,
      name: id,
      version: 'test',
      protocol: supportedVersions,
      addresses: [],
      addedAt: 1,
    });
  const context = fakeContext({
    nodeId: 'a',
    clock: { ...systemClock, monotonicMs: () => 0, after: never, every: never },
    storage: { model, raft: { notes: () => ({}) } },
    events: { listen: never, publishedIndex: 0 },
  });
  const statuses: NodeStatus[] = [];
  const listeners: ((status: NodeStatus) => void)[] = [];
  const reads: ((refusal: QuorateError | null) => void)[] = [];
  let proposals = 0;
  const deps: Given<LeaderDutiesDeps> = {
    replica: {
      status: () => null,
      read: (done) => void reads.push(done),
      propose: () => {
        proposals += 1;
      },
    },
    board: {
      all: () => statuses.map((status) => ({ status, heardAtMs: 0, strays: 0, strayAtMs: 0 })),
      onStatus: (listener) => {
        listeners.push(listener);
        return never();
      },
    },
  };
  return {
    duties: new LeaderDuties(context, deps as LeaderDutiesDeps),
    proposals: () => proposals,
    endRead: (refusal: QuorateError | null = null) => reads.shift()?.(refusal),
    hear: (id: string) => {
      const status = { ...nodeStatus(id, 'member', null), protocol: supportedVersions };
      statuses.push(status);
      for (const listener of listeners) listener(status);
    },
  };
}

test('a leader without followers proposes a gate when its model is current', (t) => {
  const { duties, endRead, proposals } = newCluster(['a']);
  duties.start();
  t.is(proposals(), 0);
  endRead();
  t.is(proposals(), 1);
});

test('a leader proposes a gate when it hears the last member', (t) => {
  const { duties, endRead, hear, proposals } = newCluster(['a', 'b', 'c']);
  duties.start();
  endRead();
  hear('b');
  t.is(proposals(), 0);
  hear('c');
  t.is(proposals(), 1);
});

test('a follower, a deposed leader and a leader whose read is refused propose no gate', (t) => {
  const { duties, endRead, hear, proposals } = newCluster(['a']);
  hear('b');
  duties.start();
  endRead(new QuorateError('not-leader'));
  duties.start();
  duties.stop();
  endRead();
  hear('b');
  t.is(proposals(), 0);
});
