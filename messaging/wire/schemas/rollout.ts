/** The routers' reports about applying changes, and the leader's summaries of those reports. */
import * as z from 'zod';
import { identifierSchema } from '../identifiers.js';
import { positionSchema } from '../position.js';
import { entityIdSchema, entityKindSchema } from './model.js';

/** Maximum number of rejections in one report. */
export const rejectionsReportedMax = 16;
/** A router refers to at most this many configs, so it needs no more handlers. */
export const configTypesReportedMax = 32;
export const driftReportedMax = 4;
export const reasonCharactersMax = 256;
/** Maximum number of routers or entities that an answer lists. The counts always include all of them. */
export const rolloutListedMax = 20;
/** A router that has been pending for longer than this is stuck. */
export const stuckAfterMs = 60_000;

export const applyStepSchema = z.enum(['render', 'check', 'reload']);
export type ApplyStep = z.infer<typeof applyStepSchema>;

export const rejectionSchema = z.object({
  kind: entityKindSchema,
  id: entityIdSchema,
  /** Version of the entity that was rejected. */
  version: z.int().min(1),
  /** Position at which the entity reached the router. Absent if it was part of the model with which the router started. */
  position: positionSchema.optional(),
  /** The reason for the rejection, for operators. It is truncated to 256 characters. */
  reason: z.string(),
  /** Equal for failures with the same cause. A rollout does not hold a cause against its change if the router had it before. */
  causeId: z.string().max(6).optional(),
  /** The command of an agent that has failed. Absent for other causes. */
  step: applyStepSchema.optional(),
  /** True if the router had begun to use this version, and went back to its previous config. */
  reverted: z.boolean().optional(),
  /**
   * True if this version is in place, but unproven: the health check, which failed before it too, has not passed yet, or
   * its reload has run out of time.
   */
  unverified: z.boolean().optional(),
  /** True if the router will not try this version again until it receives a `retry` message. */
  final: z.boolean().optional(),
  /** Present if the router has not applied the versions before this one either: the first of those. */
  sinceVersion: z.int().min(1).optional(),
  /** True if the router has run this version before, so that the cause lies on the router, such as in a template. */
  ranBefore: z.boolean().optional(),
  /** Number of failed attempts to apply this version. A router that reports it also understands `retry` messages. */
  attempts: z.int().min(1).optional(),
  /**
   * The position that the program had reached when it last tried this version again, or null if it has tried only once.
   * Absent if the router does not report its retries.
   */
  retriedAt: positionSchema.nullable().optional(),
});
export type Rejection = z.infer<typeof rejectionSchema>;

/** A version that the program never applied, and that a later change has replaced. */
export const replacedVersionSchema = rejectionSchema
  .pick({ kind: true, id: true, version: true, position: true, reverted: true })
  .extend({
    /** The reason for which the program rejected the version. Absent if the program never tried it. */
    reason: z.string().optional(),
  });
export type ReplacedVersion = z.infer<typeof replacedVersionSchema>;

/** The result of a router's own health check. */
export const routerHealthSchema = z.object({
  healthy: z.boolean(),
  /** Why the check fails. It is truncated to 256 characters. */
  reason: z.string().optional(),
});
export type RouterHealth = z.infer<typeof routerHealthSchema>;

/** One of several rules or handlers of a router. */
export const programSchema = z.object({
  types: z.array(entityIdSchema).max(configTypesReportedMax),
  /** The reason begins with the types. Absent if the result is not known. */
  health: routerHealthSchema.optional(),
  /** True if it has no health check. */
  unchecked: z.boolean().optional(),
  /** The ids of its entries in the report's `rejected`. */
  rejects: z.array(entityIdSchema).max(rejectionsReportedMax).optional(),
});
export type Program = z.infer<typeof programSchema>;

/** A rule that an agent runs. */
export const reportedRuleSchema = z.object({
  name: entityIdSchema,
  /** Equal for rules with equal settings. */
  hash: z.string().max(16),
  /** True if it comes from a signed config, and not from the agent's config file. */
  delivered: z.boolean().optional(),
});
export type ReportedRule = z.infer<typeof reportedRuleSchema>;

/** The time at which a window opens, in milliseconds since 1970. Null if the router does not know the time zone. */
const untilSchema = z.number().nullable();

export const windowReportSchema = z.object({
  /** The rules or handlers that keep new data back. The report's own `position` counts their changes as handled. */
  waiting: z
    .array(
      z.object({
        types: z.array(entityIdSchema).max(configTypesReportedMax),
        /** How far this one has applied or rejected its changes. Null if it has waited since the router started. */
        position: positionSchema.nullable(),
        until: untilSchema,
        /** Only for delivered rules that the site has verified: the config types whose rules they change, add or remove. */
        changes: z.array(entityIdSchema).max(configTypesReportedMax).optional(),
      }),
    )
    .max(configTypesReportedMax)
    .optional(),
  /** True if the router does not know a time zone of its windows. */
  lacksZone: z.boolean().optional(),
  /** Only if the router has a window, and this is more than five minutes: how far its clock is ahead of a controller's. */
  clockAheadMs: z.number().optional(),
});
export type WindowReport = z.infer<typeof windowReportSchema>;

/** The routers that wait for their windows, by the time at which those open, earliest first. */
export const waitingRoutersSchema = z.array(
  z.object({
    until: untilSchema,
    count: z.int(),
    routers: z.array(z.string()),
    /** Set if a rollout waits until one of these routers is online, and not for a window. */
    offline: z.boolean().optional(),
  }),
);
export type WaitingRouters = z.infer<typeof waitingRoutersSchema>;

/** How far a router's program has applied the changes that it received, and which ones it rejected. */
export const appliedSchema = z.object({
  /** The program has applied or rejected every change up to this position. Null until it has processed its first model. */
  position: positionSchema.nullable(),
  /** Entities whose newest change the program has rejected, newest first. */
  rejected: z.array(rejectionSchema).max(rejectionsReportedMax),
  /** Number of rejected entities, including those that do not fit into `rejected`. */
  rejectedCount: z.int().min(0),
  /** Recent versions that were replaced without having been applied, newest first. Absent if there are none. */
  replaced: z.array(replacedVersionSchema).max(rejectionsReportedMax).optional(),
  /**
   * The program has applied every version that it received after this position, except those in `rejected` and
   * `replaced`. If absent, the outcome of a version is unknown once the router has received a later one.
   */
  completeAfter: positionSchema.optional(),
  /** Absent if the router has no health check. */
  health: routerHealthSchema.optional(),
  /** Of a program with several rules or handlers: those without a config. `health` includes them only if all are idle. */
  idle: z.array(programSchema).max(configTypesReportedMax).optional(),
  /** Of a program with several rules or handlers: those that `health` includes. */
  programs: z.array(programSchema).max(configTypesReportedMax).optional(),
  /** The types whose health check is overdue, because other work holds it up, or because it does not end. */
  heldUp: z.array(entityIdSchema).max(configTypesReportedMax).optional(),
  /** The config types for which the program uses the staged data in `spec.next`. Only such routers get it early. */
  configTypes: z.array(entityIdSchema).max(configTypesReportedMax).optional(),
  /** The types whose data the router may still take back by itself. If absent, a probation is assumed to last 60 s. */
  onProbation: z.array(entityIdSchema).max(configTypesReportedMax).optional(),
  /** True if the program does nothing with configs of other types, so that those do not count as applied. */
  ignoresOtherTypes: z.boolean().optional(),
  /** Only from an agent, also if it is empty: the types whose rule has no health check. */
  uncheckedTypes: z.array(entityIdSchema).max(configTypesReportedMax).optional(),
  /** The types of which the program has lost its config, so that it serves nothing for them. */
  notServing: z.array(entityIdSchema).max(configTypesReportedMax).optional(),
  /** The types whose newest data an agent has rendered to the same files as the data before it. */
  unchanged: z.array(entityIdSchema).max(configTypesReportedMax).optional(),
  /**
   * For each type of a handler that rejects something or waits for a window, what the program runs. The value is `none`,
   * `unknown`, or the first 16 hexadecimal digits of the SHA-256 of the data as canonical JSON.
   */
  runs: z.record(entityIdSchema, z.string().max(16)).optional(),
  /** Up to four files of an agent that somebody else has changed or deleted. A `retry` message writes them again. */
  drift: z.array(z.string().max(reasonCharactersMax)).max(driftReportedMax).optional(),
  /** With `drift`: the number of such files, including those that it does not list. */
  driftCount: z.int().min(1).optional(),
  /** With `drift`: the config types of the rules that have those files. */
  driftTypes: z.array(z.string().max(reasonCharactersMax)).max(configTypesReportedMax).optional(),
  /** With `drift`: the folders into which the agent copies edited files before it replaces them. */
  editsKeptIn: z.array(z.string().max(reasonCharactersMax)).max(driftReportedMax).optional(),
  /** Only from an unhealthy agent: how many `retry` messages its process has finished with. */
  retries: z.int().min(0).optional(),
  /** Present, also if it is empty, if the router would keep a window. */
  window: windowReportSchema.optional(),
  /** Only from an agent of 0.13.0 or later: the rules that it runs. */
  rules: z.array(reportedRuleSchema).max(configTypesReportedMax).optional(),
  /**
   * Present, also if it is empty, if the agent has signers for delivered rules. It lists the types whose rule the
   * last delivery has added or changed.
   */
  changedByRules: z.array(entityIdSchema).max(configTypesReportedMax).optional(),
  /** The types whose rule is newer than their data. Their harm counts against the rollout that has delivered the rules. */
  chargedToRules: z.array(entityIdSchema).max(configTypesReportedMax).optional(),
});
export type Applied = z.infer<typeof appliedSchema>;

export function worstHealthOf(checks: readonly Pick<Applied, 'health'>[]): Pick<Applied, 'health'> {
  const all = checks.flatMap(({ health }) => health ?? []);
  const health = all.find(({ healthy }) => !healthy) ?? all[0];
  return health === undefined ? {} : { health };
}

const rejectedEntity = {
  kind: entityKindSchema,
  id: entityIdSchema,
  /** Name of the entity, or its id if the entity no longer exists. */
  name: z.string(),
  /** True if the router went back to its previous config. */
  reverted: z.boolean().optional(),
  /** True if the change is in place, and waits for a health check that failed before it too. */
  unverified: z.boolean().optional(),
};

export const lostRouterSchema = z.object({
  router: z.string(),
  /** Whether the router went offline, or was replaced by a new process. */
  cause: z.enum(['offline', 'restarted']),
  /** Set in a staged rollout if an operator has disabled the router. */
  disabled: z.boolean().optional(),
});
export type LostRouter = z.infer<typeof lostRouterSchema>;

/** The online routers whose health check fails. */
export const unhealthyRoutersSchema = z.object({
  count: z.int(),
  /** The first of them, each with its reason. */
  routers: z.array(z.object({ router: z.string(), reason: z.string() })),
});
export type UnhealthyRouters = z.infer<typeof unhealthyRoutersSchema>;

/** The progress of one change across all routers. */
export const rolloutSchema = z.object({
  position: positionSchema,
  /** Number of routers in each state. Each router is counted once. */
  counts: z.object({
    applied: z.int(),
    /**
     * Number of routers that have received the change, but whose program does not report whether it applies changes.
     */
    received: z.int(),
    rejected: z.int(),
    /** Number of online routers that have not reached the position yet. */
    pending: z.int(),
    /** Number of offline routers. Includes refused routers, and routers in the model that have never connected. */
    offline: z.int(),
    /**
     * How many of the offline routers were online until this change disabled them, and have been refused since. They
     * come last in the list `offline`. Absent if there are none.
     */
    disabled: z.int().optional(),
    /**
     * Number of routers that received a later version of an entity, and did not try this one or do not say whether they
     * did. Absent if there are none.
     */
    superseded: z.int().optional(),
    /** Number of routers that were online at the write, and went offline or restarted. Absent if there are none. */
    lost: z.int().optional(),
    /** Number of online routers that keep the change back until their window opens. Absent if there are none. */
    waiting: z.int().optional(),
    /** Only in the output of a command that stops several routers: the number of those that have confirmed it. */
    stopped: z.int().optional(),
    /** Number of routers with directed delivery whose parts the change does not touch; see also `concerned`. Absent if there are none. */
    unconcerned: z.int().optional(),
  }),
  /** Up to 20 of the routers that count as `received` although they refer to configs. Absent if none was found. */
  unhandled: z.array(z.string()).optional(),
  /** One rejection for each of the first 20 routers that rejected the change. */
  rejections: z.array(
    z.object({
      router: z.string(),
      ...rejectedEntity,
      reason: z.string(),
      /**
       * False until the router has tried again after the command's last write. Absent if the router does not report its
       * retries. Final rejections are listed first.
       */
      final: z.boolean().optional(),
    }),
  ),
  /** Ids of the first 20 pending routers. */
  pending: z.array(z.string()),
  /** Ids of the first 20 offline routers. */
  offline: z.array(z.string()),
  waiting: waitingRoutersSchema.optional(),
  /** The first 20 lost routers. Present if the request asked for them. */
  lost: z.array(lostRouterSchema).optional(),
  /** The routers whose health check fails, whatever their state. Absent if there are none. */
  unhealthy: unhealthyRoutersSchema.optional(),
  /** In a staged rollout: the routers that were unhealthy before the change, and have not recovered. Not in `counts`. */
  unrecovered: unhealthyRoutersSchema.optional(),
  /** In a staged rollout: the routers that were rejecting before the change, and still are. Not in `counts`. */
  rejecting: unhealthyRoutersSchema.optional(),
  /** In a staged rollout: the few routers whose illness began without the change. Not in `counts`. */
  background: unhealthyRoutersSchema.optional(),
  /** In a staged rollout: routers outside the stages so far that have fallen silent since it started. */
  silent: z.object({ count: z.int(), routers: z.array(z.string()) }).optional(),
  /** In a staged rollout: routers outside the stages so far that have become unhealthy since it started. */
  fallenIll: z.object({ count: z.int(), routers: z.array(z.string()) }).optional(),
  /** In a staged rollout: offline routers of later stages whose new data no online router could test. */
  untried: z.object({ count: z.int(), routers: z.array(z.string()) }).optional(),
  /** In a stage that waits for probations: the routers that may still take the change back. */
  onProbation: z.object({ count: z.int(), routers: z.array(z.string()) }).optional(),
  /** True if the change concerns routers, and none of them is online. */
  unconfirmed: z.boolean().optional(),
  /** The ids that `list` asked for. Absent if they exceed 256 KiB. */
  listed: z.array(z.string()).optional(),
});
export type ReportSummary = z.infer<typeof rolloutSchema>;

export const rolloutParamsSchema = z.object({
  /** Asks for the ids of all routers that are online, or that the change does not concern. */
  list: z.enum(['online', 'unconcerned']).optional(),
  /** Position of a change, by default the newest one. The other changes of the same command are included. */
  position: positionSchema.optional(),
  /** If true, also counts rejections that the command at `position` did not cause. */
  allRejections: z.boolean().default(false),
  /**
   * Counts a router as `unconcerned`, even if it receives the whole model, unless the command has written the router or
   * one of its configs. Any other entity but a config type concerns every program that receives it, except agents.
   */
  concerned: z.boolean().optional(),
  /** Counts a router of which the leader has no record as offline, even while the leader is still asking for it. */
  knownOnly: z.boolean().optional(),
  /** Asks pending routers to report now, instead of with their next heartbeat. */
  prompt: z.boolean().default(false),
  /** Restricts the answer to these routers. */
  routers: z.array(identifierSchema).max(10_000).optional(),
  /**
   * Which routers to count as lost: those that went offline or restarted before they had confirmed the change
   * (`unconfirmed`), or at any time since it was written (`any`). By default, none are.
   */
  lost: z.enum(['unconfirmed', 'any']).optional(),
  /** With `lost`: a change is unconfirmed while it is on probation. */
  awaitsProbation: z.boolean().optional(),
  /**
   * Counts a router as lost only if that happened after the model had moved beyond this position. It is meant for a
   * command whose first changes were written much earlier, such as a rollout in stages.
   */
  lostAfter: positionSchema.optional(),
});

/** An undo that would end a rejection. It changes only the rejected entity. */
export const suggestedUndoSchema = z.object({
  /** Position of the change that caused the rejection. */
  change: positionSchema,
  /** With `only`, for a config or a router: the position of the last write of its command, by which the history lists it. */
  command: positionSchema.optional(),
  /** True if its command changed other entities too, so that `model.undo` needs `only`. */
  only: z.boolean(),
  /** What the undo does to the entity. */
  effect: z.enum(['created', 'updated', 'deleted']),
});
export type SuggestedUndo = z.infer<typeof suggestedUndoSchema>;

export const rejectionsSchema = z.object({
  /** Number of online routers that reject at least one entity. */
  routers: z.int(),
  /** The 20 entities with the most rejections. */
  entities: z.array(
    z.object({
      ...rejectedEntity,
      /** Number of routers that reject the entity. */
      routers: z.int(),
      /** One of those routers, and its reason. */
      router: z.string(),
      reason: z.string(),
      /** True if that router will not try again until `routers.retry` asks it to. */
      final: z.boolean().optional(),
      /** Position of the change that caused the rejection, if `model.undo` can revert it without `only`; otherwise null. */
      change: positionSchema.nullable(),
      /** Absent if no single change is known to be the cause, or if undoing it would do more harm. */
      undo: suggestedUndoSchema.optional(),
    }),
  ),
});
export type Rejections = z.infer<typeof rejectionsSchema>;

/** Maximum number of routers in one `routers.retry` request. */
export const retriedAtOnceMax = 1_000;

export const retryParamsSchema = z.object({ routers: z.array(identifierSchema).min(1).max(retriedAtOnceMax) });

export const retryResultSchema = z.object({
  /** The routers to which the request was sent: those that are online and reject a change. */
  asked: z.array(z.string()),
});

/** The reason of a router that holds a config which the cluster has lost. */
export const heldReason = 'keeps data that the cluster has lost, until an operator decides: see `quorate status`';
