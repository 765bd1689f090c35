/** A staged rollout: its plan, its record in the model, and the leader's view of its current stage. */

import * as z from 'zod';
import { positionSchema } from '../position.js';
import { blockHashSchema } from './contents.js';
import { entityIdSchema, entityKindSchema, entityPatchSchema } from './model.js';
import { rolloutSchema, waitingRoutersSchema } from './rollout.js';
import { admissionSchema, bakeMsMax, policyViewSchema, toleranceSchema } from './rollout-policy.js';
import { runningConfigSchema } from './running-configs.js';

export const stagesMax = 20;

/** The number of rollouts that may be unfinished at a time, behind the gate `parallel-rollouts`. */
export const unfinishedMax = 8;
/** A larger plan is stored as contents. This size, as JSON, leaves room for the record in the same log entry. */
export const inlinePlanBytesMax = 480 * 1024;

export const plannedWriteSchema = z.object({
  /** The stage that makes this write, counted from 1. */
  stage: z.int().min(1),
  type: z.enum(['created', 'updated', 'deleted']),
  kind: entityKindSchema,
  id: entityIdSchema,
  /** The version that the entity must have when the rollout starts. Absent for a new entity. */
  version: z.int().min(1).optional(),
  /** The changes. For a new entity, its whole content; for a deletion, empty. */
  patch: entityPatchSchema,
  /** Set for a shared config whose new data the routers of earlier stages get through `spec.next`. */
  shared: z.boolean().optional(),
  /**
   * For an update of a router's `configs`: those that it adds or removes. The others stay as they are when the write is made,
   * so that another rollout may change them.
   */
  changedConfigs: z.array(entityIdSchema).max(64).optional(),
});
export type PlannedWrite = z.infer<typeof plannedWriteSchema>;

export const rolloutPlanSchema = z.object({
  /** The routers that each stage adds. In an empty stage before the last, the leader waits for a router that can be the canary. */
  stages: z.array(z.array(entityIdSchema)).min(1).max(stagesMax),
  /** The writes of one stage are made in this order. */
  writes: z.array(plannedWriteSchema).min(1),
});
export type RolloutPlan = z.infer<typeof rolloutPlanSchema>;

/** The first stage that has no routers, unless that is the last one. */
export function openStageOf({ stages }: RolloutPlan): number | undefined {
  return stages.slice(0, -1).findIndex(({ length }) => length === 0) + 1 || undefined;
}

/** A plan that was uploaded with `content.put`: see `stored-plan.ts`. */
export const storedPlanSchema = z.object({ contents: blockHashSchema });
export type StoredPlan = z.infer<typeof storedPlanSchema>;

/** How the leader drives a rollout. */
export const driveSchema = z.object({
  /** How long the routers of a stage may take to apply the change. */
  timeoutMs: z.number().min(0),
  /**
   * In the record, true unless the rollout was interrupted or stands still. In a request, it counts only until the gate
   * `leader-rollouts` is raised.
   */
  detach: z.boolean().optional(),
  /** The rollout pauses once this stage has passed, unless it is the last. */
  untilStage: z.int().min(1).optional(),
});
export const stageTimeoutDefaultMs = 120_000;

export const rolloutStartSchema = z.object({
  /** Identifies the rollout, and the command of its writes in the history. */
  id: z.uuid(),
  /** What is rolled out, such as `config web`. */
  title: z.string().min(1).max(300),
  /** A hash of the command's input, by which the same command recognises its rollout. */
  input: z.string().max(64),
  /** How long the routers of a stage must stay connected and healthy. */
  bakeMs: z.number().min(0).max(bakeMsMax),
  /** Makes each stage last until the probation of its changed programs has ended too, but at most 5 minutes for that. */
  awaitsProbation: z.boolean().optional(),
  tolerate: toleranceSchema.optional(),
  /** For an undo in stages: the position of the change that it takes back. */
  undoes: z.string().max(32).optional(),
  /** The ids of configs, or of their types, whose removal from a router counts as a change, and not as a stop. */
  allowRemoval: z.array(entityIdSchema).max(1_000).optional(),
  /** Set if an operator knowingly repeats a change that has failed. */
  retry: z.boolean().optional(),
  /**
   * The id of a rollout whose place this one takes. The plan must write each config that has staged data, and
   * have all routers with such data in its first stage, unless `stalled.allowsReturn` is set.
   */
  replaces: z.string().optional(),
  /**
   * The position of the model from which the plan was made. It is needed to replace a rollout that is moving. If the replaced
   * rollout has written since, the start is refused with `version-mismatch`.
   */
  plannedAt: positionSchema.optional(),
  /** The leader then takes the rollout to its end. Without it, the rollout is paused before its first stage. */
  drive: driveSchema.omit({ detach: true }).optional(),
  plan: rolloutPlanSchema.optional(),
  /** In place of `plan`, if that has more than 480 KiB. */
  storedPlan: storedPlanSchema.optional(),
});
export type RolloutStart = Omit<z.output<typeof rolloutStartSchema>, 'plan' | 'storedPlan'> & {
  readonly plan: RolloutPlan;
};

/** A router that has failed within the tolerance. Only the first 20 have a reason. */
const excusedSchema = z.object({ router: z.string(), reason: z.string().optional() });
export type ExcusedRouter = z.infer<typeof excusedSchema>;

const joinedSchema = z.object({
  stage: z.int(),
  routers: z.array(z.string()),
  /** The indexes of the routers' planned writes. */
  writes: z.array(z.int()),
  /** How many of the routers joined with the latest addition. */
  latest: z.int(),
});

export const failedChangeSchema = z.object({
  /** Hashes of the config data that may have done harm. For a change without such data, the `input` of its rollout. */
  hashes: z.array(z.string()),
  /** How its rollout ended, for operators. */
  message: z.string(),
  failedOn: z.array(z.string()),
  /** Other routers that had the same data. */
  reached: z.array(z.string()),
});
export type FailedChange = z.infer<typeof failedChangeSchema>;

/** A program is named by its first config type. */
const programFaultsSchema = z.object({
  router: z.string(),
  unhealthy: z.array(z.string()),
  unhealthyAtStage: z.array(z.string()),
  /** Each program is followed by hashes of its reasons. */
  rejecting: z.array(z.array(z.string())),
});
export type ProgramFaults = z.infer<typeof programFaultsSchema>;

/** The leader's verdict on a rollout whose last stage has passed. */
export const rolloutVerdictSchema = z.object({
  /** `failed` if more online routers than the tolerance do not run the change. `unconfirmed` if no router has shown that it does. */
  outcome: z.enum(['confirmed', 'unconfirmed', 'failed']),
  /** The number of online routers that do not run the change. */
  faulty: z.int(),
  routers: rolloutSchema,
  /** Up to 20 rows of the routers' configs, with `cause` and `changed`. A row without a cause names only one of its routers. */
  configs: z.array(runningConfigSchema),
});
export type RolloutVerdict = z.infer<typeof rolloutVerdictSchema>;

export const stagedRolloutSchema = z.object({
  id: z.string(),
  title: z.string(),
  /** Only from `rollout.get`, while several rollouts are unfinished: the name that the commands of `quorate rollout` need. */
  name: z.string().optional(),
  /** The operator's `--message`, which each write of the stages gets. */
  message: z.string().optional(),
  /** For an undo in stages: the position of the change that it takes back, such as `r42@3`. */
  undoes: z.string().optional(),
  input: z.string(),
  bakeMs: z.number(),
  /** Set if each stage also lasts until the probation of its changed programs has ended. */
  awaitsProbation: z.boolean().optional(),
  tolerate: z.string().optional(),
  /** Present if the rollout was started under a policy, which then keeps it from skipping a stage. */
  reservation: admissionSchema.optional(),
  /** Set if an operator started or promoted the rollout in spite of the policy. */
  overridesPolicy: z.boolean().optional(),
  /** The newest stage that has passed, and when it did. */
  passed: z.int().optional(),
  passedAt: z.number().optional(),
  /** The state of the routers when each stage passed. */
  results: z.array(z.object({ stage: z.int(), routers: rolloutSchema })).optional(),
  excused: z.array(excusedSchema).optional(),
  /** Absent until the rollout is first set in motion. */
  drive: driveSchema.optional(),
  /** The operator who has paused the rollout with `rollout.pause`. */
  pausedBy: z.string().optional(),
  /** The operators who have advanced the rollout since it was last interrupted, newest first. */
  drivers: z.array(z.string()).optional(),
  /** One entry for each stage that routers have joined because it had not tested the change. */
  early: z.array(joinedSchema).optional(),
  /** Counts the writes of this record, for compare-and-set. */
  revision: z.int(),
  state: z.enum(['running', 'undoing', 'completed', 'undone']),
  startedBy: z.string(),
  startedAt: z.number(),
  /** Number of routers that each stage adds. */
  stages: z.array(z.int()),
  /** The stage that was planned without routers. It waits for a canary among the later ones, however long they are offline. */
  openStage: z.int().optional(),
  /** The newest stage that has begun, or 0. */
  stage: z.int(),
  /** The newest stage whose writes are complete, or 0. */
  written: z.int(),
  /** Position of the newest write, including those of an undo. Null before the first. */
  position: positionSchema.nullable(),
  /** The routers that were offline when their stage began. They are not waited for. */
  offline: z.array(z.string()),
  /** The routers that were unhealthy when the rollout started, without those that recovered before their stage. */
  unhealthy: z.array(z.string()).optional(),
  /** Each router that was rejecting a change when the rollout started, followed by hashes of its reasons. */
  rejecting: z.array(z.array(z.string())).optional(),
  /** The routers that were unhealthy when their stage began. If they are healthy now, the change may be their fix. */
  unhealthyAtStage: z.array(z.string()).optional(),
  /**
   * Until the rollout ends, for routers with several programs: which of those had the faults in `unhealthy`,
   * `unhealthyAtStage` and `rejecting`.
   */
  programFaults: z.array(programFaultsSchema).optional(),
  /** Until the rollout ends: up to 1,000 routers outside its plan that were healthy when it started. */
  healthyElsewhere: z.array(z.string()).optional(),
  /** Until the rollout ends: up to 1,000 routers that were online when it started. Those lost in a pause are only counted. */
  onlineAtStart: z.object({ count: z.int(), routers: z.array(z.string()) }).optional(),
  /** Until the rollout ends: what it has taken over from the rollouts that it replaces. */
  inherited: z
    .object({
      /** For each entity with untried data, as `KIND/ID`: the request id of the first write of such data. */
      writes: z.record(z.string(), z.string()),
      /** The routers that were ready when they got such a rollout's change, and had not passed with it. */
      ready: z.array(z.string()),
    })
    .optional(),
  /** The rollout whose place this one has taken, with the revision of its record at that time. */
  replaced: z.object({ id: z.string(), title: z.string(), revision: z.int(), halted: z.boolean() }).optional(),
  /** Before the first stage: the routers that are returning from the replaced rollout's data to the stable data. */
  returning: z.array(z.string()).optional(),
  /** Set if a stage has failed, but an undo would take a fix from routers. The rollout then stands still. */
  halted: z.string().optional(),
  /** The routers that were failing when the undo began, or when the rollout came to stand still. */
  failedOn: z.array(z.string()).optional(),
  /** The most recent changes that were undone, newest first, as of the start or the end of this rollout. */
  failures: z.array(failedChangeSchema).optional(),
  /** The part of one of those changes that this rollout repeats. */
  repeats: failedChangeSchema.optional(),
  /** The operator who ended the rollout, or began to undo it. */
  endedBy: z.string().optional(),
  endedAt: z.number().optional(),
  /** Present while the stage has gone as far as it can, and waits for the windows of these routers, or for their return. */
  waiting: waitingRoutersSchema.optional(),
  /** Set if the change does not wait for windows. From the beginning of an undo on, that is said of the undo. */
  now: z.boolean().optional(),
  /** The title of a rollout whose stage must pass before the next one of this rollout begins, because of `spread`. */
  heldBy: z.string().optional(),
  /** Present if the rollout was completed because its last stage had passed. */
  verdict: rolloutVerdictSchema.optional(),
  /** Why the rollout was undone. */
  reason: z.string().optional(),
  /** The first changes that the undo could not revert, each with the cause. */
  kept: z.array(z.string()).optional(),
});
export type StagedRollout = z.infer<typeof stagedRolloutSchema>;

export function isUnfinished({ state }: Pick<StagedRollout, 'state'>): boolean {
  return state === 'running' || state === 'undoing';
}

/** The routers that have joined an earlier stage than planned: the given stage, or else any. */
export function earlyRouters({ early = [] }: Pick<StagedRollout, 'early'>, stage?: number): readonly string[] {
  return early.flatMap((joined) => (stage === undefined || joined.stage === stage ? joined.routers : []));
}

export function hasStagePassed({ stage, passed = 0 }: StagedRollout): boolean {
  return passed >= stage;
}

/** Whether the rollout waits for `quorate rollout resume`. An interrupted one does not, because its command continues it too. */
export function isPaused(rollout: StagedRollout): boolean {
  const { state, stage, stages, drive, pausedBy } = rollout;
  const isAtStop = hasStagePassed(rollout) && stage >= (drive?.untilStage ?? Infinity) && stage < stages.length;
  return state === 'running' && (isAtStop || pausedBy !== undefined);
}

/** Whether the leader may give the change to further routers, and complete the rollout. */
export function isMoving(rollout: StagedRollout): boolean {
  return rollout.state === 'running' && rollout.drive?.detach === true && !isPaused(rollout);
}

/**
 * Whether the leader judges the stage. A rollout that a command of 0.13.0 has left may be weeks old, so the state of its routers
 * says nothing about the change. An interruption by a newer command leaves an empty list of drivers.
 */
export function isJudged(rollout: StagedRollout): boolean {
  const { drive, halted, drivers } = rollout;
  return (
    drive !== undefined && halted === undefined && (isMoving(rollout) || isPaused(rollout) || drivers?.length === 0)
  );
}

/** Whether the rollout is paused for any cause, which includes the interruption of its command. */
export function isShownAsPaused({ rollout, driven }: Pick<RolloutView, 'rollout' | 'driven'>): boolean {
  return rollout?.state === 'running' && rollout.halted === undefined && (isPaused(rollout) || !driven);
}

/** Whether the first stage waits for routers to return from the data of a replaced rollout to the stable data. */
export function isReturning(rollout: StagedRollout): rollout is StagedRollout & { returning: string[] } {
  return rollout.stage === 0 && rollout.returning !== undefined;
}

export const stageProgressSchema = z.object({
  /**
   * `waiting` until every router has applied the change and is healthy, then `baking`. `passed` once the bake time is
   * over and every router has been heard from again. `failed` if a router rejected the change, is lost or is unhealthy.
   */
  state: z.enum(['waiting', 'baking', 'passed', 'failed']),
  bakeLeftMs: z.number(),
  /** The routers of the stages so far. `unhealthy` lists only those that have applied the change. */
  routers: rolloutSchema,
  /** These are not counted in `routers`. */
  excused: z.array(excusedSchema).optional(),
  /** The first routers on which another rollout has harmed its own program. The stage waits until they have recovered. */
  harmedByOthers: z.array(z.object({ router: z.string(), reason: z.string() })).optional(),
});
export type StageProgress = z.infer<typeof stageProgressSchema>;

export const rolloutViewSchema = z.object({
  /** The rollout with the given `id`. Without one: the oldest that is unfinished, or else the last that has ended. */
  rollout: stagedRolloutSchema.nullable(),
  /** False if the rollout has ended, was interrupted, or stands still. */
  driven: z.boolean(),
  /** Null unless the rollout is running, and the writes of its stage are complete. */
  progress: stageProgressSchema.nullable(),
  /** The routers of each stage, and the entities that the rollout changes as `KIND/ID`. Only with `details`. */
  details: z.object({ stages: z.array(z.array(z.string())), entities: z.array(z.string()) }).optional(),
  /** Only with `details`: present if a new rollout may replace this one, with the failures that it would take over. */
  stalled: z
    .object({
      failures: z.array(failedChangeSchema),
      /** Whether routers with staged data may be in later stages. They then return to the stable data first. */
      allowsReturn: z.boolean().optional(),
      /** The planned writes that a replacement inherits, by their indexes, each with the router that it concerns. */
      untried: z.array(z.object({ router: z.string(), write: z.int() })).optional(),
    })
    .optional(),
  /** If `rollout` is null because another rollout has replaced it: the title and the operator of that one. */
  replacedBy: z.object({ title: z.string(), startedBy: z.string() }).optional(),
  /** Only with `policy`. */
  policy: policyViewSchema.optional(),
});
export type RolloutView = z.infer<typeof rolloutViewSchema>;

/** An unfinished rollout, in the leader's status. */
export const rolloutSummarySchema = z.object({
  /** The commands of `quorate rollout` take the id or the name. */
  id: z.string(),
  name: z.string(),
  title: z.string(),
  startedBy: z.string(),
  undoing: z.boolean(),
  stage: z.int(),
  stages: z.int(),
  driven: z.boolean(),
  /** True if the rollout is paused or interrupted. `passedAt` is then present if its stage has passed. */
  paused: z.boolean().optional(),
  /** The first of the routers for which the stage waits. */
  waiting: waitingRoutersSchema.optional(),
  passedAt: z.number().optional(),
});
export type RolloutSummary = z.infer<typeof rolloutSummarySchema>;

/** The most recent rollout after it has ended, in the leader's status. */
export const endedRolloutSchema = stagedRolloutSchema
  .pick({ title: true, startedBy: true, startedAt: true, stages: true, stage: true })
  .extend({
    id: z.string().optional(),
    /** Position of the last write, including those of an undo. */
    position: positionSchema.nullable(),
    /** `completed`, `failed` or `aborted`. A rollout that was only partly undone has failed. */
    outcome: z.string(),
    /** The outcome and its cause, for operators. */
    message: z.string(),
    /** The operator's `--message`. */
    changeMessage: z.string().optional(),
    /** The first of the routers on which it has failed. */
    failedOn: z.array(z.string()).optional(),
  });
export type EndedRollout = z.infer<typeof endedRolloutSchema>;
