/** sshd gives a command to the login shell of the user, which need not be a POSIX shell. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { runSsh } from '../../../console/deploy/remote/ssh.js';
import { checkoutRoot, findTool } from '../../support/checkout.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const script = readFileSync(path.join(checkoutRoot, 'dist/packed/host.sh'), 'utf8');
const words = ["it's", 'a\\\\b', '!!', 'zoë', script, '', '$HOME `id` "*" {a,b} ~ (x) %1', 'plain'];

for (const [name, shell] of Object.entries({ sh: '/bin/sh', tcsh: findTool('tcsh'), fish: findTool('fish') }))
  (shell === undefined ? test.skip : test)(
    `words, input and exit code pass through the login shell ${name}`,
    async (t) => {
      const folder = temporaryDirectory('ssh');
      writeFileSync(path.join(folder, 'ssh'), `#!/bin/sh\nfor line; do :; done\nexec ${shell} -c "$line"\n`, {
        mode: 0o755,
      });
      const options = {
        env: { PATH: `${folder}:/usr/bin:/bin`, HOME: folder },
        signal: new AbortController().signal,
        timeoutMs: 60_000,
      };
      const echo = ['sh', '-c', 'printf "%s|" "$@"\ncat\nexit 3', 'sh', ...words];
      const result = await runSsh({ user: 'root', address: 'host.invalid' }, echo, 'secret', options);
      t.like(result, { code: 3, stdout: [...words, 'secret'].join('|') }, result.stderr);
    },
  );
