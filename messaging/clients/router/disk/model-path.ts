/** Chooses the file for a router's model. The data directory is shared with the program, which may have its own `model.json`. */
import { open, stat } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { parseOrUndefined } from '../../../util/try-or.js';

export const modelFileName = 'model.json';
const fallbackFileName = 'quorate-model.json';

const opening = '{\n  "format": "quorate-export",\n';
const headBytes = 1_024;
const savedByClientSchema = z.object({ format: z.literal('quorate-export'), router: z.string() });

/** Once the fallback file exists, it stays in use, because the program may write its own file again at any time. */
export async function modelPathIn(directory: string): Promise<string> {
  const usual = join(directory, modelFileName);
  const fallback = join(directory, fallbackFileName);
  const hasFallback = (await stat(fallback).catch(() => null)) !== null;
  return hasFallback || (await belongsToProgram(usual).catch(() => false)) ? fallback : usual;
}

async function belongsToProgram(path: string): Promise<boolean> {
  const file = await open(path, 'r');
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(headBytes), 0, headBytes, 0);
    const head = buffer.toString('utf8', 0, bytesRead);
    if (head.startsWith(opening) && head.includes('\n  "router": ')) return false;
    const text = (await file.readFile('utf8')).replaceAll('\0', '').trimStart();
    const value = parseOrUndefined(text);
    if (value !== undefined) return !savedByClientSchema.safeParse(value).success;
    // A file of the client that is damaged is empty, or still has a part of its header.
    return !opening.startsWith(text) && !text.includes('"quorate-export"');
  } finally {
    await file.close();
  }
}
