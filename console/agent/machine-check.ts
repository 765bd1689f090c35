/** Checks a rule against this machine at the start, so that a mistake does not first appear as a rejected config. */

import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { reasonOf } from '../../messaging/files/text-file.js';
import { systemFailureOf } from '../../messaging/util/system-errors.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { idOf } from '../local/programs.js';
import { type FileVersion, permittedOwner, realPathOf, refuseUnmanageable } from './files/file-version.js';
import { isBelow, overlaps } from './files/folder.js';
import type { ApplyRules, FileRule } from './rules/rule.js';

/** The ids that a rule sets. */
export type Owner = Partial<Pick<FileVersion, 'uid' | 'gid'>>;

const invalidKey = (rule: string, key: string, message: string, remedy: string): QuorateError =>
  new QuorateError('invalid-config', `router.apply.${rule}.${key}: ${message}`, { remedy });

/** Returns the ids of the rule's owner. @throws QuorateError `invalid-config` */
export function checkFileRule(rule: string, { path, owner }: FileRule): Owner {
  try {
    refuseUnmanageable(path);
  } catch (error) {
    const message = systemFailureOf(error)?.message ?? reasonOf(error);
    throw invalidKey(
      rule,
      'file',
      message,
      'Name the file that the program reads, in a folder that the agent may write to.',
    );
  }
  return ownerOf(rule, owner);
}

/**
 * Refuses rules whose paths overlap the agent's own files, because the author of a config could then decide what the agent runs.
 * That author also chooses the names in a rule's folder, so the folders of two rules must not overlap either.
 * @param own the agent's config file, signers, keys and data directory
 * @throws QuorateError `invalid-config`
 */
export function checkPaths(rules: ApplyRules, own: readonly string[]): void {
  const folders = Object.entries(rules).flatMap(([rule, { folder }]) => (folder ? { rule, ...folder } : []));
  const overlap = (one: string, other: string): boolean =>
    overlaps(realPathOf(one), realPathOf(other)) || isBelow(one, other);
  const realOwn = own.map((path) => ({ path, real: realPathOf(resolve(path)) }));
  for (const [rule, { files }] of Object.entries(rules))
    for (const { path } of files) {
      const real = realPathOf(path);
      const mine = realOwn.find((each) => real === each.real || isBelow(each.real, real))?.path;
      if (mine === undefined) continue;
      const problem = mine === path ? 'belongs' : `leads to ${mine}, which belongs`;
      throw invalidKey(rule, 'file', `${path} ${problem} to the agent itself`, 'Name a file of the program.');
    }
  for (const { rule, path, owner } of folders) {
    const refusal = (problem: string) =>
      invalidKey(
        rule,
        'folder',
        `${path} ${problem}`,
        "Name a folder that holds only the program's files, such as its conf.d.",
      );
    const mine = own.find((each) => overlap(path, resolve(each)));
    const other = folders.find((each) => each.rule !== rule && overlap(path, each.path));
    if (mine !== undefined) throw refusal(`overlaps ${mine}, which belongs to the agent itself`);
    if (other !== undefined) throw refusal(`overlaps the folder of the rule ${other.rule}`);
    if (existsSync(path) && !statSync(path).isDirectory()) throw refusal('is not a folder');
    if (!existsSync('/proc/self/fd'))
      throw invalidKey(rule, 'folder', 'needs Linux with /proc', 'List the files under `files`.');
    ownerOf(rule, owner);
  }
}

/** @throws QuorateError `invalid-config` */
export function ownerOf(rule: string, owner = ''): Owner {
  const invalid = invalidKey.bind(null, rule);
  const numberOf = (kind: 'passwd' | 'group', name = ''): number | undefined => {
    if (name === '') return undefined;
    const id = /^\d+$/.test(name) ? Number(name) : idOf(kind, name);
    if (id !== null) return id;
    const what = kind === 'passwd' ? 'user' : 'group';
    throw invalid('owner', `this machine has no ${what} "${name}"`, `Create the ${what}, or give its number.`);
  };
  const [user, group] = owner.split(':');
  const uid = numberOf('passwd', user);
  const gid = numberOf('group', group);
  const permitted = permittedOwner(uid ?? -1, gid ?? -1);
  if (permitted.uid !== (uid ?? -1) || permitted.gid !== (gid ?? -1))
    throw invalid(
      'owner',
      `only root may give a file to ${owner}`,
      "Run the agent as root, or set only a group that the agent's user belongs to, as in `owner: :www-data`.",
    );
  return { uid, gid };
}
