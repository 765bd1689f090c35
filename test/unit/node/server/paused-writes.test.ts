/**
 * While an operation has paused the writes, no other component proposes, because a migration fails if any entry is
 * applied while it copies the model. entity-writes.test.ts covers the changes of entities.
 */
import test from 'ava';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { featureGateNames } from '../../../../messaging/wire/feature-gates.js';
import { supportedVersions } from '../../../../messaging/wire/protocol.js';
import { requireMeta } from '../../../../node/member/callers/requests.js';
import type { Replica } from '../../../../node/member/replica.js';
import { LargeChanges } from '../../../../node/model/large-changes.js';
import { LeaderDuties, type LeaderDutiesDeps } from '../../../../node/server/cluster/leader/duties.js';
import { GateKeeper, type GateKeeperDeps } from '../../../../node/server/cluster/leader/gate-keeper.js';
import { Housekeeper } from '../../../../node/server/cluster/leader/housekeeper.js';
import type { Context } from '../../../../node/server/context/index.js';
import { KeyRegister } from '../../../../node/server/fleet/enrolment/register.js';
import { PolicyGuard } from '../../../../node/server/fleet/rollouts/policy-guard.js';
import { StagedRollouts } from '../../../../node/server/fleet/rollouts/staged-rollouts.js';
import { Model } from '../../../core/model/support.js';
import { nodeStatus } from '../../../core/workflows/world.js';
import { fakeContext, type Given } from '../../../support/context.js';

/** Gives one component a reason to propose. */
type Attempt = (context: Context, replica: Replica) => unknown;

const listenToNothing = () => () => undefined;

const attempts: Readonly<Record<string, Attempt>> = {
  'raise a gate': (context, replica) => {
    const member = { id: 'a', name: 'a', version: 'test', protocol: supportedVersions, addresses: [], addedAt: 1 };
    context.storage.model.putRecord('member', 'a', member);
    const deps: Given<GateKeeperDeps> = { replica, board: { all: () => [] }, isCurrent: () => true };
    const keeper = new GateKeeper(context, deps as GateKeeperDeps);
    keeper.look();
    keeper.stop();
  },
  'trim the journal': (context, replica) => {
    const large = new LargeChanges();
    large.add({ index: 1, requestId: 'huge' }, 2 ** 32, false);
    context.storage.model.largeChanges = () => large;
    new Housekeeper(context, { replica }).look();
  },
  'describe a member': (context, replica) => {
    const { clusterId } = requireMeta(context.storage.model);
    const heard = { status: { ...nodeStatus('a', 'member', null), clusterId }, heardAtMs: 0, strays: 0, strayAtMs: 0 };
    const deps: Given<LeaderDutiesDeps> = {
      replica,
      board: { all: () => [heard], onStatus: listenToNothing },
      isCurrent: () => true,
    };
    const timers: (() => void)[] = [];
    const every = (_intervalMs: number, fire: () => void) => {
      timers.push(fire);
      return () => undefined;
    };
    const duties = new LeaderDuties({ ...context, clock: { ...context.clock, every } }, deps as LeaderDutiesDeps);
    duties.start();
    timers[0]?.();
    duties.close();
  },
  'record keys': (context, current) => new KeyRegister(context, { replica: { current } } as never).record([]),
  'change the rollout policy': ({ storage, clock }, replica) =>
    new PolicyGuard({ model: storage.model, clock } as never).set(replica, null, {
      requestId: 'clear',
      from: 'olga',
    } as never),
  'start a rollout': (context, replica) => {
    const leading = { replica, by: 'olga', policy: { admit: () => ({}) } };
    return new StagedRollouts(context).start(
      leading as never,
      { id: 'first', plan: { stages: [[]], writes: [] } } as never,
    );
  },
};

async function proposalsOf(attempt: Attempt, writesPausedBy?: string): Promise<number> {
  const { store: model } = new Model();
  // The gate of imports is left for the leader to raise.
  for (const gate of featureGateNames)
    if (gate !== 'model-import') model.putRecord('gate', gate, { version: 1, index: 0, at: 0 });
  if (writesPausedBy !== undefined) model.putMeta({ ...requireMeta(model), writesPausedBy });
  let proposals = 0;
  const replica: Given<Replica> = {
    status: () => null,
    read: (done) => done(null),
    propose: (_data, done) => {
      proposals += 1;
      done({ ok: false, error: new QuorateError('not-leader') });
    },
  };
  const storage = { model, raft: { notes: () => ({}) } };
  try {
    await attempt(fakeContext({ nodeId: 'a', storage, events: { listen: listenToNothing } }), replica as Replica);
  } catch (error) {
    const expected = writesPausedBy === undefined ? 'not-leader' : 'paused';
    if (!(error instanceof QuorateError && error.code === expected)) throw error;
  }
  return proposals;
}

for (const [action, attempt] of Object.entries(attempts))
  test(`the leader proposes to ${action} only while writes are not paused`, async (t) => {
    t.is(await proposalsOf(attempt), 1);
    t.is(await proposalsOf(attempt, 'migration'), 0);
  });
