/** Reads all pages of the list of the changes that routers run. */
import assert from 'node:assert';
import type { ApiClient, RequestOptions } from '../../messaging/clients/api/client.js';
import { mergedRows, type RunningConfig, type RunningParams } from '../../messaging/wire/schemas/running-configs.js';

export async function allRunningConfigs(
  client: ApiClient,
  configs: RunningParams,
  options?: RequestOptions,
): Promise<RunningConfig[]> {
  const rows: RunningConfig[] = [];
  for (let after: string | undefined; ;) {
    const page = await client.request('routers.list', { configs, after, limit: 1_000 }, options);
    assert(page.configs !== undefined, 'the leader has not listed the configs');
    rows.push(...page.configs.rows);
    if (!page.more) return mergedRows(rows);
    after = page.configs.last;
  }
}
