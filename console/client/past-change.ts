import type { ApiClient } from '../../messaging/clients/api/client.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { formatPosition, parsePosition } from '../../messaging/wire/position.js';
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

/** The extra `model.history` parameters for a list of changes that is shown to an operator. */
export const listingOf = (kind: string | undefined) =>
  kind === 'router' ? { named: true, withConfigs: true } : kind === 'config' ? { named: true } : {};

/**
 * The position of the last write that a change has made to a config or a router.
 * @param entity `KIND/NAME`. @throws QuorateError `usage` | `not-found`
 */
export async function writeIn(client: ApiClient, change: string, entity: string): Promise<string> {
  const [, kind, ref] = /^(config|router)\/(.+)$/s.exec(entity) ?? [];
  if (kind === undefined || parsePosition(change) === null)
    throw new QuorateError(
      'usage',
      `"${change} ${entity}" names no part of a change`,
      'Give a position, and config/NAME or router/NAME: r42@3 config/web.',
    );
  const [found] = (
    await client.request('model.history', { kind, ref, through: change, limit: 1, trimmed: true, named: true })
  ).changes;
  if (found !== undefined && [found.position, found.partOf].some((each) => each && formatPosition(each) === change))
    return formatPosition(found.position);
  throw new QuorateError(
    'not-found',
    `the change ${change} has not changed the ${kind} ${ref}`,
    `Nothing was changed. List the changes of the ${kind} with \`quorate model history ${kind} NAME\`, and undo one of them with --only.`,
  );
}
