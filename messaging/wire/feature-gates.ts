/**
 * A feature gate keeps a new kind of log content from being used until every member understands it. A log command
 * (`gate.raise`) raises the gate for the whole cluster, and the gate is never lowered. From then on, a controller that
 * does not understand the gate can neither join nor start.
 */
import { peerVersionMin, type VersionRange } from './protocol.js';

interface GateEntry {
  /** The protocol version that introduced the gate. */
  readonly since: number;
  /** A one-sentence description for operators. */
  readonly summary: string;
}

/** A released gate is never changed or removed, because logs and snapshots name it. */
export const featureGates = {
  'model-import': {
    since: 2,
    summary: 'Lets `quorate import` keep the versions and times of entities.',
  },
  'model-restore': {
    since: 2,
    summary: 'Lets `quorate restore` replace the model with a snapshot.',
  },
  'operation-resume': {
    since: 2,
    summary: 'Lets `quorate operations resume` continue a failed operation.',
  },
  rollback: {
    since: 2,
    summary: 'Lets `quorate migrate --rollback` turn a cluster back into a standalone controller.',
  },
  'model-undo': {
    since: 3,
    summary: 'The journal keeps the values that an update replaced, so that `quorate model undo` can restore them.',
  },
  'json-commands': {
    since: 4,
    summary: 'The log stores changes to entities as JSON, which members read faster.',
  },
  'lasting-journal': {
    since: 5,
    summary: 'The journal survives a new timeline, and records which changes one command made.',
  },
  'router-adoption': {
    since: 5,
    summary: 'Lets `quorate routers adopt` take over the routers of another cluster of the same name.',
  },
  'id-reuse': {
    since: 5,
    summary: 'Lets `quorate members join` add a blank controller under the id of a removed member.',
  },
  'typed-config': {
    since: 6,
    summary: 'The model can contain configs and config types, and routers and services can refer to configs.',
  },
  'key-operations': {
    since: 7,
    summary: 'Revoking or rotating the key of a controller runs as an operation.',
  },
  'staged-rollouts': {
    since: 8,
    summary: 'Lets `--stages` give a change to a few routers first.',
  },
  'history-ids': {
    since: 9,
    summary: 'The model records the indexes that each leadership wrote, so that lost changes are detected exactly.',
  },
  'bounded-journal': {
    since: 9,
    summary: 'The journal is limited in bytes as well as in entries.',
  },
  'key-register': {
    since: 9,
    summary: 'The controllers replicate a register of all keys and tokens, and of their revocations.',
  },
  'member-restart': {
    since: 9,
    summary: 'An upgrade operation can restart a member that keeps its version, as `quorate deploy renew` does.',
  },
  'rollout-policy': {
    since: 10,
    summary: 'The cluster can enforce a rollout policy, and the leader drives rollouts.',
  },
  'key-confirmation': {
    since: 10,
    summary: "A router's old key is revoked only after the router has confirmed that it has saved the new one.",
  },
  'deleted-routers': {
    since: 10,
    summary: 'A router that is deleted while it is disabled stays refused.',
  },
  'host-register': {
    since: 10,
    summary: 'The controllers replicate a register of the hosts and leaf nodes.',
  },
  'whole-comparison': {
    since: 11,
    summary: 'The comparison of the members covers all replicated records, such as keys, hosts and the rollout policy.',
  },
  'restored-refusals': {
    since: 11,
    summary: 'A disabled router stays refused if the restored snapshot no longer contains it.',
  },
  'manual-retry': {
    since: 11,
    summary: 'A rollout policy can refuse a change that has failed before, until an operator retries it.',
  },
  'rollout-replacement': {
    since: 12,
    summary: 'Lets `quorate apply` replace a rollout that has stalled.',
  },
  'change-messages': {
    since: 13,
    summary: 'The journal stores the `--message` of a change.',
  },
  'program-health': {
    since: 14,
    summary: 'A rollout judges each program of a router by itself.',
  },
  'undo-marks': {
    since: 14,
    summary: 'The journal stores which change an undo has taken back.',
  },
  'large-configs': {
    since: 14,
    summary: 'The data of a config may have 240 KiB.',
  },
  contents: {
    since: 15,
    summary: 'The files of configs are stored once, by their hash, and a rollout may have any size.',
  },
  'parallel-rollouts': {
    since: 15,
    summary: 'Up to eight rollouts that share no entity and no program may be unfinished at a time.',
  },
  windows: {
    since: 15,
    summary: 'A router may have windows, outside which it takes only a change with `--now`.',
  },
  'leader-rollouts': {
    since: 16,
    summary:
      'The leader drives every rollout to its end unless it is paused, and a rollout can replace one that is moving.',
  },
  'default-policy': {
    since: 16,
    summary: 'The leader holds every writer to the default stages, unless the cluster has a rollout policy.',
  },
} as const satisfies Record<string, GateEntry>;

export type FeatureGate = keyof typeof featureGates;

export const featureGateNames = Object.keys(featureGates) as readonly FeatureGate[];

/**
 * The gates that every supported member understands. The leader accepts no change until all of them are raised, so only the state
 * machine has to test them individually.
 */
export const baselineGates = featureGateNames.filter((gate) => featureGates[gate].since <= peerVersionMin);

/** Whether the `raised` gates include the whole baseline. */
export function hasBaseline(raised: readonly string[]): boolean {
  return baselineGates.every((gate) => raised.includes(gate));
}

export function isFeatureGate(name: string): name is FeatureGate {
  return Object.hasOwn(featureGates, name);
}

/** Whether a peer with this range of protocol versions supports the feature behind the gate. */
export function understandsGate(protocol: VersionRange, gate: FeatureGate): boolean {
  return protocol.max >= featureGates[gate].since;
}
