/**
 * Stores the plan of a large rollout as contents. Its writes are cut into pieces, each a JSON file that is quick to read. The
 * root is one more file, the outline, which lists the pieces and has everything that the state machine needs.
 */

import * as z from 'zod';
import { formatCount } from '../util/words.js';
import { QuorateError } from '../wire/errors.js';
import { partOf } from '../wire/model/changed-configs.js';
import { blockHashSchema } from '../wire/schemas/contents.js';
import { plannedWriteSchema, type RolloutPlan, rolloutPlanSchema } from '../wire/schemas/stages.js';
import { type BlockSink, buildFile } from './build.js';
import { referencesOf } from './references.js';

/** The size is limited because the leader holds the whole plan in memory, and validates it before the rollout starts. */
export const planBytesMax = 32 * 2 ** 20;
const pieceBytes = 256 * 1024;

export const outlineSchema = z.object({
  stages: rolloutPlanSchema.shape.stages,
  pieces: z.array(blockHashSchema),
  writes: z.array(plannedWriteSchema.pick({ kind: true, id: true, version: true, shared: true, changedConfigs: true })),
  /** The contents that the writes refer to. */
  roots: z.array(blockHashSchema),
});
export type PlanOutline = z.infer<typeof outlineSchema>;

export function outlineOf({ stages, writes }: RolloutPlan, pieces: readonly string[] = []): PlanOutline {
  const roots = writes.flatMap(({ kind, patch }) => referencesOf({ kind, spec: patch.spec }).map(({ root }) => root));
  return {
    stages,
    pieces: [...pieces],
    writes: writes.map((write) => {
      const { kind, id, version, shared } = write;
      return { kind, id, version, shared, changedConfigs: partOf(write)?.slice() };
    }),
    roots: [...new Set(roots)],
  };
}

/** Returns the roots of the outline and of the pieces. */
export function buildPlan(plan: RolloutPlan, sink: BlockSink): readonly [outline: string, ...pieces: string[]] {
  const pieces: string[] = [];
  let [texts, length]: [string[], number] = [[], 0];
  for (const [at, write] of plan.writes.entries()) {
    const text = JSON.stringify(write);
    texts.push(text);
    length += text.length;
    if (length < pieceBytes && at < plan.writes.length - 1) continue;
    pieces.push(buildFile(Buffer.from(`[${texts.join()}]`), sink));
    [texts, length] = [[], 0];
  }
  return [buildFile(Buffer.from(JSON.stringify(outlineOf(plan, pieces))), sink), ...pieces];
}

/** @throws QuorateError `too-large` */
export function refuseLargePlan(bytes: number, bytesMax: number, remedy: string): void {
  if (bytes <= bytesMax) return;
  const message = `the changes of this rollout have ${formatCount(bytes)} bytes; the limit is ${formatCount(bytesMax)}`;
  throw new QuorateError('too-large', message, `Nothing was changed. ${remedy}`);
}

export const largePlanRemedy =
  'Move long texts into files, and name them with !file or !folder: stored files do not count. Routers need 0.13.0 or later for that.';
