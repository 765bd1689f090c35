/** Finds the configs that must be stored as plain data, and converts them. */
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { needsPlainData, plainReaderRemedy, readersText } from '../../../messaging/rules/model/plain-readers.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { configIdsOf } from '../../../messaging/wire/kinds/config.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { allOfKind, allRouters } from '../../client/read-routers.js';
import { plainFormOf } from '../../contents/stored-form.js';

/** The ids of the routers that cannot fetch contents. */
export type PlainReaders = ReadonlySet<string>;

export async function readPlainReaders(client: ApiClient): Promise<PlainReaders> {
  return new Set((await allRouters(client)).flatMap(({ id, plainOnly }) => (plainOnly ? id : [])));
}

/** Reads the routers and services that may need plain data, for a command that does not read the whole model. */
export async function possibleReaders(client: ApiClient, routers: PlainReaders): Promise<readonly Entity[]> {
  return [...(routers.size > 0 ? await allOfKind(client, 'router') : []), ...(await allOfKind(client, 'service'))];
}

/** The readers that need plain data, by the ids of their configs. */
export function readersByConfig(
  model: readonly Entity[],
  routers: PlainReaders,
): ReadonlyMap<string, readonly Entity[]> {
  const uses = model
    .filter((entity) => needsPlainData(entity, (id) => routers.has(id)))
    .flatMap((reader) => configIdsOf(reader).map((id) => ({ id, reader })));
  return new Map([...Map.groupBy(uses, ({ id }) => id)].map(([id, all]) => [id, all.map(({ reader }) => reader)]));
}

/**
 * Converts the data to plain data for these readers, with a warning if the conversion loses anything.
 * @throws QuorateError `unsupported-version`
 */
export function forPlainReaders(config: string, data: unknown, readers: readonly Entity[]) {
  const cause = `${readersText(readers)} can use only plain data`;
  const remedy = plainReaderRemedy(readers);
  const plain = plainFormOf(data);
  if (plain.problem !== undefined)
    throw new QuorateError(
      'unsupported-version',
      `the config ${config} cannot be stored, because ${cause}, and ${plain.problem}`,
      remedy,
    );
  const warning = `the config ${config} is stored without its ${plain.losses.join('; ')}, because ${cause}. ${remedy}`;
  return { data: plain.data, warnings: plain.losses.length > 0 ? [warning] : [] };
}
