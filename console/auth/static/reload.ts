/**
 * Makes nats-server reload its accounts in a deployment with static keys. The server then immediately closes the
 * connections of revoked keys.
 */

import { spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { createKeyPair, publicKeyOf } from '../../../messaging/nats/credentials/nkeys.js';
import { tryLogin } from '../../../messaging/nats/probes/login-trial.js';
import { pollLast } from '../../../messaging/util/poll.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { commandLineOf } from '../../local/command-line.js';
import { type Access, commonOptions } from '../access.js';
import { type Applied, awayAttemptsMin, type Reload, type ServerEffect } from '../effect.js';
import { type Deployment, serversOf, withoutExpired } from '../folder/deployment.js';
import { modeOf } from '../folder/mode.js';
import type { AuthStore } from '../folder/store.js';
import { accountsConfiguration, fileNames } from './nats-config.js';

const commandMaxMs = 60_000;
const effectMaxMs = 10_000;
const effectPollMs = 50;
/**
 * A server counts as `away` only after this time, because it may close or stall a connection that arrives during a
 * reload.
 */
const awayAfterMs = 2_000;

/** Whether a reload reaches every server without manual steps. */
export function reloadsAll(store: AuthStore, { reloadCommand, hosts }: Deployment): boolean {
  return reloadCommand !== null || (hosts.length === 1 && pidOf(join(store.natsFolder, fileNames.pid)) !== null);
}

/** Whether a change takes effect only when the operator copies the accounts to the servers. */
export function isCopiedByHand(access: Access): boolean {
  return modeOf(access).reloadsServers && !reloadsAll(access.store, access.deployment);
}

export const reloadCommandRemedy =
  'To have this done after each change, see `quorate auth set --help`. In operator mode nothing is copied: docs/guides/security.md.';

/**
 * Changes the record, reloads the servers, and tests each server. The seed of a revoked key is often not in this
 * folder, so the test uses a probe: a key without permissions that only the new accounts file contains. A server that
 * accepts the probe has loaded that file.
 */
export async function changeAndReload(
  access: Access,
  make: (held: Deployment) => Deployment,
  now: number,
): Promise<Applied> {
  const { store } = access;
  // Holds the seed of the last probe, and the hash of the accounts that it was made for.
  const probeFile = join(store.directory, 'probe');
  let seed = '';
  let isUnchanged = false;
  const changed = await store.change(now, async (held) => {
    await access.beforeRevoking?.();
    const made = withoutExpired(make(held), now);
    const [lastSeed = '', hash] = existsSync(probeFile) ? readTextFile(probeFile).split('\n') : [];
    // If the accounts are unchanged, reuse the probe, so that a file that was copied by hand can be tested afterwards.
    isUnchanged = hash === hashOfAccounts(made);
    seed = isUnchanged ? lastSeed : createKeyPair().seed;
    if (isUnchanged) return made;
    const probed = withProbe(made, publicKeyOf(seed) ?? '');
    store.write(probeFile, `${seed}\n${hashOfAccounts(probed)}\n`);
    return probed;
  });
  return await store.withTemporaryFile(seed, async (nkeySeedFile) => {
    const done = await reload(store, changed);
    if (!done.done && !isUnchanged) return { reload: done, status: 'unknown', servers: [] };
    const isComplete = reloadsAll(store, changed);
    const beganAt = performance.now();
    const testAll = (): Promise<readonly ServerEffect[]> =>
      Promise.all(
        serversToTest(access).map(async (server) => ({
          server,
          state: states[(await tryLogin(server, { ...commonOptions(access), nkeySeedFile })).outcome],
        })),
      );
    const isPointlessToWait = (servers: readonly ServerEffect[], attempt: number): boolean => {
      // Once one server has the change, wait for the others only if the reload reaches them all. A signal reaches only
      // the server on this machine.
      const mayFollow =
        has(servers, 'outdated') || attempt < awayAttemptsMin || performance.now() - beganAt < awayAfterMs;
      return !done.done || (has(servers, 'applied') && !(isComplete && mayFollow));
    };
    // A server that has just reloaded its configuration may answer slowly, so keep trying until the deadline.
    const { servers, isAbandoned } = await pollLast(
      async (attempt) => {
        const servers = await testAll();
        return { servers, isAbandoned: isPointlessToWait(servers, attempt) };
      },
      ({ servers, isAbandoned }) => isAbandoned || allApplied(servers),
      { timeoutMs: effectMaxMs, everyMs: effectPollMs },
    );
    if (allApplied(servers)) return { reload: done.done ? done : copiedByHand, status: 'confirmed', servers };
    return { reload: done, status: !isAbandoned && has(servers, 'outdated') ? 'outdated' : 'unknown', servers };
  });
}

/**
 * The servers to test. The given addresses, such as tunnels, replace the folder's servers only if there is one for each server.
 * Otherwise, both lists are tested.
 */
function serversToTest({ servers, deployment }: Access): readonly string[] {
  return servers.length < deployment.hosts.length ? [...new Set([...servers, ...serversOf(deployment)])] : servers;
}

function has(servers: readonly ServerEffect[], state: ServerEffect['state']): boolean {
  return servers.some((each) => each.state === state);
}

function allApplied(servers: readonly ServerEffect[]): boolean {
  return servers.every(({ state }) => state === 'applied');
}

function hashOfAccounts(deployment: Deployment): string {
  return hash('sha256', accountsConfiguration(deployment));
}

const copiedByHand: Reload = { done: true, sentence: 'the accounts were copied by hand' };

const states = { accepted: 'applied', refused: 'outdated', away: 'away' } as const;

/** Adds a probe key. The probes of recent changes are kept, because other commands may still be testing with them. */
function withProbe(deployment: Deployment, publicKey: string): Deployment {
  return { ...deployment, probeKeys: [...(deployment.probeKeys ?? []), publicKey].slice(-probesMax) };
}
const probesMax = 8;

/** Runs the deployment's reload command, or sends SIGHUP to the nats-server on this machine, whose process id is in a file. */
export async function reload(
  store: AuthStore,
  deployment: Deployment,
  files: readonly string[] = [fileNames.accounts],
): Promise<Reload> {
  if (deployment.reloadCommand !== null) return runCommand(deployment.reloadCommand, store);
  const changed = files.map((name) => join(store.natsFolder, name)).join(' and ');
  const byHand = `copy ${changed} to each host of a NATS server, and run there: nats-server --signal reload (or systemctl reload nats-server)`;
  const pid = pidOf(join(store.natsFolder, fileNames.pid));
  if (pid === null) return { done: false, sentence: `no nats-server runs from ${store.natsFolder}: ${byHand}` };
  try {
    process.kill(pid, 'SIGHUP');
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    return {
      done: false,
      sentence: `nats-server (process ${pid}) cannot be signalled: ${reason}; run: sudo kill -HUP ${pid}`,
    };
  }
  const others = deployment.hosts.length > 1 ? `; for the other hosts: ${byHand}` : '';
  return { done: true, sentence: `nats-server (process ${pid}) has reloaded it${others}` };
}

/**
 * Reads the process id of nats-server from a file. Returns null if there is none, or if the id now belongs to another
 * program.
 */
function pidOf(path: string): number | null {
  return tryOr(() => {
    const pid = Number(readFileSync(path, 'utf8').trim());
    return Number.isSafeInteger(pid) && pid > 1 && commandLineOf(pid).includes('nats-server') ? pid : null;
  }, null);
}

function runCommand(command: string, store: AuthStore): Promise<Reload> {
  return new Promise((resolve) => {
    const child = spawn('/bin/sh', ['-c', command], {
      cwd: store.natsFolder,
      env: { ...process.env, QUORATE_NATS_FOLDER: store.natsFolder },
      // The command's output is for the operator, so it goes to stderr; stdout is for results.
      stdio: ['ignore', 2, 2],
      timeout: commandMaxMs,
    });
    const failed = (how: string): void => resolve({ done: false, sentence: `the reload command ${how}: ${command}` });
    child.once('error', (error) => failed(`cannot be run (${error.message})`));
    child.once('exit', (code, signal) => {
      if (code === 0) resolve({ done: true, sentence: 'the reload command succeeded' });
      else failed(code === null ? `was killed by ${signal}` : `failed with exit code ${code}`);
    });
  });
}
