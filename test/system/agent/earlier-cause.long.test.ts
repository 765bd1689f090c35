import { writeFileSync } from 'node:fs';
import ava from 'ava';
import { hasKeygen } from '../../support/signers.js';
import { outputText, ruleOf, startRuledSites } from './support/ruled-sites.js';

const test = hasKeygen ? ava.serial : ava.skip;

test('a cause that a site had before is not held against a change, although the reason reads differently', async (t) => {
  const ids = ['a', 'b', 'c'];
  const sites = await startRuledSites(t, ids);
  await sites.apply({ configs: { app: 'one' } });
  const local = { app: ruleOf('app', { check: 'test ! -e stray || { echo bad stray file; exit 1; }' }) };
  for (const id of ids) await sites.start(id, { local, signers: null });
  await sites.until('the files', () => ids.every((id) => sites.read(id, 'app.loaded') === 'one'));
  for (const name of ['stray', 'app.conf']) writeFileSync(sites.at('c', name), 'by hand');
  await sites.until('the drift', async () => (await sites.viewOf('c'))?.applied?.drift);
  t.regex(outputText(await sites.quorate('routers', 'retry', 'c')), /rendered again on the router: check failed/);

  const text = outputText(await sites.apply({ configs: { app: 'two' } }));
  t.notRegex(text, /undone/);
  t.deepEqual(
    ids.map((id) => sites.read(id, 'app.loaded')),
    ['two', 'two', 'one'],
    text,
  );
});
