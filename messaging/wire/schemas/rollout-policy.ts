/** The rollout policy, which limits how many routers one change can reach at once. */
import * as z from 'zod';

export const bakeMsMax = 86_400_000;
export const retryModes = ['auto', 'manual'] as const;

/** The routers that may fail without undoing a rollout: a count, or a percentage of the routers reached so far. */
export const toleranceSchema = z
  .string()
  .regex(/^(?:\d{1,6}|\d{1,2}(?:\.\d{1,4})?%)$/, { error: 'must be a count, or a percentage below 100%' });

export const rolloutPolicySchema = z.object({
  /** As for `--stages`, such as `1,25%,100%`. In a request, `none` clears the policy, and turns the default one off. */
  stages: z.string().min(1).max(1_000),
  bakeMs: z.number().min(0).max(bakeMsMax),
  tolerate: toleranceSchema.optional(),
  /** A tag. Routers that share a value of it are never all in one stage. */
  spread: z.string().min(1).max(256).optional(),
  /** With `manual`, a change that has failed or was aborted needs `retry` to start again. */
  retry: z.enum(retryModes).optional(),
});
export type RolloutPolicy = z.infer<typeof rolloutPolicySchema>;

export const policyChangeSchema = z.object({
  requestId: z.string(),
  at: z.number(),
  by: z.string(),
  /** Null if the policy was cleared. */
  policy: rolloutPolicySchema.nullable(),
  /** Set if the change has turned the default policy off too. */
  isOff: z.boolean().optional(),
});
export type PolicyChange = z.infer<typeof policyChangeSchema>;

/** What the policy allows at present outside a rollout. */
export const allowanceSchema = z.object({
  /** Number of routers that may be changed or stopped within one bake time. */
  limit: z.int(),
  /** The routers that already count, each with the remaining time. That is null if an unfinished rollout decides it. */
  used: z.array(
    z.object({
      router: z.string(),
      forMs: z.number().nullable(),
      /** The id of the unfinished rollout that stops the router, or that has it in its first stage. */
      rollout: z.string().optional(),
      isStopped: z.boolean().optional(),
      /** Set if the router has a window, and has yet to apply a write. Its bake time begins when it does. */
      isWaiting: z.boolean().optional(),
    }),
  ),
});
export type Allowance = z.infer<typeof allowanceSchema>;

export const policyViewSchema = z.object({
  /** Null if no policy is set. */
  current: rolloutPolicySchema.extend({ allowance: allowanceSchema }).nullable(),
  /** The most recent changes of the policy, newest first. */
  changes: z.array(policyChangeSchema),
});
export type PolicyView = z.infer<typeof policyViewSchema>;
export type CurrentPolicy = NonNullable<PolicyView['current']>;

/** The part of the allowance that a rollout uses. */
export const admissionSchema = z.object({
  limit: z.int(),
  /** The routers that get new data first. They count until the first stage has passed. */
  canaries: z.array(z.string()),
  /** The routers that the rollout stops. They count until it ends. */
  stopped: z.array(z.string()),
});
export type Admission = z.infer<typeof admissionSchema>;
