/** The files, links and empty subfolders that the data puts into a rule's folder. */

import { join } from 'node:path';
import { StepError } from '../../../messaging/clients/router/config/config-handler.js';
import { caseCollision } from '../../../messaging/contents/file-names.js';
import { type Blocks, readFile } from '../../../messaging/contents/read.js';
import { type DeliveredEntry, entriesOfField } from '../rules/field.js';
import type { ApplyRule } from '../rules/rule.js';
import { type FileSet, type FileVersion, realPathOf, sha256Of } from './file-version.js';
import { ignoresCase } from './folder.js';
import { linkProblem } from './link-rule.js';

export type DeliveredFile = Exclude<DeliveredEntry, { type: 'folder' }>;

export interface Delivery {
  /** The files and the links, by their absolute paths. */
  readonly files: ReadonlyMap<string, DeliveredFile>;
  /** Relative to the rule's folder. */
  readonly emptyFolders: readonly string[];
}

/** @throws StepError */
export function deliveryOf({ folder, types }: ApplyRule, data: unknown, blocks: Blocks): Delivery {
  if (folder === undefined) return { files: new Map(), emptyFolders: [] };
  const { path, field, linksTo = [] } = folder;
  const entries = entriesOfField(data, field, types, blocks);
  const problem = linkProblem(entries, { path, realPath: realPathOf(path), linksTo });
  if (problem !== undefined) throw new StepError(problem, 'render');
  const collision = ignoresCase(path) ? caseCollision(entries.map((entry) => entry.path)) : undefined;
  if (collision !== undefined) throw new StepError(`${collision}, which ${path} cannot tell apart`, 'render');
  return {
    files: new Map(entries.flatMap((entry) => (entry.type === 'folder' ? [] : [[join(path, entry.path), entry]]))),
    emptyFolders: entries.flatMap((entry) => (entry.type === 'folder' ? entry.path : [])),
  };
}

/** The contents of a file. They are read from the stored blocks only if none of the `known` sets has them at this path. */
export function contentsOf(
  path: string,
  file: Exclude<DeliveredFile, { type: 'link' }>,
  known: readonly (FileSet | undefined)[],
  blocks: Blocks,
): Pick<FileVersion, 'sha256' | 'root'> & { readonly bytes: Buffer } {
  if (file.hash === undefined) return { sha256: sha256Of(file.text), bytes: Buffer.from(file.text) };
  const versions = known.map((files) => files?.[path]);
  const sha256 = versions.find((each) => each?.root === file.hash)?.sha256;
  const bytes = versions.find((each) => each?.bytes && each.sha256 === sha256)?.bytes ?? readFile(blocks, file.hash);
  return { sha256: sha256 ?? sha256Of(bytes), bytes, root: file.hash };
}

export const withExecute = (mode: number): number => mode | ((mode & 0o444) >> 2);

/**
 * The mode of a delivered file whose rule sets no mode. A file that the agent has written keeps any execute bits that did not
 * come from the data, because data could not mark a file as executable before 0.13.0.
 * @param loaded the file in the set that the program runs
 */
export function modeOf(
  mode: number,
  type: DeliveredFile['type'],
  loaded: FileVersion | null | undefined,
): Pick<FileVersion, 'mode' | 'isExecutable'> {
  if (type === 'executable') return { mode: withExecute(mode), isExecutable: true };
  if (type === 'plain') return { mode, ...(loaded?.isExecutable && { isExecutable: true }) };
  return { mode: loaded && !loaded.isExecutable ? mode : mode & ~0o111 };
}
