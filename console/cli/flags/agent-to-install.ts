/** Reads the rules and the signers that `quorate deploy router` installs. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { hostConfigPaths, signersFile as installedSigners } from '../../deploy/host/layout.js';
import type { AgentInstallation } from '../../deploy/router/agent-unit.js';
import type { ConfigFile } from '../../formats/yaml/config-file.js';
import { loadConfigFile } from '../config/file.js';
import { resolveSettings } from '../config/resolve.js';
import { applySetting, signersSetting } from './router.js';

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
  // Resolve a relative path as the service would, whose working directory is `/`.
  const signers = signersFile ?? (named && resolve('/', named));
  if (rules === undefined && signers === undefined) return null;
  const [{ refuseRelativePaths }, { readSigners }, { describeInstallation }] = await Promise.all([
    import('../../agent/rules/rules-config.js'),
    import('../../agent/rules/signers-file.js'),
    import('../../deploy/router/agent-installation.js'),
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
