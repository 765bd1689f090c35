/** Installs a bundle on its host through the operator's own `ssh`, which leaves no copy of the bundle there. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { QuorateError } from '../../messaging/errors.js';
import { reasonOf } from '../../messaging/util/text-file.js';

export interface RemoteInstallation {
  readonly user: string;
  readonly address: string;
  /** Path of the bundle on this machine. */
  readonly bundle: string;
}

/** @throws QuorateError `operation-failed` */
export async function installThroughSsh(
  { user, address, bundle }: RemoteInstallation,
  { env, signal }: { readonly env: NodeJS.ProcessEnv; readonly signal: AbortSignal },
): Promise<void> {
  // Standard input carries the bundle, so sudo cannot ask for a password.
  const command = `${user === 'root' ? '' : 'sudo -n '}quorate deploy install -`;
  const input = openSync(bundle, 'r');
  // The host's output goes to stderr, because stdout is for the result of this command.
  const ssh = spawn('ssh', ['-l', user, '--', address, command], { env, signal, stdio: [input, 2, 2] });
  closeSync(input);
  const failure = await once(ssh, 'exit').then(
    ([code, endedBy]) => (code === 0 ? null : `ssh failed with ${endedBy ?? `exit code ${code}`}`),
    (error: unknown) => `ssh cannot be run: ${reasonOf(error)}`,
  );
  if (failure === null) return;
  throw new QuorateError('operation-failed', `the bundle was not installed on ${address}: ${failure}`, {
    remedy: 'Correct the cause, and run the same command again. To install the bundle yourself, leave out --ssh.',
  });
}
