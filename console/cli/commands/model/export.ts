/** `quorate export`: writes the whole model as text. */

import { hasReferences } from '../../../../messaging/contents/references.js';
import { replaceFileSync } from '../../../../messaging/files/atomic-file.js';
import { destinationOf, replaceAt, writeStream } from '../../../../messaging/files/destination.js';
import { reasonOf } from '../../../../messaging/files/text-file.js';
import { systemFailureOf } from '../../../../messaging/util/system-errors.js';
import { softwareVersion } from '../../../../messaging/version.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { withoutStagedData } from '../../../../messaging/wire/kinds/config.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { readWhole } from '../../../client/read-entities.js';
import { loadAllFiles } from '../../../contents/download.js';
import { plainFormOf } from '../../../contents/stored-form.js';
import { type ExportSyntax, exportOf, writeExport } from '../../../model-files/export-file.js';
import { countsInWords, plural } from '../../../presentation/format.js';
import { harmlessLines } from '../../../presentation/text.js';
import { withSession } from '../../../session/session.js';
import { clientSettings, fileSetting, setting, yesSetting } from '../../config/common.js';
import { choiceValue } from '../../config/setting.js';
import { defineCommand } from '../../framework/command.js';

export const exportCommand = defineCommand({
  path: ['export'],
  summary: 'Write the whole model as JSON, YAML or CSV',
  description:
    'Writes all entities as of one position, with their ids, versions and times, while the cluster accepts writes. `quorate import` reads the file into this or another cluster; a checksum reveals a truncated or changed file. CSV is meant for spreadsheets, and has no checksum, versions or times. Members, operations and the history are not included: use `quorate snapshot create` for those.',
  settings: {
    file: fileSetting({
      flag: 'file',
      alias: 'f',
      describe: 'Write to this file, which appears once it is complete',
      defaultText: 'standard output',
    }),
    format: setting({
      flag: 'format',
      placeholder: 'FORMAT',
      describe: 'json, yaml or csv',
      defaultText: 'by the extension of the file, else json',
      ...choiceValue(['json', 'yaml', 'csv']),
    }),
    yes: yesSetting,
    ...clientSettings,
  },
  examples: {
    'Into a file': 'quorate export --file model.yaml',
    'For a spreadsheet': 'quorate export --file model.csv',
    'How many of each kind': "quorate export | jq '.counts'",
  },
  async run(context, given) {
    const { file } = given;
    const destination = file === undefined ? undefined : writing(file, () => destinationOf(file));
    const syntax: ExportSyntax = given.format ?? syntaxOf(given.file ?? '');
    const model = await withSession(context, given, async ({ client }) => {
      const whole = await readWhole(context, client);
      // An export holds only the stable data of a config that is being rolled out.
      const entities = whole.entities.map(withoutStagedData);
      await context.out.during(
        'Fetching the files of configs',
        loadAllFiles(
          client,
          entities.filter(({ kind }) => kind === 'config'),
        ),
      );
      return { ...whole, entities: syntax === 'csv' ? entities.map(inTable) : entities };
    });
    const made = exportOf(model, given.cluster, softwareVersion);
    // CSV cannot escape control characters, so they are made harmless when the output goes to a terminal.
    const pieces = (isTerminal: boolean) =>
      writeExport(made, syntax).map((piece) => (isTerminal && syntax === 'csv' ? harmlessLines(piece) : piece));
    if (file === undefined || destination === undefined) {
      for (const piece of pieces(context.out.isTerminal)) context.out.io.stdout.write(piece);
      return;
    }
    if (destination.type === 'file')
      writing(file, () => replaceAt(destination, (path) => replaceFileSync(path, pieces(false), { isShared: true })));
    else await writeStream(destination, pieces);
    const out = context.out.beside(destination);
    const { position, counts, entitiesSha256 } = made.head;

    const each = countsInWords(counts);
    out.result({ file: given.file, position, counts, entitiesSha256 }, () => [
      `${given.file}  ${out.style('dim', `${plural(made.entities.length, 'entity')}${each === '' ? '' : `: ${each}`}; position ${formatPosition(position)}`)}`,
      `sha256 of the entities ${entitiesSha256}`,
    ]);
  },
});

/**
 * Inlines a config's stored files, because a table cannot hold them separately.
 * @throws QuorateError `too-large` if that would lose anything
 */
function inTable(entity: Entity): Entity {
  if (entity.kind !== 'config' || !hasReferences(entity.spec)) return entity;
  const plain = plainFormOf(entity.spec['data']);
  if (plain.problem === undefined && plain.losses.length === 0)
    return { ...entity, spec: { ...entity.spec, data: plain.data } };
  const problem = plain.problem ?? `it would lose its ${plain.losses.join('; ')}`;
  throw new QuorateError(
    'too-large',
    `a table cannot hold the config ${entity.name}: ${problem}`,
    'Export as JSON or YAML.',
  );
}

function syntaxOf(file: string): ExportSyntax {
  if (/\.csv$/i.test(file)) return 'csv';
  return /\.ya?ml$/i.test(file) ? 'yaml' : 'json';
}

function writing<Result>(file: string, work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw new QuorateError('invalid-config', `${file} cannot be written: ${reasonOf(error)}`, {
      remedy: `Give another file with --file${systemFailureOf(error)?.code === 'storage-full' ? ', or free space' : ', in a folder that you may write'}.`,
      cause: error,
    });
  }
}
