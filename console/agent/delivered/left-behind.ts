/** Finds the files that the agent has written, and that no rule names any more. */
import { existsSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { tryOr } from '../../../messaging/util/try-or.js';
import { realPathOf } from '../files/file-version.js';
import { SiteFiles } from '../files/site-files.js';
import { type ApplyRules, claimsOf, scopeOf } from '../rules/rule.js';

export interface LeftBehind {
  /** One sentence for each file that stays on the disk, where the program may still load it. */
  readonly sentences: readonly string[];
  /** The folders of the files that a rule has dropped, and that the agent has yet to remove or may have to bring back. */
  readonly folders: readonly string[];
}

export async function leftBehind(rules: ApplyRules, dataDirectory: string): Promise<LeftBehind> {
  const claims = claimsOf(rules);
  const [sentences, folders]: [string[], string[]] = [[], []];
  for (const name of tryOr(() => readdirSync(join(dataDirectory, 'agent')), [])) {
    const rule = Object.hasOwn(rules, name) ? rules[name] : undefined;
    const context = { name, ...claims, folder: join(dataDirectory, 'agent', name), log: () => undefined };
    const site = new SiteFiles(rule ? scopeOf(rule) : { files: [] }, context);
    await site.readRecord().catch(() => undefined);
    const { originals, dropped = {} } = site.record;
    const isOwn = (path: string): boolean => rule !== undefined && (site.holdings.isInFolder(path) || path in dropped);
    if (rule !== undefined)
      folders.push(...Object.entries(dropped).map(([path, root]) => root || dirname(realPathOf(path))));
    for (const path of Object.keys(originals))
      if (!claims.ruleFiles.includes(path) && !isOwn(path) && site.loaded?.files[path] !== null && existsSync(path))
        sentences.push(
          `${path} was written by the rule ${name}, which no longer names it. It stays until you remove it`,
        );
  }
  return { sentences, folders: [...new Set(folders)].filter((folder) => existsSync(folder)) };
}
