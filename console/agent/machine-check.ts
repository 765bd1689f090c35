/** Checks a rule against this machine at the start, so that a mistake does not first appear as a rejected config. */

import { reasonOf } from '../../messaging/files/text-file.js';
import { systemFailureOf } from '../../messaging/util/system-errors.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { idOf } from '../deploy/system.js';
import { type FileVersion, permittedOwner, refuseUnmanageable } from './file-version.js';
import type { FileRule } from './rule.js';

/** The ids that a rule sets. */
export type Owner = Partial<Pick<FileVersion, 'uid' | 'gid'>>;

/** Returns the ids of the rule's owner. @throws QuorateError `invalid-config` */
export function checkFileRule(rule: string, { path: file, owner = '' }: FileRule): Owner {
  const invalid = (key: string, message: string, remedy: string): QuorateError =>
    new QuorateError('invalid-config', `router.apply.${rule}.${key}: ${message}`, { remedy });
  try {
    refuseUnmanageable(file);
  } catch (error) {
    const message = systemFailureOf(error)?.message ?? reasonOf(error);
    throw invalid('file', message, 'Name the file that the program reads, in a folder that the agent may write to.');
  }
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
