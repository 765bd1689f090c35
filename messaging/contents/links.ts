/** The rule for the links of a delivered folder, which the command, the leader and the agent share. Pure. */
import { type FolderEntry, folderBytesMax, folderFilesMax, isFileEntry } from './blocks.js';

export type LinkEntry = Extract<FolderEntry, { type: 'link' }>;

/** The type of each path in a folder, including the subfolders that the paths imply. The folder itself has the empty path. */
export function typesOf(
  entries: readonly Pick<FolderEntry, 'path' | 'type'>[],
): ReadonlyMap<string, FolderEntry['type']> {
  const types = new Map<string, FolderEntry['type']>([['', 'folder']]);
  for (const { path } of entries)
    for (let end = path.indexOf('/'); end > 0; end = path.indexOf('/', end + 1))
      types.set(path.slice(0, end), 'folder');
  for (const { path, type } of entries) types.set(path, type);
  return types;
}

/**
 * The delivered file or subfolder that a link points to. Undefined if the link leads anywhere else, or through another link. The
 * target is resolved name by name, as the kernel does: `sub/up/../secret` may leave the folder if `up` is a link.
 * @param folders the absolute paths of the folder on the site, if they are known
 */
export function innerTarget(
  { path, target }: Pick<LinkEntry, 'path' | 'target'>,
  types: ReadonlyMap<string, FolderEntry['type']>,
  folders: readonly string[] = [],
): string | undefined {
  const isAbsolute = target.startsWith('/');
  const folder = folders.find((each) => `${target}/`.startsWith(`${each}/`));
  if (target === '' || (isAbsolute && folder === undefined)) return undefined;
  const reached = isAbsolute ? [] : path.split('/').slice(0, -1);
  for (const name of target.slice(isAbsolute ? folder?.length : 0).split('/')) {
    if (types.get(reached.join('/')) !== 'folder') return undefined;
    if (name === '..' && reached.pop() === undefined) return undefined;
    if (!['', '.', '..'].includes(name)) reached.push(name);
  }
  const type = types.get(reached.join('/'));
  return type === undefined || type === 'link' ? undefined : reached.join('/');
}

/**
 * Resolves the links among the entries, as a program that opens each path would: a link to a delivered file becomes that file,
 * and a link to a subfolder becomes the files in it. No link is resolved if the result would exceed twice the limits of a folder.
 */
export function followLinks(entries: readonly FolderEntry[]): readonly FolderEntry[] {
  if (!entries.some(({ type }) => type === 'link')) return entries;
  const types = typesOf(entries);
  const targetOf = (entry: FolderEntry) => (entry.type === 'link' ? innerTarget(entry, types) : undefined);
  const files = new Map(entries.filter(isFileEntry).map((entry) => [entry.path, entry]));
  const withFiles = entries.map((entry) => {
    const file = files.get(targetOf(entry) ?? '');
    return file === undefined ? entry : { ...file, path: entry.path };
  });
  const followed: FolderEntry[] = [];
  let bytes = 0;
  for (const entry of withFiles) {
    const target = targetOf(entry);
    const isAbove = target === undefined || target === '' || entry.path.startsWith(`${target}/`);
    const inner = isAbove ? [] : withFiles.filter((each) => isFileEntry(each) && each.path.startsWith(`${target}/`));
    const added = isAbove
      ? [entry]
      : inner.map((each) => ({ ...each, path: entry.path + each.path.slice(target.length) }));
    followed.push(...added);
    for (const each of added) bytes += isFileEntry(each) ? each.size : 0;
    if (followed.length > 2 * folderFilesMax || bytes > 2 * folderBytesMax) return entries;
  }
  return followed;
}
