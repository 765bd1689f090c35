/** Compares the answers to a script with those of the latest release (`replay.json`). */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { callQuorate } from '../../support/cli.js';
import { quorateMain } from '../../support/process.js';
import { type Answer, differences, replay } from './replay.js';
import { latestRelease } from './sources.js';

test(`a script gets the same exit codes and JSON as with release ${latestRelease}`, async (t) => {
  const file = path.join(checkoutRoot, 'test', 'project', 'released', latestRelease, 'replay.json');
  const released: readonly Answer[] = JSON.parse(readFileSync(file, 'utf8'));
  const now = await replay(quorateMain, callQuorate);
  t.is(now.length, released.length, 'record.ts records a script that has changed');
  t.deepEqual(
    released.flatMap((answer, at) => [...differences(answer, now[at], answer.line)]),
    [],
  );
});
