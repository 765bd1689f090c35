/**
 * Schemas for operations. An operation is one run of a workflow, and its record is stored in the model and published.
 */
import * as z from 'zod';
import { identifierSchema, nodeIdSchema } from '../identifiers.js';
import { wireErrorSchema } from './error.js';
import { newerNameSchema, orNewer } from './newer.js';

/** SHA-256 of a file, in hexadecimal. */
export const sha256Schema = z.string().regex(/^[0-9a-f]{64}$/, 'must be a SHA-256 in hexadecimal');

/**
 * Ids of routers to leave behind, because they do not support the new index type. The cluster refuses them after the
 * operation.
 */
const leaveBehind = { leaveBehind: z.array(identifierSchema).max(1_000).default([]) };

/**
 * Workflows that revoke or rotate the key of a controller. The keys are on the operator's machine, so one step is
 * performed by the command that runs there.
 */
export const keyParametersSchema = z.discriminatedUnion('workflow', [
  z.object({ workflow: z.literal('revoke-key'), node: nodeIdSchema }),
  /** `cutsOff` is true if the controller does not have its new key yet when the old one is revoked. */
  z.object({ workflow: z.literal('rotate-key'), node: nodeIdSchema, cutsOff: z.boolean().default(false) }),
]);
export type KeyParameters = z.infer<typeof keyParametersSchema>;

/** The step that the operator's command performs. The command must not revoke the key before this step is running. */
export const revokeStepName = 'revoke-old-key';

export const keyReportSentenceMax = 1_000;

/** The progress that the operator's command reports for that step. */
export const keyReportSchema = z.object({
  /**
   * Progress of the revocation. `refused` means that every NATS server was seen to refuse the key. `unconfirmed` means
   * that the key is revoked, but may still work on some servers.
   */
  state: z.enum(['working', 'refused', 'unconfirmed', 'failed']),
  /** A description of the test results on the servers, or of the reason for the failure. */
  sentence: z.string().max(keyReportSentenceMax),
});
export type KeyReport = z.infer<typeof keyReportSchema>;

export const workflowParametersSchema = z.discriminatedUnion('workflow', [
  z.object({ workflow: z.literal('join'), node: nodeIdSchema, role: z.enum(['voter', 'learner']).default('voter') }),
  z.object({ workflow: z.literal('remove'), node: nodeIdSchema }),
  /** `with` replaces `node`. The leader sets `role` to the role of the member that leaves. */
  z.object({
    workflow: z.literal('replace'),
    node: nodeIdSchema,
    with: nodeIdSchema,
    role: z.enum(['voter', 'learner']).default('voter'),
  }),
  z.object({ workflow: z.literal('promote'), node: nodeIdSchema }),
  z.object({ workflow: z.literal('demote'), node: nodeIdSchema }),
  /**
   * `from` is the version that the member ran before. The leader fills it in, and leaves it null if it has no status of
   * the member.
   */
  z.object({
    workflow: z.literal('upgrade'),
    node: nodeIdSchema,
    from: z
      .object({ incarnation: z.int(), version: z.string().max(64), protocolMax: z.int() })
      .nullable()
      .default(null),
    /** The member may keep its version. */
    restartOnly: z.boolean().optional(),
  }),
  /** Without a target, the leader chooses the voter that has caught up furthest. */
  z.object({ workflow: z.literal('transfer'), to: nodeIdSchema.nullable().default(null) }),
  /** The file must already have been uploaded to a controller (see `restore.stage`). */
  z.object({
    workflow: z.literal('restore'),
    sha256: sha256Schema,
    sizeBytes: z.int().min(1),
    /** Name of the file, as shown in the title of the operation. */
    name: z.string().min(1).max(255),
  }),
  /** A standalone controller becomes the first member of a cluster. Default for `node`: the controller that runs the workflow. */
  z.object({ workflow: z.literal('migrate'), node: nodeIdSchema.nullable().default(null), ...leaveBehind }),
  /** A cluster becomes a standalone controller again, and the other members are removed. Default for `node`: the leader. */
  z.object({ workflow: z.literal('rollback'), node: nodeIdSchema.nullable().default(null), ...leaveBehind }),
  /**
   * Routers that hold another model discard it, and follow this cluster. The leader fills in the ids of the other
   * clusters that they follow, and the highest epoch among those clusters.
   */
  z.object({
    workflow: z.literal('adopt'),
    clusterIds: z.array(z.string().max(64)).max(128).default([]),
    epoch: z.int().min(0).nullable().default(null),
  }),
  ...keyParametersSchema.options,
]);
export type WorkflowParameters = z.infer<typeof workflowParametersSchema>;
export type WorkflowName = WorkflowParameters['workflow'];

/**
 * Operations that begin a timeline without a leader. Their records are therefore written together with the new
 * timeline.
 */
const beginnings = [
  /**
   * The quorum is permanently lost, and `node` continues alone. Data that exists only on the controllers left behind is
   * lost.
   */
  z.object({
    workflow: z.literal('recover'),
    node: nodeIdSchema,
    leaveBehind: z.array(nodeIdSchema).max(128).default([]),
  }),
  /** The cluster no longer exists, and `node` starts a new one with the model from a file. */
  z.object({
    workflow: z.literal('new-cluster'),
    node: nodeIdSchema,
    sha256: sha256Schema,
    sizeBytes: z.int().min(1),
    /** Original name of the file. */
    name: z.string().min(1).max(255),
  }),
] as const;

/** Parameters of any recorded operation: a workflow, or an operation that began a timeline. */
export const operationParametersSchema = z.discriminatedUnion('workflow', [
  ...workflowParametersSchema.options,
  ...beginnings,
]);
export type OperationParameters = z.infer<typeof operationParametersSchema>;
/** An operation that began a timeline. */
export type Beginning = Exclude<OperationParameters, WorkflowParameters>;

/** Whether the operation was requested from a leader, and can be requested again. */
export function isAsked(parameters: OperationParameters): parameters is WorkflowParameters {
  return parameters.workflow !== 'recover' && parameters.workflow !== 'new-cluster';
}

/** Workflows that cannot be undone. Scripts confirm them by name, with `--i-understand`. */
const dangerousWorkflows: ReadonlySet<WorkflowName> = new Set([
  'remove',
  'replace',
  'restore',
  'migrate',
  'rollback',
  'adopt',
]);

export function isDangerous(workflow: WorkflowName): boolean {
  return dangerousWorkflows.has(workflow);
}

/** A state of members that can make several checks warn or fail. */
const causeSchema = z.object({
  type: orNewer(
    z.enum(['route-lost', 'unreachable', 'damaged', 'out-of-contact', 'disk-full', 'not-acknowledging', 'catching-up']),
  ),
  nodes: z.array(z.string()),
});
export type Cause = z.infer<typeof causeSchema>;

export const findingSchema = z.object({
  /** Stable name of the check, e.g. `candidate-blank`. */
  check: z.string(),
  outcome: orNewer(z.enum(['ok', 'warn', 'fail'])),
  sentence: z.string(),
  /** How to fix the problem. Empty if the outcome is `ok`. */
  remedy: z.string(),
  /** Findings with the same cause have the same remedy. Only plans have it. */
  cause: causeSchema.optional(),
  /** The id of another operation that is in the way. Only plans have it. */
  operation: z.string().optional(),
});
export type Finding = z.infer<typeof findingSchema>;

/** Voters and quorum, before or after an operation, shown by `--dry-run` and before the confirmation. */
export const impactSchema = z.object({
  voters: z.int(),
  healthyVoters: z.int(),
  quorum: z.int(),
  /** How many more voters may fail before writes stop. */
  failuresSurvived: z.int(),
});
export type Impact = z.infer<typeof impactSchema>;

export const stepRecordSchema = z.object({
  step: z.string(),
  /** A human-readable description of the step. */
  title: z.string(),
  state: orNewer(z.enum(['pending', 'running', 'done', 'failed', 'skipped'])),
  detail: z.string(),
  startedAt: z.number().nullable(),
  finishedAt: z.number().nullable(),
});
export type StepRecord = z.infer<typeof stepRecordSchema>;

/** Where a request came from, as stated by the client and not verified. */
export const originSchema = z.string().max(256);

/** Parameters of an unknown workflow from a newer version. They can be read and shown, but not run. */
const newerParametersSchema = z.looseObject({ workflow: newerNameSchema });

/** An operation's record as clients read it. It accepts unknown workflows of newer versions. */
export const operationViewSchema = z.object({
  id: identifierSchema,
  parameters: z.union([operationParametersSchema, newerParametersSchema]),
  /**
   * A description of the operation, beginning with a verb. Controllers add it to their answers, but do not store it.
   */
  title: z.string().optional(),
  /** A description of the result of a successful operation. Like `title`, it is not stored. */
  outcome: z.string().optional(),
  /** Whether a request to cancel would be accepted now. It is not stored. */
  cancellable: z.boolean().optional(),
  /** Name of the operator. It is taken from the subject of the request, so NATS permissions enforce it. */
  requestedBy: z.string(),
  /** User and machine of the operator, as stated by the client. */
  origin: originSchema.nullable().optional(),
  state: orNewer(z.enum(['running', 'rolling-back', 'done', 'failed', 'cancelled'])),
  startedAt: z.number(),
  updatedAt: z.number(),
  finishedAt: z.number().nullable(),
  /** The controller that runs the operation now. */
  runner: z.string(),
  findings: z.array(findingSchema),
  before: impactSchema,
  after: impactSchema,
  steps: z.array(stepRecordSchema),
  verifications: z.array(stepRecordSchema),
  error: wireErrorSchema.nullable(),
  /** Present if the operation was cancelled. Its completed steps are then undone. */
  cancellation: z.object({ by: z.string(), origin: originSchema.nullable(), at: z.number() }).optional(),
  /** One entry for each time that the operation was resumed after a failure. */
  resumptions: z
    .array(
      z.object({
        requestId: z.string(),
        by: z.string(),
        origin: originSchema.nullable(),
        at: z.number(),
        /** `anew` starts again, `forward` continues at the failed step, and `back` continues the unwinding. */
        how: orNewer(z.enum(['anew', 'forward', 'back'])),
        // The failure before this resumption.
        after: wireErrorSchema.nullable(),
      }),
    )
    .optional(),
});
export type OperationView = z.infer<typeof operationViewSchema>;
export type ParametersView = OperationView['parameters'];

/** Whether this version knows the operation's workflow. */
export function isKnown(parameters: ParametersView): parameters is OperationParameters {
  return operationParametersSchema.safeParse(parameters).success;
}

/**
 * Whether `operation.resume` can continue the operation. Key operations cannot be resumed, because they need the
 * operator's command. Neither can those that ran without a leader.
 */
export function isResumable({ state, parameters }: Pick<OperationView, 'state' | 'parameters'>): boolean {
  return state === 'failed' && !['revoke-key', 'rotate-key', 'recover', 'new-cluster'].includes(parameters.workflow);
}

/** An operation's record as the leader reads it. It accepts only the workflows that this version knows. */
export const operationSchema = operationViewSchema.extend({ parameters: operationParametersSchema });
export type Operation = z.infer<typeof operationSchema>;

/** The answer to a dry run. */
export const operationPlanSchema = z.object({
  parameters: workflowParametersSchema,
  /** A description of the operation, beginning with a verb. */
  title: z.string().optional(),
  findings: z.array(findingSchema),
  before: impactSchema,
  after: impactSchema,
  steps: z.array(z.object({ step: z.string(), title: z.string() })),
  /** Whether the operation may be started. False if a check failed. */
  mayRun: z.boolean(),
  /** Text to type as confirmation, such as the controller's id. */
  confirmation: z.string(),
  /** For a restore, the entities that it would create, update or delete. A long list is truncated. */
  entities: z
    .array(z.object({ type: z.enum(['created', 'updated', 'deleted']), kind: z.string(), name: z.string() }))
    .optional(),
  /** For a restore, the changed lines in the texts of the listed configs, for display. */
  diffs: z.array(z.object({ config: z.string(), lines: z.array(z.string()) })).optional(),
  /** For a restore, the time at which the snapshot was written. */
  snapshotAt: z.number().optional(),
  /** For each check for losses, an opaque value that changes whenever the loss does. */
  losses: z.record(z.string(), z.string()).optional(),
});
export type OperationPlan = z.infer<typeof operationPlanSchema>;

/** The parts of a plan that an operator has confirmed. */
export const confirmedPlanSchema = z.object({
  parameters: z.record(z.string(), z.unknown()),
  /** The outcome of each check, by its name. */
  outcomes: z.record(z.string(), z.string()),
  before: impactSchema,
  after: impactSchema,
  losses: z.record(z.string(), z.string()).optional(),
  how: z.string().optional(),
  /** Whether the operator has accepted that a restore also discards all writes that were made after the plan. */
  coversWrites: z.boolean(),
});
export type ConfirmedPlan = z.infer<typeof confirmedPlanSchema>;

const confirmed = confirmedPlanSchema.optional();

type Confirmable<Options> = {
  [At in keyof Options]: Options[At] extends z.ZodObject<infer Shape>
    ? z.ZodObject<z.util.Extend<Shape, { confirmed: typeof confirmed }>>
    : never;
};

/** The parameters of each workflow, with `confirmed`. The cast is needed because `map` does not keep a tuple's type. */
export const startParametersSchema = z.discriminatedUnion(
  'workflow',
  workflowParametersSchema.options.map((option) => option.extend({ confirmed })) as Confirmable<
    typeof workflowParametersSchema.options
  >,
);
