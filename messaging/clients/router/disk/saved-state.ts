/** Reads what an earlier process of the router has saved. */

import { join } from 'node:path';
import { realClock } from '../clock.js';
import type { RouterOptions } from '../options.js';
import { endpointFileName, readEndpointFile } from './endpoint-file.js';
import { readLastServer } from './last-server.js';
import { readModelFile } from './model-file.js';
import { readOrigin } from './origin.js';

export function diskOptionsOf({
  cluster,
  id,
  scope = 'whole',
  dataDirectory,
  modelAgeMaxMs = Infinity,
}: RouterOptions) {
  return { cluster, router: id, scope, directory: dataDirectory, ageMaxMs: modelAgeMaxMs };
}

export type SavedState = Awaited<ReturnType<typeof readSavedState>>;

export async function readSavedState(options: RouterOptions) {
  const path = join(options.dataDirectory, endpointFileName);
  const endpoints = await readEndpointFile(path, options.cluster);
  const list = endpoints.found === 'list' ? endpoints.list : null;
  const now = (options.clock ?? realClock).wallMs();
  const saved = options.saveModel === false ? null : await readModelFile({ ...diskOptionsOf(options), list, now });
  const origin = list === null ? await readOrigin(options.dataDirectory, options.cluster) : null;
  const lastServer = await readLastServer(options.dataDirectory, options.cluster);
  return { endpoints, saved, origin, lastServer };
}
