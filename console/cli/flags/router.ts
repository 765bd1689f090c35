/** The settings of a router: `router.apply`, which makes it an agent, and its enrolment token. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { readGiven } from '../../../messaging/files/given-file.js';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { rulesSchema } from '../../agent-rules/rule-schema.js';
import type { EnrolmentToken } from '../../auth/token.js';
import type { AgentInstallation } from '../../deploy/agent-unit.js';
import { hostConfigPaths, signersFile as installedSigners } from '../../deploy/layout.js';
import { anyText } from '../../formats/value-schemas.js';
import type { ConfigFile } from '../../formats/yaml/config-file.js';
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
 * Takes the rules and the signers from the given files, or else from the installed config file. Returns null for a plain router.
 * @throws QuorateError `invalid-config`
 */
export async function agentToInstall({
  agentFile,
  signersFile,
}: Readonly<Partial<Record<'agentFile' | 'signersFile', string | undefined>>>): Promise<AgentInstallation | null> {
  const installed = existsSync(hostConfigPaths.router) ? loadConfigFile(hostConfigPaths.router, null) : null;
  const file = agentFile === undefined ? installed : readAgentFile(agentFile);
  const { rules } = resolveSettings({ rules: applySetting }, { flags: {}, env: {}, file });
  const { named } = resolveSettings({ named: signersSetting }, { flags: {}, env: {}, file: installed });
  // The service runs in the root directory.
  const signers = signersFile ?? (named && resolve('/', named));
  if (rules === undefined && signers === undefined) return null;
  const [{ refuseRelativePaths }, { readSigners }, { describeInstallation }] = await Promise.all([
    import('../../agent-rules/rules-config.js'),
    import('../../agent-rules/signers-file.js'),
    import('../../agent/installation.js'),
  ]);
  if (file && rules) refuseRelativePaths(file, rules);
  const text = signers && readSigners(signers);
  const { problem, ...described } = await describeInstallation(rules ?? {}, signers);
  const kept = signersFile === undefined ? signers && { path: signers } : { path: installedSigners, text };
  return {
    ...described,
    signers: kept ? { ...kept, problem } : undefined,
    section: agentFile && file?.get('router.apply'),
  };
}

function readAgentFile(path: string): ConfigFile {
  readTextFile(path, { remedy: 'Correct the path given with --agent.' });
  const file = loadConfigFile(path, null);
  if (file.get('router.apply') === undefined)
    throw new QuorateError('invalid-config', `${path} has no section \`router.apply\``, {
      remedy: 'docs/guides/agent.md describes that section.',
    });
  if (file.get('router.ruleSigners') !== undefined && resolve(path) !== hostConfigPaths.router)
    throw new QuorateError(
      'invalid-config',
      `${file.where('router.ruleSigners')}: --agent installs only \`router.apply\``,
      {
        remedy: 'Remove `ruleSigners` from the file, and give the signers with --rule-signers.',
      },
    );
  return file;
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
