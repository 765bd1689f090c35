/**
 * Schemas of the `--json` output. docs/reference/json.md is made from them, and tests compare the real output with them. Fields may be
 * added; existing ones keep their name and meaning.
 */

import * as z from 'zod';
import { contextSchema } from '../../../console/session/contexts.js';
import { positionSchema } from '../../../messaging/wire/position.js';
import { versionRangeSchema } from '../../../messaging/wire/protocol.js';
import { apiVerbs } from '../../../messaging/wire/schemas/api.js';
import { pastChangeSchema, undoPlanSchema } from '../../../messaging/wire/schemas/changes.js';
import { wireErrorSchema } from '../../../messaging/wire/schemas/error.js';
import { eventSchema } from '../../../messaging/wire/schemas/events.js';
import { entitySchema } from '../../../messaging/wire/schemas/model.js';
import { operationPlanSchema, operationViewSchema } from '../../../messaging/wire/schemas/operations.js';
import { rolloutSchema } from '../../../messaging/wire/schemas/rollout.js';
import { policyViewSchema } from '../../../messaging/wire/schemas/rollout-policy.js';
import { routerViewSchema } from '../../../messaging/wire/schemas/router.js';
import { runningConfigSchema } from '../../../messaging/wire/schemas/running-configs.js';
import { rolloutViewSchema, stagedRolloutSchema } from '../../../messaging/wire/schemas/stages.js';
import { nodeStatusSchema } from '../../../messaging/wire/schemas/status.js';
import * as local from './json-output-local.js';

const judgedRouterSchema = z.object({
  id: z.string(),
  configs: z.array(
    runningConfigSchema.pick({ type: true, config: true, state: true, reason: true, lacks: true, unhealthy: true }),
  ),
  reportedMsAgo: z.number().optional(),
});

const routersRetrySchema = z.object({
  /** The routers that were asked, and now reject nothing and report no drift. */
  applied: z.array(z.string()),
  /** The files that were changed by hand, and are now replaced. */
  edits: z
    .array(
      z.object({
        router: z.string(),
        files: z.array(z.string()),
        /** The number of these files, of which `files` has the first. Absent if the agent or the leader is too old. */
        count: z.int().optional(),
        /** The folders with the copies, on the router. Absent if the agent or the leader is too old. */
        keptIn: z.array(z.string()).optional(),
      }),
    )
    .optional(),
});

const routerDryRunSchema = z.object({
  /** The position of the model that was rendered. */
  position: positionSchema.nullable(),
  rules: z.array(
    z.object({
      rule: z.string(),
      hasConfig: z.boolean(),
      /** Why `render` or `check` has failed. */
      error: z.string().nullable(),
      files: z.array(
        z.object({
          path: z.string(),
          change: z.enum(['created', 'updated', 'removed', 'none']),
          /** A unified diff, or a sentence that says why there is none. Empty for an unchanged file. */
          diff: z.string(),
        }),
      ),
      /** For a rule with a folder: the files there that the agent leaves alone. */
      others: z.array(z.string()).optional(),
    }),
  ),
});

export interface JsonOutput {
  readonly schema: z.ZodType;
  /** Name of the schema in this file, for finding the comments of its fields. */
  readonly source: string;
  /** Set if the command prints a stream of documents, one per line. */
  readonly lines?: boolean;
  /** Schemas for outputs that differ when this flag is given. */
  readonly withFlag?: Readonly<Record<string, z.ZodType>>;
  /** Schema for an output that differs when no argument is given. */
  readonly withoutArguments?: z.ZodType;
  readonly note?: string;
}

const incidentsSchema = z.object({
  /** The incidents, newest first. */
  incidents: z.array(
    z.object({
      id: z.string(),
      /** A short title, such as `leader lost`. */
      title: z.string(),
      /** A description of the chain of causes. */
      cause: z.string(),
      /** Set if the incident lasted much longer than what `title` names. It also names what lasted longest. */
      longTitle: z.string().optional(),
      /** Start of the incident, in milliseconds since 1970. */
      startedAt: z.number(),
      /** End of the incident. Null while it is ongoing. */
      endedAt: z.number().nullable(),
      /** How long writes waited for a new leader; null if no leader has measured a wait. */
      writesWaitedMs: z.number().nullable(),
      /** The events of the incident, oldest first, each as `quorate events --json` prints it. */
      events: z.array(eventSchema),
    }),
  ),
  /** Time of the oldest event that the controllers keep, or null if they keep none. */
  keptSince: z.number().nullable(),
});

const levelSchema = z.enum(['ok', 'info', 'warn', 'bad']);

const statusSchema = z.object({
  /** When the health was evaluated, in milliseconds since 1970. */
  at: z.number(),
  cluster: z.string(),
  health: z.object({
    level: levelSchema,
    sentence: z.string(),
    /** Number of further failures of voters or NATS servers that the cluster tolerates. Null if it is unknown. */
    failuresSurvived: z.int().nullable(),
    /** Voters that are reachable, have free disk space and acknowledge entries. Empty if there is no leader. */
    ableVoters: z.array(z.string()),
    /** Whether a write would be accepted and committed now. Null if it is unknown. */
    takesWrites: z.boolean().nullable(),
    /** The current problems, the most severe first. */
    reasons: z.array(
      z.object({
        /** Stable name of the problem, such as `member-silent`. */
        code: z.string(),
        level: levelSchema,
        sentence: z.string(),
        /** How to fix the problem. Empty if no action is needed. */
        remedy: z.string(),
        /** The controller concerned. */
        node: z.string().nullable(),
        /** True if the remedy is a command of the deployment, which the console cannot run. */
        shellOnly: z.boolean().optional(),
        /** The workflow that the remedy advises, if it can start now: its kind, its controller, and the spare of a replacement. */
        step: z
          .object({
            kind: z.enum(['replace', 'remove', 'join', 'promote']),
            node: z.string(),
            spare: z.string().optional(),
          })
          .optional(),
        /** The operation concerned. */
        operation: z.string().optional(),
        /** For a failed operation, whether it can be resumed. */
        resumable: z.boolean().optional(),
        /** If the problem is an alarm of a controller, the time when it was raised. */
        since: z.number().nullable().optional(),
      }),
    ),
  }),
  /** Operations that are running, and a recently failed one if no other was started after it. */
  operations: z.array(operationViewSchema),
  controllers: z.array(nodeStatusSchema),
});

const membersSchema = z.object({
  /** Id of the leader. Null if no leader answers, in which case `position` is null too. */
  leader: z.string().nullable(),
  position: positionSchema.nullable(),
  members: z.array(
    z.object({
      id: z.string(),
      name: z.string(),
      role: z.enum(['voter', 'learner', 'joining', 'leaving']),
      leads: z.boolean(),
      online: z.boolean(),
      version: z.string().nullable(),
      term: z.int().nullable(),
      commit: z.int().nullable(),
      applied: z.int().nullable(),
      /** Number of entries by which the member is behind the leader's log. */
      lag: z.int().nullable(),
      addedAt: z.number().nullable(),
    }),
  ),
  /** Ids of blank controllers that can join the cluster. */
  blank: z.array(z.string()),
  /** Ids of removed members that have not joined again. */
  removed: z.array(z.string()),
});

const operationsSchema = z.object({ operations: z.array(operationViewSchema) });

const routersSchema = z.object({
  known: z.int(),
  online: z.int(),
  inSync: z.int(),
  /** The enabled routers of the model that the controllers have no record of. The other fields leave them out. */
  missing: z.array(z.string()),
  /** The routers that match the filters of the command. */
  routers: z.array(routerViewSchema),
});

const entityCountsSchema = z.object({ counts: z.record(z.string(), z.int()) });
const entitiesSchema = z.object({ entities: z.array(entitySchema), position: positionSchema });
const writtenSchema = z.object({ entity: entitySchema, position: positionSchema });

const historySchema = apiVerbs['model.history'].result.omit({ next: true });
const lostServicesSchema = z.object({
  /** The enabled routers that lose a service. */
  routers: z.array(z.string()),
  /** Those of them that have no service left. */
  cutOff: z.array(z.string()),
  /** The names of the services that a router loses. */
  services: z.array(z.string()),
});
const undoneSchema = z.object({
  ...apiVerbs['model.undo'].result.shape,
  /** The failed changes that the undo has brought back. Absent if none is known. */
  failedBefore: undoPlanSchema.shape.failedBefore,
  /** Present if the change takes services from routers. */
  lostServices: lostServicesSchema.optional(),
  /** After a wait, the outcome of the change on the routers. */
  routers: rolloutSchema.optional(),
  /** With stages, the last rollout. */
  rollout: stagedRolloutSchema.optional(),
});
const changedSchema = z.object({
  entity: entitySchema,
  position: positionSchema,
  /** After a wait, the outcome of the changes on the routers. Without stages, only the last object has it. */
  routers: rolloutSchema.optional(),
  /** The rollout, if there were stages. With `--stages`, or with new config data under a policy, there is then only one object. */
  rollout: stagedRolloutSchema.optional(),
  /** All entities, if that one object stands for several. `entity` is the first of them. */
  entities: z.array(entitySchema).optional(),
  /** Present if the change takes services from routers. */
  lostServices: lostServicesSchema.optional(),
});
const appliedFilesSchema = z.object({
  /** The changes, in the order in which they are written. */
  changes: z.array(
    z.object({
      type: z.enum(['created', 'updated', 'deleted']),
      kind: z.string(),
      id: z.string(),
      name: z.string(),
      /** The fields that change. `before` is absent for an added field, and `after` for a removed one. */
      fields: z.array(z.object({ field: z.string(), before: z.unknown().optional(), after: z.unknown().optional() })),
      /** Number of routers whose own part of the model contains the entity, before or after the change. */
      concerns: z.int(),
    }),
  ),
  /** The online routers that were disabled, deleted or left without a config, if there are several. */
  stopped: z.array(z.string()).optional(),
  /** Present if the change takes services from routers. */
  lostServices: lostServicesSchema.optional(),
  /** From `diff`, if a file holds a whole model: the entities that it lacks. Absent if there are none. */
  onlyInModel: z
    .array(z.object({ kind: z.string(), id: z.string(), name: z.string(), createdAt: z.number() }))
    .optional(),
  /** From `diff --routers`: what the routers of the files run. */
  running: z
    .object({
      /** The routers that the files concern, and those of them that are current and not unhealthy. */
      count: z.int(),
      current: z.int(),
      /** The routers that lack a config, or are unhealthy. */
      differing: z.array(judgedRouterSchema),
      /** The routers without a usable report. */
      unknown: z.array(judgedRouterSchema),
      /** The offline routers that are current by their last report, with its age. */
      offline: z.array(judgedRouterSchema.omit({ configs: true })),
    })
    .optional(),
  /** Number of entities that already match the files. */
  unchanged: z.int(),
  notes: z.array(z.string()),
  /** Position of the last write, or null if nothing had to be written. Absent from `diff`, and with `--dry-run`. */
  position: positionSchema.nullable().optional(),
  /** After a wait, the outcome of the changes on the routers. */
  routers: rolloutSchema.optional(),
  /** With stages, the completed rollout. */
  rollout: stagedRolloutSchema.optional(),
  /** The unfinished rollouts that deliver a part of the files. `changes` lacks that part. */
  leftTo: z.array(z.object({ id: z.string(), title: z.string() })).optional(),
  /** With `--dry-run`: the refusal that an unfinished rollout would cause now. */
  blockedBy: wireErrorSchema.optional(),
  /** With stages and `--dry-run`, the routers that each stage adds. */
  stages: z
    .array(
      z.object({
        routers: z.array(z.string()),
        /** When the stage can begin, in milliseconds since 1970. Present if any stage has to wait for a window. */
        beginsAt: z.number().optional(),
      }),
    )
    .optional(),
  /** With stages and `--dry-run`, the changes that reach all their routers with the last stage. */
  unstaged: z.array(z.object({ kind: z.string(), id: z.string(), name: z.string() })).optional(),
});
const rolloutStatusSchema = rolloutViewSchema.extend({
  /** Without a name, if several rollouts are unfinished: all of them. The other keys describe the oldest. */
  rollouts: z.array(rolloutViewSchema).optional(),
});
const endedRolloutSchema = z.object({
  rollout: stagedRolloutSchema,
  /** Position of the last write. Absent from `rollout abort` and `rollout pause`. */
  position: positionSchema.nullable().optional(),
  /** The state of the routers at the end, if it was observed. */
  routers: rolloutSchema.nullable().optional(),
});
const differenceSchema = z.object({
  change: pastChangeSchema,
  fields: z.array(
    z.object({
      /** The field that changed: `name`, `tags.KEY` or `spec.KEY`. */
      field: z.string(),
      /** The value before the change. Absent if the field did not exist. */
      before: z.unknown().optional(),
      /** The value after the change. Absent if the field was removed. */
      after: z.unknown().optional(),
    }),
  ),
});

const savedSnapshotSchema = z.object({
  /** The controller that wrote the snapshot. */
  node: z.string(),
  /** Path of the file on this machine. */
  path: z.string(),
  sizeBytes: z.number(),
  sha256: z.string(),
  position: positionSchema,
  /** With `--data-dir`: the number of included entries that were not known to be committed. */
  uncommitted: z.int().optional(),
  /** With `--data-dir`: why the snapshot may lack entries that the controller had stored. */
  incomplete: z.string().optional(),
});

const snapshotSchema = z.object({
  node: z.string(),
  /** Path of the file on the controller. */
  path: z.string(),
  sizeBytes: z.number(),
  sha256: z.string(),
  position: positionSchema,
});

const verifySchema = z.object({
  agree: z.boolean(),
  /** The position at which the models were compared. Null if the members reached no common position. */
  position: positionSchema.nullable(),
  groups: z.array(z.object({ sha256: z.string(), nodes: z.array(z.string()) })),
  agreeing: z.array(z.string()),
  /** Members in the minority, or all members if there is no majority. */
  differing: z.array(z.string()),
  missing: z.array(z.object({ node: z.string(), reason: z.string() })),
});

const contextsSchema = z.object({
  /** Name of the context in use. */
  current: z.string().nullable(),
  /** Contexts by name, with the keys of the config file. Credentials appear only as file names. */
  contexts: z.record(z.string(), contextSchema.extend({ problem: z.string().optional() })),
});

const supportBundleSchema = z.object({
  path: z.string(),
  sizeBytes: z.int(),
  files: z.array(z.object({ name: z.string(), sizeBytes: z.int() })),
  /** Parts that could not be collected, with the reason. */
  missing: z.array(z.object({ name: z.string(), error: z.object({ code: z.string(), message: z.string() }) })),
});

const versionSchema = z.object({
  version: z.string(),
  protocol: versionRangeSchema,
  node: z.string(),
  platform: z.string(),
});

/** Printed on stderr, with exit code 1 or 2. */
export const errorOutputSchema = z.object({ error: wireErrorSchema });

const operation: JsonOutput = { schema: operationViewSchema, source: 'operationViewSchema' };
const printedPlan = operationPlanSchema.omit({ diffs: true });
const planned: JsonOutput = { ...operation, withFlag: { 'dry-run': printedPlan } };
const written: JsonOutput = {
  schema: changedSchema,
  source: 'changedSchema',
  note: 'If the file contains several documents, the command prints one object per line.',
};
const watched = 'With `--watch`, the command prints one object per line.';

const keyChecks = { 'dry-run': local.keyChecksSchema };

/** The output of each command, keyed by the command's name. */
export const jsonOutputs: Readonly<Record<string, JsonOutput>> = {
  status: { schema: statusSchema, source: 'statusSchema', note: watched },
  members: { schema: membersSchema, source: 'membersSchema', note: watched },
  'members join': planned,
  'members remove': planned,
  'members transfer': planned,
  'members replace': planned,
  'members promote': planned,
  'members demote': planned,
  migrate: planned,
  'routers adopt': planned,
  upgrade: { ...planned, note: 'Without an ID, it prints one object for each member that it upgrades.' },
  restore: {
    ...planned,
    withFlag: { from: local.restoreFromSchema, 'dry-run': printedPlan },
    note: 'With `--from`, it prints `{ directory, node, cluster, start, missing, file, entities, clusterId, position, restored }`.',
  },
  operations: { schema: operationsSchema, source: 'operationsSchema', note: watched },
  'operations list': { schema: operationsSchema, source: 'operationsSchema', note: watched },
  'operations show': operation,
  'operations watch': operation,
  'operations cancel': operation,
  'operations resume': {
    ...operation,
    withFlag: { 'dry-run': printedPlan.extend({ how: apiVerbs['operation.plan-resume'].result.shape.how }) },
    note: 'Its plan also has the field `how`, as in [`operation.plan-resume`](protocol.md#verbs).',
  },
  routers: { schema: routersSchema, source: 'routersSchema', note: watched },
  'model list': {
    schema: entitiesSchema,
    source: 'entitiesSchema',
    withoutArguments: entityCountsSchema,
    note: 'Without a kind, the command prints `{ "counts": { KIND: number } }`.',
  },
  'model get': { schema: writtenSchema, source: 'writtenSchema' },
  'model create': written,
  'model update': written,
  'model edit': { schema: changedSchema, source: 'changedSchema' },
  'model delete': {
    schema: changedSchema,
    source: 'changedSchema',
    note: '`entity` is the last state of the deleted entity.',
  },
  'model history': { schema: historySchema, source: 'historySchema' },
  'model diff': { schema: differenceSchema, source: 'differenceSchema' },
  'model undo': {
    schema: undoneSchema,
    source: 'undoneSchema',
    withFlag: {
      'dry-run': undoPlanSchema.extend({
        lostServices: lostServicesSchema.optional(),
        blockedBy: wireErrorSchema.optional(),
        /** Set if the rollout policy forbids this undo without stages. */
        exceedsPolicy: z.boolean().optional(),
        ...appliedFilesSchema.pick({ stages: true, unstaged: true }).shape,
      }),
    },
    note: 'With `--dry-run`, the command prints an [undo plan](protocol.md#types), with `lostServices` if there are any, and with `stages` and `unstaged` as for `apply`. Otherwise, the `failedBefore` of that plan is added to the result. An undo in stages also adds `rollout`.',
  },
  events: {
    schema: eventSchema,
    source: 'eventSchema',
    lines: true,
    note: 'The [protocol](protocol.md#events) describes the fields.',
  },
  incidents: { schema: incidentsSchema, source: 'incidentsSchema' },
  'snapshot create': { schema: snapshotSchema, source: 'snapshotSchema' },
  'snapshot save': { schema: savedSnapshotSchema, source: 'savedSnapshotSchema' },
  verify: { schema: verifySchema, source: 'verifySchema' },
  'context list': { schema: contextsSchema, source: 'contextsSchema' },
  'support-bundle': { schema: supportBundleSchema, source: 'supportBundleSchema' },
  version: { schema: versionSchema, source: 'versionSchema' },
  demo: {
    schema: local.demoSchema,
    source: 'demoSchema',
    lines: true,
    withFlag: { stop: local.demoStoppedSchema },
    note: 'With `--stop`, it prints `{ stopped, dataDirectory }`, where `stopped` is the number of processes that were stopped.',
  },
  export: {
    schema: local.exportSchema,
    source: 'exportSchema',
    withFlag: { file: local.exportedSchema },
    note: 'With `--file`, the command prints `{ file, position, counts, entitiesSha256 }`.',
  },
  apply: { schema: appliedFilesSchema, source: 'appliedFilesSchema' },
  diff: { schema: appliedFilesSchema, source: 'appliedFilesSchema' },
  'rollout status': { schema: rolloutStatusSchema, source: 'rolloutStatusSchema', note: watched },
  'rollout pause': { schema: endedRolloutSchema, source: 'endedRolloutSchema' },
  'rollout resume': { schema: endedRolloutSchema, source: 'endedRolloutSchema' },
  'rollout promote': { schema: endedRolloutSchema, source: 'endedRolloutSchema' },
  'rollout policy': { schema: policyViewSchema, source: 'policyViewSchema' },
  'rollout abort': { schema: endedRolloutSchema, source: 'endedRolloutSchema' },
  import: { schema: local.importSchema, source: 'importSchema' },
  'snapshot list': { schema: local.snapshotsSchema, source: 'snapshotsSchema' },
  'snapshot inspect': { schema: local.snapshotFileSchema, source: 'snapshotFileSchema' },
  'snapshot verify': { schema: local.verifiedSnapshotSchema, source: 'verifiedSnapshotSchema' },
  'context add': { schema: local.contextAddedSchema, source: 'contextAddedSchema' },
  'context mark': { schema: local.contextAddedSchema, source: 'contextAddedSchema' },
  'context use': { schema: local.contextUsedSchema, source: 'contextUsedSchema' },
  'context remove': { schema: local.contextRemovedSchema, source: 'contextRemovedSchema' },
  'log-level': { schema: local.logLevelSchema, source: 'logLevelSchema' },
  'deploy plan': { schema: local.deployPlanSchema, source: 'deployPlanSchema' },
  'deploy install': { schema: local.deployInstallSchema, source: 'deployInstallSchema' },
  'deploy router': { schema: local.deployInstallSchema, source: 'deployInstallSchema' },
  'deploy uninstall': { schema: local.deployInstallSchema, source: 'deployInstallSchema' },
  'deploy upgrade': { schema: local.deployUpgradeSchema, source: 'deployUpgradeSchema' },
  'deploy renew': { schema: local.deployUpgradeSchema, source: 'deployUpgradeSchema' },
  'deploy finalize': { schema: local.deployFinalizeSchema, source: 'deployFinalizeSchema' },
  'deploy rollback': { schema: local.deployRollbackSchema, source: 'deployRollbackSchema' },
  'deploy add': { schema: local.deployAddSchema, source: 'deployAddSchema' },
  'deploy remove': { schema: local.deployRemoveSchema, source: 'deployRemoveSchema' },
  'check nats': { schema: local.natsCheckSchema, source: 'natsCheckSchema' },
  doctor: {
    schema: local.doctorSchema,
    source: 'doctorSchema',
    note: 'For the running controller of a deployed host, `running: true` takes the place of `contents` and `start`.',
  },
  reset: { schema: local.resetSchema, source: 'resetSchema' },
  bootstrap: { schema: local.bootstrapSchema, source: 'bootstrapSchema' },
  recover: { schema: local.recoverSchema, source: 'recoverSchema' },
  'router enrol': { schema: local.routerEnrolSchema, source: 'routerEnrolSchema' },
  'auth init': { schema: local.authInitSchema, source: 'authInitSchema' },
  'auth add': { schema: local.authAddSchema, source: 'authAddSchema' },
  'auth revoke': { schema: local.authRevokeSchema, source: 'authRevokeSchema', withFlag: keyChecks },
  'auth rotate': { schema: local.authRotateSchema, source: 'authRotateSchema', withFlag: keyChecks },
  'auth push': { schema: local.authPushSchema, source: 'authPushSchema' },
  'auth set': { schema: local.authSetSchema, source: 'authSetSchema' },
  'auth leaf': {
    schema: local.authLeafSchema,
    source: 'authLeafSchema',
    withFlag: { 'drop-old': local.authLeafDropSchema },
  },
  router: { schema: routerDryRunSchema, source: 'routerDryRunSchema', note: 'Only `--dry-run` prints a result.' },
  'router rotate': { schema: local.routerRotateSchema, source: 'routerRotateSchema' },
  'routers configs': { schema: z.object({ configs: z.array(runningConfigSchema) }), source: 'runningConfigSchema' },
  'routers inspect': {
    schema: apiVerbs['routers.inspect'].result.extend({ at: z.number() }),
    source: 'inspectionSchema',
    note: 'The ages count back from `at`, the time of the answer on this machine.',
  },
  'routers retry': { schema: routersRetrySchema, source: 'routersRetrySchema' },
  'routers retire': { schema: local.routersRetireSchema, source: 'routersRetireSchema', withFlag: keyChecks },
  'auth list': { schema: local.authListSchema, source: 'authListSchema' },
  'auth enrol': { schema: local.authEnrolSchema, source: 'authEnrolSchema' },
  'auth certificate': { schema: local.authCertificateSchema, source: 'authCertificateSchema' },
};
