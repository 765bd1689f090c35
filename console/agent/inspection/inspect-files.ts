/** Describes the files of a rule for an inspection. The contents of private and of foreign files are never included. */
import { isUtf8 } from 'node:buffer';
import { basename } from 'node:path';
import { lineDiff } from '../../../messaging/rules/model/line-diff.js';
import { withMasks } from '../../../messaging/util/masks.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { FileEdit, InspectedProgram } from '../../../messaging/wire/schemas/inspection.js';
import type { FilesContext } from '../commands/commands.js';
import { isPrivateFile } from '../commands/known-texts.js';
import { type FileVersion, realPathOf } from '../files/file-version.js';
import { entryAt, filesBelow } from '../files/folder.js';
import type { SiteFiles } from '../files/site-files.js';
import { withContents } from '../record/record.js';

const [editsMax, foreignMax, changedLinesMax] = [10, 20, 40];
const comparedBytesMax = 1024 * 1024;

type Files = Pick<InspectedProgram, 'edits' | 'editCount' | 'foreign' | 'foreignCount'>;

/** Removes private text from these lines. */
export type Filter = (lines: readonly string[]) => readonly string[];

export function inspectFiles(
  site: SiteFiles,
  folder: string | undefined,
  context: FilesContext,
  filter: Filter,
): Files {
  const edited = site.drift();
  const edits = edited.length === 0 ? [] : filtered(editsOf(site, edited.slice(0, editsMax), context), filter);
  const managed = new Set([...site.paths, ...(context.ruleFiles ?? [])]);
  const foreign = (folder === undefined ? [] : filesBelow(folder)).flatMap((path) => {
    const found = managed.has(path) ? undefined : entryAt(path);
    return found ? { path, bytes: found.size, changedAgoMs: Math.max(0, Math.round(Date.now() - found.ctimeMs)) } : [];
  });
  foreign.sort((one, other) => one.changedAgoMs - other.changedAgoMs);
  return { edits, editCount: edited.length, foreign: foreign.slice(0, foreignMax), foreignCount: foreign.length };
}

function editsOf(site: SiteFiles, paths: readonly string[], context: FilesContext): readonly FileEdit[] {
  const own = site.filesOf(site.loaded);
  const present = tryOr(() => site.read(), undefined);
  return paths.map((path) => {
    if (present === undefined)
      return { path, summary: 'it cannot be compared, because a file of the rule cannot be read', lines: [] };
    const loaded = withContents(context, { [path]: own[path] ?? null })[path] ?? null;
    const { summary, lines = [] } = editOf(path, loaded, present[path] ?? null);
    return { path, summary, lines: [...lines] };
  });
}

/** Calls the filter once for all lines, because each call reads the site's files. */
function filtered(edits: readonly FileEdit[], filter: Filter): FileEdit[] {
  const all = edits.flatMap(({ lines }) => lines.map((line) => line.slice(1)));
  const texts = (all.length > 0 ? filter(all) : []).values();
  const shown = (line: string, text = ''): string => (/^[-+ ]/.test(line) ? `${line[0]}${text}` : line);
  return edits.map((edit) => ({ ...edit, lines: edit.lines.map((line) => shown(line, texts.next().value)) }));
}

const accessText = ({ mode, uid, gid }: FileVersion): string =>
  `the mode ${mode.toString(8)} and the owner ${uid}:${gid}`;

function editOf(
  path: string,
  loaded: FileVersion | null,
  present: FileVersion | null,
): { summary: string; lines?: readonly string[] } {
  if (present === null) return { summary: 'deleted' };
  if (loaded === null) return { summary: 'created, although the agent had removed it' };
  if (present.link !== undefined) return { summary: `it is a link to ${present.link} now` };
  if (loaded.sha256 === present.sha256) return { summary: `it has ${accessText(present)} now` };
  if ([loaded, present].some(({ mode }) => isPrivateFile(path, mode)))
    return { summary: 'changed; other users may not read it, so it is not shown' };
  const [before, after] = [loaded.bytes, present.bytes];
  if (before === undefined || after === undefined) return { summary: "changed; the agent's copy is missing" };
  if ([before, after].some((bytes) => bytes.length > comparedBytesMax || bytes.includes(0) || !isUtf8(bytes)))
    return { summary: `changed from ${before.length} to ${after.length} bytes` };
  const change = withMasks({ field: basename(realPathOf(path)), before: before.toString(), after: after.toString() });
  return lineDiff(change, changedLinesMax);
}
