/**
 * Schemas of the `--json` output of commands about files, credentials and a single controller. `json-output.ts` holds those about
 * the cluster.
 */
import * as z from 'zod';
import { contextSchema } from '../../../console/session/contexts.js';
import { positionSchema, timelineSchema } from '../../../messaging/wire/position.js';
import { snapshotViewSchema } from '../../../messaging/wire/schemas/api.js';
import { eventSchema } from '../../../messaging/wire/schemas/events.js';
import { keyEntrySchema } from '../../../messaging/wire/schemas/keys.js';
import { entitySchema } from '../../../messaging/wire/schemas/model.js';
import { findingSchema } from '../../../messaging/wire/schemas/operations.js';
import { rolloutSchema } from '../../../messaging/wire/schemas/rollout.js';
import { nodeStatusSchema, silentMemberSchema } from '../../../messaging/wire/schemas/status.js';

const remarkSchema = z.object({ kind: z.string(), name: z.string(), why: z.string() });
const countsSchema = z.record(z.string(), z.number());

export const demoSchema = z.union([
  z.object({
    type: z.literal('ready'),
    nats: z.string(),
    cluster: z.string(),
    dataDirectory: z.string(),
    configFile: z.string(),
    /** The process id of each process, by name. */
    pids: z.record(z.string(), z.int()),
  }),
  z.object({
    type: z.literal('status'),
    at: z.number(),
    health: z.looseObject({ level: z.string(), sentence: z.string() }),
    /** Numbers of known, online and up-to-date routers. Null if no controller answered. */
    routers: z.object({ known: z.int(), online: z.int(), inSync: z.int() }).nullable(),
    controllers: z.array(nodeStatusSchema),
  }),
  z.object({ type: z.literal('event'), event: eventSchema }),
]);

export const demoStoppedSchema = z.object({
  /** Number of processes that were stopped. */
  stopped: z.int(),
  dataDirectory: z.string(),
});

export const exportSchema = z.object({
  format: z.string(),
  formatVersion: z.int(),
  cluster: z.string(),
  clusterId: z.string().nullable(),
  position: positionSchema,
  /** Time of the export, in ISO 8601 format. */
  exportedAt: z.string(),
  softwareVersion: z.string(),
  counts: countsSchema,
  /** Hash of the entities. An import uses it to detect a file that was truncated or changed. */
  entitiesSha256: z.string(),
  entities: z.array(entitySchema),
});

export const exportedSchema = exportSchema
  .pick({ position: true, counts: true, entitiesSha256: true })
  .extend({ file: z.string() });

export const importSchema = z.object({
  /** A description of the format of the file. */
  source: z.string(),
  /** Number of entities to create, by kind. */
  create: countsSchema,
  /** Number of entities that the model already holds unchanged, by kind. */
  there: countsSchema,
  /** Entities that are not imported, with the reason. */
  leftOut: z.array(remarkSchema),
  /** Entities that had to be changed for the import, with the reason. */
  changed: z.array(remarkSchema),
  notes: z.array(z.string()),
  /** If the file holds a whole model: the entities that it lacks. Absent if there are none. */
  onlyInModel: z
    .array(z.object({ kind: z.string(), id: z.string(), name: z.string(), createdAt: z.number() }))
    .optional(),
  /** Number of entities that were created. With `--dry-run`, this field and the following ones are absent. */
  imported: z.int().optional(),
  existed: z.int().optional(),
  refused: z.array(remarkSchema).optional(),
  /** Whether every imported entity was read back from the model unchanged. */
  verified: z.boolean().optional(),
  position: positionSchema.optional(),
  /** Duration of the requests, in milliseconds. */
  tookMs: z.int().optional(),
  /** After a wait, the outcome of the import on the routers. */
  routers: rolloutSchema.optional(),
});

export const snapshotsSchema = z.object({
  /** The snapshots, newest first. */
  snapshots: z.array(snapshotViewSchema.extend({ node: z.string() })),
  /** Controllers that did not answer. */
  silent: z.array(z.object({ node: z.string(), reason: z.string() })),
});

export const snapshotFileSchema = z.object({
  path: z.string(),
  sizeBytes: z.int(),
  sha256: z.string(),
  manifest: z.looseObject({
    formatVersion: z.int(),
    schemaVersion: z.int(),
    softwareVersion: z.string(),
    clusterName: z.string(),
    createdAt: z.number(),
    createdBy: z.string(),
    origin: z.string(),
    meta: z.looseObject({
      clusterId: z.string(),
      position: positionSchema,
      /** The timeline in which the Raft log began. */
      logTimeline: timelineSchema,
      term: z.int(),
      configuration: z.looseObject({ voters: z.array(z.string()), learners: z.array(z.string()) }),
    }),
    countByKind: countsSchema,
    contentSha256: z.string(),
    /** Absent if the file has no table of messages. */
    messagesSha256: z.string().optional(),
    /** Absent if its history has no undo. */
    undoesSha256: z.string().optional(),
  }),
  /** The time of the newest change in the snapshot's history, if it has one. */
  changedAt: z.number().optional(),
});

export const verifiedSnapshotSchema = snapshotViewSchema.omit({ name: true, problem: true }).extend({
  /** The controller that holds the snapshot; null for a local file. */
  node: z.string().nullable(),
  sha256: z.string(),
});

export const contextAddedSchema = z.object({
  name: z.string(),
  /** Whether the context is in use. */
  current: z.boolean(),
  context: contextSchema,
});
export const contextUsedSchema = z.object({ current: z.string() });
export const contextRemovedSchema = z.object({ removed: z.string(), current: z.string().nullable() });

export const logLevelSchema = z.object({
  node: z.string(),
  level: z.string(),
  /** Time at which the configured level is restored. Null if the level does not expire. */
  until: z.number().nullable(),
});

export const deployPlanSchema = z.object({
  directory: z.string(),
  cluster: z.string(),
  /** The hosts of the controllers. Empty for Kubernetes. `bundle` is null if the key of the controller is revoked. */
  hosts: z.array(z.object({ id: z.string(), address: z.string(), bundle: z.string().nullable() })),
  /** The file for `kubectl apply`. Null unless the plan is for Kubernetes. */
  manifests: z.string().nullable(),
  dryRun: z.boolean(),
});

export const deployInstallSchema = z.object({
  id: z.string(),
  dryRun: z.boolean(),
  /** Results of the checks of the host. The last one reports the state of the started service. */
  findings: z.array(findingSchema),
  /** Descriptions of the changes. Empty if the host was up to date. */
  changes: z.array(z.string()),
});

export const deployAddSchema = z.object({
  id: z.string(),
  address: z.string(),
  bundle: z.string(),
  joined: z.boolean(),
  /** Results of the checks that ran before the key was issued. */
  findings: z.array(findingSchema),
});

export const deployUpgradeSchema = z.object({
  /** The version of the package. Null for a renewal. */
  version: z.string().nullable(),
  dryRun: z.boolean(),
  findings: z.array(findingSchema),
  /** The hosts that needed the change, in the planned order. `from` is the earlier version, or null if the controller was down. */
  hosts: z.array(z.object({ id: z.string(), address: z.string(), from: z.string().nullable() })),
  /** Whether the upgrade is final. Absent for a renewal and a dry run. */
  final: z.boolean().optional(),
});

export const deployFinalizeSchema = z.object({
  /** The version that the leader runs. */
  version: z.string().nullable(),
  dryRun: z.boolean(),
  findings: z.array(findingSchema),
});

export const deployRollbackSchema = z.object({
  dryRun: z.boolean(),
  findings: z.array(findingSchema),
  /** The hosts that go back, each with the version to which it returns. */
  hosts: z.array(z.object({ id: z.string(), version: z.string() })),
});

const removedHostSchema = z.object({ id: z.string(), address: z.string(), removed: z.boolean() });
export const deployRemoveSchema = removedHostSchema.extend({
  /** Every host that was named. The other keys repeat the first. */
  hosts: z.array(removedHostSchema),
});

export const natsCheckSchema = z.object({
  role: z.string(),
  name: z.string(),
  /** The servers that were checked. A field is null if its value could not be determined. */
  servers: z.array(
    z.object({
      url: z.string(),
      version: z.string().nullable(),
      serverName: z.string().nullable(),
      cluster: z.string().nullable(),
      maxPayload: z.number().nullable(),
      tls: z.boolean().nullable(),
      roundTripMs: z.number().nullable(),
    }),
  ),
  findings: z.array(findingSchema),
});

const contentsSchema = z.object({
  cluster: z.string().nullable(),
  clusterId: z.string().nullable(),
  node: z.string().nullable(),
  membership: z.enum(['blank', 'contacted', 'joining', 'voter', 'learner', 'removed', 'standalone', 'unknown']),
  /** Set if a recovery has continued without this removed member. */
  leftBehind: z.literal(true).optional(),
  position: positionSchema.nullable(),
  /** Number of voters, according to this directory; 0 if it knows none. */
  voters: z.int(),
  damage: z.array(z.string()),
});

export const doctorSchema = z.object({
  directory: z.string(),
  contents: contentsSchema,
  findings: z.array(findingSchema),
  /** How a controller would start with this directory. */
  start: z.looseObject({ outcome: z.string(), rule: z.string() }),
});

export const resetSchema = z.object({
  directory: z.string(),
  found: contentsSchema,
  warnings: z.array(z.string()),
  /** The text to type as confirmation. */
  confirmation: z.string(),
  /** Whether the directory was reset. False with `--dry-run`. */
  reset: z.boolean(),
  /** The folder to which the previous contents were moved. */
  backup: z.string().nullable(),
});

export const bootstrapSchema = z.object({
  /** The controllers that wait to form a cluster. */
  controllers: z.array(z.string()),
  /** Evidence, found by these controllers, that a cluster with this name has existed before. */
  signs: z.array(z.string()),
  /** With `--recover-from`: the checks. `controllers` then names the one that starts the cluster. */
  findings: z.array(findingSchema).optional(),
  /** The id of the new cluster; null with `--dry-run`. */
  clusterId: z.string().nullable(),
});

export const recoverSchema = z.object({
  /** The surviving controller on which the cluster is recovered. */
  node: z.string(),
  /**
   * Whether the cluster was recovered. False with `--dry-run`, in which case `position`, `lastIndex`,
   * `uncommittedKept`, `removed` and `backup` are null.
   */
  recovered: z.boolean(),
  survivors: z.array(
    z.object({
      node: z.string(),
      membership: z.enum(['voter', 'learner', 'none']),
      /** Whether the controller was removed from the cluster and still holds its log. */
      removed: z.boolean(),
      /** Set for a controller that is out of service, and cannot be recovered. The figures are those of its model. */
      outOfService: z.enum(['data-dir-lost', 'damaged']).optional(),
      /** True if its disk has no room for a recovery. */
      isFull: z.literal(true).optional(),
      lastTerm: z.int(),
      lastIndex: z.int(),
      commit: z.int(),
      applied: z.int(),
      timeline: timelineSchema.nullable(),
      leader: z.string().nullable(),
      /** False if acknowledged entries may be missing, because damaged entries were dropped or the directory is a copy. */
      logWhole: z.boolean(),
      /** Number of entities in the controller's model. Null if its version does not report this. */
      entities: z.int().nullable(),
      /** Time of the last change to the model, in milliseconds since 1970. Null if it is unknown. */
      lastChangeAt: z.number().nullable(),
      /** Minimum number of committed entries that this controller's log lacks. */
      lacks: z.int(),
    }),
  ),
  /** Voters that are unreachable. */
  missing: z.array(z.string()),
  /** The state of unreachable controllers, according to their last statuses. */
  silent: z.array(silentMemberSchema),
  /** Descriptions of the data that may be lost. */
  mayBeLost: z.array(z.string()),
  position: positionSchema.nullable(),
  lastIndex: z.int().nullable(),
  /** Number of entries that were kept although it is not known whether they were committed. */
  uncommittedKept: z.int().nullable(),
  removed: z.array(z.string()).nullable(),
  /** Path of the snapshot of the model that was taken before the recovery. */
  backup: z.string().nullable(),
});

const roleSchema = z.enum(['controller', 'router', 'operator', 'registrar']);
const reloadSchema = z.object({
  done: z.boolean(),
  /** A description of the result, or of the steps that you must perform manually. */
  sentence: z.string(),
});
const appliedFields = {
  reload: reloadSchema,
  /** Whether test connections confirmed the change on every server. Null if some servers could not be tested from this machine. */
  seen: z.boolean().nullable(),
  /** The result of the test on each server. */
  servers: z.array(
    z.object({
      server: z.string(),
      state: z.enum(['applied', 'outdated', 'untested', 'away']),
      /** True for a leaf node that could not be tested because its certificate has expired. */
      certificateExpired: z.boolean().optional(),
    }),
  ),
  /** For a revocation, the sign that the identity may have a further key. */
  doubt: z.string().optional(),
  /** For a revocation, what could not be checked. */
  unchecked: z.array(z.string()).optional(),
};
const accessSchema = z.enum(['admin', 'deploy', 'read-only']);

export const routerEnrolSchema = z.object({ router: z.string(), publicKey: z.string(), configFile: z.string() });

export const routerRotateSchema = z.object({ router: z.string(), publicKey: z.string(), credsFile: z.string() });
export const routersRetireSchema = z.object({
  router: z.string(),
  /** Whether the router was retired. False while a NATS server may not have the revocation yet. */
  retired: z.boolean(),
  /** The result of revoking the router's key. Null with `--keep-key`. */
  revocation: z.object(appliedFields).nullable(),
});
export const keyChecksSchema = z.object({ findings: z.array(findingSchema), mayRun: z.boolean() });
export const authPushSchema = z.object({
  ...appliedFields,
  /** Number of keys that were revoked because routers had replaced them. Null if the model could not be read. */
  replacedKeys: z.int().nullable(),
  unconfirmedRouters: z.array(z.string()),
  /** The leaf nodes that run without a valid link for their routers. */
  cutOffLeaves: z.array(z.string()),
});
export const authSetSchema = z.object({ reloadCommand: z.string().nullable() });
const leafFields = { name: z.string(), host: z.string(), port: z.int(), routers: z.array(z.string()) };
export const authLeafSchema = z.object({ ...leafFields, folder: z.string() });
export const authLeafDropSchema = z.object({ name: z.string(), ...appliedFields });

export const authInitSchema = z.object({
  directory: z.string(),
  cluster: z.string(),
  /** Configuration file of nats-server. */
  configuration: z.string(),
  authority: z.string(),
  identities: z.array(
    z.object({
      role: roleSchema,
      name: z.string(),
      access: accessSchema.nullable(),
      publicKey: z.string(),
      seedFile: z.string(),
    }),
  ),
});
export const authAddSchema = z.object({
  role: roleSchema,
  name: z.string(),
  access: accessSchema.nullable(),
  publicKey: z.string(),
  /** Path of the seed file or, in operator mode, of the creds file. Null if the key was created elsewhere. */
  seedFile: z.string().nullable(),
  /** In operator mode, the file with the JWT for a key that was created elsewhere. */
  jwtFile: z.string().optional(),
  ...appliedFields,
});
const revocableSchema = z.enum([...roleSchema.options, 'leaf']);
export const authRevokeSchema = z.object({
  role: z.enum([...revocableSchema.options, 'key']),
  name: z.string(),
  ...appliedFields,
  /** For a router, the result of disabling it in the model. */
  model: z.string().nullable(),
  /** For a controller, the id of the operation. Null if there was none. */
  operation: z.string().nullable(),
});
export const authRotateSchema = z.object({
  role: roleSchema,
  name: z.string(),
  publicKey: z.string(),
  /** Path of the seed file or, in operator mode, of the creds file. Empty if the controller created the key itself. */
  seedFile: z.string(),
  /** Whether the previous key is still accepted. */
  oldKeyIsGood: z.boolean(),
  /** For a controller, the id of the operation. Null if there was none. */
  operation: z.string().nullable(),
  ...appliedFields,
});
export const authListSchema = z.object({
  cluster: z.string(),
  mode: z.enum(['static', 'operator']),
  /** In operator mode, every key and token that was issued. */
  register: z.array(keyEntrySchema).optional(),
  leaves: z.array(z.looseObject(leafFields)),
  hosts: z.array(z.string()),
  identities: z.array(
    z.looseObject({
      role: roleSchema,
      name: z.string(),
      access: accessSchema.optional(),
      /** True for the access `deploy`. */
      deploy: z.boolean().optional(),
      publicKey: z.string(),
      /** The previous key, while both are accepted during a rotation; otherwise null. */
      previousKey: z.string().nullable(),
      createdAt: z.number(),
    }),
  ),
  revoked: z.array(
    z.looseObject({ role: revocableSchema, name: z.string(), publicKey: z.string(), revokedAt: z.number() }),
  ),
  enrolments: z.array(z.object({ router: z.string(), expiresAt: z.number() })),
});
export const authEnrolSchema = z.object({
  router: z.string(),
  /** The enrolment token. It is secret, and can be used only once. */
  token: z.string(),
  expiresAt: z.number(),
  reload: reloadSchema,
});
export const authCertificateSchema = z.object({
  hosts: z.array(z.string()),
  /** Number of days for which the certificate is valid. */
  days: z.int(),
  certificate: z.string(),
  /** In operator mode, the folders of hosts and leaf nodes that hold a new certificate. */
  folders: z.array(z.string()).optional(),
  /** What to do because the certificate authority was renewed, or because it shortens the certificate. */
  notice: z.string().optional(),
  reload: reloadSchema,
});

export const restoreFromSchema = z.object({
  directory: z.string(),
  node: z.string(),
  cluster: z.string(),
  /** The command that starts the controller. */
  start: z.string(),
  /** The options that must be added to that command. */
  missing: z.array(z.string()),
  file: z.object({
    path: z.string(),
    sizeBytes: z.int(),
    sha256: z.string(),
    cluster: z.string(),
    createdAt: z.number(),
    createdBy: z.string(),
    position: positionSchema,
  }),
  entities: countsSchema,
  /** Id of the restored cluster. Null with `--dry-run`, in which case `position` is null too. */
  clusterId: z.string().nullable(),
  position: positionSchema.nullable(),
  restored: z.boolean(),
});
