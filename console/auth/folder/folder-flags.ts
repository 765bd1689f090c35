/**
 * Builds the flags for commands that are suggested in messages. A suggested command must act on the same deployment as
 * the command that printed it. Without --dir, it would use ./quorate-auth, which may belong to another cluster.
 */
import { resolve } from 'node:path';
import { shellOperands, shellWord } from '../../../messaging/util/shell-word.js';
import { type ErrorCode, QuorateError } from '../../../messaging/wire/errors.js';

export const defaultFolder = 'quorate-auth';

export interface Folder {
  readonly directory: string;
  /** The value of --nats, if it replaces the servers of the deployment. */
  readonly servers?: readonly string[] | undefined;
  readonly tlsFirst?: boolean | undefined;
}

/** Flags to append to a command. Each string is either empty or begins with a space. */
export interface FolderFlags {
  /** For a command that only reads the folder, or takes its servers from a context. */
  readonly dir: string;
  /** For a command of `quorate auth` that connects to NATS. */
  readonly dirAndNats: string;
}

export function folderFlags({ directory, servers, tlsFirst }: Folder): FolderFlags {
  const dir = resolve(directory) === resolve(defaultFolder) ? '' : ` --dir ${shellWord(resolve(directory))}`;
  const nats = servers === undefined ? '' : ` --nats ${shellWord(servers.join(','))}`;
  return { dir, dirAndNats: `${dir}${nats}${tlsFirst === true ? ' --tls-first' : ''}` };
}

/** An error whose remedy names a command that uses the folder. `defineFolderCommand` supplies the flags. */
export class FolderError extends QuorateError {
  readonly remedyWith: (flags: FolderFlags) => string;

  constructor(code: ErrorCode, message: string, remedyWith: (flags: FolderFlags) => string, cause?: unknown) {
    super(code, message, { remedy: remedyWith({ dir: '', dirAndNats: '' }), cause });
    this.remedyWith = remedyWith;
  }
}

/** The error for a name that the folder does not contain. `what` is a role and a name, such as `router edge-7`. */
export function notInFolder(what: string): FolderError {
  return new FolderError(
    'not-found',
    `there is no ${what}`,
    ({ dirAndNats }) => `See \`quorate auth list${dirAndNats}\`.`,
  );
}

export function routerHasKey(router: string): FolderError {
  return new FolderError(
    'already-exists',
    `router ${router} already has a key`,
    ({ dirAndNats }) =>
      `Give a new router another name. To replace that key, revoke it first, which disconnects the router that uses it: \`quorate auth revoke router ${shellOperands(router, dirAndNats)}\`.`,
  );
}

export function keyIsTaken({ role, name }: { readonly role: string; readonly name: string }): QuorateError {
  return new QuorateError('already-exists', `this is the key of ${role} ${name}`, 'Give each identity its own key.');
}
