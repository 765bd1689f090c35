/**
 * The record of a deployment kept by `quorate auth`: identities with their public keys, revoked keys, and pending enrolments.
 * Pure: each change returns a new value. The record contains no secrets.
 */

import * as z from 'zod';
import type { Principal } from '../../../messaging/nats/credentials/permissions.js';
import { accessIn, type RecordedAccess } from '../../../messaging/rules/registers/key-register.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { identifierSchema, nodeIdSchema } from '../../../messaging/wire/identifiers.js';
import { hostEntrySchema } from '../../../messaging/wire/schemas/hosts.js';
import { keyEntrySchema, publicKeySchema as keySchema } from '../../../messaging/wire/schemas/keys.js';
import { FolderError, notInFolder, routerHasKey } from './folder-flags.js';
import { hostAndPort, plainHost } from './host.js';

export const managedRoles = ['controller', 'router', 'operator'] as const;
export type ManagedRole = (typeof managedRoles)[number];

const identitySchema = z.object({
  role: z.enum([...managedRoles, 'registrar']),
  name: identifierSchema,
  /** Only for operators. */
  access: keyEntrySchema.shape.access,
  deploy: keyEntrySchema.shape.deploy,
  publicKey: keySchema,
  /** The previous key, during a rotation in which both keys are accepted. */
  previousKey: keySchema.nullable().default(null),
  /** Milliseconds since 1970. */
  createdAt: z.number(),
});
export type Identity = z.infer<typeof identitySchema>;

const revocationSchema = z.object({
  role: z.enum([...managedRoles, 'leaf']),
  name: identifierSchema,
  publicKey: keySchema,
  revokedAt: z.number(),
});
export type Revocation = z.infer<typeof revocationSchema>;

/** A one-time token that was issued. The token's key is only permitted to submit the router's own key for enrolment. */
const enrolmentSchema = z.object({ router: identifierSchema, publicKey: keySchema, expiresAt: z.number() });
export type Enrolment = z.infer<typeof enrolmentSchema>;

const portSchema = z.int().min(1).max(65_535);

/** The JWTs of NATS's operator mode. They are public. */
const trustSchema = z.object({
  operatorJwt: z.string(),
  systemAccount: z.string(),
  systemAccountJwt: z.string(),
  /** Public key of the account in which the cluster runs. */
  account: z.string(),
  /** The newest JWT of that account that is known to this folder. It contains the revocations. */
  accountJwt: z.string(),
  clusterPort: portSchema,
  leafPort: portSchema,
  /**
   * Whether the servers open that port only while a leaf node has a valid key. Folders of 0.3.0 lack this field, because
   * another copy of such a folder may have created a leaf node that no register knows.
   */
  leafPortOnDemand: z.boolean().default(false),
  /**
   * The path at which each host's folder will be installed on that host. Null means the path at which the folder is
   * created. It is absent unless `quorate auth` keeps a folder for each host.
   */
  natsFolder: z.string().nullable().optional(),
});
export type Trust = z.infer<typeof trustSchema>;

const leafSchema = z.object({
  name: identifierSchema,
  host: z.string(),
  port: portSchema,
  routers: z.array(identifierSchema),
  /** The paths of the leaf's configuration files and of its state on its host. */
  folder: z.string().optional(),
  stateFolder: z.string().optional(),
  /**
   * The current key of the leaf's link. The previous keys stay valid while the leaf's new folder is being installed.
   */
  linkKey: keySchema,
  previousKeys: z.array(keySchema),
  createdAt: z.number(),
});
export type Leaf = z.infer<typeof leafSchema>;

export const deploymentSchema = z.object({
  /**
   * Version 1 has static keys, which are listed in the configuration of nats-server. Version 2 is operator mode.
   */
  version: z.literal([1, 2]),
  cluster: identifierSchema,
  /** Names and addresses of the hosts of the NATS servers. */
  hosts: z.array(z.string().min(1).max(253)).min(1).max(32),
  port: portSchema,
  /**
   * Command that reloads nats-server after each change. If it is null, the nats-server on this machine is sent a
   * signal.
   */
  reloadCommand: z.string().nullable(),
  identities: z.array(identitySchema),
  revoked: z.array(revocationSchema),
  enrolments: z.array(enrolmentSchema),
  /** Keys that test whether a server has reloaded; see `changeAndReload`. Only with static keys. */
  probeKeys: z.array(keySchema).optional(),
  /** Only in operator mode. */
  trust: trustSchema.optional(),
  leaves: z.array(leafSchema).optional(),
  /** A copy of the controllers' register, and the entries that have not reached it yet. Read it with `entriesOf`. */
  register: z.array(keyEntrySchema).optional(),
  /** The same for the register of hosts. */
  hostRegister: z.array(hostEntrySchema).optional(),
  /** Keys that this folder issued for a host whose id turned out to belong to another host. */
  unusedKeys: z.array(z.object({ id: z.string(), address: z.string(), publicKey: z.string() })).optional(),
});
export type Deployment = z.infer<typeof deploymentSchema>;
export type OperatorDeployment = Deployment & { readonly trust: Trust };

export function isOperatorMode(deployment: Deployment): deployment is OperatorDeployment {
  return deployment.trust !== undefined;
}

/**
 * Asserts that the deployment is in operator mode. `what` names the feature that requires it, for the error message.
 * @throws QuorateError `invalid-config` if the deployment has static keys
 */
export function inOperatorMode(deployment: Deployment, what: string): OperatorDeployment {
  if (isOperatorMode(deployment)) return deployment;
  throw needsOperatorMode(what);
}

export const trustOf = (deployment: Deployment): Trust => inOperatorMode(deployment, 'this command').trust;

export function needsOperatorMode(what: string): QuorateError {
  return new QuorateError('invalid-config', `${what} needs NATS's operator mode, and this deployment has static keys`, {
    remedy: 'Move the deployment to operator mode: docs/guides/static-keys.md, "From static keys to operator mode".',
  });
}

/** With static keys, the record keeps only the newest revocations, for information. */
const revocationsMax = 10_000;
const enrolmentsMax = 1_000;

/** Name of the one identity that accepts enrolments. */
export const registrarName = 'registrar';
/** The user of the system account with which `quorate auth` pushes revocations. */
export const systemUser = { role: 'system', name: registrarName } as const;

export function serversOf({ hosts, port }: Pick<Deployment, 'hosts' | 'port'>): readonly string[] {
  return hosts.map((host) => `tls://${hostAndPort(plainHost(host), port)}`);
}

export function identityOf(deployment: Deployment, role: ManagedRole, name: string): Identity | undefined {
  return deployment.identities.find((each) => each.role === role && each.name === name);
}

/**
 * @throws QuorateError `already-exists` if the name is taken. Controllers and operators share one namespace, because
 * they use the same subjects.
 */
export function withIdentity(deployment: Deployment, identity: Omit<Identity, 'previousKey'>): Deployment {
  const sharesNames = (role: Identity['role']): boolean => role !== 'router';
  const other = deployment.identities.find(
    (each) =>
      each.name === identity.name &&
      (each.role === identity.role || (sharesNames(each.role) && sharesNames(identity.role))),
  );
  if (other !== undefined)
    throw new FolderError('already-exists', `${other.role} ${other.name} already exists`, ({ dirAndNats }) =>
      other.role === identity.role
        ? `To give it a new key: \`quorate auth rotate ${other.role} ${shellOperands(other.name, dirAndNats)}\`.${accessIn(other) === accessIn(identity) ? '' : ' To change its access, revoke it, and add it again.'}`
        : 'Choose another name: a controller and an operator cannot have the same name.',
    );
  return { ...deployment, identities: [...deployment.identities, { ...identity, previousKey: null }] };
}

/** @throws QuorateError `not-found` */
export function withoutIdentity(deployment: Deployment, role: ManagedRole, name: string, now: number): Deployment {
  const identity = known(deployment, role, name);
  const revocation: Revocation = { role, name, publicKey: identity.publicKey, revokedAt: now };
  const identities = deployment.identities.filter((each) => each !== identity);
  return withRevocation({ ...deployment, identities }, revocation);
}

function withRevocation(deployment: Deployment, revocation: Revocation): Deployment {
  if (deployment.revoked.some(({ publicKey }) => publicKey === revocation.publicKey)) return deployment;
  return { ...deployment, revoked: [...deployment.revoked, revocation].slice(-revocationsMax) };
}

/** Whether the key under this name was revoked, and no new one was added since. */
export function wasRevoked(
  { identities, revoked, leaves = [] }: Deployment,
  who: Pick<Revocation, 'role' | 'name'>,
): boolean {
  const isIt = ({ role, name }: { role: string; name: string }): boolean => role === who.role && name === who.name;
  const hasKey = who.role === 'leaf' ? leaves.some(({ name }) => name === who.name) : identities.some(isIt);
  return !hasKey && revoked.some(isIt);
}

export function keysOf({ publicKey, previousKey }: Pick<Identity, 'publicKey' | 'previousKey'>): readonly string[] {
  return previousKey === null ? [publicKey] : [publicKey, previousKey];
}

/** @throws QuorateError `not-found` */
export function withKeys(
  deployment: Deployment,
  { role, name }: { readonly role: ManagedRole; readonly name: string },
  keys: Pick<Identity, 'publicKey' | 'previousKey'>,
): Deployment {
  const identity = known(deployment, role, name);
  const changed = { ...identity, ...keys };
  return { ...deployment, identities: deployment.identities.map((each) => (each === identity ? changed : each)) };
}

/**
 * Adds a token, which replaces any earlier token of the same router.
 * @throws QuorateError `already-exists`, `overloaded`
 */
export function withEnrolment(deployment: Deployment, enrolment: Enrolment, now: number): Deployment {
  if (identityOf(deployment, 'router', enrolment.router) !== undefined) throw routerHasKey(enrolment.router);
  const others = withoutExpired(deployment, now).enrolments.filter((each) => each.router !== enrolment.router);
  if (others.length >= enrolmentsMax)
    throw new QuorateError('overloaded', `there are already ${others.length} unused tokens`, {
      remedy: 'Wait until they are used, or have expired.',
    });
  return { ...deployment, enrolments: [...others, enrolment] };
}

export function hasToken({ enrolments }: Deployment, router: string): boolean {
  return enrolments.some((each) => each.router === router);
}

export function withoutToken(deployment: Deployment, router: string): Deployment {
  return { ...deployment, enrolments: deployment.enrolments.filter((each) => each.router !== router) };
}

export function withoutExpired(deployment: Deployment, now: number): Deployment {
  const enrolments = deployment.enrolments.filter(({ expiresAt }) => expiresAt > now);
  return enrolments.length === deployment.enrolments.length ? deployment : { ...deployment, enrolments };
}

/** Replaces the used token by the router's own key. @throws QuorateError `enrolment-refused` */
export function enrolled(deployment: Deployment, router: string, publicKey: string, now: number): Deployment {
  const enrolment = deployment.enrolments.find((each) => each.router === router);
  if (enrolment === undefined || enrolment.expiresAt <= now)
    throw new QuorateError('enrolment-refused', `router ${router} has no valid token`);
  const isUsed = deployment.identities.some((each) => each.publicKey === publicKey || each.previousKey === publicKey);
  const isRevoked = deployment.revoked.some((each) => each.publicKey === publicKey);
  if (isUsed || isRevoked)
    throw new QuorateError('enrolment-refused', 'the key belongs to another identity, or was revoked', {
      remedy: 'Create a new key for the router: run `quorate router enrol` with an empty directory.',
      details: { isRevoked },
    });
  const rest = { ...deployment, enrolments: deployment.enrolments.filter((each) => each !== enrolment) };
  return withIdentity(rest, { role: 'router', name: router, publicKey, createdAt: now });
}

/** All identities that may connect, with their keys. */
export function principalsOf(
  deployment: Deployment,
): readonly { readonly key: string; readonly principal: Principal }[] {
  const known = deployment.identities.flatMap((identity) => {
    const principal = principalOf(identity);
    return keysOf(identity).map((key) => ({ key, principal }));
  });
  const enrolling = deployment.enrolments.map(({ router, publicKey }) => ({
    key: publicKey,
    principal: { role: 'enrolment', name: router } as const,
  }));
  return [...known, ...enrolling];
}

export function principalOf({ role, name, ...recorded }: Pick<Identity, 'role' | 'name'> & RecordedAccess): Principal {
  return role === 'operator' ? { role, name, access: accessIn(recorded) ?? 'read-only' } : { role, name };
}

/** @throws QuorateError `not-found` */
export function known(deployment: Deployment, role: ManagedRole, name: string): Identity {
  const identity = identityOf(deployment, role, name);
  if (identity !== undefined) return identity;
  throw notInFolder(`${role} ${name}`);
}

/** The schema that names of this role must match. */
export function nameSchemaOf(role: ManagedRole): z.ZodType<string> {
  return role === 'router' ? identifierSchema : nodeIdSchema;
}
