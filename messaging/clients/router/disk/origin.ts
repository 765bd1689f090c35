/**
 * Finds the cluster that a router belongs to when its list of controllers is missing or damaged. Every model file names
 * that cluster in its header, which is usable even if the model is too old, has another scope, or is cut off.
 */

import { open, readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import * as z from 'zod';
import { parseOrUndefined } from '../../../util/try-or.js';
import { positionSchema } from '../../../wire/position.js';
import type { Origin } from '../sync/endpoints.js';
import { modelPathIn } from './model-path.js';

const modelFiles = /^(?:quorate-)?model(?:[.-].+)?\.json$/;
const headBytesMax = 65_536;
const headSchema = z.object({ cluster: z.string(), clusterId: z.string().max(64), position: positionSchema });

/** The saved model decides, or else the file with the highest epoch. Returns null if no file names a cluster. Never throws. */
export async function readOrigin(directory: string, cluster: string): Promise<Origin | null> {
  const names = (await readdir(directory).catch(() => [])).filter((name) => modelFiles.test(name));
  if (names.length === 0) return null;
  const current = basename(await modelPathIn(directory));
  const found: Origin[] = [];
  for (const name of names) {
    const { data: head } = headSchema.safeParse(await readHead(join(directory, name)).catch(() => undefined));
    if (head?.cluster !== cluster) continue;
    const origin = { clusterId: head.clusterId, position: { ...head.position, index: 0 } };
    if (name === current) return origin;
    found.push(origin);
  }
  return found.sort((a, b) => b.position.timeline.epoch - a.position.timeline.epoch)[0] ?? null;
}

async function readHead(path: string): Promise<unknown> {
  const file = await open(path, 'r');
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(headBytesMax), 0, headBytesMax, 0);
    const text = buffer.toString('utf8', 0, bytesRead).trimStart();
    return parseOrUndefined(text) ?? parseOrUndefined(text.replace(/,\s*"exportedAt".*/s, '}'));
  } finally {
    await file.close();
  }
}
