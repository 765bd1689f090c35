/** NATS servers in operator mode with one controller and two copies of the key folder. */
import { cpSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { AuthStore } from '../../../console/auth/folder/store.js';
import { addIdentity } from '../../../console/auth/operator/index.js';
import { tryLogin } from '../../../messaging/nats/probes/login-trial.js';
import { callQuorate, quorateWith } from '../../support/cli.js';
import { startOperatorServers } from '../../support/operator-mode.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

export function copyFolder(from: AuthStore, to = new AuthStore(temporaryDirectory('copy'))): AuthStore {
  rmSync(to.directory, { recursive: true });
  cpSync(from.directory, to.directory, { recursive: true });
  return to;
}

export const auth = (folder: AuthStore, line: string) =>
  callQuorate(['auth', ...line.split(' '), '--dir', folder.directory], { timeoutMs: 120_000 });

export const credsIn = (folder: AuthStore, name: string): string =>
  readFileSync(folder.credsFile({ role: 'operator', name }), 'utf8');

export async function startRegisterWorld(count: number, binary = process.env['QUORATE_TEST_NATS_SERVER']) {
  const servers = await startOperatorServers('demo', count, binary);
  const { store, urls } = servers;
  const adminFile = await addIdentity(store, { role: 'operator', name: 'admin', access: 'admin' }, Date.now());
  const ownFile = await addIdentity(store, { role: 'controller', name: 'ctrl1' }, Date.now());
  const reach = ['--cluster', 'demo', '--nats', urls.join(), '--tls-ca', store.authorityFile];
  const as = (credsFile: string, line: string) =>
    quorateWith([...reach, '--creds-file', credsFile], { timeoutMs: 120_000 })(line);
  const admin = (line: string) => as(adminFile, line);
  let data = temporaryDirectory('ctrl1');
  async function launch(flags: readonly string[], env?: Record<string, string>) {
    const keys = [
      '--creds-file',
      ownFile,
      '--router-signing-key-file',
      path.join(store.directory, 'signing', 'router.seed'),
    ];
    const started = await startQuorate(['node', '--id', 'ctrl1', '--data-dir', data, ...reach, ...keys, ...flags], {
      env,
    });
    const isReady = async () =>
      (env !== undefined || (await admin('model list')).code === 0) &&
      (await admin('status --json')).stdout.includes('"key-register"');
    await eventually(isReady, { what: 'the register', timeoutMs: 120_000, show: started.logs });
    return started;
  }
  let controller = await launch(['--bootstrap']);
  return {
    ...servers,
    as,
    admin,
    a: copyFolder(store),
    b: copyFolder(store),
    controllerPid: () => controller.pid,
    killController: () => controller.kill(),
    /** Starts the controller again or, with a backup, a new cluster. */
    async startController(backup?: string, env?: Record<string, string>): Promise<void> {
      if (backup !== undefined) data = temporaryDirectory('ctrl1');
      controller = await launch(backup === undefined ? [] : ['--restore-from', backup], env);
    },
    /** Whether any server accepts these creds. */
    async works(creds: string): Promise<boolean> {
      const logins = await Promise.all(
        urls.map((url) => tryLogin(url, { name: 'test', creds, tls: { caFile: store.authorityFile } })),
      );
      return logins.some(({ outcome }) => outcome === 'accepted');
    },
  };
}
