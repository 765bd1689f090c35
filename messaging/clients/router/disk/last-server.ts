/** Remembers the last NATS server through which the router reached its cluster. No list may name that server. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { replaceFile } from '../../../files/atomic-file.js';
import { parseOrUndefined } from '../../../util/try-or.js';

const fileName = 'quorate-server.json';
const fileSchema = z.object({ cluster: z.string(), server: z.string() });

/** Never throws: a file that cannot be used counts as missing. */
export async function readLastServer(directory: string, cluster: string): Promise<string | undefined> {
  const text = await readFile(join(directory, fileName), 'utf8').catch(() => '');
  const { data } = fileSchema.safeParse(parseOrUndefined(text.trimStart()));
  return data?.cluster === cluster ? data.server : undefined;
}

export function writeLastServer(directory: string, cluster: string, server: string): Promise<void> {
  return replaceFile(join(directory, fileName), [`${JSON.stringify({ cluster, server })}\n`]);
}
