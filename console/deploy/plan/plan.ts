import { shellOperands, shellOption, shellWord } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Deployment } from '../../auth/folder/deployment.js';
import { FolderError } from '../../auth/folder/folder-flags.js';
import { type HostsPlan, type PlannedHost, stayingHosts } from '../../auth/folder/plan-file.js';
import type { Bundle } from './bundle.js';
import { type Move, moveCommand, sshFlag } from './move.js';

export function firstPlan(addresses: readonly string[]): HostsPlan {
  const hosts = addresses.map((address, at) => ({ id: `ctrl${at + 1}`, address, founder: true }));
  return { platform: 'systemd', founders: hosts.length, hosts, retired: [] };
}

type Names = Pick<Deployment, 'identities' | 'revoked'>;

/** Replaces all hosts of a lost cluster. The new controllers get unused ids, because a revocation covers an id. */
export function successorPlan(lost: HostsPlan, addresses: readonly string[], names: Names): HostsPlan {
  let plan: HostsPlan = { ...firstPlan([]), retired: [...lost.retired, ...lost.hosts.map(({ id }) => id)] };
  for (const address of addresses) plan = withHost(plan, { address }, names).plan;
  const hosts = plan.hosts.map((host) => ({ ...host, founder: true }));
  return { ...plan, founders: hosts.length, hosts, restoreOn: hosts[0]?.id };
}

/** Other addresses need both: no NATS server of the deployment answers, and the operator can confirm by name. */
export function relocationRefusal(
  stored: HostsPlan,
  asked: Move & Readonly<{ cluster: string; answers: boolean; canConfirm: boolean }>,
): FolderError | null {
  if (asked.canConfirm && !asked.answers) return null;
  const addresses = stayingHosts(stored).map(({ address }) => address);
  const confirmed = `--hosts ${shellWord(asked.hosts.join(','))} --yes ${shellOption('i-understand', asked.cluster)}${sshFlag(asked.sshUser)}`;
  const move = (dir: string): string =>
    `If hosts have only moved, with their disks: \`${moveCommand(stored, asked)}${dir}\`.`;
  return new FolderError('already-exists', `the cluster is planned for ${addresses.join(', ')}`, ({ dir }) =>
    asked.answers
      ? `One of its NATS servers answers. ${move(dir)} Otherwise, change its hosts with \`quorate deploy add ADDRESS${dir}\` and \`quorate deploy remove ID${dir}\`. If it has no quorum, see \`quorate status\` first.`
      : `Start these hosts if you can. ${move(dir)} If all are lost, plan the hosts for a restore, with the same authority: \`quorate deploy plan ${confirmed}${dir}\`. Only if the cluster has never run, move the folder away and plan again.`,
  );
}

/**
 * How a controller with an empty directory starts. One host of a successor expects no others, so the rest are too few
 * to found an empty cluster, but join the restored one by themselves.
 */
export function startOf(plan: HostsPlan, { id, founder }: PlannedHost): Pick<Bundle, 'bootstrapExpect' | 'firstStart'> {
  if (!founder) return { bootstrapExpect: null };
  if (plan.restoreOn !== undefined)
    return { bootstrapExpect: id === plan.restoreOn ? null : plan.founders, firstStart: 'restore' };
  if (plan.standalone !== true) return { bootstrapExpect: plan.founders };
  // Once the plan has had another host, the controller belongs to a cluster, and must never start on its own.
  const isAlone = plan.hosts.length + plan.retired.length === 1;
  return { bootstrapExpect: null, firstStart: isAlone ? 'standalone' : undefined };
}

/** Whether the host is to replace another host that is still in the plan. */
export function isReplacing({ hosts }: HostsPlan, { replaces }: PlannedHost): boolean {
  return hosts.some(({ id }) => id === replaces);
}

function unfinishedReplacement({ id, address, replaces = 'ID' }: PlannedHost): FolderError {
  return new FolderError(
    'already-exists',
    `${id} on ${address} replaces ${replaces} already`,
    ({ dir }) =>
      `To finish that: \`quorate deploy add ${address} ${shellOption('replaces', replaces)}${dir}\`. To abandon that host: \`quorate deploy remove ${shellOperands(id, dir)}\`.`,
  );
}

/** @throws QuorateError `not-found` */
export function plannedHost(plan: HostsPlan, id: string): PlannedHost {
  const host = plan.hosts.find((each) => each.id === id);
  if (host !== undefined) return host;
  throw new QuorateError('not-found', `the plan has no host with the controller ${id}`, {
    remedy: `The plan has ${plan.hosts.map((each) => `${each.id} (${each.address})`).join(', ')}.`,
  });
}

export interface WantedHost {
  readonly address: string;
  readonly id?: string | undefined;
  readonly replaces?: string | undefined;
}

/**
 * Adds a host, or finds the one that the same request has added before. A replacement may have the address of the host that it
 * replaces. @throws QuorateError `already-exists`, `not-found`
 */
export function withHost(
  plan: HostsPlan,
  { address, id, replaces }: WantedHost,
  { identities, revoked }: Names,
): { readonly plan: HostsPlan; readonly host: PlannedHost } {
  const there = stayingHosts(plan).find((each) => each.address === address && each.id !== replaces);
  if (there !== undefined) {
    if (!there.founder && there.replaces === replaces && (id ?? there.id) === there.id) return { plan, host: there };
    if (isReplacing(plan, there)) throw unfinishedReplacement(there);
    throw new QuorateError('already-exists', `${address} is the host of ${there.id} already`, {
      remedy: `If that machine was reinstalled, give ${shellOption('replaces', there.id)}. After a recovery, first remove the lost hosts that \`quorate status\` lists.`,
    });
  }
  const rival = plan.hosts.find((each) => replaces !== undefined && each.replaces === replaces);
  if (rival !== undefined) throw unfinishedReplacement(rival);
  const replaced = replaces === undefined ? undefined : plannedHost(plan, replaces);
  if (replaced !== undefined && isReplacing(plan, replaced)) throw unfinishedReplacement(replaced);
  const names = [...identities, ...revoked].filter(({ role }) => role !== 'router').map(({ name }) => name);
  const used = new Set([...names, ...plan.retired, ...plan.hosts.map((each) => each.id)]);
  if (id !== undefined && used.has(id))
    throw new QuorateError('already-exists', `the name ${id} is or was in use in this deployment`, {
      remedy: 'Choose another id, or leave out --id.',
    });
  let number = 1;
  while (used.has(`ctrl${number}`)) number += 1;
  const host = { id: id ?? `ctrl${number}`, address, founder: false, replaces };
  return { plan: { ...plan, hosts: [...plan.hosts, host] }, host };
}

export function withoutHost(plan: HostsPlan, id: string): HostsPlan {
  const retired = [...new Set([...plan.retired, id])];
  return { ...plan, hosts: plan.hosts.filter((each) => each.id !== id), retired };
}
