/** Shows the checks before a controller loses its key, and asks for confirmation, as the command line does for a workflow. */
import { QuorateError } from '../../../../messaging/errors.js';
import type { Finding } from '../../../../messaging/schemas/operations.js';
import type { Access } from '../../../auth/access.js';
import { isOperatorMode } from '../../../auth/deployment.js';
import { dryRunSetting, understoodSetting, yesSetting } from '../../config/common.js';
import type { SettingTable, SettingValues } from '../../config/setting.js';
import { confirm, namedInScript, refuseUnnamed } from '../../output/confirm.js';
import { findingLines } from '../../output/operation-lines.js';
import type { CommandContext, ExitCode } from '../command.js';

export const keyCheckSettings = {
  dryRun: dryRunSetting('Run the checks, and change nothing'),
  yes: yesSetting,
  understood: understoodSetting('ID', 'With --yes: cut this controller off although a check fails, as after a theft'),
} as const satisfies SettingTable;

export type KeyCheckSettings = SettingValues<typeof keyCheckSettings>;

export interface KeyChecks {
  /** Such as `Revoke controller ctrl2`. */
  readonly title: string;
  /** Id of the controller. */
  readonly name: string;
  readonly findings: readonly Finding[];
}

function linesOf({ out }: CommandContext, access: Access, { title, findings }: KeyChecks): readonly string[] {
  const checks = findings.length === 0 ? [] : ['', 'Checks', ...findingLines(out, findings), ''];
  return [`${out.style('bold', title)} in cluster ${access.deployment.cluster}`, ...checks];
}

export function showDryRun(context: CommandContext, access: Access, checks: KeyChecks): ExitCode {
  const { findings } = checks;
  const mayRun = findings.every(({ outcome }) => outcome !== 'fail');
  const last = mayRun ? 'Nothing was changed (--dry-run).' : 'It cannot start; nothing was changed.';
  if (context.out.json) context.out.printJson({ findings, mayRun });
  else context.out.print([...linesOf(context, access, checks), last].join('\n'));
  return mayRun ? 0 : 1;
}

/** @throws QuorateError `check-failed`, `not-confirmed` */
export async function passChecks(
  context: CommandContext,
  access: Access,
  given: KeyCheckSettings,
  checks: KeyChecks,
): Promise<void> {
  const { out, signal } = context;
  const { name, findings } = checks;
  if (findings.length === 0) return;
  out.note(linesOf(context, access, checks).join('\n'));
  const failed = findings.find(({ outcome }) => outcome === 'fail');
  if (failed !== undefined && given.understood === undefined)
    throw new QuorateError('check-failed', `${failed.sentence.replace(/\.$/, '')}; its key is still valid`, {
      remedy: `${failed.remedy} If the key was stolen and must end at once: ${namedInScript(name)}.`,
      details: { findings },
    });
  refuseUnnamed({ yes: false, understood: given.understood }, 'cut off a controller', name);
  if (findings.every(({ outcome }) => outcome === 'ok')) return;
  // Scripts for static keys have never had to give --yes.
  const yes = given.yes || (failed === undefined && !out.canAsk && !isOperatorMode(access.deployment));
  await confirm(out, { word: name, purpose: `cut ${name} off`, yes, signal });
}
