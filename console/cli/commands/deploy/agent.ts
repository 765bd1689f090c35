/** Reads the rules of the agent that `quorate deploy router` installs. */
import { existsSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import { readTextFile } from '../../../../messaging/files/text-file.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { AgentInstallation } from '../../../deploy/agent-unit.js';
import { hostConfigPaths } from '../../../deploy/layout.js';
import { loadConfigFile } from '../../config/file.js';
import { resolveSettings } from '../../config/resolve.js';
import { applySetting } from '../routers/apply-setting.js';

/**
 * Takes the rules from the given file, or else from the installed config file. Returns null for a plain router.
 * @throws QuorateError `invalid-config`
 */
export async function agentToInstall(given: string | undefined): Promise<AgentInstallation | null> {
  if (given === undefined && !existsSync(hostConfigPaths.router)) return null;
  const path = given ?? hostConfigPaths.router;
  readTextFile(path, { remedy: 'Correct the path given with --agent.' });
  const [{ checkFileRule }, { targetOf }] = await Promise.all([
    import('../../../agent/machine-check.js'),
    import('../../../agent/file-version.js'),
  ]);
  const file = loadConfigFile(path, null);
  const { rules } = resolveSettings({ rules: applySetting }, { flags: {}, env: {}, file });
  if (rules === undefined && given === undefined) return null;
  if (rules === undefined)
    throw new QuorateError('invalid-config', `${path} has no section \`router.apply\``, {
      remedy: 'docs/guides/agent.md describes that section.',
    });
  const section = file.get('router.apply');
  for (const [type, rule] of Object.entries(rules)) {
    const { file: only, files = { [only]: null } } = Object(section)[type];
    if (!Object.keys(files).every(isAbsolute))
      throw new QuorateError(
        'invalid-config',
        `${file.where('router.apply', [type, 'file'])}: router.apply.${type}.file is not an absolute path`,
        { remedy: 'Give the whole path, because the service runs in another working directory.' },
      );
    for (const each of rule.files) checkFileRule(type, each);
  }
  return {
    files: Object.values(rules).flatMap((rule) => rule.files.map((each) => targetOf(each.path))),
    section: given === undefined ? undefined : section,
  };
}
