/** Opens the folder of keys for a flow, and words how far a change has reached the NATS servers. */

import { shellOperands, shellOption } from '../../../messaging/util/shell-word.js';
import { listed } from '../../../messaging/util/words.js';
import type { ExitCode } from '../../terminal/context.js';
import { done, type Output, pending } from '../../terminal/output.js';
import { type Access, accessTo, flagsOf, keyPathOf } from '../access.js';
import { type Applied, isConfirmed, leafLabel, serversIn, testedSentence } from '../effect.js';
import { type Identity, serversOf } from '../folder/deployment.js';
import { type Folder, FolderError } from '../folder/folder-flags.js';
import { modeOf } from '../folder/mode.js';
import { outsideHostsOf, readPlan, stayingHosts } from '../folder/plan-file.js';
import { AuthStore } from '../folder/store.js';
import type { Purpose } from '../key-manager.js';
import { type OpenKeys, openKeys } from '../keys.js';
import { kubernetesPlanOf } from '../kubernetes-access.js';
import { signingKeyFile } from '../operator/signing-keys.js';

export type FolderOptions = Folder & { readonly acceptsUntested?: boolean };

export function accessOf(given: FolderOptions): Access {
  const { directory, servers, tlsFirst, acceptsUntested } = given;
  return { ...accessTo(new AuthStore(directory), servers), tlsFirst, acceptsUntested };
}

/** Opens the folder that the settings name, and brings it up to date. */
export function openFolder(out: Output, given: FolderOptions, purpose: Purpose): Promise<OpenKeys> {
  return openKeys({ ...accessOf(given), warn: (sentence) => out.warn(sentence) }, purpose, Date.now());
}

/** Warning shown in operator mode, where revoking the key of a controller does not end all access of its host. */
export const remainingAccess =
  'Its host still holds the key that signs routers and the certificate of a NATS server, which cannot be revoked. Wipe its disk. If the host was compromised, see "Replacing all keys" in docs/guides/security.md.';

export interface Outcome {
  /** The sentence to print if every server was confirmed to have the change. */
  readonly done: string;
  /** The sentence to print otherwise. */
  readonly pending: string;
  /** In operator mode, the command that tests the servers again, with its flags. */
  readonly again?: Repetition;
}

/** Formats the result of a change. The first line has a check mark only if every server was tested. */
export function appliedLines(out: Output, access: Access, applied: Applied, outcome: Outcome): readonly string[] {
  const tested = testedSentence(applied);
  const how = `  ${applied.reload.sentence}${tested === '' ? '' : `; ${tested}`}`;
  if (isConfirmed(applied)) return [done(out, outcome.done), how];
  const advice = modeOf(access).reloadsServers
    ? [
        `When every server runs and has reloaded the accounts, test them: quorate auth push${flagsOf(access).dirAndNats}`,
      ]
    : adviceLines(access, applied, outcome.again);
  return [pending(out, outcome.pending), how, ...advice.map((line) => `  ${line}`)];
}

/** Returns the command line that repeats a change. Each of the additional `options` must begin with a space. */
export type Repetition = (options?: string) => string;

/** Returns advice, in operator mode, on how to complete a revocation that was not confirmed on every server. */
export function adviceLines(access: Access, applied: Applied, command?: Repetition): readonly string[] {
  const { dirAndNats } = flagsOf(access);
  const again = command ?? ((options = '') => `quorate auth push${dirAndNats}${options}`);
  if (applied.storeErrors !== undefined)
    return [
      ...applied.storeErrors.map(
        ({ server, reason }) => `The NATS server ${server} did not store the change: ${reason}.`,
      ),
      'Check that nats-server can write to its resolver folder and the files in it, and that the disk is not full.',
      `Then: ${again()}`,
    ];
  if (!applied.reload.done)
    return ['The change is saved in the folder. To try other addresses, give --nats.', `Then: ${again()}`];
  if (applied.doubt !== undefined) return [`The revocation may be incomplete: ${applied.doubt}`, `Then: ${again()}`];
  const expired = applied.servers.filter((each) => each.certificateExpired).map(({ server }) => server);
  if (expired.length > 0)
    return [
      `The certificate of ${listed(expired)} has expired. Run \`quorate auth certificate${dirAndNats}\`, copy the files that it names, and reload that server.`,
      `Then: ${again()}`,
    ];
  if (applied.servers.every(({ state }) => state === 'applied' || state === 'untested'))
    return [
      'Repeat this on a machine that can reach those servers, or trust their confirmation:',
      again(' --accept-untested'),
    ];
  const away = serversIn(applied, 'away');
  const leaves = (access.deployment.leaves ?? []).filter(({ name }) => away.includes(leafLabel(name)));
  const [leaf] = leaves;
  return [
    ...(leaf !== undefined && leaves.length === away.length
      ? []
      : ['A server that comes back receives the change from the others within seconds.']),
    ...lostHostLines(access, away),
    ...(leaf === undefined
      ? []
      : [
          `A leaf node receives the change only while it is connected. If it no longer exists: \`quorate auth revoke leaf ${shellOperands(leaf.name, dirAndNats)}\`.`,
        ]),
    `Then: ${again()}`,
  ];
}

/** Every change waits for the server of a planned host, until that host is removed. */
function lostHostLines(access: Access, away: readonly string[]): readonly string[] {
  const plan = readPlan(access.store);
  const { port } = access.deployment;
  const isAway = (host: string): boolean =>
    [host, ...serversOf({ hosts: [host], port })].some((name) => away.includes(name));
  return (plan?.platform === 'systemd' ? stayingHosts(plan) : [])
    .filter(({ address }) => isAway(address))
    .map(
      ({ id, address }) =>
        `If ${address} is permanently lost: \`quorate deploy remove ${shellOperands(id, flagsOf(access).dirAndNats)}\`.`,
    );
}

export const exitCodeOf = (applied: Applied): ExitCode => (isConfirmed(applied) ? 0 : 1);

/**
 * With static keys, fails if a reload had no effect.
 * @throws QuorateError `operation-failed` if the servers were reloaded but still behave as before.
 */
export function refuseWithoutEffect(access: Access, applied: Applied, what: string): void {
  if (applied.status !== 'outdated' || !modeOf(access).reloadsServers) return;
  throw new FolderError(
    'operation-failed',
    `${applied.reload.sentence}, but ${what} (${testedSentence(applied)})`,
    ({ dirAndNats }) =>
      `Read the log of nats-server; nats-server -t -c FILE tests its configuration. Then: \`quorate auth push${dirAndNats}\`.`,
  );
}

/** The flags with which an identity of this folder connects. */
export function connectionFlags(access: Omit<Access, 'servers'>, who: Pick<Identity, 'role' | 'name'>): string {
  const { store, deployment } = access;
  const { keyFlag, signsKeys } = modeOf(access);
  const plan = kubernetesPlanOf(access);
  const isOutside =
    plan !== null && (who.role === 'operator' || (who.role === 'router' && plan.externalHosts.length > 0));
  const hosts = isOutside ? outsideHostsOf(plan) : deployment.hosts;
  return [
    ...(who.role === 'operator' ? [shellOption('as', who.name)] : []),
    shellOption('nats', serversOf({ ...deployment, hosts }).join(',')),
    shellOption('cluster', deployment.cluster),
    shellOption(keyFlag, keyPathOf(access, who)),
    shellOption('tls-ca', store.authorityFile),
    ...(access.tlsFirst === true ? ['--tls-first'] : []),
    // Every controller needs the signing key, because the leader enrols routers and any controller may become the
    // leader.
    ...(signsKeys && who.role === 'controller'
      ? [shellOption('router-signing-key-file', signingKeyFile(store, 'router'))]
      : []),
  ].join(' ');
}
