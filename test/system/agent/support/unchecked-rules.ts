/** What holds for rules without `health`, whichever release the agents have. */
import type { ExecutionContext } from 'ava';
import { realHealth, type startSites } from './signalled-sites.js';

export async function checkUncheckedRules(t: ExecutionContext, sites: Awaited<ReturnType<typeof startSites>>) {
  const { apply, loading, ids } = sites;
  const refused = await apply('harm', {});
  t.is(refused.code, 1, refused.stdout);
  t.regex(refused.stderr.replaceAll(/\s+/g, ' '), /rule for app\.v1 \(on shop-1, shop-2, shop-3\) has no `health`/);
  t.deepEqual(loading('harm'), []);

  for (const [text, tags, ...flags] of [
    ['tagged', { 'allow-unchecked': 'true' }, '--bake', '1s'],
    ['at-once', {}, '--stages', 'none'],
  ] as const) {
    const { code, stdout, stderr } = await apply(text, tags, ...flags);
    t.is(code, 0, stdout + stderr);
    t.deepEqual(loading(text), ids);
  }

  await sites.restart('shop-3', realHealth);
  await sites.settled(1);
  const harmless = await apply('mixed', {}, '--bake', '1s');
  t.is(harmless.code, 0, harmless.stdout + harmless.stderr);
  t.deepEqual(loading('mixed'), ids);
  t.is((await apply('harm', {}, '--bake', '1s')).code, 1);
  t.deepEqual(loading('harm'), ['shop-3']);
}
