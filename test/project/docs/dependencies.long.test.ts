/** docs/design/dependencies.md gives a reason for each dependency, and none runs an install script. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as z from 'zod';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { linksIn } from './links.js';

const read = (file: string): string => readFileSync(path.join(checkoutRoot, file), 'utf8');
const names = z.record(z.string(), z.string());
const { dependencies, optionalDependencies, devDependencies, allowScripts } = z
  .object({
    dependencies: names,
    optionalDependencies: names,
    devDependencies: names,
    allowScripts: z.record(z.string(), z.boolean()),
  })
  .parse(JSON.parse(read('package.json')));
/** Bundled packages are not installed as dependencies. */
const bundled = z.array(z.string()).parse(JSON.parse(read('dist/bundled.json')));
const running = new Set([
  ...Object.keys({ ...dependencies, ...optionalDependencies }),
  ...bundled.filter((name) => name in devDependencies),
]);

function namedIn(section: string): readonly string[] {
  const text =
    read('docs/design/dependencies.md')
      .split(/^## /m)
      .find((each) => each.startsWith(section)) ?? '';
  return [...text.matchAll(/^\| `([^|]+)` \|.*\S.*\|$/gm)].flatMap((match) => match[1]?.split('`, `') ?? []);
}

const sorted = (all: readonly string[]): readonly string[] => [...all].sort((a, b) => (a < b ? -1 : 1));

test('docs/design/dependencies.md gives the purpose of every dependency, and lists no other package', (t) => {
  t.deepEqual(sorted(namedIn('Runtime dependencies')), sorted([...running]));
  t.deepEqual(
    sorted(namedIn('Development dependencies')),
    sorted(Object.keys(devDependencies).filter((name) => !running.has(name))),
  );
});

test('dependencies are pinned to exact versions', (t) => {
  for (const [name, version] of Object.entries({ ...dependencies, ...devDependencies }))
    t.regex(version, /^(npm:.+@)?\d+\.\d+\.\d+$/, name);
});

test('the lock file keeps npm from running node-gyp, which needs Python and make', (t) => {
  const { packages } = z
    .object({ packages: z.record(z.string(), z.object({ gypfile: z.boolean().optional() })) })
    .parse(JSON.parse(read('package-lock.json')));
  for (const [place, { gypfile }] of Object.entries(packages))
    if (existsSync(path.join(checkoutRoot, place, 'binding.gyp')))
      t.is(gypfile, false, `add "gypfile": false to ${place} in package-lock.json`);
});

test('no package may run an install script', (t) => {
  const { packages } = z
    .object({ packages: z.record(z.string(), z.object({ hasInstallScript: z.boolean().optional() })) })
    .parse(JSON.parse(read('package-lock.json')));
  const wanting = Object.entries(packages).filter(([, { hasInstallScript }]) => hasInstallScript === true);
  for (const [place] of wanting) t.false(allowScripts[place.replace(/^.*node_modules\//, '')], place);
  t.false(Object.values(allowScripts).includes(true));
});

test('the package contains only the program, docs, deployment files and an SBOM, and has no dead links', async (t) => {
  t.timeout(120_000);
  const sbom = await runProcess(process.execPath, ['scripts/sbom.mjs'], { cwd: checkoutRoot, timeoutMs: 60_000 });
  t.is(sbom.code, 0, sbom.stderr);
  const { components, metadata } = z
    .object({
      components: z.array(z.object({ name: z.string(), version: z.string() })),
      metadata: z.object({ component: z.object({ name: z.string() }) }),
    })
    .parse(JSON.parse(read('sbom.cdx.json')));
  t.is(metadata.component.name, 'quorate');
  const versions = { ...devDependencies, ...optionalDependencies, ...dependencies };
  for (const name of running)
    t.true(
      components.some((each) => each.name === name && each.version === versions[name]?.replace(/^npm:.+@/, '')),
      `${name} is in the SBOM`,
    );
  t.false(
    components.some(({ name }) => name === 'ava'),
    'what only tests need is not',
  );
  const packed = await runProcess('npm', ['pack', '--dry-run', '--ignore-scripts', '--json'], {
    cwd: checkoutRoot,
    timeoutMs: 60_000,
  });
  const [made] = z
    .array(z.object({ files: z.array(z.object({ path: z.string() })) }))
    .parse(JSON.parse(packed.stdout.slice(packed.stdout.indexOf('['))));
  const files = (made?.files ?? []).map((each) => each.path);
  t.true(files.includes('sbom.cdx.json'));
  t.true(files.includes('dist/packed/quorate.js'));
  const allowed =
    /^(dist\/packed\/(.*\.js|package\.json|host\.sh|THIRD-PARTY-NOTICES\.txt)|dist\/messaging\/.*\.(js|d\.ts)|docs\/((guides|reference|design)\/)?[a-z-]+\.md|docs\/README\.md|docs\/schemas\/[a-z]+\.json|docs\/pictures\/[a-z-]+\.svg|deploy\/.*|package\.json|sbom\.cdx\.json|README\.md|LICENSE|CHANGELOG\.md)$/;
  t.deepEqual(
    files.filter((file) => !allowed.test(file) || /test(?!ing)|\.map$/.test(file)),
    ['deploy/tcp-router/router.test.js'],
    'of tests, only that of the example router',
  );

  // The package contains no sources, so a packaged document must name them as code instead of linking to them.
  const documents = files.filter((file) => file.endsWith('.md'));
  const dead = documents.flatMap((file) =>
    linksIn(read(file))
      .filter((link) => !/^(?:[a-z]+:|#)/.test(link))
      .map((link) => path.join(path.dirname(file), link.replace(/#.*/, '')))
      .filter((target) => !files.some((each) => each === target || each.startsWith(`${target}/`)))
      .map((target) => `${file}: ${target}`),
  );
  t.deepEqual(dead, []);
});
