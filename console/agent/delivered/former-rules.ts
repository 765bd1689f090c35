/** Tidies up after the rules that have a record, but no longer run. */
import { readdirSync } from 'node:fs';
import { resolve } from 'node:path';
import type { RouterLogCodeName } from '../../../messaging/clients/router/log-codes.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { RuleContext } from '../commands/commands.js';
import { SiteFiles } from '../files/site-files.js';
import { readRecord } from '../record/record.js';
import { type ApplyRules, scopeOf } from '../rules/rule.js';
import { followRename } from './handover.js';
import { leftBehind } from './left-behind.js';

/**
 * Saves the originals of each removed rule as ordinary files, and logs their paths. The files that the rule has written stay in
 * place. Never rejects.
 */
export async function tidyFormerRules(
  rules: ApplyRules,
  { dataDirectory, log }: Pick<RuleContext, 'log'> & { readonly dataDirectory: string },
  contextOf: (name: string) => RuleContext,
): Promise<void> {
  const recorded = tryOr(() => readdirSync(resolve(dataDirectory, 'agent')), []);
  const former = recorded.filter((name) => !Object.hasOwn(rules, name)).map(contextOf);
  const followRenames = async (): Promise<void> => {
    const folders = former.map(({ folder }) => folder);
    for (const [name, rule] of Object.entries(rules))
      await followRename(contextOf(name).folder, scopeOf(rule), folders);
  };
  const keepOriginals = async (context: RuleContext): Promise<void> => {
    const { keeper, record } = await filesOf(context);
    await keeper.keepOriginals(record.originals, { onlyNew: true });
  };
  const nameLeftBehind = async (): Promise<void> => {
    for (const sentence of (await leftBehind(rules, dataDirectory)).sentences)
      log('warn', sentence, { code: 'router.file.left' satisfies RouterLogCodeName });
  };
  await Promise.allSettled(former.map(async (each) => (await filesOf(each)).keepSpares([])));
  await Promise.allSettled([followRenames()]);
  await Promise.allSettled([...former.map(keepOriginals), nameLeftBehind()]);
}

async function filesOf(context: RuleContext): Promise<SiteFiles> {
  const { scope = { files: [] } } = await readRecord(context.folder, []);
  const site = new SiteFiles(scope, context);
  await site.readRecord();
  return site;
}
