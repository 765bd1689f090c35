/** A reader can follow all guides on one cluster: no example takes a name that another example or the demo uses. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { configDrafts } from '../../../console/demo/fleet.js';
import { createModel, demoDrafts } from '../../../console/demo/model-data.js';
import { checkoutRoot } from '../../support/checkout.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { documents } from './links.js';

function fileWith(text: string): string {
  const file = path.join(temporaryDirectory('example'), 'entities.yaml');
  writeFileSync(file, text);
  return file;
}

/** The reader creates this config with `site-config`, which needs a certificate and age. */
const site = {
  name: 'berlin',
  address: '10.0.0.7',
  certificate: '-----BEGIN CERTIFICATE-----',
  key: '-----BEGIN AGE ENCRYPTED FILE-----',
};
const siteConfig = { kind: 'config', name: 'berlin', spec: { type: 'site.v1', data: site } };

/** Stand-ins for the files that the reader generates, by example. */
const generated: Readonly<Record<string, readonly string[]>> = {
  haproxy: [fileWith(JSON.stringify(siteConfig))],
  sites: [fileWith('{ kind: router, name: from-the-spreadsheet }')],
};

const shipped = readdirSync(path.join(checkoutRoot, 'deploy'))
  .map((name) => ({ name, folder: path.join(checkoutRoot, 'deploy', name, 'fleet') }))
  .filter(({ folder }) => existsSync(folder))
  .map(({ name, folder }) => ({
    name: `deploy/${name}`,
    files: [folder, ...(generated[name] ?? [])],
  }));

const inGuides = documents().flatMap(({ name, text }) =>
  [...text.matchAll(/^```yaml\n([\s\S]*?)^```/gm)]
    .filter(([, block = '']) => /^kind: [a-z]/m.test(block))
    .map(([, block = '']) => ({ name, files: [fileWith(block)] })),
);

test('the examples and the guides can be applied to the model of the demo, and none changes another', async (t) => {
  const examples = [...shipped, ...inGuides];
  t.true(shipped.length >= 3 && inGuides.length >= 1);
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const demo = [...configDrafts({ routers: [], listen: 8080 }), ...demoDrafts(['router1'])];
  await createModel(cluster.api, demo, new AbortController().signal);

  for (const verb of ['apply', 'diff'])
    for (const { name, files } of examples) {
      const words = [verb, ...files.flatMap((file) => ['-f', file]), '--nats', cluster.natsUrl];
      const { code, stdout, stderr } = await callQuorate([...words, '--cluster', cluster.name]);
      t.is(code, 0, `${verb} of ${name}\n${stdout}${stderr}`);
    }
});

test('the agent guide shows the rules that the examples ship', (t) => {
  const read = (file: string): string => readFileSync(path.join(checkoutRoot, file), 'utf8');
  for (const name of ['nginx-conf', 'nginx', 'haproxy'])
    t.true(read('docs/guides/agent.md').includes(read(`deploy/${name}/agent.yaml`)), name);
  t.true(read('docs/guides/agent.md').includes(read('deploy/nginx-conf/fleet/shops.yaml')));
});
