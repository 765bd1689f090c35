import type { ApiClient } from '../../messaging/clients/api/client.js';
import { formatPosition } from '../../messaging/wire/position.js';
import type { ApiParsedParams, ApiResult } from '../../messaging/wire/schemas/api.js';

/** Reads the newest change of an entity. If its two versions do not fit into one answer, the earlier one is read separately. */
export async function readPastChange(
  client: ApiClient,
  search: Pick<ApiParsedParams<'model.history'>, 'kind' | 'ref' | 'through' | 'trimmed'>,
): Promise<ApiResult<'model.history'>> {
  const page = await client.request('model.history', { ...search, limit: 1 });
  const [change] = page.changes;
  if (change?.tooLarge !== true) return page;
  const same = { ...search, ref: change.entity.id, through: formatPosition(change.position), limit: 1 };
  const [earlier] = (await client.request('model.history', { ...same, onlyBefore: true })).changes;
  return earlier?.before ? { ...page, changes: [{ ...change, before: earlier.before, tooLarge: undefined }] } : page;
}
