/** Decides how the files in the data of a config are stored: as references, or as plain data. */

import { isDeepStrictEqual } from 'node:util';
import { type FolderEntry, isFileEntry } from '../../messaging/contents/blocks.js';
import { buildFile, buildFolder } from '../../messaging/contents/build.js';
import { isSameContent } from '../../messaging/contents/compare.js';
import { expandData, programView } from '../../messaging/contents/expand.js';
import { caseCollision, namesProblem } from '../../messaging/contents/file-names.js';
import { followLinks } from '../../messaging/contents/links.js';
import { readFolder } from '../../messaging/contents/read.js';
import { asReference, hasReferences, mapReferences, referenceValue } from '../../messaging/contents/references.js';
import { namesText } from '../../messaging/rules/rollout/reports.js';
import { jsonBytes } from '../../messaging/util/json-size.js';
import { formatCount } from '../../messaging/util/words.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { dataBytesMax, isJsonMap } from '../../messaging/wire/kinds/document.js';
import { bytesOf } from './download.js';
import { addBlock, knownBlocks } from './known.js';
import { knownEntries } from './views.js';

/** A text up to this size is stored inline in the config's data. */
export const inlineBytesMax = 8 * 1024;
/** The maximum number of files, and the maximum depth of a path, that a 0.12.0 agent accepts. */
const plainFilesMax = 1_000;
const plainDepthMax = 8;

const marked = (value: unknown, key: '/link' | '/base64'): string | undefined =>
  isJsonMap(value) && Object.keys(value).length === 1 && typeof value[key] === 'string' ? value[key] : undefined;

function bytesIn(value: unknown): Buffer | undefined {
  const base64 = marked(value, '/base64');
  return typeof value === 'string'
    ? Buffer.from(value)
    : base64 === undefined
      ? undefined
      : Buffer.from(base64, 'base64');
}

/**
 * Converts the files that `model get` or an editor has written inline back into references. A value becomes a reference where
 * the stored config has one, and wherever plain data could not hold it. Executable bits and empty subfolders do not appear in
 * the text, so they are kept from the stored config.
 * @param held the stored data, whose folder listings must have been fetched
 */
export function withReferences(data: unknown, held: unknown): unknown {
  const stored = asReference(held);
  const bytes = bytesIn(data);
  if (bytes !== undefined) {
    const isInline = typeof data === 'string' && (stored?.type !== 'file' || bytes.length <= inlineBytesMax);
    return isInline ? data : referenceValue({ type: 'file', root: buildFile(bytes, addBlock) });
  }
  if (typeof data !== 'object' || data === null || asReference(data) !== undefined) return data;
  const values = Object.values(data);
  const isFolder =
    isJsonMap(data) &&
    (stored?.type === 'folder' || values.some((each) => marked(each, '/link') !== undefined)) &&
    values.every(
      (each) => typeof each === 'string' || (marked(each, '/link') ?? marked(each, '/base64')) !== undefined,
    );
  if (isFolder) return folderOf(data, (stored?.type === 'folder' && knownEntries(stored.root)) || []);
  const entries = Object.entries(data).map(([key, inner]) => [key, withReferences(inner, Object(held)[key])] as const);
  if (entries.every(([, inner], at) => inner === values[at])) return data;
  return Array.isArray(data) ? entries.map(([, inner]) => inner) : Object.fromEntries(entries);
}

function folderOf(files: Readonly<Record<string, unknown>>, before: readonly FolderEntry[]): unknown {
  const executable = new Set(followLinks(before).flatMap(({ path, type }) => (type === 'executable' ? path : [])));
  const entries = new Map(
    Object.entries(files).map(([path, value]): [string, FolderEntry] => {
      const bytes = bytesIn(value);
      if (bytes === undefined) return [path, { path, type: 'link', target: marked(value, '/link') ?? '' }];
      const type = executable.has(path) ? 'executable' : 'file';
      return [path, { path, type, size: bytes.length, hash: buildFile(bytes, addBlock) }];
    }),
  );
  const isAt = (folder: string, path: string): boolean => `${path}/`.startsWith(`${folder}/`);
  const followed = followLinks(before);
  // `model get` shows the files behind a link. If none of them was edited, the link stays.
  for (const entry of before.filter((each) => !isFileEntry(each))) {
    const [was, is] = [followed, [...entries.values()]].map((all) => all.filter(({ path }) => isAt(entry.path, path)));
    const isKept =
      entry.type === 'folder'
        ? is?.length === 0 && !entries.keys().some((path) => isAt(path, entry.path))
        : isSameFiles(was ?? [], is ?? []);
    if (!isKept) continue;
    for (const { path } of is ?? []) entries.delete(path);
    entries.set(entry.path, entry);
  }
  const problem = namesProblem([...entries.keys()]);
  if (problem !== undefined)
    throw new QuorateError(
      'invalid-entity',
      `the folder cannot be delivered: ${problem}`,
      'Rename, move or remove files.',
    );
  return referenceValue({ type: 'folder', root: buildFolder([...entries.values()], addBlock) });
}

const isSameFiles = (one: readonly FolderEntry[], other: readonly FolderEntry[]): boolean =>
  one.length > 0 &&
  isDeepStrictEqual(
    ...([one, other].map((all) => new Map(all.map((each) => [each.path, each]))) as [unknown, unknown]),
  );

/** Returns the stored data if it has the same content in another form, so that it is not written again. */
export const asHeld = (data: unknown, held: unknown): unknown =>
  hasReferences([data, held]) && isSameContent(data, held) ? held : data;

export type PlainForm =
  | { readonly data: unknown; readonly losses: readonly string[]; readonly problem?: undefined }
  | { readonly problem: string };

/** The data without references, for a reader that cannot fetch them. All its files must be known. */
export function plainFormOf(data: unknown): PlainForm {
  const [problems, losses]: [string[], string[]] = [[], []];
  const limit = `plain data holds ${dataBytesMax / 1024} KiB`;
  mapReferences(data, ({ type, root }, path) => {
    const entries = type === 'folder' ? readFolder(knownBlocks, root) : [];
    const followed = followLinks(entries);
    const named = (wanted: FolderEntry['type'], all = entries) =>
      all.flatMap((each) => (each.type === wanted ? each.path : []));
    const lose = (what: string, paths: readonly string[]) =>
      paths.length > 0 && losses.push(`${what} (${namesText(paths, paths.length)})`);
    lose('executable bits', named('executable'));
    lose('links, which become copies', named('link'));
    lose('empty subfolders', named('folder'));
    const [link] = named('link', followed);
    if (link !== undefined) problems.push(`the link ${link} leads to no delivered file`);
    const deep = followed.find((each) => each.path.split('/').length > plainDepthMax);
    if (deep !== undefined) problems.push(`${deep.path} is more than ${plainDepthMax} levels deep`);
    const collision = caseCollision(followed.map((each) => each.path));
    if (collision !== undefined) problems.push(collision);
    if (followed.length > plainFilesMax)
      problems.push(`${path.join('.')} has more than ${formatCount(plainFilesMax)} files`);
    if (bytesOf(followed.filter(isFileEntry)) > dataBytesMax) problems.push(`${path.join('.')} is too large: ${limit}`);
  });
  if (problems[0] !== undefined) return { problem: problems[0] };
  const bytes = () => problems.push('a file is binary, or is not saved as UTF-8');
  const plain = expandData(data, knownBlocks, { ...programView, bytes });
  const problem =
    problems[0] ?? (jsonBytes(plain) > dataBytesMax ? `the files are too large: ${limit} as JSON` : undefined);
  return problem === undefined ? { data: plain, losses } : { problem };
}
