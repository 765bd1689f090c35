/** Which change of their configs the routers run. */
import * as z from 'zod';
import { positionSchema } from '../position.js';

/** The command that has written the data of a config. */
export const configChangeSchema = z.object({
  /** The id of the command. */
  id: z.string(),
  /** The position of its last write, as in the history. */
  position: positionSchema,
  /** Milliseconds since 1970. */
  at: z.number(),
  by: z.string(),
  message: z.string().optional(),
  /** For an undo: the position of the change that it has taken back. */
  undoes: z.string().optional(),
});
export type ConfigChange = z.infer<typeof configChangeSchema>;

export const runningStates = ['current', 'staged', 'not-received', 'gone-back', 'unknown'] as const;

export const configCauses = [
  'rejected',
  'unverified',
  'edited',
  'no-rule',
  'unhealthy',
  'pending',
  'no-handler',
  'unproven',
  'waiting',
  'clone',
  'paused',
] as const;
export type ConfigCause = (typeof configCauses)[number];

export const runningConfigSchema = z.object({
  type: z.string(),
  /** The name of the config. Null for the site configs of this type, each of which has one router. */
  config: z.string().nullable(),
  /** What the routers run: `none` if they have no config of this type, and `unknown` if nothing proves the change. */
  change: z.union([configChangeSchema, z.enum(['none', 'unknown'])]),
  /**
   * `current`: the data that the model has for them. `staged`: that of an unfinished rollout. `not-received`: they have
   * not applied the model's data yet. `gone-back`: they have rejected it, and run other data.
   */
  state: z.enum(runningStates),
  /** Why the state or the change is unknown, or why the routers have rejected the model's data. */
  reason: z.string().optional(),
  /**
   * Only with `causes`: why the routers are not known to run the model's data. `unverified`: it waits for a health check
   * that failed before it too. `no-rule`: an agent has no rule for the type. `unhealthy`: the program has the data,
   * but its own health check fails. `no-handler`: another program reports nothing about the type. With these last two,
   * the state may be `current`. `unproven`: the report allows no conclusion. `waiting`: its window is closed.
   * `clone`: a second process with the router's id lacks the data. `paused`: the data is that of a rollout which does not move.
   */
  cause: z.enum(configCauses).optional(),
  /** Only with `causes`: `running` while the routers may still take current data back, and `unknown` if they do not report that. */
  probation: z.enum(['running', 'unknown']).optional(),
  /** Only with `change`: whether that command has changed this config of these routers, and no later one has. */
  changed: z.boolean().optional(),
  /** Unless the state is `current` or `staged`: the change that gave the routers the model's data. */
  lacks: z.union([configChangeSchema, z.literal('unknown')]).optional(),
  /** True if the health check of the program fails. */
  unhealthy: z.boolean().optional(),
  /** True if this data gave an agent the same files as the data before it. */
  unchanged: z.boolean().optional(),
  routers: z.array(z.string()),
  /** True if these routers are offline, with or without a report. */
  offline: z.boolean().optional(),
  /** Present if these routers are offline: for each, the milliseconds since the report on which the row rests. */
  reportedMsAgo: z.array(z.number()).optional(),
});
export type RunningConfig = z.infer<typeof runningConfigSchema>;

export const runningParamsSchema = z.object({
  router: z.string().min(1).max(64).optional(),
  config: z.string().optional(),
  /** Also fills in `cause`. */
  causes: z.boolean().optional(),
  /** Also fills in `changed`, for the command that wrote this position. */
  change: positionSchema.optional(),
  /** With `change`: leaves out the routers that the command has neither written nor given a config. */
  concerned: z.boolean().optional(),
});
export type RunningParams = z.infer<typeof runningParamsSchema>;

/** The verdict on one config of a router, without the changes. */
export const configVerdictSchema = runningConfigSchema.pick({ type: true, state: true, reason: true });
export type ConfigVerdict = z.infer<typeof configVerdictSchema>;

/** Whether the routers run the data that the model has for them. */
export const isCurrent = ({ state }: Pick<RunningConfig, 'state'>): boolean =>
  state === 'current' || state === 'staged';

const idOf = (change: RunningConfig['change'] | undefined) => (typeof change === 'object' ? change.id : change);

/** Rows with the same key differ only in their routers. */
export function runningKeyOf(row: RunningConfig): string {
  const { type, config, change, lacks, state, reason, cause, changed, unhealthy, unchanged, offline } = row;
  return JSON.stringify([
    type,
    config,
    idOf(change),
    idOf(lacks),
    state,
    reason,
    cause,
    row.probation,
    changed,
    unhealthy,
    unchanged,
    offline,
    !row.reportedMsAgo,
  ]);
}

export function mergedRows(rows: Iterable<RunningConfig>): RunningConfig[] {
  return [...Map.groupBy(rows, runningKeyOf).values()].flatMap((same) =>
    same.slice(-1).map((row) => ({
      ...row,
      routers: same.flatMap(({ routers }) => routers),
      ...(row.reportedMsAgo && { reportedMsAgo: same.flatMap(({ reportedMsAgo }) => reportedMsAgo ?? []) }),
    })),
  );
}
