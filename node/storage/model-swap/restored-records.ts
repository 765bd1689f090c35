/** Decides, bucket by bucket, which records a restored model has. All members must arrive at the same ones. */

import { mergeHostRegisters } from '../../../messaging/rules/registers/host-register.js';
import { asRestored, entryIdOf, mergeEntries } from '../../../messaging/rules/registers/key-register.js';
import { entriesInTags } from '../../../messaging/rules/registers/revocation.js';
import type { FeatureGate } from '../../../messaging/wire/feature-gates.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { staysRefused } from '../../model/deleted-routers.js';
import { isOpen } from '../../model/divergences.js';
import type { HistoryRange, RecordBucket, RecordTypes } from '../../model/store.js';

export interface RecordRow {
  readonly bucket: string;
  readonly key: string;
  readonly value: string;
}

export interface RestoreSide {
  readonly records: readonly RecordRow[];
  routers(): readonly Entity[];
}

export interface RestoreSides {
  /** The running cluster, or the first records of a new one. */
  readonly cluster: RestoreSide;
  /** `history` is the snapshot's newest range, which its meta holds. */
  readonly snapshot: RestoreSide & { readonly history: HistoryRange | undefined };
  readonly isNewCluster: boolean;
  mayUse(gate: FeatureGate): boolean;
}

type Records<Value> = ReadonlyMap<string, Value>;
type Added<Value> = Iterable<readonly [string, Value]>;

/**
 * - `keep`: the cluster's records stay, and the snapshot's are ignored.
 * - `drop`: the restored model has none.
 * - `merge`: returns the records to write over the cluster's. Until its gate is raised, the rule is `keep`.
 */
type Rule<Value> =
  | 'keep'
  | 'drop'
  | {
      readonly gate?: FeatureGate;
      merge(held: Records<Value>, saved: Records<Value>, sides: RestoreSides): Added<Value>;
    };

const rules: { readonly [Bucket in RecordBucket]: Rule<RecordTypes[Bucket]> } = {
  member: 'keep',
  operation: 'keep',
  gate: 'keep',
  // The snapshot's cluster and its predecessors are added when their routers may follow.
  predecessor: 'keep',
  // The restore replaces it, if the difference is small. One of an earlier timeline is ignored.
  transition: 'keep',
  // Settled divergences are carried into a new cluster, because routers may report their files again.
  divergence: {
    merge: (_held, saved, { isNewCluster }) => [...saved].filter(([, each]) => isNewCluster && !isOpen(each)),
  },
  changedRouters: 'keep',
  policyOverride: 'keep',
  waitingRouters: 'keep',
  nowCommand: 'drop',
  rollout: 'drop',
  rolloutPlan: 'drop',
  rolloutLock: 'drop',
  endedRollouts: 'drop',
  failedChanges: 'drop',
  rolloutPolicy: { gate: 'rollout-policy', merge: unlessPolicyWasSet },
  policyChanges: { gate: 'rollout-policy', merge: unlessPolicyWasSet },
  historyPruned: { merge: furthest },
  historyRange: {
    merge: (held, saved, { snapshot: { history } }) =>
      furthest(held, furthest(saved, history ? [[history.id, history]] : [])),
  },
  hosts: {
    gate: 'host-register',
    merge: (held, saved) => [...saved].map(([key, hosts]) => [key, mergeHostRegisters(held.get(key) ?? hosts, hosts)]),
  },
  // No revocation is undone. A snapshot from before the register has its keys in the tags of routers.
  key: {
    gate: 'key-register',
    merge(held, saved, { snapshot }) {
      const routers = recordsOf(snapshot, 'gate').has('key-register') ? [] : snapshot.routers();
      const found = [...saved.values(), ...entriesInTags(routers, [...held.values(), ...saved.values()])];
      const added = found.map((entry) => (held.has(entryIdOf(entry)) ? entry : asRestored(entry)));
      return mergeEntries([...held.values()], added).map((entry) => [entryIdOf(entry), entry]);
    },
  },
  // The restore itself deletes the routers that the snapshot lacks, which must not enable them either.
  deletedRouter: {
    gate: 'restored-refusals',
    merge(_held, saved, { cluster, snapshot }) {
      const refused = cluster.routers().filter(staysRefused);
      const restored = new Set(refused.length === 0 ? [] : snapshot.routers().map(({ id }) => id));
      return [...saved, ...refused.filter(({ id }) => !restored.has(id)).map(({ id }) => [id, {}] as const)];
    },
  },
};

/** Returns the records of the restored model. A later row replaces an earlier one with the same key. */
export function restoredRecords(sides: RestoreSides): readonly RecordRow[] {
  return Object.entries<Rule<unknown>>(rules).flatMap(([bucket, rule]) => {
    if (rule === 'drop') return [];
    const kept = sides.cluster.records.filter((row) => row.bucket === bucket);
    if (rule === 'keep' || (rule.gate !== undefined && !sides.mayUse(rule.gate))) return kept;
    const added = rule.merge(recordsOf(sides.cluster, bucket), recordsOf(sides.snapshot, bucket), sides);
    return [...kept, ...Array.from(added, ([key, value]) => ({ bucket, key, value: JSON.stringify(value) }))];
  });
}

function recordsOf({ records }: RestoreSide, bucket: string): Records<unknown> {
  return new Map(records.filter((row) => row.bucket === bucket).map(({ key, value }) => [key, JSON.parse(value)]));
}

/** A cluster keeps its own rollout policy. One that never had any takes that of the snapshot. */
function unlessPolicyWasSet<Value>(_held: unknown, saved: Records<Value>, { cluster }: RestoreSides): Added<Value> {
  return recordsOf(cluster, 'policyChanges').size === 0 ? saved : [];
}

/** The changes that the snapshot contains are not lost, so its ranges extend the cluster's. */
function furthest<Value extends { readonly through: number }>(
  held: Records<Value>,
  saved: Added<Value>,
): Records<Value> {
  return new Map([...held, ...[...saved].filter(([key, { through }]) => through > (held.get(key)?.through ?? -1))]);
}
