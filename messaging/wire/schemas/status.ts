/** Status that a controller publishes on `status.<node>`: on change and once a second. */

import * as z from 'zod';
import { historyMarkSchema } from '../history-mark.js';
import { nodeIdSchema } from '../identifiers.js';
import { positionSchema, timelineSchema } from '../position.js';
import { messageVersionSchema, versionRangeSchema } from '../protocol.js';
import { hostStatusSchema, natsServerStatusSchema } from './hosts.js';
import { orNewer } from './newer.js';
import { unhealthyRoutersSchema } from './rollout.js';
import { rolloutPolicySchema } from './rollout-policy.js';
import { endedRolloutSchema, type RolloutSummary, rolloutSummarySchema } from './stages.js';

export const configurationSchema = z.object({
  voters: z.array(z.string()),
  votersOutgoing: z.array(z.string()),
  learners: z.array(z.string()),
  learnersNext: z.array(z.string()),
  /** Ids of the most recently removed members. */
  removed: z.array(z.string()).optional(),
});
export type ConfigurationView = z.infer<typeof configurationSchema>;

/** Replication state of one member, as the leader sees it. */
export const progressSchema = z.object({
  id: z.string(),
  state: orNewer(z.enum(['probe', 'replicate', 'snapshot'])),
  match: z.int(),
  next: z.int(),
  /** Number of entries by which the member is behind the leader's log. */
  lag: z.int(),
  /** Milliseconds since the last message from the member. Null if there was none since this leader was elected. */
  lastContactMs: z.number().nullable(),
  /**
   * Whether the leader is in contact with the member. For a second after an election, this is true even if the member
   * has not answered.
   */
  active: z.boolean(),
  /** Whether the member's disk is full, so that it stores no new commands. */
  full: z.boolean().optional(),
  /** Milliseconds since the member last acknowledged entries, or was last fully caught up. */
  stalledMs: z.number().optional(),
  /**
   * The highest value of `stalledMs` that is normal for the timing and the disks of this cluster. If absent, assume
   * 2,500.
   */
  stalledMsMax: z.number().optional(),
});
export type ProgressView = z.infer<typeof progressSchema>;

export const raftRoleSchema = z.enum(['leader', 'follower', 'candidate', 'pre-candidate', 'learner']);
export type RaftRole = z.infer<typeof raftRoleSchema>;

export const alarmSchema = z.object({
  code: z.string(),
  severity: orNewer(z.enum(['warning', 'error'])),
  message: z.string(),
  remedy: z.string(),
  since: z.number(),
});
export type Alarm = z.infer<typeof alarmSchema>;

/** A member as the model knows it. */
export const memberSchema = z.object({
  id: z.string(),
  name: z.string(),
  version: z.string(),
  protocol: versionRangeSchema,
  /** NATS servers through which routers reach the member. */
  addresses: z.array(z.string()),
  addedAt: z.number(),
});
export type Member = z.infer<typeof memberSchema>;

/** A summary of the log and the model that a controller has. A recovery compares these summaries. */
export const heldSchema = z.object({
  /** Term of the last entry of the log on disk. */
  lastTerm: z.int(),
  lastIndex: z.int(),
  /** Highest index known to be committed. */
  commit: z.int(),
  /** Number of entities in the model. */
  entities: z.int(),
  /** Time of the last change to the model, in milliseconds since 1970. Null if it is unknown. */
  lastChangeAt: z.number().nullable(),
  /** The voters, according to the controller's model. */
  voters: z.array(z.string()),
});
export type Held = z.infer<typeof heldSchema>;

/** A member that has stopped publishing its status, and the state of its log in the last status. */
export const silentMemberSchema = heldSchema.extend({ node: nodeIdSchema, heardAt: z.number() });
export type SilentMember = z.infer<typeof silentMemberSchema>;

/** Whether the statuses of another member arrive. */
const peerSchema = z.object({
  node: z.string(),
  /** True if they have been arriving for several seconds, and false if none has arrived for that long. */
  heard: z.boolean(),
  /** The name of the NATS server in its last status. */
  server: z.string().optional(),
});
export type Peer = z.infer<typeof peerSchema>;

export const nodeStateSchema = z.enum(['starting', 'blank', 'standalone', 'member', 'removed', 'damaged', 'stopping']);
export type NodeState = z.infer<typeof nodeStateSchema>;

export const backupStatusSchema = z.object({
  directory: z.string(),
  /** Interval between the starts of two backups, in milliseconds. */
  everyMs: z.number(),
  /** Number of backups to keep. */
  keep: z.int(),
  /** The last backup that was written and verified, or null if there is none yet. */
  last: z.object({ at: z.number(), path: z.string(), sizeBytes: z.number(), position: positionSchema }).nullable(),
  /** Time and reason of the last failure; null if the last attempt succeeded. */
  failure: z.object({ at: z.number(), code: z.string(), message: z.string() }).nullable(),
  /** Time of the next backup. */
  nextAt: z.number(),
});
export type BackupStatus = z.infer<typeof backupStatusSchema>;

const instabilitySchema = z.object({
  /** The configured election timeout. */
  electionTimeoutMs: z.number(),
  /** The time that the member adds to it for recent silences. Always 0 if the timeout was set explicitly. */
  addedMs: z.number(),
  /** The longest silence that this member has seen in five minutes, of a voter that was alive all along. */
  silenceMs: z.number(),
  /** The longest time in five minutes for which this process stood still, apart from syncs. */
  processorStallMs: z.number(),
  /** The longest time in five minutes for which syncs blocked this process. */
  diskStallMs: z.number(),
  /** The longest stall in ten minutes that exceeded ten election timeouts. The two fields above leave those out. */
  longStallMs: z.number(),
  /** Number of elections in ten minutes that were not transfers. */
  elections: z.int(),
});
export type Instability = z.infer<typeof instabilitySchema>;

export const nodeStatusSchema = z.object({
  v: messageVersionSchema,
  cluster: z.string(),
  /** Id of the cluster, created when the cluster was initialised. Null on a blank controller. */
  clusterId: z.string().nullable(),
  node: nodeIdSchema,
  name: z.string(),
  /** Increases at each start of this controller, which distinguishes a restart from a delayed message. */
  incarnation: z.int(),
  /** Number of times that the id had been reused when this data directory joined. Absent if it is 0. */
  generation: z.int().min(1).optional(),
  version: z.string(),
  protocol: versionRangeSchema,
  /** NATS servers through which routers reach the controller. */
  addresses: z.array(z.string()),
  /** HTTP address for health and metrics, such as `127.0.0.1:4280`. Null if they are not served. */
  http: z.string().nullable().default(null),
  state: orNewer(nodeStateSchema),
  /** Leadership priority. Among healthy members, the one with the highest priority leads. */
  priority: z.int().min(0).default(0),
  /** The value of `--bootstrap-expect`: the number of voters that form a new cluster. Null if it is not set. */
  bootstrapExpect: z.int().min(1).nullable().default(null),
  /** Time of this status, in milliseconds since 1970. */
  at: z.number(),
  startedAt: z.number(),
  /** Number of this status. It increases with each status of the same incarnation. */
  sequence: z.int(),
  position: positionSchema.nullable(),
  /**
   * A member reports the timeline in which its log began. A controller that was left behind by a recovery reports the
   * timeline that the recovery began.
   */
  logTimeline: timelineSchema.nullable().default(null),
  /**
   * Summary of the log and the model that a recovery could use. Null unless the controller is a member, or a removed
   * member that no recovery has left behind.
   */
  held: heldSchema.nullable().default(null),
  /** Ids of the clusters that this one has replaced, by a restore or an adoption. Absent if there are none. */
  succeeds: z.array(z.string()).optional(),
  /** The cluster that has replaced this one, and its epoch when it was first heard. This one answers no requests. */
  supersededBy: z.object({ clusterId: z.string(), epoch: z.int() }).optional(),
  /** On a blank controller, the first sign that a cluster with its name has existed, as a sentence. */
  earlierCluster: z.string().optional(),
  /** On a blank controller, the free space for its data directory. */
  diskFreeBytes: z.number().optional(),
  /** On a controller that a recovery has left behind, the last change that it has. Absent if that is unknown. */
  lastChange: historyMarkSchema.optional(),
  /** The controllers that a recovery has left behind, and all of whose changes this cluster has. Only the leader reports it. */
  superseded: z.array(z.string()).optional(),
  /** True if the data directory was found to be a copy during the current timeline. */
  copied: z.boolean().optional(),
  /** Members that have stopped publishing their status, with the state of their logs in the last status. */
  silent: z.array(silentMemberSchema).default([]),
  /** Whom this member hears. A member that has just appeared or fallen silent is left out. */
  peers: z.array(peerSchema).optional(),
  raft: z
    .object({
      role: orNewer(raftRoleSchema),
      term: z.int(),
      leader: z.string().nullable(),
      firstIndex: z.int(),
      lastIndex: z.int(),
      /** Term of the last log entry; with `lastIndex`, it shows how up to date the log is. */
      lastTerm: z.int().default(0),
      commit: z.int(),
      applied: z.int(),
      configuration: configurationSchema,
      /** Replication state of each member. Only the leader reports it. */
      progress: z.array(progressSchema),
      transferringTo: z.string().nullable(),
      /**
       * On a leader, whether it is in contact with a quorum of voters. On a follower, whether it is in contact with a
       * leader.
       */
      hasQuorum: z.boolean(),
      /** If the member has lost entries and there is no leader, the controllers that must answer before it votes again. */
      waitsFor: z.array(z.string()).optional(),
      /** Milliseconds for which entries have been waiting without any commit. Only the leader reports it. */
      stalledMs: z.number().optional(),
      /**
       * The value of `stalledMs` at which writes count as failing. Only the leader reports it. If absent, assume 1,000.
       */
      stalledMsMax: z.number().optional(),
    })
    .nullable(),
  members: z.array(memberSchema),
  /** Names of raised feature gates. */
  gates: z.array(z.string()).default([]),
  /** True while the upgrade of this host can be rolled back. No feature gate is raised meanwhile. */
  upgradePending: z.boolean().optional(),
  /** The members whose hosts were uninstalled. Absent if there are none. */
  uninstalled: z.array(z.string()).optional(),
  /** The work that is left after a recovery or a restore. Only the leader reports it, and only if there is any. */
  leftovers: z
    .object({
      /** Hosts of `quorate deploy` that are no members, and that were not removed from the plan. */
      absentHosts: z.array(z.string()),
      /** Whether no key folder has pushed its revocations since this cluster was recovered, or replaced another. */
      isPushDue: z.boolean(),
      /** The id of the latest recovery, or else that of the cluster if it has replaced another. A push records it. */
      disaster: z.string().optional(),
      /** Whether this cluster began with a scheduled backup of its predecessor. */
      hadBackups: z.boolean(),
    })
    .optional(),
  /** The leaf nodes that the leader cannot reach to test their revocations and certificates. Absent if there are none. */
  untestedLeaves: z.array(z.string()).optional(),
  /** Index of the newest model change that this controller has published as leader. */
  publishedIndex: z.int(),
  /** Numbers of online routers and of all known routers. The leader adds the other fields if any router is affected. */
  routers: z.object({
    online: z.int(),
    known: z.int(),
    /** The enabled routers of the model that are not among the known ones: their number, and the first three ids. */
    missing: z.object({ count: z.int(), routers: z.array(z.string()) }).optional(),
    /** The routers whose id a second process asks for: their number, and the first three ids. */
    duplicated: z.object({ count: z.int(), routers: z.array(z.string()) }).optional(),
    /** Number of routers that reject an entity. */
    rejecting: z.int().optional(),
    /** The routers that have been pending for more than a minute: their number, and the first three ids. */
    stuck: z.object({ count: z.int(), routers: z.array(z.string()) }).optional(),
    /** The routers that lack changes and make no progress: their number, and the first three with the likely cause. */
    stalled: z
      .object({ count: z.int(), routers: z.array(z.object({ router: z.string(), reason: z.string() })) })
      .optional(),
    /** The routers whose health check fails: their number, and the first three. */
    unhealthy: unhealthyRoutersSchema.optional(),
    /** The routers whose program has lost its config: their number, and the first three with the config types. */
    notServing: z
      .object({ count: z.int(), routers: z.array(z.object({ router: z.string(), types: z.array(z.string()) })) })
      .optional(),
    /** The routers that miss their windows, or cannot keep them: their number, and the first three with the cause. */
    offWindow: unhealthyRoutersSchema.optional(),
    /** The routers with files that were changed or deleted by hand: their number, and the first three with their first files and the `count` of those. */
    drifted: z
      .object({
        count: z.int(),
        routers: z.array(z.object({ router: z.string(), files: z.array(z.string()), count: z.int().optional() })),
      })
      .optional(),
  }),
  /** The oldest unfinished rollout. A leader before 0.13.0 gives neither its id nor its name. */
  rollout: rolloutSummarySchema.partial({ id: true, name: true }).optional(),
  /** The unfinished rollouts, oldest first. Only the leader reports them. */
  rollouts: z.array(rolloutSummarySchema).optional(),
  /** The outcome of the last staged rollout, until the next one starts. Only the leader reports it. */
  lastRollout: endedRolloutSchema.optional(),
  /** Null if no policy is set. Only the leader reports it. */
  rolloutPolicy: rolloutPolicySchema.nullable().optional(),
  /** True if an operator has turned the default rollout policy off. Only the leader reports it. */
  defaultPolicyOff: z.boolean().optional(),
  /** Counters since the controller started. Clients calculate rates from two statuses. */
  counters: z.record(z.string(), z.number()),
  /** Latencies over the last minute, in milliseconds. */
  latency: z.object({
    commitP50Ms: z.number().nullable(),
    commitP99Ms: z.number().nullable(),
    syncP50Ms: z.number().nullable(),
    syncP99Ms: z.number().nullable(),
    /** Duration of the slowest disk sync among the last three and the one in progress. Absent if it is below 100 ms. */
    slowSyncMs: z.number().optional(),
  }),
  /** Absent if the member has seen nothing that unsettles the leadership. */
  instability: instabilitySchema.optional(),
  storage: z
    .object({
      raftBytes: z.number(),
      modelBytes: z.number(),
      /** The stored files of configs, uncompressed. */
      contentBytes: z.number().optional(),
      entities: z.record(z.string(), z.int()),
    })
    .nullable(),
  /** The NATS server that the controller is connected to, and the number of servers in its NATS cluster. */
  nats: z
    .object({
      server: z.string(),
      /** The name of that server, as in `natsServers`. */
      name: z.string().optional(),
      servers: z.int(),
      /** The names of any other servers that carry the controller's Raft messages. */
      raftServers: z.array(z.string()).optional(),
    })
    .optional(),
  /** The NATS servers that the cluster should have, as this controller finds them. Its preferred server comes first. */
  natsServers: z.array(natsServerStatusSchema).optional(),
  /** The machine of the controller. */
  host: hostStatusSchema.optional(),
  /** Scheduled backups; null if none are configured. */
  backup: backupStatusSchema.nullable().default(null),
  /** Protections that the connection to a remote NATS server lacks. Empty unless the controller runs with `--insecure`. */
  insecure: z.array(z.string()).default([]),
  /** The reason why this leader or standalone controller currently refuses writes, if it does. */
  writesRefused: z.object({ code: z.string(), message: z.string(), remedy: z.string() }).optional(),
  operation: z.string().nullable(),
  /** The controllers that this operation removes, replaces or adds. */
  operationNodes: z.array(z.string()).optional(),
  alarms: z.array(alarmSchema),
  /** Names of settings that were given but have no effect, such as `bootstrap`. */
  ignoredSettings: z.array(z.string()),
});
export type NodeStatus = z.infer<typeof nodeStatusSchema>;

/** The unfinished rollouts, oldest first. */
export function rolloutsOf(status: Pick<NodeStatus, 'rollouts'> | null | undefined): readonly RolloutSummary[] {
  return status?.rollouts ?? [];
}
