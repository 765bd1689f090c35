/** File names for things whose names may differ only in case, on a file system that ignores case, as on macOS. */
import { hash } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

/**
 * The path of the entry for `name` in a folder. If that path would lead to the entry of another spelling, the name gets
 * a suffix that depends on its own spelling, and keeps it for as long as that entry exists.
 */
export function ownPath(folder: string, name: string, ending = ''): string {
  const suffix = hash('sha256', name).slice(0, 8);
  const suffixed = join(folder, `${name}.${suffix}${ending}`);
  return existsSync(suffixed) || isOfOtherSpelling(folder, name + ending) ? suffixed : join(folder, name + ending);
}

/** Whether a name leads to an entry that was created with another spelling. */
export function isOfOtherSpelling(folder: string, name: string): boolean {
  return existsSync(join(folder, name)) && !readdirSync(folder).includes(name);
}
