/** Lists the files that `!folder` delivers. */
import { readdirSync, realpathSync, statSync } from 'node:fs';
import { sep } from 'node:path';
import { tryOr } from '../../../messaging/util/try-or.js';
import { folderDepthMax, folderFilesMax } from '../formats/file-names.js';

const leftovers = [
  // git and its merge tools
  /^\.(?:git|gitkeep|keep|gitignore|gitattributes|gitmodules)$|\.(?:orig|rej)$|_(?:BACKUP|BASE|LOCAL|REMOTE)_\d+(?:\.|$)/,
  // editors
  /~$|^#.*#$|^\.#|^\..*\.(?:sw[a-p]|kate-swp)$|^\.(?:editorconfig|idea|vscode)$/,
  // the copies behind the links of a mounted ConfigMap
  /^\.\.(?:data|\d{4}_[\d_.]+)$/,
  // Finder and Explorer
  /^(?:\.DS_Store|\._.*|__MACOSX|Icon\r|Thumbs\.db|desktop\.ini)$/,
];

const isLeftover = (name: string): boolean => leftovers.some((pattern) => pattern.test(name));

/** Whether a folder with these entries has no content, and no file that says that this is meant. */
export const isBare = (entries: readonly string[]): boolean =>
  entries.every((name) => isLeftover(name) && !['.gitkeep', '.keep', '.gitignore'].includes(name));

/**
 * The relative paths of all that is not a folder, sorted, with links followed. The search ends just past the limits, so that
 * the caller can name them.
 * @param enter is called with the relative path of each subfolder, and may throw
 * @param onBare is called with the relative path of each bare folder, which is undefined for `folder` itself
 */
export function namesIn(
  folder: string,
  enter: (path: string) => void = () => undefined,
  onBare: (path: string | undefined) => void = () => undefined,
): readonly string[] {
  const found: string[] = [];
  const walk = (names: readonly string[], above: readonly string[]): void => {
    const real = realpathSync.native([folder, ...names].join(sep));
    if (above.includes(real)) throw new Error(`the link ${names.join('/')} leads back to a folder above it`);
    const entries = readdirSync(real);
    if (isBare(entries)) onBare(names.length === 0 ? undefined : names.join('/'));
    for (const name of entries.filter((each) => !isLeftover(each))) {
      if (found.length > folderFilesMax) return;
      const path = [...names, name];
      const isFolder = tryOr(() => statSync([real, name].join(sep)).isDirectory(), false);
      if (isFolder && path.length <= folderDepthMax) {
        enter(path.join('/'));
        walk(path, [...above, real]);
      } else found.push(path.join('/'));
    }
  };
  walk([], []);
  return found.sort((one, other) => (one < other ? -1 : 1));
}
