/** Reads all pages of the list of the changes that routers run. */
import type { ApiClient, RequestOptions } from '../../messaging/clients/api/client.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import type { ApiParams } from '../../messaging/wire/schemas/api.js';
import { mergedRows, type RunningConfig } from '../../messaging/wire/schemas/running-configs.js';

/** @throws QuorateError `unknown-verb` if the leader is too old */
export async function allRunningConfigs(
  client: ApiClient,
  configs: NonNullable<ApiParams<'routers.list'>['configs']>,
  options?: RequestOptions,
): Promise<RunningConfig[]> {
  const rows: RunningConfig[] = [];
  for (let after: string | undefined; ; ) {
    const page = await client.request('routers.list', { configs, after, limit: 1_000 }, options);
    if (page.configs === undefined)
      throw new QuorateError('unknown-verb', 'the leader is too old to say which change each router runs', {
        remedy: 'Upgrade the controllers. `quorate routers` shows which routers have applied the newest change.',
      });
    rows.push(...page.configs.rows);
    if (!page.more) return mergedRows(rows);
    after = page.configs.last;
  }
}
