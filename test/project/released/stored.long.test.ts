/** Opens the data that each release left on disk. `open.sh` has the checks. */
import { availableParallelism } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { pollUntil } from '../../../messaging/util/poll.js';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { isolated, isolationRefused } from '../hosts/isolated.js';
import { commits } from './sources.js';

const folder = path.join(checkoutRoot, 'test', 'project', 'released');
const releases = Object.keys(commits);
const portInUse = 2;

// The stored files name a fixed port, so archives are opened side by side only if each can have its own network.
const hasOwnNetwork = isolationRefused() === null;
/** A run spends about two thirds of its time waiting for elections and bake times. */
const runsPerProcessor = 3;
let freePlaces = hasOwnNetwork ? runsPerProcessor * availableParallelism() : 1;
const waiting: (() => void)[] = [];

async function inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
  freePlaces -= 1;
  if (freePlaces < 0) await new Promise<void>((start) => waiting.push(start));
  return work().finally(() => {
    freePlaces += 1;
    waiting.shift()?.();
  });
}

/** The gate leaves the intermediate releases out by this title, so that it does not grow with their number. */
const nameOf = (release: string): string =>
  `${releases.slice(1, -1).includes(release) ? 'the intermediate release' : 'release'} ${release}`;

function open(release: string) {
  const command = [
    'bash',
    path.join(folder, 'open.sh'),
    checkoutRoot,
    path.join(folder, release, 'stored.tar.gz'),
  ] as const;
  const [program, ...args] = hasOwnNetwork ? isolated(command) : command;
  // Wait while the port is in use, for example by another run of this test.
  return pollUntil(
    async () => {
      const finished = await runProcess(program, args, { timeoutMs: 1_800_000 });
      return finished.code === portInUse ? undefined : finished;
    },
    { timeoutMs: 300_000, everyMs: 2_000 },
  );
}

// Newer archives take longer, so they start first.
for (const release of releases.toReversed())
  test(`the data of ${nameOf(release)} still opens`, async (t) => {
    t.timeout(7_200_000);
    const finished = await inTurn(() => open(release));
    t.is(finished?.code, 0, finished ? finished.stdout + finished.stderr : 'port 24222 stays in use');
  });
