/** Finds the files that the agent has written, and that no rule names any more. The program may still load them. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../messaging/util/try-or.js';
import { isBelow } from './folder.js';
import { readRecord } from './record.js';
import { type ApplyRules, namedFiles } from './rule.js';

/** One sentence for each file. */
export async function leftBehind(rules: ApplyRules, dataDirectory: string): Promise<readonly string[]> {
  const named = namedFiles(rules);
  const sentences: string[] = [];
  for (const name of tryOr(() => readdirSync(join(dataDirectory, 'agent')), [])) {
    const record = await readRecord(join(dataDirectory, 'agent', name), []).catch(() => undefined);
    const folder = Object.hasOwn(rules, name) ? rules[name]?.folder?.path : undefined;
    const isHeld = (path: string) => folder !== undefined && isBelow(folder, path);
    const isReleased = (path: string) => record?.folder?.settled.includes(path) && !record.folder.held.includes(path);
    for (const path of Object.keys(record?.originals ?? {}))
      if (!named.includes(path) && !isHeld(path) && !isReleased(path) && existsSync(path))
        sentences.push(
          `${path} was written by the rule ${name}, which no longer names it. It stays until you remove it`,
        );
  }
  return sentences;
}
