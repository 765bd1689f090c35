/** An urgent change of one site's own config, beside a shared change of the same program that waits for the night. */

import test from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { eventually } from '../../../messaging/testing/wait.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { apply, config, site, startSites } from './sites.js';

const shops = ['shop-1', 'shop-2', 'shop-3'];
const clock = (hours: number): string => new Date(Date.now() + hours * 3_600_000).toISOString().slice(11, 16);
const closed = `${clock(3)}-${clock(5)} UTC`;
const files = (shared: number, own: readonly number[]) =>
  apply(
    config('web', shared),
    ...shops.map((id, at) => config(id, own[at] ?? 1, 'dns.v1')),
    ...shops.map((id) => site(id, `configs: [web, ${id}], window: "${closed}"`)),
  );

for (const policy of ['clear', 'set --stages 1,100% --bake 100ms'])
  test(`after \`policy ${policy}\`, --now changes one site, and the shared change goes on waiting`, async (t) => {
    const { cluster, atOnce, plain, rollout, viewOf } = await startSites(t);
    await atOnce(files(80, []));
    const runs = new Map<string, string>();
    for (const id of shops) {
      const dataDirectory = temporaryDirectory(id);
      const router = await connectRouter({ cluster: cluster.name, servers: [cluster.natsUrl], id, dataDirectory });
      t.teardown(() => router.close());
      router.onConfig(['web.v1', 'dns.v1'], {
        apply: (data) => void runs.set(id, `${data?.['web.v1']?.['port']}/${data?.['dns.v1']?.['port']}`),
        probationMs: 0,
      });
      await eventually(async () => (await viewOf(id))?.applied?.position != null, { what: `the report of ${id}` });
    }
    await atOnce(`rollout policy ${policy}`);
    t.regex((await plain(files(81, []))).stdout, /waiting for a window: shop-1/);
    const waiting = (await rollout())?.id;

    const unreached = await plain(`${files(81, [1, 1, 2])} --now`);
    t.is(unreached.code, 0, unreached.stderr);
    t.notRegex(unreached.stderr, /also takes/);
    t.deepEqual([...runs.values()], ['80/1', '80/1', '80/2']);
    t.like(await rollout(), { id: waiting, state: 'running', stage: 1, now: undefined });

    const reached = await plain(`${files(81, [2, 1, 2])} --now --dry-run`);
    t.regex(reached.stderr, /on shop-1 also takes what the rollout of config web has written/);
  });
