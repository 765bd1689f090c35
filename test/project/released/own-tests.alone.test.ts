/**
 * Runs the tests of the latest release against this build. They notice a change of behaviour that a comparison of names
 * cannot see, even if today's tests were adapted to it. `QUORATE_TEST_RELEASED_FILES` selects files by a regular expression.
 */
import { chmodSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { releaseRefused } from '../hosts/packages.js';
import { excluded, files } from './own-tests.js';
import { commits, compileRelease, latestRelease } from './sources.js';

const runMaxMs = 3_600_000;
const selected = new RegExp(process.env['QUORATE_TEST_RELEASED_FILES'] ?? '');

/**
 * The modules that come from this build, besides the packed program: the exports, the command line and its config file,
 * the controllers, and the documented forms of JSON, which may gain keys. Other helpers stay those of the release.
 */
const replaced = [
  'messaging/index.js',
  'messaging/clients/api/client.js',
  'messaging/clients/router/client.js',
  // It records which connections are Quorate's own, so the release's helpers must share it with today's clients.
  'messaging/nats/requests/multiplexer.js',
  'messaging/wire/errors.js',
  'messaging/wire/feature-gates.js',
  'messaging/wire/protocol.js',
  'messaging/version.js',
  'messaging/testing/index.js',
  'console/cli/index.js',
  'console/cli/config/file.js',
  'test/support/json-shape.js',
  'test/system/router/support/fake-cluster.js',
];

/**
 * Makes a module of the release export the names of today's. The release's own helpers also import internal names from
 * those of `messaging` and of the config file, which this build may lack. Those names stay the release's.
 */
async function replace(dist: string, name: string): Promise<void> {
  const file = path.join(dist, name);
  const today = pathToFileURL(path.join(checkoutRoot, 'dist', name)).href;
  if (!/^(messaging|console\/cli\/config)\//.test(name)) return writeFileSync(file, `export * from "${today}";\n`);
  const released = file.replace(/js$/, 'released.js');
  renameSync(file, released);
  const names = Object.keys(await import(today));
  writeFileSync(file, `export { ${names} } from "${today}";\nexport * from "${pathToFileURL(released)}";\n`);
}

async function prepare(): Promise<string> {
  const cwd = await compileRelease(latestRelease);
  // A reason quotes no word of a private template, and users install the shipped ones where anyone can read them.
  chmodSync(path.dirname(cwd), 0o755);
  symlinkSync(path.join(checkoutRoot, 'dist/packed'), path.join(cwd, 'dist/packed'));
  for (const name of replaced) await replace(path.join(cwd, 'dist'), name);
  return cwd;
}

(releaseRefused(commits[latestRelease]) === null ? test : test.skip)(
  `the tests of release ${latestRelease} pass`,
  async (t) => {
    t.timeout(runMaxMs + 60_000);
    const args = [
      'node_modules/.bin/ava',
      ...Object.keys(excluded).map((title) => `--match=!${title}*`),
      ...files.filter((name) => selected.test(name)).map((name) => `dist/test/${name}.test.js`),
    ];
    const { code, stdout, stderr } = await runProcess(process.execPath, args, {
      cwd: await prepare(),
      timeoutMs: runMaxMs,
    });
    t.is(code, 0, stdout + stderr);
    t.log(/\d+ tests passed/.exec(stdout)?.[0]);
  },
);
