/**
 * The plan of a deployment, which records where its controllers run. It is a file in the folder of `quorate auth`, next
 * to the keys. All files for the hosts can be regenerated from the plan and the keys.
 */

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { ownPath } from '../../../messaging/files/own-path.js';
import { readTextFile, reasonOf } from '../../../messaging/files/text-file.js';
import { lastMoveOf, mergeHosts, movedEntry } from '../../../messaging/rules/registers/host-register.js';
import { accessIn } from '../../../messaging/rules/registers/key-register.js';
import { shellWord } from '../../../messaging/util/shell-word.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { QuorateError, validate } from '../../../messaging/wire/errors.js';
import { nodeIdSchema } from '../../../messaging/wire/identifiers.js';
import type { HostEntry } from '../../../messaging/wire/schemas/hosts.js';
import { type Deployment, identityOf } from './deployment.js';
import { folderFlags } from './folder-flags.js';
import type { AuthStore } from './store.js';

const hostSchema = z.object({
  id: nodeIdSchema,
  address: z.string(),
  /** True for a host of the first plan. Later hosts are joined by a workflow. */
  founder: z.boolean(),
  /** Id of the controller that this host's controller is to replace. */
  replaces: nodeIdSchema.optional(),
  /** When the host last got another address, in milliseconds since 1970. */
  movedAt: z.int().min(0).optional(),
  /** The address before that. Only the folder that made the move has it. */
  movedFrom: z.string().optional(),
});
export type PlannedHost = z.infer<typeof hostSchema>;

const hostsPlanSchema = z.object({
  platform: z.literal('systemd'),
  /** Number of hosts in the first plan. */
  founders: z.int().min(1),
  hosts: z.array(hostSchema),
  /** Ids of removed hosts, which are never reused. */
  retired: z.array(nodeIdSchema),
  /** True if the first plan had a standalone controller. It does not change with a migration. */
  standalone: z.boolean().optional(),
  /** In the plan for the successor of a lost cluster: the controller that is to restore the snapshot. */
  restoreOn: nodeIdSchema.optional(),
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

export const manifestsFileOf = (store: AuthStore): string => join(store.directory, 'kubernetes.yaml');

/** Where the operator reaches NATS from outside Kubernetes: at a Service of their own, or through a port-forward. */
export const outsideHostsOf = ({ externalHosts }: KubernetesPlan): string[] =>
  externalHosts.length > 0 ? externalHosts : ['127.0.0.1'];

export const kubectlApply = (manifests: string): string => `kubectl apply -f ${shellWord(manifests)}`;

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

/** Also deletes the bundles of former hosts. */
export function writePlan(store: AuthStore, plan: Plan): void {
  store.write(fileOf(store), `${JSON.stringify(withUnknownKeys(plan, fileOf(store)), null, 2)}\n`);
  if (plan.platform === 'systemd') for (const id of plan.retired) rmSync(bundleFileOf(store, id), { force: true });
}

const storedSchema = z.looseObject({ hosts: z.array(z.looseObject({ id: z.string() })).optional() });

/** Adds what newer versions have written into the file, for the plan and for each host that stays. */
function withUnknownKeys(plan: Plan, file: string): object {
  const stored = tryOr(() => storedSchema.parse(JSON.parse(readTextFile(file))), undefined);
  const unknownIn = (value: object | undefined, known: object) =>
    Object.fromEntries(Object.entries(value ?? {}).filter(([key]) => !Object.hasOwn(known, key)));
  const whole = { ...plan, ...unknownIn(stored, { ...hostsPlanSchema.shape, ...kubernetesPlanSchema.shape }) };
  if (plan.platform !== 'systemd') return whole;
  const storedHosts = new Map(stored?.hosts?.map((host) => [host.id, host]));
  return {
    ...whole,
    hosts: plan.hosts.map((host) => ({ ...host, ...unknownIn(storedHosts.get(host.id), hostSchema.shape) })),
  };
}

/** @throws QuorateError `invalid-config` if the folder has no plan for hosts. */
export function readHostsPlan(store: AuthStore): HostsPlan {
  const plan = readPlan(store);
  if (plan?.platform === 'systemd') return plan;
  if (plan === null)
    throw new QuorateError('invalid-config', `${store.directory} holds no plan of a deployment`, {
      remedy: 'Name the folder that `quorate deploy plan` made with --dir.',
    });
  const again = (option = ''): string => `\`quorate deploy plan${option}${folderFlags(store).dir}\``;
  throw new QuorateError('invalid-config', `${store.directory} holds a plan for Kubernetes, which has no hosts`, {
    remedy: `To upgrade or go back, run ${again(' --image IMAGE')}. To add or remove controllers, run ${again(' --replicas N')}. To renew the certificate, run ${again()}. Then: \`${kubectlApply(manifestsFileOf(store))}\`.`,
  });
}

/** Returns the hosts of the plan, except those that are being replaced. */
export function stayingHosts({ hosts }: HostsPlan): readonly PlannedHost[] {
  return hosts.filter(({ id }) => !hosts.some(({ replaces }) => replaces === id));
}

/** The plan as entries of the register of hosts. Ids are never reused, so a removal is the last revision. */
export function entriesOfPlan({ hosts, retired }: HostsPlan): readonly HostEntry[] {
  return [
    ...hosts.map(
      ({ id, address, replaces }): HostEntry => ({ kind: 'host', name: id, revision: 0, address, replaces }),
    ),
    ...hosts.flatMap(({ id, address, movedAt }) => (movedAt === undefined ? [] : movedEntry(id, address, movedAt))),
    ...retired.map((name): HostEntry => ({ kind: 'host', name, revision: 1 })),
  ];
}

export interface KnownHosts {
  readonly entries: readonly HostEntry[];
  /** The host of each member, if its address is known. */
  readonly members: ReadonlyMap<string, string | undefined>;
  /** Whether all keys of a host are revoked. This also shows a removal by a release that recorded no hosts. */
  readonly isRevoked: (id: string) => boolean;
  /** Whether two copies of the folder have each issued a first key for this id. */
  readonly isIssuedTwice?: (id: string) => boolean;
}

/**
 * Adds the hosts that other copies of the folder have added, and retires those that they have removed. If two copies
 * have given the same id to different hosts, the cluster's record wins. A host that has moved has the address of its
 * last move.
 */
export function withKnownHosts(plan: HostsPlan, { entries, members, isRevoked, isIssuedTwice }: KnownHosts): HostsPlan {
  const ofMembers = [...members].flatMap(([name, address]): HostEntry[] =>
    address === undefined ? [] : [{ kind: 'host', name, revision: 0, address }],
  );
  const merged = mergeHosts(entriesOfPlan(plan), [...entries, ...ofMembers]);
  const all = merged.filter(({ kind }) => kind === 'host');
  const hosts = all.flatMap(({ name: id, address, replaces }): PlannedHost[] => {
    const own = plan.hosts.find((each) => each.id === id);
    if (!members.has(id) && (address === undefined || isRevoked(id))) return [];
    if (own !== undefined) {
      const recorded = entries.find(({ kind, name }) => kind === 'host' && name === id);
      // A member's address alone shows no conflict, because the member may advertise another one.
      const actual = recorded?.address ?? (isIssuedTwice?.(id) ? members.get(id) : undefined) ?? own.address;
      const isRight = own.founder || [actual, members.get(id)].includes(own.address);
      return [isRight ? own : { ...own, address: actual, replaces: recorded?.replaces }];
    }
    const at = members.get(id) ?? address;
    return at === undefined ? [] : [{ id, address: at, founder: false, replaces }];
  });
  const gone = all.map(({ name }) => name).filter((name) => !hosts.some(({ id }) => id === name));
  return { ...plan, hosts: hosts.map((host) => ({ ...host, ...lastMoveOf(merged, host.id) })), retired: gone };
}

export const hostOperatorOf = (id: string) =>
  ({ role: 'operator', name: `root-${id.slice(-59)}`, access: 'read-only' }) as const;

/** False also if an administrator has the same name, because such a key must never reach a host. */
export function hasHostOperator(deployment: Deployment, id: string): boolean {
  const { role, name, access } = hostOperatorOf(id);
  return accessIn(identityOf(deployment, role, name) ?? {}) === access;
}

export const bundleFileOf = (store: AuthStore, id: string): string =>
  ownPath(join(store.directory, 'bundles'), id, '.bundle');
