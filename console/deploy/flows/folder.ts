/** The folder of a deployment on the operator's machine: its current plan, its context, and the commands to print. */

import { existsSync } from 'node:fs';
import { basename, relative } from 'node:path';
import { refuseUnwritable } from '../../../messaging/files/new-folder.js';
import { isLoopback } from '../../../messaging/nats/credentials/security.js';
import { shellOperands, shellOption, shellWord } from '../../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { type Access, accessTo, isDetour } from '../../auth/access.js';
import { authorityWarning } from '../../auth/certificates/authority.js';
import { folderFlags } from '../../auth/folder/folder-flags.js';
import { isUnicast } from '../../auth/folder/host.js';
import { type HostsPlan, readHostsPlan } from '../../auth/folder/plan-file.js';
import type { AuthStore } from '../../auth/folder/store.js';
import { openKeys, operatorMode } from '../../auth/keys.js';
import { contextsPath, isOfStore, readContexts, storeContext } from '../../session/contexts.js';
import type { ClientSettings } from '../../session/session.js';
import { type CommandContext, inTarget, usageError } from '../../terminal/context.js';
import type { Output } from '../../terminal/output.js';

export function refuseOtherCluster(
  context: CommandContext,
  given: { readonly cluster: string },
  store: AuthStore,
): void {
  const { cluster } = store.read();
  if (given.cluster !== cluster)
    throw usageError(
      `${store.directory} holds the cluster ${cluster}, but the command would run${inTarget(context)}`,
      `Give ${shellOption('context', cluster)}.`,
    );
}

/**
 * Returns the NATS addresses that the operator has given if they differ from the planned hosts, for example because of
 * a tunnel. Returns undefined otherwise.
 */
export function detourOf(
  { nats }: { readonly nats: readonly string[] },
  store: AuthStore,
): readonly string[] | undefined {
  const hosts = readHostsPlan(store).hosts.map(({ address }) => address);
  return isDetour(nats, { hosts, port: store.read().port }) ? nats : undefined;
}

/** A dry run only reads an existing folder, so it gets a warning. @throws QuorateError */
export function refuseUnwritableFolder(out: Output, store: AuthStore, isDryRun: boolean): void {
  try {
    refuseUnwritable(store.directory, '--dir');
  } catch (error) {
    if (!isDryRun || !store.exists()) throw error;
    out.warn(toQuorateError(error).message);
  }
}

export function warnOfAuthority(out: Output, store: AuthStore): void {
  const warning = authorityWarning(store, Date.now());
  if (warning !== null) out.warn(warning);
}

export const admin = { role: 'operator', name: 'admin', access: 'admin' } as const;

type Environment = Pick<CommandContext, 'env'>;

/** @throws QuorateError `already-exists` if a context of this name leads to another deployment. */
export function refuseForeignContext({ env }: Environment, store: AuthStore, cluster: string): void {
  const known = readContexts(contextsPath(env)).byName[cluster];
  if (known === undefined || isOfStore(known, store)) return;
  throw new QuorateError('already-exists', `there is a context ${cluster} already, with other keys`, {
    remedy: `Choose another name, or remove it first: \`quorate context remove ${shellOperands(cluster)}\`.`,
  });
}

/**
 * Adds the context of the deployment, or updates its list of servers. Returns the flag that selects the context, or an
 * empty string if the context is already in use.
 */
export function keepContext(
  { env, out }: Pick<CommandContext, 'env' | 'out'>,
  store: AuthStore,
  servers: readonly string[],
): string {
  const { cluster } = store.read();
  const path = contextsPath(env);
  const fresh = { cluster, credsFile: store.credsFile(admin), 'tls.caFile': store.authorityFile, as: admin.name };
  const known = readContexts(path).byName[cluster] ?? fresh;
  const caFile = known['tls.caFile'];
  if (typeof caFile === 'string' && !existsSync(caFile))
    out.warn(
      `the context ${cluster} names ${caFile}, which does not exist. If the folder was moved: \`quorate context remove ${shellOperands(cluster)}\`, and \`quorate deploy plan${folderFlags(store).dir}\``,
    );
  const current = storeContext(path, cluster, isOfStore(known, store) ? { ...known, nats: servers } : known);
  return current === cluster ? '' : ` ${shellOption('context', cluster)}`;
}

/** @throws QuorateError `usage` if the hosts of a cluster could not reach each other at these addresses. */
export function refuseUnreachable(addresses: readonly string[]): void {
  const unreachable = addresses.find((each) => !isUnicast(each) || (addresses.length > 1 && isLoopback(each)));
  if (unreachable === undefined) return;
  throw usageError(
    `other machines cannot reach a host at ${unreachable}`,
    'Give its address in your network. `quorate demo` runs a cluster on one machine.',
  );
}

/** Returns the path relative to the working directory if it is below that directory, and unchanged otherwise. */
export function shortPath(path: string): string {
  const short = relative(process.cwd(), path);
  return short === '' || /^(\.\.|-)|:/.test(short) ? path : short;
}

export function installLines(address: string, bundle: string): readonly string[] {
  const target = `root@${address.includes(':') ? `[${address}]` : address}:`;
  return [
    `  scp ${shellWord(shortPath(bundle))} ${shellWord(target)}`,
    `  ssh ${shellWord(`root@${address}`)} quorate deploy install ${shellWord(basename(bundle).replace(/^-/, './-'))}`,
  ];
}

/** The plan with the changes that other copies of the folder have made. Without a quorum, it is the stored plan. */
export async function currentPlan(
  given: ClientSettings & { readonly dryRun: boolean },
  store: AuthStore,
  out: Output,
  servers?: readonly string[],
): Promise<HostsPlan> {
  const stored = readHostsPlan(store);
  if (given.cluster !== store.read().cluster) return stored;
  const folder = { ...folderAccess(given, store, servers), warn: (sentence: string) => out.warn(sentence) };
  const { access } = await openKeys(folder, given.dryRun ? 'read' : 'revoke', Date.now());
  return given.dryRun ? (await operatorMode()).previewPlan(access) : readHostsPlan(store);
}

/** The folder with the servers through which this command reaches NATS. */
export function folderAccess(given: ClientSettings, store: AuthStore, servers = detourOf(given, store)): Access {
  return { ...accessTo(store, servers), tlsFirst: given.tlsFirst };
}
