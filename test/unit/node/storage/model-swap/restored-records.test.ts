import test from 'ava';
import type { RecordBucket } from '../../../../../node/model/store.js';
import { restoredRecords } from '../../../../../node/storage/model-swap/restored-records.js';
import { entity } from '../../../../core/storage/model-store-contract.js';

/** Whose records remain if both sides have one. The registers of keys and hosts are tested with their own rules. */
const expected: Record<Exclude<RecordBucket, 'key' | 'hosts'>, string> = {
  member: 'held',
  operation: 'held',
  gate: 'held',
  predecessor: 'held',
  transition: 'held',
  divergence: 'held',
  changedRouters: 'held',
  policyOverride: 'held',
  rolloutPolicy: 'held',
  policyChanges: 'held',
  rollout: '',
  rolloutPlan: '',
  rolloutLock: '',
  waitingRouters: 'held',
  nowCommand: '',
  endedRollouts: '',
  failedChanges: '',
  historyRange: 'held saved',
  historyPruned: 'held saved',
  deletedRouter: 'held saved',
};

const value = JSON.stringify({ through: 1, index: 1, settledThrough: 1 });
const rows = (key: string) => Object.keys(expected).map((bucket) => ({ bucket, key, value }));
const disabled = (id: string) => ({ ...entity('router', id), spec: { disabled: true } });

function restored({ held = rows('held'), routers = [] as string[], hasGates = true }) {
  const records = restoredRecords({
    cluster: { records: held, routers: () => routers.map(disabled) },
    snapshot: { records: rows('saved'), routers: () => [entity('router', 'returns')], history: undefined },
    isNewCluster: held.length === 0,
    mayUse: () => hasGates,
  });
  const keysOf = (bucket: string) => new Set(records.filter((row) => row.bucket === bucket).map(({ key }) => key));
  return Object.fromEntries(Object.keys(expected).map((bucket) => [bucket, [...keysOf(bucket)].join(' ')]));
}

test('a restore keeps, merges or drops each bucket', (t) => {
  t.deepEqual(restored({}), expected);
});

test('a new cluster takes the deleted routers, the policy and the settlements of its snapshot, but not the members', (t) => {
  t.like(restored({ held: [] }), {
    deletedRouter: 'saved',
    rolloutPolicy: 'saved',
    divergence: 'saved',
    member: '',
    gate: '',
  });
});

test('a disabled router that a restore deletes stays refused, once all members know that rule', (t) => {
  t.like(restored({ routers: ['goes', 'returns'] }), { deletedRouter: 'held saved goes' });
  t.like(restored({ routers: ['goes'], hasGates: false }), { deletedRouter: 'held' });
});
