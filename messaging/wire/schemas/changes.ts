/** Past changes of the model, and plans for undoing them. */
import * as z from 'zod';
import { positionSchema } from '../position.js';
import { wireErrorSchema } from './error.js';
import { entityIdSchema, entityKindSchema, entitySchema } from './model.js';

/** The fields of an entity that an operator sets. */
export const contentSchema = entitySchema.pick({ name: true, tags: true, spec: true });
export type Content = z.infer<typeof contentSchema>;

/** A number of entities of one kind that were changed in the same way. */
export const changeCountSchema = z.object({
  type: z.enum(['created', 'updated', 'deleted']),
  kind: entityKindSchema,
  count: z.int().min(1),
});
export type ChangeCount = z.infer<typeof changeCountSchema>;

/** The change made by one command. If it changed several entities, this describes the last of them. */
export const pastChangeSchema = z.object({
  position: positionSchema,
  /** Id of the request. A command that makes several changes numbers their ids: `ID`, `ID-2`, `ID-3`. */
  requestId: z.string(),
  /** Name of the operator. It is taken from the subject of the request, so NATS permissions enforce it. */
  by: z.string(),
  /** Only with `named`: the position of the last write of its command, if that is another. It is the name of the whole change. */
  partOf: positionSchema.optional(),
  /** The operator's `--message`. */
  message: z.string().optional(),
  /** For an undo: the position of the change that it has taken back, such as `r42@3`. */
  undoes: z.string().optional(),
  /** Set if the operator overrode the rollout policy. */
  overridesPolicy: z.boolean().optional(),
  /** Set if the command did not wait for windows. The last 1,000 such commands are known. */
  now: z.boolean().optional(),
  /** Time of the change, in milliseconds since 1970, by the clock of the leader that accepted the request. */
  at: z.number(),
  type: changeCountSchema.shape.type,
  /** The entity after the change; for a deletion, its last state. */
  entity: entitySchema,
  /** The entity before the change. Null if it did not exist, and absent if its earlier state is unknown. */
  before: contentSchema.nullable().optional(),
  /** True if the large values of this change are no longer kept. They are missing from `entity`, and `before` is absent. */
  trimmed: z.boolean().optional(),
  /** True if `before` is kept, but absent because the answer would exceed 512 KiB. Ask for it with `onlyBefore`. */
  tooLarge: z.boolean().optional(),
  /** Counts of all changes of the command. In the history of one entity, only the change of that entity is counted. */
  counts: z.array(changeCountSchema),
});
export type PastChange = z.infer<typeof pastChangeSchema>;

/** Identifies a change, either by its formatted position (`r42@3`) or by the id of its request. */
export const changeNameSchema = z.string().min(4).max(128);

export const undoStepSchema = z.object({
  /** The undo's effect on the entity. */
  type: changeCountSchema.shape.type,
  kind: entityKindSchema,
  id: entityIdSchema,
  /** The entity before the undo, or null if it does not exist. */
  before: contentSchema.nullable(),
  after: contentSchema.nullable(),
});
export type UndoStep = z.infer<typeof undoStepSchema>;

export const undoObstacleSchema = z.object({
  kind: entityKindSchema,
  id: entityIdSchema,
  error: wireErrorSchema,
  /** The later change of the entity. Present if that change is the reason for the conflict. */
  later: pastChangeSchema.optional(),
});
export type UndoObstacle = z.infer<typeof undoObstacleSchema>;

export const undoStepsMax = 100;

export const undoPlanSchema = z.object({
  /** The change that is undone. */
  change: pastChangeSchema,
  /** Counts of the changes that the undo would make. */
  counts: z.array(changeCountSchema),
  /** The entities that would change, up to 100, and as far as they fit into the message. If not even one fits, it lacks its values. */
  steps: z.array(undoStepSchema),
  /** The conflicts that prevent the undo, up to 20. */
  obstacles: z.array(undoObstacleSchema),
  /** The failed changes that the undo would bring back, up to 20. Absent if none is known. They do not prevent it. */
  failedBefore: z.array(z.object({ kind: z.string(), id: z.string(), message: z.string() })).optional(),
  /** Whether `model.undo` with the same parameters would be carried out. */
  mayRun: z.boolean(),
  /** Position of the model when the plan was made. */
  position: positionSchema,
});
export type UndoPlan = z.infer<typeof undoPlanSchema>;
