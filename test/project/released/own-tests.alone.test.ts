/**
 * Runs the tests of earlier releases against this build. They notice a change of behaviour that a comparison of names
 * cannot see, even if today's tests were adapted to it.
 */
import { appendFileSync, existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { notSampled, sampleOf } from '../../support/sample.js';
import { releaseRefused } from '../hosts/packages.js';
import { type OwnTests, ownTests } from './own-tests.js';
import { commits, compileRelease, type Release } from './sources.js';

const runMaxMs = 3_600_000;
const olderFilesInSample = 2;

/**
 * The modules that come from this build, besides the packed program: the exports, the command line and its config file,
 * the controllers, and the documented forms of JSON, which may gain keys. Other helpers stay those of the release.
 */
const replaced = [
  'messaging/index.js',
  'messaging/api-client.js',
  'messaging/errors.js',
  'messaging/feature-gates.js',
  'messaging/protocol.js',
  'messaging/version.js',
  'messaging/router/client.js',
  'messaging/testing/index.js',
  'console/cli/index.js',
  'console/cli/config/file.js',
  'test/support/json-shape.js',
  'test/system/router/support/fake-cluster.js',
];

/** Today's path of each of those modules that has moved. Releases since 0.7.0 have it there too. */
const moved: Readonly<Record<string, string>> = {
  'messaging/api-client.js': 'messaging/clients/api/client.js',
  'messaging/errors.js': 'messaging/wire/errors.js',
  'messaging/feature-gates.js': 'messaging/wire/feature-gates.js',
  'messaging/protocol.js': 'messaging/wire/protocol.js',
  'messaging/router/client.js': 'messaging/clients/router/client.js',
};

async function prepare(release: Release): Promise<string> {
  const cwd = await compileRelease(release);
  // Directed delivery has made most of the fetches unnecessary that this test of 0.3.0 counts.
  const parts = path.join(cwd, 'dist/test/system/router/parts.test.js');
  if (release === '0.3.0') writeFileSync(parts, readFileSync(parts, 'utf8').replace(/^ *t\..*\bresyncs\b.*;$/gm, ''));
  // This test expects a sentence that read as six deletions. All its other assertions still apply.
  const restore = path.join(cwd, 'dist/test/system/restore/running-cluster.test.js');
  if (existsSync(restore)) {
    const corrected = readFileSync(restore, 'utf8').replace(
      'Restores 1, changes 1, deletes 4 (6 services)',
      'Restores 1 service; changes 1 service; deletes 4 services',
    );
    writeFileSync(restore, corrected);
  }
  // Releases since 0.7.0 expect their own highest protocol version.
  const version = path.join(cwd, 'dist/test/ui/cli/process.long.test.js');
  if (existsSync(version))
    writeFileSync(version, readFileSync(version, 'utf8').replace(/min: 1, max: 1[23]/, 'min: 1, max: 14'));
  symlinkSync(path.join(checkoutRoot, 'dist/packed'), path.join(cwd, 'dist/packed'));
  for (const name of replaced) {
    const today = moved[name] ?? name;
    const released = existsSync(path.join(cwd, 'dist', today)) ? today : name;
    const url = pathToFileURL(path.join(checkoutRoot, 'dist', today));
    writeFileSync(path.join(cwd, 'dist', released), `export * from ${JSON.stringify(url)};\n`);
  }
  // The releases have the schema of an error beside the errors.
  const errors = ['messaging/wire/errors.js', 'messaging/errors.js'].map((name) => path.join(cwd, 'dist', name));
  const schema = pathToFileURL(path.join(checkoutRoot, 'dist/messaging/wire/schemas/error.js'));
  appendFileSync(errors.find(existsSync) ?? '', `export * from ${JSON.stringify(schema)};\n`);
  return cwd;
}

// All files of the newest release run. The sample adds a few files of one older release.
const [newest, ...older] = ownTests;
const sampledReleases = sampleOf(older, 1);

function filesToRun(tests: OwnTests): readonly string[] {
  if (tests === newest) return tests.files;
  return sampledReleases.includes(tests) ? sampleOf(tests.files, olderFilesInSample) : [];
}

for (const tests of ownTests) {
  const { release, excluded } = tests;
  const files = filesToRun(tests);
  const leftOut = tests.files.length - files.length;
  if (leftOut > 0) notSampled(`${leftOut} of the test files of release ${release} pass`, (t) => t.fail());
  if (files.length === 0) continue;
  (releaseRefused(commits[release]) === null ? test.serial : test.skip)(
    `the tests of release ${release} pass`,
    async (t) => {
      t.timeout(runMaxMs + 60_000);
      const args = [
        'node_modules/.bin/ava',
        // Older tests run with the shipped election timeout, and fail if a busy machine causes an election.
        `--concurrency=${tests === newest ? 3 : 1}`,
        ...Object.keys(excluded).map((title) => `--match=!${title}*`),
        ...files.map((name) => `dist/test/${name}.test.js`),
      ];
      const { code, stdout, stderr } = await runProcess(process.execPath, args, {
        cwd: await prepare(release),
        timeoutMs: runMaxMs,
      });
      t.is(code, 0, stdout + stderr);
      t.log(/\d+ tests passed/.exec(stdout)?.[0]);
    },
  );
}
