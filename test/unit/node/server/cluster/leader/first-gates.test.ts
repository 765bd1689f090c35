/** A leader raises feature gates as soon as all members support them, and requests wait for that. */
import test from 'ava';
import { QuorateError } from '../../../../../../messaging/wire/errors.js';
import { baselineGates, featureGateNames } from '../../../../../../messaging/wire/feature-gates.js';
import { supportedVersions } from '../../../../../../messaging/wire/protocol.js';
import type { NodeStatus } from '../../../../../../messaging/wire/schemas/status.js';
import { requireMeta } from '../../../../../../node/member/callers/requests.js';
import { systemClock } from '../../../../../../node/member/clock.js';
import type { Replica } from '../../../../../../node/member/replica.js';
import { initialConfiguration } from '../../../../../../node/raft/index.js';
import { LeaderDuties, type LeaderDutiesDeps } from '../../../../../../node/server/cluster/leader/duties.js';
import { gateWaitMaxMs, isGateDue } from '../../../../../../node/server/cluster/leader/gate-keeper.js';
import { Model } from '../../../../../core/model/support.js';
import { nodeStatus } from '../../../../../core/workflows/world.js';
import { fakeContext, type Given } from '../../../../../support/context.js';

const never = () => () => undefined;

/** The controller `a` of a new cluster, whose timers fire only when the test says so. */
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
  const timers = new Map<number, () => void>();
  const after = (delayMs: number, fire: () => void) => {
    timers.set(delayMs, fire);
    return never();
  };
  const context = fakeContext({
    nodeId: 'a',
    clock: { ...systemClock, monotonicMs: () => 0, after, every: never },
    storage: { model, raft: { notes: () => ({}) } },
    events: { listen: never, publishedIndex: 0, cluster: () => undefined },
  });
  const statuses: NodeStatus[] = [];
  const listeners: ((status: NodeStatus) => void)[] = [];
  const proposals: Parameters<Replica['propose']>[1][] = [];
  let isCurrent = false;
  const deps: Given<LeaderDutiesDeps> = {
    replica: { status: () => null, propose: (_data, done) => void proposals.push(done) },
    isCurrent: () => isCurrent,
    board: {
      all: () => statuses.map((status) => ({ status, heardAtMs: 0, strays: 0, strayAtMs: 0 })),
      onStatus: (listener) => {
        listeners.push(listener);
        return never();
      },
    },
  };
  const duties = new LeaderDuties(context, deps as LeaderDutiesDeps);
  return {
    duties,
    proposals: () => proposals.length,
    catchUp: () => {
      isCurrent = true;
      duties.raiseGates();
    },
    commit: () => {
      for (const [index, gate] of featureGateNames.entries()) {
        model.putRecord('gate', gate, { version: 1, index, at: 1 });
        const entry = { index, outcome: { type: 'gate', index, gate, raised: true } };
        proposals[index]?.({ ok: true, entry } as never);
      }
    },
    refuse: () => {
      for (const done of proposals) done({ ok: false, error: new QuorateError('storage-full') });
    },
    expire: () => timers.get(gateWaitMaxMs)?.(),
    hear: (id: string) => {
      const status = { ...nodeStatus(id, 'member', null), protocol: supportedVersions };
      statuses.push(status);
      for (const listener of listeners) listener(status);
    },
  };
}

test('a leader without followers proposes all gates together when its model is current', (t) => {
  const { duties, catchUp, proposals } = newCluster(['a']);
  duties.start();
  t.is(proposals(), 0);
  catchUp();
  t.is(proposals(), featureGateNames.length);
});

test('a silent member whose record supports the baseline does not keep a new cluster from accepting changes', (t) => {
  const { duties, catchUp, hear, proposals } = newCluster(['a', 'b', 'c']);
  duties.start();
  hear('b');
  catchUp();
  t.is(proposals(), baselineGates.length);
});

test('a follower and a deposed leader propose no gate', (t) => {
  const { duties, catchUp, hear, proposals } = newCluster(['a']);
  hear('b');
  duties.start();
  duties.stop();
  catchUp();
  hear('b');
  t.is(proposals(), 0);
  t.is(duties.whenGatesRaised, undefined);
});

for (const end of ['commit', 'refuse', 'expire', 'depose'] as const)
  test(`requests wait for the gates from the election on, and only once: ${end}`, async (t) => {
    const cluster = newCluster(['a', 'b']);
    const { duties } = cluster;
    duties.start();
    const wait = duties.whenGatesRaised;
    t.not(wait, undefined);
    cluster.catchUp();
    cluster.hear('b');
    t.is(duties.whenGatesRaised, wait);
    if (end === 'depose') duties.stop();
    else cluster[end]();
    await wait;
    duties.raiseGates();
    t.is(duties.whenGatesRaised, undefined);
  });

test('a gate is due only if nobody has to act before it is raised', (t) => {
  const [old, now] = [{ min: 1, max: 1 }, supportedVersions];
  const rows = [
    { member: { described: now, said: now }, isDue: true },
    { member: { described: old, said: now }, isDue: true },
    { member: { described: null, said: now }, isDue: true },
    { member: { described: now, said: null }, isStarting: true, isDue: true },
    { member: { described: now, said: null }, isDue: true },
    { member: { described: old, said: null }, isDue: false },
    { member: { described: old, said: null }, isStarting: true, isDue: false },
    { member: { described: now, said: old }, isStarting: true, isDue: false },
    { member: { described: now, said: now, isUpgradePending: true }, isDue: false },
    { member: { described: now, said: now }, operation: { id: 'op-1' }, isDue: false },
    { member: { described: now, said: now }, operation: { id: 'op-1', endsAtOnce: true }, isDue: true },
    { member: { described: now, said: now }, raised: featureGateNames, isDue: false },
  ];
  for (const row of rows) {
    const { member, isStarting = false, operation, raised = [] } = row;
    const members = [
      { id: 'a', described: now, said: now },
      { id: 'b', ...member },
    ];
    t.is(isGateDue({ raised, members, operation }, isStarting), row.isDue, JSON.stringify(row));
  }
});
