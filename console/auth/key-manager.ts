/** What `quorate auth` does with keys, whichever mode the deployment has. `keysFor` chooses the implementation. */
import type { QuorateError } from '../../messaging/wire/errors.js';
import type { KeyEntry } from '../../messaging/wire/schemas/keys.js';
import type { Access } from './access.js';
import type { Applied, Reload } from './effect.js';
import type { Marked } from './enrolment/model-mark.js';
import type { EnrolmentToken } from './enrolment/token.js';
import type { Deployment, Identity, ManagedRole } from './folder/deployment.js';
import type { AuthStore, NewDeployment } from './folder/store.js';

/** How much of the model a new router key may read. If undefined, `nextScope` decides. */
export type WantedScope = 'whole' | 'own' | undefined;

export interface Who extends Pick<Identity, 'name' | 'access' | 'deploy'> {
  readonly role: ManagedRole;
  readonly scope?: WantedScope;
}

/** What a revocation names. With the role `key`, the name is a public key. */
export interface Target {
  readonly role: ManagedRole | 'leaf' | 'key';
  readonly name: string;
}

export interface Revoked extends Applied {
  /** For a router: the result of disabling it in the model. */
  readonly marked: Marked | QuorateError | null;
}

export interface Pushed extends Applied {
  /** The number of keys that routers had replaced and that are now revoked, or why the controllers did not list them. */
  readonly replaced: number | QuorateError;
  /** The routers whose old key stays valid, because they have not confirmed the new one. */
  readonly unconfirmed?: readonly string[];
  /** The leaf nodes that run, but have no link for their routers. */
  readonly cutOff?: readonly string[];
}

export interface NextKey {
  /** The key that stays valid. Any other key of the identity is revoked. */
  readonly kept: string | null;
  /** A key that the identity created itself. By default, a new key replaces the identity's file in the folder. */
  readonly publicKey?: string;
}

export interface NewToken {
  /** The router's id or, in operator mode, the name of its entity. */
  readonly router: string;
  readonly expiresAt: number;
  readonly scope?: WantedScope;
}

export interface IssuedToken extends Pick<EnrolmentToken, 'router' | 'seed' | 'jwt'>, Pick<KeyEntry, 'scope'> {
  readonly told: Reload;
}

/**
 * What a command does with the folder. `read` changes nothing. `use` delivers the folder's records, and pushes the
 * revocations that the servers lack. `revoke` leaves that push to the command.
 */
export type Purpose = 'read' | 'use' | 'revoke';

export interface KeyManager {
  /** Creates a deployment, and returns the folders that are to be copied to the NATS hosts. */
  create(store: AuthStore, wanted: NewDeployment, identities: readonly Who[]): Promise<readonly string[]>;
  /** Brings the folder up to date. The other methods need the `Access` that this returns. */
  open(access: Access, purpose: Purpose, now: number): Promise<Access>;
  /** The record with all identities and tokens. */
  list(access: Access, now: number): Promise<Deployment>;
  /** Adds an identity with `publicKey`, or with a new key. @throws QuorateError `already-exists` */
  add(access: Access, who: Who, publicKey: string | undefined, now: number): Promise<Applied>;
  addNext(access: Access, who: Who, next: NextKey, now: number): Promise<Applied>;
  dropOld(access: Access, who: Who, now: number): Promise<Applied>;
  /** @throws QuorateError `already-exists` if the router has a valid key */
  issueToken(access: Access, token: NewToken, now: number): Promise<IssuedToken>;
  /** Resolves what the operator has typed. @throws QuorateError `not-found` */
  find(access: Access, target: Target): Promise<Target>;
  /** Revokes all keys and tokens of the target. The caller runs the checks for a controller. */
  revoke(access: Access, target: Target, now: number): Promise<Revoked>;
  push(access: Access, now: number): Promise<Pushed>;
}
