import { QuorateError } from '../../messaging/errors.js';
import { shellOperands, shellOption } from '../../messaging/util/shell-word.js';
import type { Deployment } from '../admin/auth/deployment.js';
import { FolderError } from '../admin/auth/folder-flags.js';
import { type HostsPlan, type PlannedHost, stayingHosts } from '../admin/auth/plan-file.js';

export function firstPlan(addresses: readonly string[]): HostsPlan {
  const hosts = addresses.map((address, at) => ({ id: `ctrl${at + 1}`, address, founder: true }));
  return { platform: 'systemd', founders: hosts.length, hosts, retired: [] };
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
  { identities, revoked }: Pick<Deployment, 'identities' | 'revoked'>,
): { readonly plan: HostsPlan; readonly host: PlannedHost } {
  const there = stayingHosts(plan).find((each) => each.address === address && each.id !== replaces);
  if (there !== undefined) {
    if (!there.founder && there.replaces === replaces && (id ?? there.id) === there.id) return { plan, host: there };
    if (isReplacing(plan, there)) throw unfinishedReplacement(there);
    throw new QuorateError('already-exists', `${address} is the host of ${there.id} already`, {
      remedy: `If that machine was reinstalled, give ${shellOption('replaces', there.id)}.`,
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
