/** Recognises the format of a file to import, and reads it. */
import { QuorateError } from '../../messaging/errors.js';
import { formatPosition } from '../../messaging/position.js';
import { isExport, parseFile, readExport } from './export-file.js';
import { invalidImport } from './invalid-import.js';
import { isOpenZiti, openZitiKeys, readOpenZiti } from './openziti.js';
import type { Source } from './plan.js';
import { readTable } from './table.js';
import { isTable } from './table-header.js';

/** A key that only an export has, in JSON or YAML. A line of either may look like the header of a table. */
const exportKey = new RegExp(
  `(?:^|[{,]\\s*)["']?(?:formatVersion|${openZitiKeys.join('|')})["']?\\s*:\\s*(?:$|[[\\d]|null)`,
  'm',
);
const sniffedCharactersMax = 65_536;

/**
 * @param where the name of the file
 * @param kind of every row, for a table without a column for it
 * @throws QuorateError `import-invalid`, or `usage` if `kind` is given for another format
 */
export function readSource(text: string, where: string, kind: string | undefined): Source {
  if (text.trim() === '') throw invalidImport(`${where} is empty`, 'Export again: the export may have failed.');
  const isDocument = /^\s*\{/.test(text) || exportKey.test(text.slice(0, sniffedCharactersMax));
  if (/\.[ct]sv$/i.test(where) || (!isDocument && isTable(text))) return readTable(text, where, kind);
  if (kind !== undefined)
    throw new QuorateError('usage', '--kind is for tables (CSV)', {
      remedy: 'Leave it out: the file says what its entities are.',
    });
  const documents = parseFile(text, where);
  if (isExport(documents)) {
    const { head, entities } = readExport(documents, where);
    const { cluster, position, exportedAt, entitiesSha256 } = head;
    return {
      title: `an export of the cluster ${cluster} at ${formatPosition(position)}, of ${exportedAt}`,
      wanted: entities.map((entity) => ({ ...entity, entity })),
      leftOut: [],
      changed: [],
      notes: [],
      entitiesSha256,
    };
  }
  if (isOpenZiti(documents)) return readOpenZiti(documents, where);
  throw invalidImport(
    `${where} is not an export of Quorate or OpenZiti, and not a table`,
    'Give a file as `quorate export` or `ziti ops export` writes it, or a CSV with a header; single entities are taken by `quorate model create -f FILE`.',
  );
}
