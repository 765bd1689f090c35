/**
 * Runs the tests that earlier releases had for the router client and the test kit against this build. They notice a
 * change of behaviour that a comparison of names cannot see, even if today's tests were adapted to it.
 */
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { build } from 'esbuild';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { releaseRefused } from '../hosts/packages.js';

/** `files` are in `test/system/router` of that commit. */
const releases = [
  {
    version: '0.4.0',
    commit: '0180e59e',
    files: ['testing', 'on-config', 'promises', 'parts', 'program-data', 'contact', 'saved-model'],
  },
  { version: '0.3.0', commit: 'f709e193', files: ['parts'] },
];

/** The modules that come from this build: the exports, and the controllers. Other helpers stay those of the release. */
const replaced = [
  'messaging/index.js',
  'messaging/router/client.js',
  'messaging/testing/index.js',
  'test/system/router/support/fake-cluster.js',
];

/** These expect that a router never tries data again after it went back. It now makes a second attempt. */
const outdated = [
  'a router goes back from unhealthy data',
  'if the data that a router went back to fails too',
  'a restart during a probation',
];

async function prepare(commit: string): Promise<string> {
  const cwd = temporaryDirectory('release');
  execFileSync('git', ['archive', '--output', path.join(cwd, 'source.tar'), commit], { cwd: checkoutRoot });
  execFileSync('tar', ['-xf', 'source.tar'], { cwd });
  const entryPoints = globSync('{messaging,node,console,test}/**/*.{ts,tsx}', { cwd });
  await build({ absWorkingDir: cwd, entryPoints, outbase: '.', outdir: 'dist', platform: 'node' });
  // Directed delivery has made most of the fetches unnecessary that this test of 0.3.0 counts.
  const parts = path.join(cwd, 'dist/test/system/router/parts.test.js');
  if (commit === 'f709e193') writeFileSync(parts, readFileSync(parts, 'utf8').replace(/^ *t\..*\bresyncs\b.*;$/gm, ''));
  for (const name of ['node_modules', '.tools', 'dist/packed'])
    symlinkSync(path.join(checkoutRoot, name), path.join(cwd, name));
  for (const name of replaced) {
    const url = pathToFileURL(path.join(checkoutRoot, 'dist', name));
    writeFileSync(path.join(cwd, 'dist', name), `export * from ${JSON.stringify(url)};\n`);
  }
  return cwd;
}

for (const { version, commit, files } of releases)
  (releaseRefused(commit) === null ? test.serial : test.skip)(
    `the router tests of release ${version} pass`,
    async (t) => {
      t.timeout(330_000);
      const args = [
        'node_modules/.bin/ava',
        '--concurrency=3',
        ...outdated.map((title) => `--match=!${title}*`),
        ...files.map((name) => `dist/test/system/router/${name}.test.js`),
      ];
      const { code, stdout, stderr } = await runProcess(process.execPath, args, {
        cwd: await prepare(commit),
        timeoutMs: 300_000,
      });
      t.is(code, 0, stdout + stderr);
      t.log(/\d+ tests passed/.exec(stdout)?.[0]);
    },
  );
