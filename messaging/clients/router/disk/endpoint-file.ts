/**
 * Keeps the last good list of controllers on disk. A crash while writing leaves either the old file or the new one. A file that
 * cannot be used counts as missing, whatever its contents, so it never harms the router.
 */

import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import * as z from 'zod';
import { isNotFound, replaceFile } from '../../../files/atomic-file.js';
import { parseOrUndefined } from '../../../util/try-or.js';
import type { EndpointList } from '../../../wire/schemas/router.js';
import { decideEndpoints, type EndpointFinding } from '../sync/endpoints.js';

export const endpointFileName = 'endpoints.json';

const fileSchema = z.object({ format: z.literal(1), sha256: z.string(), list: z.unknown() });

/** Reads the saved list. Never throws: if the file cannot be used, the result gives the reason. */
export async function readEndpointFile(path: string, cluster: string): Promise<EndpointFinding> {
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    return isNotFound(error)
      ? { found: 'missing', sentence: `there is no file ${path}` }
      : { found: 'unreadable', sentence: `the file ${path} cannot be read: ${reason}` };
  }
  if (text.trim() === '') return { found: 'empty', sentence: `the file ${path} is empty` };
  const file = fileSchema.safeParse(parseOrUndefined(text));
  if (!file.success) return { found: 'damaged', sentence: `the file ${path} is not valid` };
  if (file.data.sha256 !== checksum(file.data.list))
    return { found: 'damaged', sentence: `the file ${path} has a wrong checksum` };
  const decision = decideEndpoints(null, file.data.list, cluster);
  if (decision.decision === 'accept')
    return { found: 'list', list: decision.list, ...(decision.skipped && { skipped: decision.skipped }) };
  const why = decision.decision === 'refuse' ? decision.sentence : 'it is empty';
  return { found: 'damaged', sentence: `the list in the file ${path} cannot be used: ${why}` };
}

export function writeEndpointFile(path: string, list: EndpointList): Promise<void> {
  return replaceFile(path, [`${JSON.stringify({ format: 1, sha256: checksum(list), list }, null, 2)}\n`]);
}

function checksum(list: unknown): string {
  return hash('sha256', JSON.stringify(list) ?? '');
}
