/** The package has its licence notices and its SBOM, however it is made. Packing a git URL needs the npm registry. */
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { npmOf, pack, succeed } from './installed.js';

const packMaxMs = 900_000;

const read = (file: string): string => readFileSync(path.join(checkoutRoot, file), 'utf8');
const matching = (pattern: string): readonly string[] => globSync(pattern, { cwd: checkoutRoot });
const extract = (archive: string, file: string) => succeed('tar', ['-xzOf', archive, `package/${file}`]);

async function namesIn(archive: string): Promise<readonly string[]> {
  return (await succeed('tar', ['-tzf', archive])).split('\n').sort();
}

async function componentsIn(archive: string): Promise<readonly string[]> {
  const sbom: { components: { purl: string }[] } = JSON.parse(await extract(archive, 'sbom.cdx.json'));
  return [...new Set(sbom.components.map(({ purl }) => purl))].sort();
}

test.serial('the package has the licence of every bundled library', async (t) => {
  const notices = await extract(await pack(), 'dist/packed/THIRD-PARTY-NOTICES.txt');
  const bundle = matching('dist/packed/*.js').map(read).join('\n');
  const folders = new Set(bundle.match(/(?<=^\/\/ )(node_modules\/(@[^/]+\/)?[^/]+\/)+/gm));
  t.true(folders.size > 20);
  for (const folder of folders) {
    const { name, version } = JSON.parse(read(`${folder}package.json`));
    t.true(notices.includes(`\n${name} ${version} (`), folder);
    for (const file of matching(`${folder}{LICENSE,license,NOTICE}*`))
      t.true(notices.includes(read(file).trim()), file);
  }
});

test.serial('npm packs the same files from a git URL as a checkout has in its package', async (t) => {
  t.timeout(packMaxMs + 120_000);
  const folder = temporaryDirectory('from-git');
  const npm = await npmOf(process.execPath, []);
  await npm(['pack', `git+file://${checkoutRoot}`], folder);
  const [fromGit = ''] = globSync(path.join(folder, '*.tgz'));
  await succeed(process.execPath, ['scripts/sbom.mjs']);
  const fromCheckout = await pack();
  t.deepEqual(await namesIn(fromGit), await namesIn(fromCheckout));
  t.deepEqual(await componentsIn(fromGit), await componentsIn(fromCheckout));
});
