/**
 * Detects files that were deleted, replaced or hidden by a mount while they are open. The process could continue to write to
 * such a file without any error, but the data would be missing at the next start.
 */
import { statSync } from 'node:fs';

export class OpenFiles {
  /** The recorded file of each path. Another thread can be given these, to check the same files. */
  readonly identities: Map<string, string | undefined>;

  constructor(identities: OpenFiles['identities'] = new Map()) {
    this.identities = identities;
  }

  /** Records which files these paths currently refer to. */
  opened(...paths: readonly string[]): void {
    for (const path of paths) this.identities.set(path, identityOf(path));
  }

  /** Describes the first path that no longer refers to its recorded file. Returns null if there is no such path. */
  lost(): string | null {
    for (const [path, identity] of this.identities) {
      try {
        const found = identityOf(path);
        if (found !== identity)
          return `${path} was ${found === undefined ? 'deleted, moved' : 'replaced'} or mounted over`;
      } catch (error) {
        // Only ENOTDIR shows that the file is gone. Other errors, such as a missing permission, are ignored.
        if ((error as NodeJS.ErrnoException).code === 'ENOTDIR') return `the directory of ${path} was replaced`;
      }
    }
    return null;
  }
}

function identityOf(path: string): string | undefined {
  const found = statSync(path, { bigint: true, throwIfNoEntry: false });
  return found && `${found.dev}:${found.ino}`;
}
