/** A host can hold several unpacked archives, and an installation makes its service run the one that performs it. */

import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fail, ok, warn } from '../../../messaging/rules/operations/finding.js';
import { shellWord } from '../../../messaging/util/shell-word.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { softwareVersion } from '../../../messaging/version.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { packageRoot } from '../../package-paths.js';
import { isNewer } from '../../presentation/versions.js';
import { units, upgradePendingFile } from './layout.js';
import { unitState } from './system.js';

interface Copy {
  /** Undefined for the npm package. */
  readonly folder: string | undefined;
  readonly version?: string | undefined;
}

/** A rollback would restore the kept package into the wrong folder. This function is pure. */
export function copyFindings(used: Copy, own: Copy, isUpgradePending: boolean): readonly Finding[] {
  // An upgrade runs the checks from its staging folder.
  if (used.folder === own.folder || own.folder?.includes('/.quorate-staged/')) return [];
  const named = ({ folder = 'the npm package', version }: Copy): string =>
    version ? `${version} from ${folder}` : folder;
  const sentence = `the controller runs ${named(used)}, and this command changes it to ${named(own)}`;
  const command =
    used.folder === undefined ? 'the command of that package' : `\`${shellWord(`${used.folder}/bin/quorate`)}\``;
  const keep = `To keep it, install the bundle with ${command}.`;
  return isUpgradePending
    ? [
        fail(
          'programs',
          `${sentence}, but an upgrade is not final`,
          `${keep} Otherwise finalize the upgrade, or roll it back.`,
        ),
      ]
    : [warn('programs', sentence, keep)];
}

const folderOf = (node: string): string | undefined => /^(.*)\/runtime\/node$/.exec(node)?.[1];

const versionIn = (folder: string): string | undefined =>
  tryOr(() => String(JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).version), undefined);

/** The copy that the router's unit runs, unless it is this one. */
export function otherRouterCopy(): Copy | undefined {
  const folder = /^(.*)\/dist\//.exec(unitState(units.router).script)?.[1];
  if (folder === undefined || tryOr(() => realpathSync(folder), folder) === resolve(packageRoot)) return undefined;
  return { folder, version: versionIn(folder) };
}

/** Names both versions, and warns of a downgrade. This function is pure. */
export function routerCopyFinding({ folder, version }: Copy, own: Copy): Finding {
  const sentence = `the router runs ${version ?? 'an unknown version'} from ${folder}, and this command`;
  const next = `${own.version} from ${own.folder}`;
  return version !== undefined && isNewer(version, own.version)
    ? warn(
        'programs',
        `${sentence} downgrades it to ${next}`,
        `If you did not mean to go back, run \`deploy router\` with the \`quorate\` of ${folder}, and point the link on your PATH there.`,
      )
    : ok('programs', `${sentence} changes it to ${next}`);
}

export function programChangeFindings(): readonly Finding[] {
  const { program } = unitState(units.controller);
  if (program === '') return [];
  // The folder may have been moved behind a link since the unit was written.
  const folder = folderOf(tryOr(() => realpathSync(program), program));
  return copyFindings(
    { folder, version: folder && versionIn(folder) },
    { folder: folderOf(process.execPath), version: softwareVersion },
    existsSync(upgradePendingFile),
  );
}
