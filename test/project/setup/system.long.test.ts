/** On a system where set-up cannot provide Node or nats-server, it uses the system's, or says what to install. */
import { cpSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

interface Decisions {
  systemOf(platform: string, osRelease: string): unknown;
  refusalOfNode(nodeVersion: string, system: unknown): string | undefined;
  remedyForNatsServer(system: unknown): string;
}

const { systemOf, refusalOfNode, remedyForNatsServer }: Decisions = await import(
  pathToFileURL(path.join(checkoutRoot, 'scripts/lib/system.mjs')).href
);

const systems = {
  'Alpine 3.20': systemOf('linux', 'NAME="Alpine Linux"\nID=alpine\nVERSION_ID=3.20.3\n'),
  'Alpine 3.23': systemOf('linux', 'NAME="Alpine Linux"\nID=alpine\nVERSION_ID=3.23.0\n'),
  'Ubuntu 22.04': systemOf('linux', 'VERSION_ID="22.04"\nID=ubuntu\nID_LIKE=debian\n'),
  'Ubuntu 24.04': systemOf('linux', 'VERSION_ID="24.04"\nID=ubuntu\nID_LIKE=debian\n'),
  'Debian 11': systemOf('linux', 'VERSION_ID="11"\nID=debian\n'),
  'Debian 12': systemOf('linux', 'VERSION_ID="12"\nID=debian\n'),
  'Debian unstable': systemOf('linux', 'ID=debian\n'),
  'an unknown Linux': systemOf('linux', ''),
  macOS: systemOf('darwin', ''),
};

for (const [system, node, remedy] of [
  ['Alpine 3.23', '26.0.0', undefined],
  ['Alpine 3.23', '24.11.1', /: use the image node:26-alpine/],
  ['an unknown Linux', '25.9.0', /instead of 25\.9\.0: install Node 26/],
] as const)
  test(`on ${system}, Node ${node} ${remedy === undefined ? 'can' : 'cannot'} replace the checkout's own`, (t) => {
    const refusal = refusalOfNode(node, systems[system]);
    if (remedy === undefined) t.is(refusal, undefined);
    else t.regex(refusal ?? '', remedy);
  });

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

/** Installs a Node whose interpreter is missing, which is how a program for glibc fails on Alpine. */
const fakeNpm = `#!/bin/sh
echo "$*" >>calls
mkdir -p node_modules/node node_modules/.bin
cp package-lock.json node_modules/.package-lock.json
[ "$1" = ci ] || { echo '#!/no/such/loader' >node_modules/.bin/node; chmod +x node_modules/.bin/node; }
`;

test("set-up runs only the install script of node, and links the system's Node if that one does not run", async (t) => {
  const cwd = temporaryDirectory('checkout');
  cpSync(path.join(checkoutRoot, 'scripts'), path.join(cwd, 'scripts'), { recursive: true });
  writeFileSync(path.join(cwd, 'package-lock.json'), '{ "packages": {} }');
  mkdirSync(path.join(cwd, 'bin'));
  writeFileSync(path.join(cwd, 'bin/npm'), fakeNpm, { mode: 0o755 });
  const PATH = [`${cwd}/node_modules/.bin`, `${cwd}/bin`, path.dirname(process.execPath), '/usr/bin:/bin'].join(':');
  const program = "(await import('./scripts/lib/packages.mjs')).installPackages()";
  const { code, stderr } = await runProcess(process.execPath, ['--input-type=module', '-e', program], {
    cwd,
    env: { PATH },
  });
  t.is(code, 0, stderr);
  t.regex(readFileSync(path.join(cwd, 'calls'), 'utf8'), /^ci --ignore-scripts .*\nrebuild node .*\n$/);
  t.is(realpathSync(path.join(cwd, 'node_modules/.bin/node')), realpathSync(process.execPath));
});
