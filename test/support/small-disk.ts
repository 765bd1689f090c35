/**
 * Small file systems for tests, where the system allows them. The test runs a script in its own mount namespace (as root, or as
 * an ordinary user if user namespaces are allowed). The script mounts the file systems and starts real processes on them.
 * Everything disappears with the script.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync, rmSync, statfsSync, writeSync } from 'node:fs';
import path from 'node:path';
import { type RunningProcess, startProcess } from './process.js';

const namespaces: readonly (readonly string[])[] = [['--map-root-user', '--mount'], ['--mount']];

/**
 * Returns the arguments of `unshare` that start a program in its own mount namespace, or undefined if this system does
 * not allow that.
 */
export function ownMounts(): readonly string[] | undefined {
  return namespaces.find(
    (given) => spawnSync('unshare', [...given, 'sh', '-c', 'mount -t tmpfs -o size=1m none /mnt']).status === 0,
  );
}

/** Starts a built script in its own mount namespace. Undefined if this system does not allow that. */
export async function startInOwnMounts(
  script: string,
  args: readonly string[] = [],
  env: Readonly<Record<string, string>> = {},
): Promise<RunningProcess | undefined> {
  const given = ownMounts();
  if (given === undefined) return undefined;
  return startProcess('unshare', [...given, process.execPath, script, ...args], {
    name: path.basename(script, '.js'),
    env,
  });
}

/** Names the source, because `mount` otherwise repeats the old options, whose user ID is invalid in a user namespace. */
export function remount(directory: string, options: string): void {
  const { status, stderr } = spawnSync('mount', ['-o', `remount,${options}`, 'none', directory], { encoding: 'utf8' });
  if (status !== 0) throw new Error(`cannot remount ${directory} with ${options}: ${stderr}`);
}

const chunkBytes = 64 << 10;

/**
 * Creates `directory`, and mounts a file system of `bytes` bytes on it. Use it only inside the script's mount
 * namespace.
 */
export class SmallDisk {
  readonly #ballast: string;
  readonly directory: string;

  constructor(directory: string, bytes: number) {
    this.directory = directory;
    mkdirSync(directory, { recursive: true });
    const mounted = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${bytes}`, 'none', directory], { encoding: 'utf8' });
    if (mounted.status !== 0) throw new Error(`cannot mount: ${mounted.stderr}`);
    this.#ballast = path.join(directory, 'ballast');
  }

  freeBytes(): number {
    const { bavail, bsize } = statfsSync(this.directory);
    return bavail * bsize;
  }

  /** Changes the size, because a start may need more space than a test wants to fill afterwards. */
  resize(bytes: number): void {
    remount(this.directory, `size=${bytes}`);
  }

  /** Fills all free space with a file. */
  fill(): void {
    const file = openSync(this.#ballast, 'a');
    try {
      for (let bytes = chunkBytes; bytes >= 1;) {
        try {
          writeSync(file, Buffer.alloc(bytes));
        } catch (error) {
          if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
          bytes = Math.floor(bytes / 2);
        }
      }
    } finally {
      closeSync(file);
    }
  }

  /** Removes the file that `fill` wrote. */
  free(): void {
    rmSync(this.#ballast, { force: true });
  }
}
