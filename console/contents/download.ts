/** Fetches from the cluster the blocks that this process lacks. Blocks that it has read from local files are never fetched. */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import { type FileEntry, isFileEntry } from '../../messaging/contents/blocks.js';
import { referencesIn, referenceValue } from '../../messaging/contents/references.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { dataBytesMax } from '../../messaging/wire/kinds/document.js';
import { transferLimits } from '../../messaging/wire/schemas/contents.js';
import { addPacked, hasAllFiles, isComplete, isKnown, knownChildren } from './known.js';
import { knownEntries } from './views.js';

type Client = Pick<ApiClient, 'request'>;

/** Fetches level by level. Blocks that the cluster has freed stay missing. */
export async function fetchTrees(client: Client, roots: Iterable<string>, levels = Infinity): Promise<void> {
  const open = [...new Set(roots)].filter((hash) => !isComplete(hash));
  if (open.length === 0 || levels === 0) return;
  const missing = open.filter((hash) => !isKnown(hash));
  for (let from = 0; from < missing.length;) {
    const { blocks } = await client.request('content.get', {
      hashes: missing.slice(from, from + transferLimits.blocks),
    });
    for (const block of blocks) if (block !== null) addPacked(Buffer.from(block, 'base64'));
    from += Math.max(1, blocks.length);
  }
  return fetchTrees(client, open.flatMap(knownChildren), levels - 1);
}

/** Fetches the files that the value refers to, as far as the cluster has them. */
export const loadFiles = (client: Client, value: unknown): Promise<void> =>
  fetchTrees(
    client,
    referencesIn(value).map(({ root }) => root),
  );

/** @throws QuorateError `contents-missing` */
export async function loadAllFiles(client: Client, value: unknown): Promise<void> {
  await loadFiles(client, value);
  if (hasAllFiles(value)) return;
  throw new QuorateError(
    'contents-missing',
    'the files of a config were freed or are damaged',
    'If the config was just changed, run the command again. Otherwise, run `quorate doctor` on the controllers.',
  );
}

/** Limits, per change, on the files that are fetched only for display. */
const shownFilesMax = 50;
const shownBytesMax = 2 ** 20;

/** Fetches the listings of all folders, and the contents of the files and folders that are small enough to display. */
export async function loadSmallFiles(client: Client, value: unknown): Promise<void> {
  await loadChanges(client, [[value, value]]);
  const small = referencesIn(value).filter(
    (each) => each.type === 'folder' && bytesOf(filesIn(referenceValue(each))) <= shownBytesMax,
  );
  await fetchTrees(
    client,
    small.map(({ root }) => root),
  );
}

/**
 * Fetches the data needed to show changes: the listings of their folders, and the files that only one side has.
 * @param isWhole whether to also fetch each folder that is small enough to be plain data
 */
export async function loadChanges(
  client: Client,
  changes: readonly (readonly [before: unknown, after: unknown])[],
  isWhole = false,
): Promise<void> {
  const { folder = [], file = [] } = Object.groupBy(referencesIn(changes), ({ type }) => type);
  await fetchTrees(
    client,
    folder.map(({ root }) => root),
    2,
  );
  await fetchTrees(
    client,
    file.map(({ root }) => root),
    1,
  );
  const smallFiles = file.filter(({ root }) => knownChildren(root).length <= shownFilesMax);
  const wanted = changes.flatMap((sides) => {
    const [before = [], after = []] = sides.map(filesIn);
    const small = [before, after].filter((files) => isWhole && bytesOf(files) <= dataBytesMax);
    return [...onlyIn(before, after), ...onlyIn(after, before), ...small.flat()];
  });
  await fetchTrees(client, [...smallFiles.map(({ root }) => root), ...wanted.map(({ hash }) => hash)]);
}

export const bytesOf = (files: readonly FileEntry[]): number => files.reduce((sum, { size }) => sum + size, 0);

function filesIn(value: unknown): readonly FileEntry[] {
  return referencesIn(value).flatMap(({ type, root }) =>
    type === 'folder' ? (knownEntries(root) ?? []).filter(isFileEntry) : [],
  );
}

function onlyIn(files: readonly FileEntry[], others: readonly FileEntry[]): readonly FileEntry[] {
  const shared = new Set(others.map(({ hash }) => hash));
  return files.filter(({ hash, size }) => !shared.has(hash) && size <= shownBytesMax).slice(0, shownFilesMax);
}
