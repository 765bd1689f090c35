/** If set-up cannot provide Node or nats-server, it says what to install. */
import { symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

interface Decisions {
  systemOf(platform: string, osRelease: string): unknown;
  remedyForNatsServer(system: unknown): string;
}

const { systemOf, remedyForNatsServer }: Decisions = await import(
  pathToFileURL(path.join(checkoutRoot, 'scripts/lib/system.mjs')).href
);

const systems = {
  'Alpine 3.23': systemOf('linux', 'NAME="Alpine Linux"\nID=alpine\nVERSION_ID=3.23.0\n'),
  'Ubuntu 22.04': systemOf('linux', 'VERSION_ID="22.04"\nID=ubuntu\nID_LIKE=debian\n'),
  'Ubuntu 24.04': systemOf('linux', 'VERSION_ID="24.04"\nID=ubuntu\nID_LIKE=debian\n'),
  'Debian 11': systemOf('linux', 'VERSION_ID="11"\nID=debian\n'),
  'Debian 12': systemOf('linux', 'VERSION_ID="12"\nID=debian\n'),
  'Debian unstable': systemOf('linux', 'ID=debian\n'),
  'an unknown Linux': systemOf('linux', ''),
  macOS: systemOf('darwin', ''),
};

for (const [system, start] of [
  ['Alpine 3.23', 'Run `apk add nats-server`'],
  ['Ubuntu 22.04', 'Put a release'],
  ['Ubuntu 24.04', 'Run `apt-get install nats-server`'],
  ['Debian 11', 'Put a release'],
  ['Debian 12', 'Run `apt-get install nats-server`'],
  ['Debian unstable', 'Run `apt-get install nats-server`'],
  ['an unknown Linux', 'Put a release'],
  ['macOS', 'Run `brew install nats-server`'],
] as const)
  test(`on ${system}, the first remedy for a missing nats-server is: ${start}`, (t) => {
    t.is(remedyForNatsServer(systems[system]).slice(0, start.length), start);
  });

for (const [version, found] of [
  ['v12.22.9', 'Node v12.22.9'],
  ['v25.9.0', 'Node v25.9.0'],
  ['v26.0.0', undefined],
  ['v30.1.0', undefined],
  [undefined, 'none that runs'],
] as const)
  test(`with ${version ?? 'no Node'}, set-up ${found ? 'says in one sentence what it needs' : 'begins'}`, async (t) => {
    const PATH = temporaryDirectory('bin');
    for (const program of ['sh', 'dirname']) symlinkSync(`/usr/bin/${program}`, path.join(PATH, program));
    if (version) writeFileSync(path.join(PATH, 'node'), `#!/bin/sh\necho ${version}\n`, { mode: 0o755 });
    const { code, stderr } = await runProcess('/bin/sh', [path.join(checkoutRoot, 'scripts/setup')], { env: { PATH } });
    const sentence = `setup: Quorate needs Node 26 or later (https://nodejs.org), but the PATH has ${found}.\n`;
    t.deepEqual([code, stderr], found ? [2, sentence] : [0, '']);
  });
