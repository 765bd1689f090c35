/** What an agent tells an administrator about its programs. Its times are ages, because the clock of a site may be wrong. */
import * as z from 'zod';
import { entityIdSchema } from './model.js';

/** The protocol version from which agents answer. */
export const inspectionVersion = 15;

/** An agent shortens its answer to this size. A controller takes 64 KiB from a router. */
export const inspectionBytesMax = 60 * 1024;

/** A site answers at most once in this time, and the leader waits for `timeoutMs`. */
export const inspectionTimes = { pauseMs: 2_000, timeoutMs: 10_000 } as const;

export const commandNames = ['render', 'check', 'reload', 'health'] as const;
export type CommandName = (typeof commandNames)[number];

const commandRunSchema = z.object({
  command: z.enum(commandNames),
  beganAgoMs: z.number(),
  /** Absent while it runs. */
  tookMs: z.number().optional(),
  /** Absent unless it has exited by itself. */
  exitCode: z.int().optional(),
  /** How it has ended otherwise, such as `timed out after 15 s`. */
  ending: z.string().optional(),
  /** The end of its output, without private text. Of `render`, only the standard error. */
  output: z.string(),
});
export type CommandRun = z.infer<typeof commandRunSchema>;

const editSchema = z.object({
  path: z.string(),
  /** Such as `+1 -1 lines` or `deleted`, or why the contents are not shown. */
  summary: z.string(),
  /** A unified diff from the agent's file to the present one. */
  lines: z.array(z.string()),
});
export type FileEdit = z.infer<typeof editSchema>;

const inspectedProgramSchema = z.object({
  rule: z.string(),
  types: z.array(entityIdSchema),
  /** For how long `health` has given its present result, since this rule was loaded. */
  healthForMs: z.number().optional(),
  /** The last run of each command, since this rule was loaded. */
  commands: z.array(commandRunSchema),
  /** The first of the `editCount` files that somebody else has changed or deleted. */
  edits: z.array(editSchema),
  editCount: z.int(),
  /** The newest of the `foreignCount` files in the rule's folder that no rule manages. */
  foreign: z.array(z.object({ path: z.string(), bytes: z.number(), changedAgoMs: z.number() })),
  foreignCount: z.int(),
});
export type InspectedProgram = z.infer<typeof inspectedProgramSchema>;

export const inspectionSchema = z.object({
  programs: z.array(inspectedProgramSchema),
  /** The end of the agent's log, oldest first. */
  log: z.array(z.object({ agoMs: z.number(), level: z.string(), text: z.string() })),
});
export type Inspection = z.infer<typeof inspectionSchema>;

/** Why there is no inspection. `older`: an agent of 0.12.0. `no-agent`: a program with the library, or a router without rules. */
export const unansweredSchema = z.enum(['offline', 'older', 'no-agent', 'timeout']);
export type Unanswered = z.infer<typeof unansweredSchema>;
