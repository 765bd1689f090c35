/** Renders and checks the files of a rule, and compares them with the present ones. It changes none of them. */
import { promises } from 'node:fs';
import { basename, join } from 'node:path';
import { contentOf } from '../../messaging/clients/router/config/config-store.js';
import { dataKeyOf, revisionOf } from '../../messaging/clients/router/config/variants.js';
import { reasonOf } from '../../messaging/files/text-file.js';
import { withMasks } from '../../messaging/util/masks.js';
import type { JsonMap } from '../../messaging/wire/kinds/document.js';
import { RuleCommands, type RuleContext } from './commands/commands.js';
import { runShell } from './commands/shell.js';
import { checkDraft, draftOf } from './files/draft.js';
import { differingPaths, type FileVersion } from './files/file-version.js';
import { filesBelow } from './files/folder.js';
import { SiteFiles } from './files/site-files.js';
import { type ApplyRule, scopeOf } from './rules/rule.js';

export interface RulePreview {
  readonly rule: string;
  readonly hasConfig: boolean;
  /** Why the agent would reject the config; null if it would not. */
  readonly error: string | null;
  readonly files: readonly {
    readonly path: string;
    readonly change: 'created' | 'updated' | 'removed' | 'none';
    readonly diff: string;
  }[];
  /** For a rule with a folder: the files there that the agent leaves alone. */
  readonly others?: readonly string[] | undefined;
}

interface PreviewContext extends RuleContext {
  readonly recordFolder: string;
  readonly signal: AbortSignal;
}

/** `context.folder` is a temporary one, and `recordFolder` is that of the agent. */
export async function previewRule(
  rule: ApplyRule,
  data: JsonMap | null,
  context: PreviewContext,
): Promise<RulePreview> {
  const commands = new RuleCommands(rule, context);
  const files: RulePreview['files'][number][] = [];
  const preview = { rule: context.name, hasConfig: data !== null, error: null, files };
  if (data === null) return preview;
  const { site, call } = await trialOn(rule, commands, data, context);
  try {
    const draft = await draftOf(site, commands, data, call);
    const { wanted, present } = draft;
    const differing = new Set(differingPaths(wanted, present));
    for (const [path, after] of Object.entries(wanted)) {
      const before = present[path] ?? null;
      const change = before === null ? 'created' : 'updated';
      if (!differing.has(path)) files.push({ path, change: 'none', diff: '' });
      else if (after === null) files.push({ path, change: 'removed', diff: '' });
      else files.push({ path, change, diff: await diffOf(path, before, after, context) });
    }
    await checkDraft(site, commands, draft, call);
    const others =
      rule.folder &&
      filesBelow(rule.folder.path).filter((path) => !(path in wanted) && !context.ruleFiles?.includes(path));
    return { ...preview, others };
  } catch (error) {
    return { ...preview, error: reasonOf(error) };
  }
}

/** @throws StepError if the agent would reject the data */
export async function testRule(rule: ApplyRule, data: JsonMap, context: PreviewContext): Promise<void> {
  const commands = new RuleCommands(rule, context);
  const { site, call } = await trialOn(rule, commands, data, context);
  await checkDraft(site, commands, await draftOf(site, commands, data, call), call);
}

async function trialOn(rule: ApplyRule, commands: RuleCommands, data: JsonMap, context: PreviewContext) {
  const site = new SiteFiles(scopeOf(rule), { ...context, folder: context.recordFolder }, commands);
  await site.readRecord();
  const { loaded } = site.record;
  const { key } = contentOf(data);
  // If this data is already running, reuse its revision, so that the revision does not show as a difference.
  const running = loaded !== null && dataKeyOf(loaded) === key ? site.loaded?.revision : undefined;
  const revision = running || revisionOf(key);
  // The dry run assumes that the running data is good.
  const call = { signal: context.signal, revision, passed: [], good: loaded ?? undefined, isUndo: async () => false };
  return { site, call };
}

async function diffOf(
  path: string,
  before: FileVersion | null,
  after: FileVersion,
  { folder, env }: PreviewContext,
): Promise<string> {
  if (before?.sha256 === after.sha256) return 'Only the mode or the owner differs.';
  if (after.link !== undefined) return `It becomes a link to ${after.link}.`;
  if ([before, after].some((version) => version !== null && (version.mode & 0o004) === 0))
    return 'The contents are not shown, because other users may not read the file.';
  const textOf = (version: FileVersion | null): string => version?.bytes?.toString('latin1') ?? '';
  const texts = withMasks({ field: basename(path), before: textOf(before), after: textOf(after) });
  await promises.writeFile(join(folder, 'present'), texts.before, 'latin1');
  await promises.writeFile(join(folder, 'new'), texts.after, 'latin1');
  const line = 'cd "$FOLDER" && diff -u -L present -L new present new; status=$?; rm present new; test $status -le 1';
  const result = await runShell(line, { env: { PATH: env['PATH'], FOLDER: folder }, timeoutMs: 60_000, input: '' });
  return result.isOk ? result.output.toString().trimEnd() : `The difference cannot be shown: ${result.said}`;
}
