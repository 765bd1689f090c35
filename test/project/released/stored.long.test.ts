/** Opens the data that each release left on disk. `open.sh` has the checks. */
import path from 'node:path';
import test from 'ava';
import { pollUntil } from '../../../messaging/util/poll.js';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { commits } from './sources.js';

const folder = path.join(checkoutRoot, 'test', 'project', 'released');
const releases = Object.keys(commits);
const portInUse = 2;

/** The gate leaves the intermediate releases out by this title, so that it does not grow with their number. */
const nameOf = (release: string): string =>
  `${releases.slice(1, -1).includes(release) ? 'the intermediate release' : 'release'} ${release}`;

for (const release of releases)
  test.serial(`the data of ${nameOf(release)} still opens`, async (t) => {
    t.timeout(2_200_000);
    const args = [path.join(folder, 'open.sh'), checkoutRoot, path.join(folder, release, 'stored.tar.gz')];
    // The stored files name a fixed port, so wait while it is in use, for example by another run of this test.
    const open = async () => {
      const finished = await runProcess('bash', args, { timeoutMs: 1_800_000 });
      return finished.code === portInUse ? undefined : finished;
    };
    const finished = await pollUntil(open, { timeoutMs: 300_000, everyMs: 2_000 });
    t.is(finished?.code, 0, finished ? finished.stdout + finished.stderr : 'port 24222 stays in use');
  });
