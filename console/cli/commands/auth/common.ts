/** Settings and functions shared by the commands of `quorate auth`. */

import * as z from 'zod';
import type { ApiClient } from '../../../../messaging/api-client.js';
import { createApiClient } from '../../../../messaging/api-client.js';
import { QuorateError, toQuorateError } from '../../../../messaging/errors.js';
import { openConnection } from '../../../../messaging/nats/connection.js';
import { shellWord } from '../../../../messaging/text/shell-word.js';
import {
  type Deployment,
  type ManagedRole,
  managedRoles,
  nameSchemaOf,
  registrarName,
  serversOf,
} from '../../../auth/deployment.js';
import { connectRegistrar } from '../../../auth/registrar.js';
import { type Reload, reload } from '../../../auth/reload.js';
import { AuthStore } from '../../../auth/store.js';
import { connectionSettings, setting } from '../../config/common.js';
import { choice, path, text } from '../../config/setting.js';
import type { Output } from '../../output/output.js';
import { argument, usageError } from '../command.js';

export const folderSetting = setting({
  flag: 'dir',
  env: 'QUORATE_AUTH_DIR',
  key: 'auth.dir',
  placeholder: 'DIR',
  group: 'Options',
  completes: 'directory',
  describe: 'Folder with the seeds and the configuration of nats-server; anyone who can read it has full access',
  defaultText: './quorate-auth',
  schema: path.default('quorate-auth'),
});

/** Address of NATS for the registrar, and for testing whether a change has taken effect. */
export const reachSetting = setting({
  ...connectionSettings.nats,
  defaultText: 'the hosts of the deployment',
  // Not `.optional()`: it would apply the default when the flag is absent.
  schema: z.union([z.undefined(), connectionSettings.nats.schema]),
});

export const roleArgument = argument({
  placeholder: 'ROLE',
  required: true,
  choices: [...managedRoles],
  describe: 'controller, router or operator',
  schema: choice(managedRoles),
});

export const nameArgument = argument({
  placeholder: 'NAME',
  required: true,
  describe: 'Id of the controller or router, name of the operator',
  schema: text(nameSchemaOf('router')),
});

/** @throws QuorateError `usage` */
export function checkName(role: ManagedRole, name: string): void {
  const checked = nameSchemaOf(role).safeParse(name);
  if (!checked.success)
    throw usageError(`NAME: "${name}" ${checked.error.issues[0]?.message ?? 'is not valid'}`, 'Choose another name.');
}

export interface Applied {
  readonly reload: Reload;
  /** Whether a test connection confirmed the change; null: no server could be asked. */
  readonly seen: boolean | null;
}

const effectMaxMs = 10_000;
const effectPollMs = 50;
const attemptMaxMs = 5_000;

/** Reloads the configuration of the NATS servers, then tests whether the key in `seedFile` is accepted or refused as expected. */
export async function apply(
  store: AuthStore,
  deployment: Deployment,
  expected: {
    readonly seedFile: string | null;
    readonly accepted: boolean;
    readonly servers: readonly string[] | undefined;
  },
): Promise<Applied> {
  const done = await reload(store, deployment);
  if (!done.done || expected.seedFile === null) return { reload: done, seen: null };
  const deadline = performance.now() + effectMaxMs;
  for (;;) {
    const accepted = await mayConnect(store, expected.seedFile, expected.servers ?? serversOf(deployment));
    if (accepted === expected.accepted) return { reload: done, seen: true };
    // A server that has just reloaded its configuration may answer slowly, so keep trying until the deadline.
    if (performance.now() > deadline) return { reload: done, seen: accepted === null ? null : false };
    await new Promise((resolve) => setTimeout(resolve, effectPollMs));
  }
}

/** Null: no server could be asked. */
async function mayConnect(store: AuthStore, nkeySeedFile: string, servers: readonly string[]): Promise<boolean | null> {
  try {
    const connection = await openConnection({
      servers,
      nkeySeedFile,
      name: 'quorate auth',
      connectTimeoutMs: attemptMaxMs,
      tls: { caFile: store.authorityFile },
    });
    await connection.close();
    return true;
  } catch (error) {
    return toQuorateError(error).code === 'nats-refused' ? false : null;
  }
}

export function appliedSentence({ reload: { sentence }, seen }: Applied, effect: string): string {
  if (seen === true) return `${sentence}: ${effect} (tested)`;
  return sentence;
}

/** @throws QuorateError `operation-failed` if the servers were reloaded but still behave as before. */
export function refuseWithoutEffect({ seen, reload: { sentence } }: Applied, what: string): void {
  if (seen !== false) return;
  throw new QuorateError('operation-failed', `${sentence}, but ${what}`, {
    remedy: 'Read the log of nats-server; nats-server -t -c FILE tests its configuration.',
  });
}

/** Runs `work` with a client that has the registrar's permissions. If the cluster cannot be reached, the error explains it. */
export async function withController<T>(
  store: AuthStore,
  deployment: Deployment,
  servers: readonly string[] | undefined,
  work: (client: ApiClient) => Promise<T>,
): Promise<T | QuorateError> {
  try {
    const connection = await connectRegistrar(store, deployment, servers);
    try {
      return await work(createApiClient({ connection, cluster: deployment.cluster, from: registrarName }));
    } finally {
      await connection.close();
    }
  } catch (error) {
    return toQuorateError(error);
  }
}

/** Connection flags for a process that runs with this identity. */
export function connectionFlags(store: AuthStore, deployment: Deployment, seedFile: string): string {
  return `--nats ${shellWord(serversOf(deployment).join(','))} --cluster ${deployment.cluster} --nkey-seed-file ${shellWord(seedFile)} --tls-ca ${shellWord(store.authorityFile)}`;
}

export function done(out: Output, sentence: string): string {
  return `${out.style('good', '✔')} ${sentence}`;
}

export function openStore(directory: string): AuthStore {
  return new AuthStore(directory);
}
