/** The real deploy/ssh/host.sh reports a locked host by its exit code, so that a rollback does not skip that host. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { RemoteHost } from '../../../../console/deploy/remote/remote-host.js';
import { remoteWord } from '../../../../console/deploy/remote/ssh.js';
import { ownMounts } from '../../../support/small-disk.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

const namespace = ownMounts();
const withMounts = namespace === undefined ? test.skip : test;
const planned = { id: 'ctrl1', address: 'host.invalid', founder: true, user: 'root' };

/** Returns a folder whose `bin/ssh` runs its command on this machine, with the /etc and /run of that folder. */
function installedHost(): string {
  const root = temporaryDirectory('host');
  const files = {
    'bin/ssh': `#!/bin/sh
for command; do :; done
cd ${remoteWord(root)}
exec unshare ${namespace?.join(' ')} sh -c 'mount -n --bind run /run && mount -n --bind etc /etc && eval "exec $0"' "$command"`,
    'bin/systemctl': '#!/bin/sh',
    'etc/quorate/installed.json': JSON.stringify({ cluster: 'c', account: 'A', id: planned.id, madeAt: 0 }),
    'etc/systemd/system/quorate-controller.service.d/10-program.conf': `ExecStart=${remoteWord(process.execPath)} /run/quorate/dist/packed/quorate.js`,
    'run/quorate/package.json': '{}',
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
    writeFileSync(path.join(root, name), `${text}\n`, { mode: 0o755 });
  }
  return root;
}

withMounts('a host counts as locked while another command holds it, and not after another refusal', async (t) => {
  const root = installedHost();
  const env = { PATH: `${root}/bin:${process.env['PATH']}:/usr/bin:/bin` };
  const options = { env, signal: new AbortController().signal, timeoutMs: 60_000 };
  const held = await RemoteHost.lock(planned, 'alice', options);
  t.teardown(() => held.unlock());
  const locked = await t.throwsAsync(RemoteHost.lock(planned, 'bob', options), { message: /started by alice/ });
  t.like(locked, { code: 'check-failed', details: { isLocked: true } });

  rmSync(path.join(root, 'etc/quorate/installed.json'));
  const refused = await t.throwsAsync(RemoteHost.lock(planned, 'bob', options), { message: /no bundle is installed/ });
  t.like(refused, { code: 'check-failed', details: { isLocked: false } });
});

withMounts('a missing installation is not blamed on ssh', async (t) => {
  const root = installedHost();
  const program = 'ExecStart=/run/gone/runtime/node /run/gone/dist/packed/quorate.js';
  writeFileSync(path.join(root, 'etc/systemd/system/quorate-controller.service.d/10-program.conf'), program);
  const options = {
    env: { PATH: `${root}/bin:${process.env['PATH']}:/usr/bin:/bin` },
    signal: new AbortController().signal,
    timeoutMs: 60_000,
  };
  await t.throwsAsync(RemoteHost.lock(planned, 'bob', options), { message: /install Quorate in \/run\/gone again/ });
});
