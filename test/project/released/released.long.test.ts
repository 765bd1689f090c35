/**
 * Tests compatibility with every release. The folder of a release has its names, flags and fields (`surface.json`), the
 * data that it left on disk (`stored.tar.gz`), and its answers to a script (`replay.json`). A feature that is to be
 * removed is deprecated first, and keeps working meanwhile.
 */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { quorateMain, runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { type Answer, differences, replay } from './replay.js';

const file = (name: string): string => path.join(checkoutRoot, 'test', 'project', 'released', name);

const releases = readdirSync(file('.')).filter((name) => /^\d+\.\d+\.\d+$/.test(name));

/** Since 0.3.0, an import includes the config types of OpenZiti, so it does not list them as left out. */
const isTakenNow = (difference: string): boolean => /\.leftOut\.\d+: was \{"kind":"config type",/.test(difference);

for (const release of releases)
  test.serial(`a script gets the same exit codes and JSON as with release ${release}`, async (t) => {
    const released: readonly Answer[] = JSON.parse(readFileSync(file(`${release}/replay.json`), 'utf8'));
    const now = await replay(release, quorateMain, callQuorate);
    t.is(now.length, released.length, 'record.ts records a script that has changed');
    t.deepEqual(
      released
        .flatMap((answer, at) => [...differences(answer, now[at], answer.line)])
        .filter((each) => !isTakenNow(each)),
      [],
    );
  });

test('a program written for the first release still compiles, and behaves the same', async (t) => {
  t.timeout(300_000);
  const cluster = await startCluster({ controllers: 1 });
  // The build compiles it like any other file of the tests.
  const program = path.join(checkoutRoot, 'dist', 'test', 'project', 'released', 'program.js');
  const { code, stdout, stderr } = await runProcess(
    process.execPath,
    [program, cluster.natsUrl, cluster.name, temporaryDirectory('released')],
    { timeoutMs: 100_000 },
  );
  t.deepEqual({ code, stdout }, { code: 0, stdout: 'as released\n' }, stderr);
  await cluster.end();
});
