/** The settings of a router: `router.apply`, which makes it an agent, and its enrolment token. */

import { existsSync } from 'node:fs';
import { readGiven } from '../../../messaging/files/given-file.js';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { rulesSchema } from '../../agent-rules/rule-schema.js';
import type { EnrolmentToken } from '../../auth/token.js';
import type { AgentInstallation } from '../../deploy/agent-unit.js';
import { hostConfigPaths } from '../../deploy/layout.js';
import { anyText } from '../../presentation/value-schemas.js';
import { usageError } from '../../terminal/context.js';
import { fileSetting, setting } from '../config/common.js';
import { loadConfigFile } from '../config/file.js';
import { resolveSettings } from '../config/resolve.js';
import type { SettingValues } from '../config/setting.js';

export const applySetting = setting({
  key: 'router.apply',
  describe: 'The files and the commands for each program, as described in docs/guides/agent.md',
  schema: rulesSchema.optional(),
});

export const signersSetting = fileSetting({
  key: 'router.ruleSigners',
  describe: "The keys that may sign delivered rules, in the format of OpenSSH's allowed signers",
});

/**
 * Takes the rules from the given file, or else from the installed config file. Returns null for a plain router.
 * @throws QuorateError `invalid-config`
 */
export async function agentToInstall(given: string | undefined): Promise<AgentInstallation | null> {
  if (given === undefined && !existsSync(hostConfigPaths.router)) return null;
  const path = given ?? hostConfigPaths.router;
  readTextFile(path, { remedy: 'Correct the path given with --agent.' });
  const file = loadConfigFile(path, null);
  const { rules } = resolveSettings({ rules: applySetting }, { flags: {}, env: {}, file });
  if (rules === undefined && given === undefined) return null;
  if (rules === undefined)
    throw new QuorateError('invalid-config', `${path} has no section \`router.apply\``, {
      remedy: 'docs/guides/agent.md describes that section.',
    });
  const section = file.get('router.apply');
  const { refuseRelativePaths } = await import('../../agent-rules/rules-config.js');
  refuseRelativePaths(file, rules);
  const { describeInstallation } = await import('../../agent/installation.js');
  return { ...(await describeInstallation(rules)), section: given === undefined ? undefined : section };
}

export const tokenSettings = {
  token: setting({
    flag: 'token',
    env: 'QUORATE_ENROL_TOKEN',
    placeholder: 'TOKEN',
    describe:
      'The token that `quorate auth enrol router NAME` printed; other users of this machine may see it, but it works only once',
    schema: anyText.optional(),
  }),
  tokenFrom: fileSetting({
    flag: 'token-from',
    describe: 'File that holds the token, - for standard input',
  }),
} as const;

/** @throws QuorateError `usage`, `invalid-request` */
export async function givenToken({ token, tokenFrom }: SettingValues<typeof tokenSettings>): Promise<EnrolmentToken> {
  if ((token === undefined) === (tokenFrom === undefined))
    throw usageError(
      'exactly one of --token and --token-from is needed',
      'Give the token that `quorate auth enrol` printed.',
    );
  const { decodeToken } = await import('../../auth/token.js');
  return decodeToken(token ?? (await readGiven(tokenFrom ?? '')));
}
