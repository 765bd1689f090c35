/** Gives a machine `ssh` and `scp` for its scripts. The machines have no sshd, so this process carries the commands out. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { succeed } from '../package/installed.js';
import type { Machine, Machines } from './machines.js';

const socketPath = '/run/remote-shell.sock';

const client = `#!/usr/bin/env node
const socket = require('node:net').connect('${socketPath}');
socket.end(JSON.stringify([process.cwd(), require('node:path').basename(process.argv[1]), ...process.argv.slice(2)]));
process.exitCode = 255;
socket.on('data', (answer) => {
  const failure = JSON.parse(answer);
  process.stderr.write(failure);
  process.exitCode = failure === '' ? 0 : 1;
});
`;

/** Carries out `scp [-r] SOURCE [root@]HOST:[TARGET]`, with the source in `folder`. */
export async function copy(machines: Machines, from: Machine, line: string, folder = '/root'): Promise<void> {
  const [, recursive, source = '', host, target = ''] = /^scp (-r )?(\S+) (?:root@)?([\d.]+):(\S*)$/.exec(line) ?? [];
  if (host === undefined) throw new Error(`not understood: ${line}`);
  const to = await machines.at(host);
  const paths = [from.pathOf(path.resolve(folder, source)), to.pathOf(target)];
  await succeed('cp', recursive === undefined ? paths : ['-r', ...paths]);
}

export async function installRemoteShell(machines: Machines, on: Machine): Promise<void> {
  const carryOut = async (request: string): Promise<void> => {
    const [folder, program, host = '', ...words]: string[] = JSON.parse(request);
    if (program === 'scp') await copy(machines, on, [program, host, ...words].join(' '), folder);
    else await (await machines.at(host)).succeed(words.join(' '));
  };
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    void text(socket.iterator({ destroyOnReturn: false }))
      .then(carryOut)
      .then(() => '', String)
      .then((failure) => socket.end(JSON.stringify(failure)));
  });
  await once(server.listen(on.pathOf(socketPath)).unref(), 'listening');
  await on.succeed('rm -f /usr/bin/ssh /usr/bin/scp');
  for (const name of ['ssh', 'scp']) writeFileSync(on.pathOf(`/usr/bin/${name}`), client, { mode: 0o755 });
}
