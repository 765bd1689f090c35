/**
 * Flags with which scripts confirm irreversible workflows. The target's name must be repeated:
 * `--yes --i-understand NAME`.
 */
import { isDangerous, type WorkflowParameters } from '../../../../messaging/wire/schemas/operations.js';
import { understoodSetting } from '../../config/common.js';
import type { SettingTable } from '../../config/setting.js';
import { namedInScript, refuseUnnamed } from '../../output/confirm.js';

export const understoodSettings = {
  understood: understoodSetting(
    'NAME',
    'The name that you would have to type; needed with --yes if the operation cannot be undone',
  ),
} as const satisfies SettingTable;

export interface ConfirmFlags {
  readonly yes: boolean;
  readonly dryRun: boolean;
  readonly understood?: string | undefined;
}

/** Flags that replace typing `word` in a script. */
export function inScriptOf({ workflow }: WorkflowParameters, word?: string): string {
  return isDangerous(workflow) ? namedInScript(word) : '--yes';
}

/**
 * Fails if the flags do not properly confirm the workflow. `word` is the text that the operator would have to type, or
 * undefined if it is not known yet.
 * @throws QuorateError `not-confirmed`
 */
export function refuseUnconfirmed(given: ConfirmFlags, { workflow }: WorkflowParameters, word?: string): void {
  if (given.dryRun) return;
  const yes = given.yes && isDangerous(workflow);
  refuseUnnamed({ ...given, yes }, `start an operation that cannot be undone: ${workflow}`, word);
}
