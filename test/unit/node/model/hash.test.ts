import test from 'ava';
import { allowanceRefusal } from '../../../../messaging/rules/rollout-policy/allowance.js';
import { type ModelStore, modelHash, recordBuckets } from '../../../../node/model/index.js';
import { Model } from '../../../core/model/support.js';

function hashAfter(hasGate: boolean, write: (store: ModelStore) => void): string {
  const { store } = new Model();
  for (const gate of hasGate ? ['whole-comparison', 'parallel-rollouts', 'windows'] : [])
    store.putRecord('gate', gate, { version: 11, index: 1, at: 1 });
  write(store);
  return modelHash(store);
}

test('the hash covers the buckets of earlier releases until its gate is raised, and then all replicated ones', (t) => {
  const covered = (hasGate: boolean) =>
    recordBuckets.filter(
      (bucket) => hashAfter(hasGate, (store) => store.putRecord(bucket, 'x', {})) !== hashAfter(hasGate, () => {}),
    );
  t.deepEqual(covered(false), ['member', 'operation', 'gate']);
  t.deepEqual(
    covered(true),
    recordBuckets.filter((bucket) => bucket !== 'transition'),
  );
});

test('behind the gate, the hash covers the code of a refusal, but not its sentence', (t) => {
  const refused = (hasGate: boolean, code: string, message: string) =>
    hashAfter(hasGate, (store) => store.appendJournal({ index: 9, requestId: 'r', type: 'refused', code, message }));
  t.is(refused(true, 'a', 'old'), refused(true, 'a', 'new'));
  t.not(refused(true, 'a', 'old'), refused(true, 'b', 'old'));
  t.not(refused(false, 'a', 'old'), refused(false, 'a', 'new'));
});

test('refusals by the policy are worded as in 0.5.0, whose members hash the sentences', (t) => {
  const said = (forMs: number | null) =>
    allowanceRefusal({ limit: 1, used: [{ router: 'a', forMs }] }, ['b'], 'online router')?.message;
  const start = 'this would change or stop 1 online router (b); the rollout policy allows 1 in one bake time';
  t.is(said(null), `${start}, and the change of a still counts in the unfinished rollout`);
  t.is(said(30_000), `${start}, and the change of a still counts for another 30 s`);
});
