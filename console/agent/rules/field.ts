/** Finds the file, or the files, that the `field` of a rule names. */
import { StepError } from '../../../messaging/clients/router/config/config-handler.js';
import type { ConfigTypes } from '../../../messaging/clients/router/config/effective-config.js';
import { type FolderEntry, isFileEntry } from '../../../messaging/contents/blocks.js';
import { namesProblem } from '../../../messaging/contents/file-names.js';
import { followLinks } from '../../../messaging/contents/links.js';
import { type Blocks, readFile, readFolder } from '../../../messaging/contents/read.js';
import { asReference, referenceValue } from '../../../messaging/contents/references.js';
import { isJsonMap, shortened } from '../../../messaging/wire/kinds/document.js';

/** Plain data says nothing about whether a file is executable. */
export type DeliveredEntry =
  | FolderEntry
  | { readonly path: string; readonly type: 'plain'; readonly text: string; readonly hash?: undefined }
  | { readonly path: string; readonly type: 'plain'; readonly hash: string };

/** @throws StepError if the data has no file there */
export function fileOfField(data: unknown, field: string, blocks: Blocks): Buffer {
  const value = valueAt(data, field, blocks);
  const reference = asReference(value);
  if (reference?.type === 'file') return readFile(blocks, reference.root);
  if (typeof value === 'string') return Buffer.from(value);
  throw new StepError(`the field ${field} ${value === undefined ? 'is missing' : 'is not a text'}`, 'render');
}

/** There are no entries if the router lacks the field's type. @throws StepError */
export function entriesOfField(
  data: unknown,
  field: string,
  types: ConfigTypes,
  blocks: Blocks,
): readonly DeliveredEntry[] {
  const value = valueAt(data, field, blocks);
  const refusal = (problem: string) => new StepError(`the field ${field} ${problem}`, 'render');
  const hasType = typeof types === 'string' || Object.keys(Object(data)).some((type) => field.startsWith(`${type}.`));
  if (!hasType) return [];
  const reference = asReference(value);
  if (!isJsonMap(value) || reference?.type === 'file')
    throw refusal(value === undefined ? 'is missing' : 'is not a map of files; use !folder');
  const stored = reference && readFolder(blocks, reference.root);
  const problem = namesProblem(stored?.map(({ path }) => path) ?? Object.keys(value));
  if (problem !== undefined) throw refusal(`is no folder: ${problem}`);
  const plainEntry = ([path, text]: [string, unknown]): DeliveredEntry => {
    const file = asReference(text);
    if (file?.type === 'file') return { path, type: 'plain', hash: file.root };
    if (typeof text !== 'string') throw refusal(`has no text for ${shortened(path)}`);
    return { path, type: 'plain', text };
  };
  return stored ?? Object.entries(value).map(plainEntry);
}

/** Dots separate keys, but keys such as `site.v1` and `nginx.conf` contain dots too. The longest key is taken. */
function valueAt(data: unknown, path: string, blocks: Blocks): unknown {
  const [found] = keysOf(data, blocks)
    .filter(([key]) => `${path}.`.startsWith(`${key}.`))
    .sort(([a], [b]) => b.length - a.length);
  if (found === undefined) return undefined;
  const [key, value] = found;
  return key === path ? value : valueAt(value, path.slice(key.length + 1), blocks);
}

function keysOf(data: unknown, blocks: Blocks): (readonly [string, unknown])[] {
  const reference = asReference(data);
  if (reference === undefined) return typeof data === 'object' && data !== null ? Object.entries(data) : [];
  const files = reference.type === 'folder' ? followLinks(readFolder(blocks, reference.root)).filter(isFileEntry) : [];
  return files.map(({ path, hash }) => [path, referenceValue({ type: 'file', root: hash })]);
}
