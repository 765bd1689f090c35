/**
 * The plan of a deployment, which records where its controllers run. It is a file in the folder of `quorate auth`, next
 * to the keys. All files for the hosts can be regenerated from the plan and the keys.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { QuorateError, validate } from '../../messaging/errors.js';
import { nodeIdSchema } from '../../messaging/identifiers.js';
import { shellOperands, shellOption } from '../../messaging/util/shell-word.js';
import { readTextFile, reasonOf } from '../../messaging/util/text-file.js';
import type { Deployment } from '../admin/auth/deployment.js';
import { FolderError, folderFlags } from '../admin/auth/folder-flags.js';
import type { AuthStore } from '../admin/auth/store.js';

const hostSchema = z.object({
  id: nodeIdSchema,
  address: z.string(),
  /** True for a host of the first plan. Later hosts are joined by a workflow. */
  founder: z.boolean(),
  /** Id of the controller that this host's controller is to replace. */
  replaces: nodeIdSchema.optional(),
});
export type PlannedHost = z.infer<typeof hostSchema>;

const hostsPlanSchema = z.object({
  platform: z.literal('systemd'),
  /** Number of hosts in the first plan. */
  founders: z.int().min(1),
  hosts: z.array(hostSchema),
  /** Ids of removed hosts, which are never reused. */
  retired: z.array(nodeIdSchema),
});
export type HostsPlan = z.infer<typeof hostsPlanSchema>;

const kubernetesPlanSchema = z.object({
  platform: z.literal('kubernetes'),
  namespace: z.string(),
  image: z.string(),
  natsImage: z.string(),
  replicas: z.int().min(1),
  /** Names under which the NATS servers are reached from outside the Kubernetes cluster. */
  externalHosts: z.array(z.string()),
});
export type KubernetesPlan = z.infer<typeof kubernetesPlanSchema>;

const planSchema = z.discriminatedUnion('platform', [hostsPlanSchema, kubernetesPlanSchema]);
export type Plan = z.infer<typeof planSchema>;

export const votersMax = 9;

const fileOf = (store: AuthStore): string => join(store.directory, 'plan.json');

/** Reads the plan, or returns null if the folder has none. @throws QuorateError `invalid-config` */
export function readPlan(store: AuthStore): Plan | null {
  const file = fileOf(store);
  if (!existsSync(file)) return null;
  const text = readTextFile(file);
  try {
    return validate(planSchema, JSON.parse(text), 'invalid-config', file);
  } catch (error) {
    if (error instanceof QuorateError) throw error;
    throw new QuorateError('invalid-config', `${file} cannot be read: ${reasonOf(error)}`, {
      remedy: 'Restore the folder from its backup.',
    });
  }
}

export function writePlan(store: AuthStore, plan: Plan): void {
  store.write(fileOf(store), `${JSON.stringify(plan, null, 2)}\n`);
}

/** @throws QuorateError `invalid-config` if the folder has no plan for hosts. */
export function readHostsPlan(store: AuthStore): HostsPlan {
  const plan = readPlan(store);
  if (plan?.platform === 'systemd') return plan;
  if (plan === null)
    throw new QuorateError('invalid-config', `${store.directory} holds no plan of a deployment`, {
      remedy: 'Name the folder that `quorate deploy plan` made with --dir.',
    });
  throw new QuorateError('invalid-config', `${store.directory} holds a plan for Kubernetes, which has no hosts`, {
    remedy: `Change the number of controllers with \`quorate deploy plan --replicas N${folderFlags(store).dir}\`.`,
  });
}

export function firstPlan(addresses: readonly string[]): HostsPlan {
  const hosts = addresses.map((address, at) => ({ id: `ctrl${at + 1}`, address, founder: true }));
  return { platform: 'systemd', founders: hosts.length, hosts, retired: [] };
}

/** Returns the hosts of the plan, except those that are being replaced. */
export function stayingHosts({ hosts }: HostsPlan): readonly PlannedHost[] {
  return hosts.filter(({ id }) => !hosts.some(({ replaces }) => replaces === id));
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
