/** Errors of the operating system, each with its error code, its cause in words, and a remedy. */
import { constants } from 'node:os';

export interface SystemFailure {
  readonly code:
    | 'storage-full'
    | 'read-only-disk'
    | 'disk-failed'
    | 'too-many-files'
    | 'out-of-memory'
    | 'permission-denied'
    | 'invalid-path';
  readonly cause: string;
  /** If absent, the default remedy of the error code applies. */
  readonly remedy?: string;
}

const failures: Readonly<Record<string, SystemFailure>> = {
  ENOSPC: {
    code: 'storage-full',
    cause: 'the file system has no free space or no free inodes',
    remedy: 'Check both with `df -h` and `df -i`, then delete files or enlarge the file system.',
  },
  EDQUOT: { code: 'storage-full', cause: 'the disk quota is used up', remedy: 'Delete files, or raise the quota.' },
  EFBIG: {
    code: 'storage-full',
    cause: 'the file has reached its maximum size',
    remedy: 'Raise the limit (`ulimit -f`, or LimitFSIZE= in systemd), or use another file system.',
  },
  EROFS: { code: 'read-only-disk', cause: 'the file system is read-only' },
  EIO: { code: 'disk-failed', cause: 'the disk reports an I/O error' },
  ESTALE: { code: 'disk-failed', cause: 'the network mount is stale' },
  ENODEV: { code: 'disk-failed', cause: 'the device is gone' },
  EMFILE: { code: 'too-many-files', cause: 'the process has no free file descriptors' },
  ENFILE: {
    code: 'too-many-files',
    cause: 'the system has no free file descriptors',
    remedy: 'Stop the program that holds them, or raise `fs.file-max` with sysctl.',
  },
  ENOMEM: { code: 'out-of-memory', cause: 'the system has no free memory' },
  EACCES: { code: 'permission-denied', cause: 'permission is denied' },
  EPERM: { code: 'permission-denied', cause: 'the operation is not permitted' },
  ENOENT: { code: 'invalid-path', cause: 'the file or directory does not exist' },
  ENOTDIR: { code: 'invalid-path', cause: 'a part of the path is not a directory' },
  EISDIR: { code: 'invalid-path', cause: 'the path is a directory' },
  EEXIST: { code: 'invalid-path', cause: 'another file has this name' },
  ELOOP: { code: 'invalid-path', cause: 'the symbolic links of the path form a loop' },
  ENAMETOOLONG: { code: 'invalid-path', cause: 'the path is too long' },
};

/** Explains an error of a system call; undefined for any other error. The message names the path, if the error has one. */
export function systemFailureOf(error: unknown): (SystemFailure & { readonly message: string }) | undefined {
  if (!(error instanceof Error)) return undefined;
  const { code = '', errno, path } = error as NodeJS.ErrnoException;
  // Two special cases: Node has no name for EDQUOT, and if a worker thread cannot start, the name of the system error
  // appears only in the message.
  const name =
    errno === -constants.errno.EDQUOT
      ? 'EDQUOT'
      : code === 'ERR_WORKER_INIT_FAILED'
        ? (/\bE[A-Z]+\b/.exec(error.message)?.[0] ?? code)
        : code;
  const failure = Object.hasOwn(failures, name) ? failures[name] : undefined;
  return failure && { ...failure, message: `${path === undefined ? '' : `${path}: `}${failure.cause} (${name})` };
}
