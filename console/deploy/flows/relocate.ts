/** Gives a planned cluster other addresses: its hosts move, or new hosts succeed the lost ones. */

import { isDeepStrictEqual } from 'node:util';
import { shellWord } from '../../../messaging/util/shell-word.js';
import type { Access } from '../../auth/access.js';
import { serversOf } from '../../auth/folder/deployment.js';
import { folderFlags } from '../../auth/folder/folder-flags.js';
import { bundleFileOf, type HostsPlan, type PlannedHost, stayingHosts } from '../../auth/folder/plan-file.js';
import type { AuthStore } from '../../auth/folder/store.js';
import { answeringServers } from '../../auth/keys.js';
import { accountName } from '../../auth/operator/account.js';
import { listed } from '../../presentation/format.js';
import { type ConfirmFlags, confirm, refuseWrongName } from '../../terminal/confirm.js';
import type { CommandContext } from '../../terminal/context.js';
import { requireChecks } from '../../terminal/refusal.js';
import {
  addressesLeft,
  isCutOff,
  type Move,
  moveCommand,
  movedPlan,
  moveRefusal,
  type OldHost,
  oldHostFindings,
  originalFindings,
  sshFlag,
} from '../plan/move.js';
import { relocationRefusal, successorPlan } from '../plan/plan.js';
import { answersIn, type Greetings, greetingsAt, type NatsPort, type Sightings } from '../plan/sightings.js';
import { shortPath } from './folder.js';
import { heardStatuses, type Installer } from './install-planned.js';

interface Looking {
  readonly folder: Access;
  readonly installer: Installer | null;
}

export interface Relocation extends ConfirmFlags, Move, Looking {
  readonly isReachable: boolean;
}

/** A plan, and the work that it leaves. */
export interface Procedure {
  readonly plan: HostsPlan;
  /** The hosts to install. */
  readonly due: readonly PlannedHost[];
  /** How to install them without --ssh. */
  readonly byHand: readonly string[];
  /** The steps after the installation. `flag` selects the context. */
  next(flag: string): readonly string[];
}

const portOf = ({ deployment: { port }, tlsFirst }: Access): NatsPort => ({ port, tlsFirst });

/** Looks at the old addresses from this machine and from the `witnesses`. `seen` is what this machine has found already. */
async function lookAt(
  old: readonly OldHost[],
  witnesses: readonly PlannedHost[],
  { folder, installer }: Looking,
  seen: Greetings,
): Promise<Sightings> {
  const addresses = old.map(({ address }) => address);
  const [more, fromHosts = []] = await Promise.all([
    greetingsAt(
      addresses.filter((each) => !seen.has(each)),
      portOf(folder),
    ),
    old.length === 0 ? [] : installer?.greetings(witnesses, addresses, portOf(folder)),
  ]);
  return { natsCluster: accountName(folder.deployment.cluster), fromOperator: new Map([...seen, ...more]), fromHosts };
}

/** Checks the machines that the hosts have left. @throws QuorateError `check-failed` */
export async function checkOldHosts(
  { out }: CommandContext,
  { stored, plan, due }: Pick<Procedure, 'plan' | 'due'> & { readonly stored: HostsPlan },
  given: Looking,
  seen: Greetings = new Map(),
): Promise<void> {
  const moved = due.filter(({ movedAt }) => movedAt !== undefined);
  const pending = await given.installer?.pending(moved);
  const formerOf = ({ address, movedFrom }: PlannedHost, installedFor = address) =>
    installedFor === address ? (movedFrom ?? address) : installedFor;
  const former =
    pending === undefined
      ? answersIn(seen, accountName(given.folder.deployment.cluster))
      : new Map(pending.map(({ host, state }) => [host.address, formerOf(host, state.installedFor)]));
  const old = addressesLeft(stored, plan, former);
  if (old.length === 0) return;
  const [sightings, heard] = await Promise.all([lookAt(old, moved, given, seen), heardStatuses(given.folder)]);
  const runsAt = (address: string) => pending?.find(({ host }) => host.address === address)?.state.isRunning;
  const findings = [...oldHostFindings(old, sightings), ...originalFindings(moved, heard, runsAt)];
  if (findings.length > 0) requireChecks(out, findings, false);
}

const addressesOf = (plan: HostsPlan): string[] => stayingHosts(plan).map(({ address }) => address);

/** Stores the plan with the new addresses. @throws QuorateError `check-failed`, `usage` */
export async function moveHosts(context: CommandContext, stored: HostsPlan, given: Relocation): Promise<Procedure> {
  const { out } = context;
  const { folder, hosts } = given;
  const { store } = folder;
  const seen = await greetingsAt([...addressesOf(stored), ...hosts], portOf(folder));
  const refusal = moveRefusal(stored, given, answersIn(seen, accountName(folder.deployment.cluster)));
  if (refusal !== null) throw refusal;
  const plan = movedPlan(stored, hosts, Date.now());
  const heard = await heardStatuses(folder);
  const hasArrived = ({ id, address }: PlannedHost): boolean =>
    heard !== 'unknown' && heard.some(({ node, host }) => node === id && host?.name === address);
  const due = stayingHosts(plan).filter((host) => host.movedAt !== undefined && !hasArrived(host));
  await given.installer?.check(due, true);
  await checkOldHosts(context, { stored, plan, due }, given, seen);
  for (const [at, { id, address }] of stayingHosts(stored).entries())
    if (address !== hosts[at]) out.note(`${id} moves from ${address} to ${hosts[at]}.`);
  out.warn('if the disks were copied, the old machines must stay off: two copies of a controller can lose writes.');
  if (!given.dryRun) await (await import('../plan/write-bundles.js')).adoptPlan(store, plan, Date.now());
  const { dir } = folderFlags(store);
  const installs = due.map((host) =>
    installLine(store, host, isCutOff(host.id, heard, 'unknown') === 'no' ? '' : ' --accept-downtime'),
  );
  if (given.installer === null && heard === 'unknown' && due.length > 0)
    out.warn('could not check whether the cluster has a quorum. If it accepts writes, leave out --accept-downtime.');
  return {
    plan,
    due,
    byHand: [
      ...(due.length > 0 ? ['Install each bundle as root. The hosts keep their data:', ...installs, ''] : []),
      'Record the addresses in the cluster, for other copies of this folder:',
      `  quorate auth push${dir}`,
    ],
    next: (flag) => [
      ...(due.length > 0 && due.length < hosts.length
        ? [
            'Give the other hosts the new addresses:',
            `  quorate deploy renew${sshFlag(given.sshUser ?? 'USER')}${dir}${flag}`,
            '',
          ]
        : []),
      ...routerLines(folder, plan),
    ],
  };
}

/** Stores the plan of a successor, after it was confirmed. @throws QuorateError `already-exists`, `not-confirmed` */
export async function replaceLostHosts(
  { out, signal }: CommandContext,
  stored: HostsPlan,
  given: Relocation,
): Promise<Procedure> {
  const { folder, installer } = given;
  const { store, deployment } = folder;
  const { cluster } = deployment;
  const mayBeRepeated =
    stored.restoreOn !== undefined && isDeepStrictEqual(new Set(addressesOf(stored)), new Set(given.hosts));
  if (mayBeRepeated && (await installer?.hasBegun(stayingHosts(stored)))) {
    refuseWrongName(given.understood, cluster);
    await installer?.check(stayingHosts(stored));
    out.note('These hosts are planned already, so they keep their ids and keys.');
    return { ...successorProcedure(folder, stored), ...(given.isReachable && { next: () => [] }) };
  }
  const canConfirm = given.dryRun || (given.yes ? given.understood !== undefined : out.canAsk);
  // The planned servers are tried even with --nats, so that a wrong address does not pass for silence.
  const servers = [...new Set([...folder.servers, ...serversOf(deployment)])];
  const refuseIfAlive = async (): Promise<void> => {
    const answers = given.isReachable || (canConfirm && (await answeringServers({ ...folder, servers })).length > 0);
    const refusal = relocationRefusal(stored, { ...given, cluster, answers, canConfirm });
    if (refusal !== null) throw refusal;
  };
  await refuseIfAlive();
  refuseWrongName(given.understood, cluster);
  const plan = successorPlan(stored, given.hosts, deployment);
  const seen = await greetingsAt([...addressesOf(stored), ...given.hosts], portOf(folder));
  const answers = new Map(
    [...answersIn(seen, accountName(cluster))].filter(([address]) => given.hosts.includes(address)),
  );
  const move = `\`${moveCommand(stored, given, answers)}${folderFlags(store).dir}\``;
  if (answers.size > 0)
    out.warn(
      `a NATS server of the cluster ${cluster} answers at ${listed([...answers.keys()])}, so its data may be intact. With the old plan, ${move} keeps that data.`,
    );
  else if (!given.yes) out.note(`If the hosts still have their disks, start them, or move them instead: ${move}`);
  await installer?.check(plan.hosts);
  const old = stayingHosts(stored).filter(({ address }) => !given.hosts.includes(address));
  const findings = oldHostFindings(old, await lookAt(old, plan.hosts, given, seen));
  if (findings.length > 0) requireChecks(out, findings, false);
  const lost = listed(stored.hosts.map(({ id, address }) => `${id} on ${address}`));
  out.warn(`the new plan revokes the keys of ${lost}. A host that does not answer may still be running.`);
  if (given.dryRun) return successorProcedure(folder, plan);
  const purpose = 'give up these hosts, and plan new ones';
  await confirm({ out, signal }, { action: 'replace', word: cluster, purpose, yes: given.yes });
  if (!given.yes) await refuseIfAlive();
  const { adoptSuccessor } = await import('../plan/write-bundles.js');
  const kept = shortPath(await adoptSuccessor(store, plan, Date.now()));
  out.note(`The old plan is kept in ${kept}. If the old hosts return, see "New addresses" in docs/reference/hosts.md.`);
  return successorProcedure(folder, plan);
}

function successorProcedure(folder: Access, plan: HostsPlan): Procedure {
  const due = stayingHosts(plan);
  return {
    plan,
    due,
    byHand: [
      'Install each bundle as root. The new controllers stay blank until you start the cluster:',
      ...due.map((host) => installLine(folder.store, host)),
    ],
    next: (flag) => [
      'Start the cluster from the best copy that is left.',
      '1. The disk of an old host. Save a snapshot from it, and use that as the backup:',
      '  quorate snapshot save FILE --data-dir DIR',
      '2. A backup:',
      `  quorate bootstrap --recover-from FILE${flag}`,
      '3. Only the routers. Copy model.json from the data directory of a router:',
      `  quorate bootstrap${flag}`,
      `  quorate import model.json${flag}`,
      '',
      'Give the cluster the records of this folder:',
      `  quorate auth push${folderFlags(folder.store).dir}`,
      '',
      'Routers with a newer model than the cluster wait until you adopt them, and so does the next command.',
      ...routerLines(folder, plan),
      'Meanwhile, on this machine:',
      `  quorate routers adopt${flag}`,
    ],
  };
}

function installLine(store: AuthStore, { id, address }: PlannedHost, flags = ''): string {
  return `  ssh ${shellWord(`root@${address}`)} quorate deploy install -${flags} < ${shellWord(shortPath(bundleFileOf(store, id)))}`;
}

function routerLines({ deployment }: Access, plan: HostsPlan): readonly string[] {
  const servers = serversOf({ ...deployment, hosts: addressesOf(plan) });
  return [
    'On each router that knows none of these addresses, as root:',
    `  quorate deploy router --nats ${shellWord(servers.join(','))}`,
  ];
}
