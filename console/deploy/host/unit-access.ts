/**
 * Finds the files that a unit cannot read. Only systemd knows all that decides this, so each file is opened in a transient
 * unit with the same user and the same view of the file system.
 */
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { warn } from '../../../messaging/rules/operations/finding.js';
import { shellWord } from '../../../messaging/util/shell-word.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { outputOf, succeeds } from '../../local/programs.js';
import { presentUser, shown } from './unit-user.js';

const identityProperties =
  'User,Group,SupplementaryGroups,DynamicUser,PrivateUsers,CapabilityBoundingSet,AmbientCapabilities';
/** `StateDirectory=` is left out, because systemd would change the owner of its files. */
const viewProperties =
  'ProtectHome,PrivateTmp,InaccessiblePaths,TemporaryFileSystem,BindPaths,BindReadOnlyPaths,RootDirectory';

/** The assignments that have an effect. Only an empty set of capabilities differs from its default. */
const settingsOf = (unit: string, properties: string): readonly string[] =>
  (outputOf('systemctl', 'show', `--property=${properties}`, unit) ?? '')
    .split('\n')
    .filter((line) => /=(?!no$)./.test(line) || line === 'CapabilityBoundingSet=');

/** A `oneshot` is awaited without D-Bus, which `--wait` would need. */
function opens(file: string, settings: readonly string[]): boolean {
  const properties = ['Type=oneshot', 'TimeoutStartSec=10', ...settings].map((each) => `--property=${each}`);
  return succeeds('systemd-run', '--quiet', '--collect', ...properties, 'head', '-c0', file.replaceAll('$', '$$$$'));
}

/** Root can read every file, so its test of a service's settings proves nothing about the service itself. */
export function unreadableFindings(
  unit: string,
  config: string,
  files: readonly (string | undefined)[],
): readonly Finding[] {
  const user = process.getuid?.() === 0 && existsSync(config) ? presentUser(unit)?.name : undefined;
  if (user === undefined) return [];
  const [identity, view] = [settingsOf(unit, identityProperties), settingsOf(unit, viewProperties)];
  if (!opens('/dev/null', [...identity, ...view]))
    return [
      warn(
        'unit-files',
        `it is unknown whether ${unit} can read its files, because \`systemd-run\` cannot start a process with its settings`,
        `See the cause with \`journalctl --unit 'run-*'\`, and check the user and the paths in \`systemctl cat ${unit}\`.`,
      ),
    ];
  const isDynamic = identity.includes('DynamicUser=yes');
  const stateFolders = shown(unit, 'StateDirectory')
    .split(' ')
    .flatMap((name) => (name === '' ? [] : `${realPath(`/var/lib/${name}`)}/`));
  const isReadable = (file: string): boolean => {
    // systemd provides credentials to the unit alone, always shows it its state, and hands that to a dynamic user.
    if (file.startsWith('/run/credentials/')) return true;
    if (stateFolders.some((folder) => realPath(file).startsWith(folder))) return isDynamic || opens(file, identity);
    return opens(file, [...identity, ...view]);
  };
  const settings = readFileSync(config, 'utf8');
  const named = files.flatMap((file) => (file !== undefined && settings.includes(file) ? file : []));
  return [...new Set([config, ...named])]
    .filter((file) => !isReadable(file))
    .map((file) => {
      const hiding = opens(file, view) ? undefined : view.find((setting) => !opens(file, [setting]));
      if (hiding !== undefined)
        return warn(
          'unit-files',
          `${unit} cannot read ${file}, because its setting ${hiding} hides the file`,
          `Move the file to /etc/quorate, and correct its path in ${config}. Or change that setting with \`systemctl edit ${unit}\`.`,
        );
      return warn(
        'unit-files',
        `${unit} runs as ${user}, who cannot read ${file}`,
        isDynamic
          ? `Let a group read the file and its folders, and add that group to \`SupplementaryGroups=\` with \`systemctl edit ${unit}\`.`
          : `Give that user access to the file and its folders, for example with \`chown ${user} ${shellWord(file)}\`.`,
      );
    });
}

const realPath = (path: string): string => tryOr(() => realpathSync(path), path);
