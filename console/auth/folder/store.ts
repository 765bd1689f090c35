/**
 * The folder of `quorate auth`: the deployment's record, the keys, the authority, and the files for the hosts of the NATS
 * servers. Files are replaced as a whole, by one process at a time.
 */

import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { keepAside } from '../../../messaging/files/keep-aside.js';
import { makeDirectory } from '../../../messaging/files/make-directory.js';
import { ownPath } from '../../../messaging/files/own-path.js';
import { readTextFile, reasonOf } from '../../../messaging/files/text-file.js';
import { authorityNamePrefix } from '../../../messaging/nats/credentials/certificates.js';
import { writeSecretFile } from '../../../messaging/nats/credentials/creds.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { boundedCache } from '../../../messaging/util/caches.js';
import { cached } from '../../../messaging/util/memoize.js';
import { pollUntil } from '../../../messaging/util/poll.js';
import { shellWord } from '../../../messaging/util/shell-word.js';
import { ignoringErrors } from '../../../messaging/util/try-or.js';
import { QuorateError, validate } from '../../../messaging/wire/errors.js';
import { type Certificate, makeAuthority, makeServerCertificate } from '../certificates/certificate.js';
import { accountsConfiguration, fileNames, serverConfiguration } from '../static/nats-config.js';
import {
  type Deployment,
  deploymentSchema,
  type Identity,
  isOperatorMode,
  registrarName,
  withIdentity,
  withoutExpired,
} from './deployment.js';
import { ignoreSecrets } from './gitignore.js';
import { upgradedDeployment } from './upgrade-folder.js';

const secretMode = 0o600;
const lockMaxMs = 10_000;
const lockPollMs = 20;

export interface NewDeployment extends Pick<Deployment, 'cluster' | 'hosts' | 'port' | 'reloadCommand'> {
  /**
   * The path at which the folder `nats/` will be installed on the hosts. Null means the path at which it is created.
   */
  readonly natsFolder: string | null;
  readonly now: number;
}

export class AuthStore {
  readonly directory: string;
  /** For a new deployment, the files that it has written. All others in the folder are somebody else's. */
  #written: Set<string> | undefined;
  #ignoresSecrets = false;
  /** A command reads the record many times, and it has an entry for each router. */
  readonly #parsed = boundedCache<string, Deployment>(1);

  constructor(directory: string) {
    this.directory = resolve(directory);
  }

  get natsFolder(): string {
    return join(this.directory, 'nats');
  }

  get authorityFile(): string {
    return join(this.natsFolder, fileNames.authority);
  }

  seedFile({ role, name }: Pick<Identity, 'role' | 'name'>): string {
    return ownPath(join(this.directory, 'seeds'), `${role}-${name}`, '.seed');
  }

  /** In operator mode, the file with the JWT and the seed. */
  credsFile({ role, name }: { readonly role: Identity['role'] | 'system'; readonly name: string }): string {
    return ownPath(join(this.directory, 'creds'), `${role}-${name}`, '.creds');
  }

  /** In operator mode, the JWT for a key that was made elsewhere. */
  jwtFile({ role, name }: Pick<Identity, 'role' | 'name'>): string {
    return ownPath(join(this.directory, 'creds'), `${role}-${name}`, '.jwt');
  }

  leafFolder(name: string): string {
    return ownPath(join(this.directory, 'leaves'), name);
  }

  /** The creds with which a leaf node receives revocations. */
  systemLinkFile(leaf: string): string {
    return join(this.leafFolder(leaf), fileNames.systemLink);
  }

  exists(): boolean {
    return existsSync(this.#recordFile);
  }

  /** Begins a deployment with its certificate authority. @throws QuorateError `already-exists` if the folder has one. */
  createAuthority(cluster: string, now: number): void {
    if (this.exists())
      throw new QuorateError('already-exists', `${this.directory} already contains a deployment`, {
        remedy: `Choose another folder with --dir. To list the identities in this one: \`quorate auth list --dir ${shellWord(this.directory)}\`.`,
      });
    this.#written = new Set();
    const authority = makeAuthority(authorityNamePrefix + cluster, now);
    this.write(this.#authorityKeyFile, authority.privateKey);
    this.write(this.authorityFile, authority.certificate);
  }

  authority(cluster: string): Certificate & { readonly name: string } {
    return {
      name: authorityNamePrefix + cluster,
      certificate: readTextFile(this.authorityFile),
      privateKey: readTextFile(this.#authorityKeyFile),
    };
  }

  /** Creates a deployment with static keys. @throws QuorateError `already-exists` */
  create({ natsFolder, now, ...given }: NewDeployment): void {
    this.createAuthority(given.cluster, now);
    const empty: Deployment = { version: 1, ...given, identities: [], revoked: [], enrolments: [] };
    this.renewCertificate(empty, now);
    this.write(join(this.natsFolder, fileNames.server), serverConfiguration(empty, natsFolder ?? this.natsFolder));
    const registrar = {
      role: 'registrar',
      name: registrarName,
      publicKey: this.newSeed('registrar', registrarName),
      createdAt: now,
    } as const;
    this.save(withIdentity(empty, registrar));
  }

  /** Renews the certificate of the NATS servers, for the hosts in the deployment. */
  renewCertificate({ cluster, hosts }: Pick<Deployment, 'cluster' | 'hosts'>, now: number): void {
    const server = makeServerCertificate(this.authority(cluster), hosts, now);
    this.write(join(this.natsFolder, fileNames.privateKey), server.privateKey);
    this.write(join(this.natsFolder, fileNames.certificate), server.certificate);
  }

  /** Creates the key pair of a new identity, stores the seed, and returns the public key. */
  newSeed(role: Identity['role'], name: string): string {
    const pair = createKeyPair();
    keepAside(this.seedFile({ role, name }));
    this.write(this.seedFile({ role, name }), `${pair.seed}\n`);
    return pair.publicKey;
  }

  /** Deletes the seed of an identity, and its JWT. */
  removeKey(who: Pick<Identity, 'role' | 'name'>): void {
    for (const path of [this.seedFile(who), this.credsFile(who), this.jwtFile(who)]) rmSync(path, { force: true });
  }

  /** @throws QuorateError `invalid-config` if there is no record, or it cannot be read. */
  read(): Deployment {
    const remedy = 'Set --dir to the folder that `quorate deploy plan` or `quorate auth init` created.';
    const text = readTextFile(this.#recordFile, { remedy });
    const deployment = cached(this.#parsed, text, () => this.#parse(text, remedy));
    // Ignore errors, so that a read-only folder stays usable.
    ignoringErrors(() => this.#ignoreSecrets());
    return upgradedDeployment(deployment, this);
  }

  #parse(text: string, remedy: string): Deployment {
    let found: unknown;
    try {
      found = JSON.parse(text);
    } catch (error) {
      throw new QuorateError('invalid-config', `${this.#recordFile} cannot be read: ${reasonOf(error)}`, {
        remedy,
        cause: error,
      });
    }
    return validate(deploymentSchema, found, 'invalid-config', this.#recordFile);
  }

  #ignoreSecrets(): void {
    if (!this.#ignoresSecrets) ignoreSecrets(this.directory);
    this.#ignoresSecrets = true;
  }

  /**
   * Changes the record under a lock, and writes the accounts of nats-server. If `make` throws, nothing is changed.
   * @throws QuorateError `overloaded` if another process holds the lock for too long.
   */
  async change(now: number, make: (deployment: Deployment) => Deployment | Promise<Deployment>): Promise<Deployment> {
    const unlock = await this.#lock();
    try {
      const changed = withoutExpired(await make(this.read()), now);
      this.save(changed);
      return changed;
    } finally {
      unlock();
    }
  }

  /** Writes the record without taking the lock. Use it only for a new deployment, and `change` afterwards. */
  save(deployment: Deployment): void {
    this.write(this.#recordFile, `${JSON.stringify(deployment, null, 2)}\n`);
    if (isOperatorMode(deployment)) return;
    this.write(join(this.natsFolder, fileNames.accounts), accountsConfiguration(deployment));
  }

  get #recordFile(): string {
    return join(this.directory, 'auth.json');
  }

  get #authorityKeyFile(): string {
    return join(this.directory, 'ca.key');
  }

  /**
   * Writes a file that only its owner can read, creating parent folders as needed. @throws QuorateError
   * `invalid-config`
   */
  write(path: string, text: string): void {
    try {
      makeDirectory(dirname(path), 0o700);
      // Only for a new deployment. For an existing one, `read` has already tried this, and a failure must not block a
      // revocation.
      if (this.#written !== undefined) this.#ignoreSecrets();
      if (this.#written?.has(path) === false) keepAside(path);
      this.#written?.add(path);
      writeSecretFile(path, text);
    } catch (error) {
      throw unwritable(path, error);
    }
  }

  /** Runs `work` with `text` in a temporary file. This is needed because connections read keys only from files. */
  async withTemporaryFile<T>(text: string, work: (path: string) => Promise<T>): Promise<T> {
    const path = join(this.directory, `probe-${randomUUID()}`);
    this.write(path, `${text}\n`);
    try {
      return await work(path);
    } finally {
      rmSync(path, { force: true });
    }
  }

  async #lock(): Promise<() => void> {
    const path = join(this.directory, 'auth.lock');
    if (!(await pollUntil(() => tryLock(path), { timeoutMs: lockMaxMs, everyMs: lockPollMs })))
      throw new QuorateError('overloaded', `another process is changing ${this.directory}`, {
        remedy: `Try again when it has finished. If no such process is running: rm ${shellWord(path)}`,
      });
    return () => rmSync(path, { force: true });
  }
}

/**
 * Creates the lock file, replacing a stale one. Removing a stale lock needs a lock of its own: otherwise two processes
 * could both find it stale, and the second would remove the lock that the first has just created.
 */
function tryLock(path: string): boolean {
  if (createLock(path)) return true;
  const takeover = `${path}.takeover`;
  if (!isLeftBehind(path) || !tryLock(takeover)) return false;
  try {
    if (isLeftBehind(path)) rmSync(path, { force: true });
  } finally {
    rmSync(takeover, { force: true });
  }
  return createLock(path);
}

function createLock(path: string): boolean {
  try {
    writeFileSync(path, String(process.pid), { flag: 'wx', mode: secretMode });
    return true;
  } catch (error) {
    if (hasCode(error, 'EEXIST')) return false;
    throw unwritable(path, error);
  }
}

function unwritable(path: string, error: unknown): QuorateError {
  return new QuorateError('invalid-config', `${path} cannot be written: ${reasonOf(error)}`, {
    remedy: 'Set --dir to a folder that `quorate auth init` created, and that you can write to.',
    cause: error,
  });
}

/**
 * Whether the process that holds the lock has exited. A lock file that was just created may not contain the process id
 * yet.
 */
function isLeftBehind(path: string): boolean {
  try {
    const owner = readFileSync(path, 'utf8');
    if (Number(owner) === 0) return Date.now() - statSync(path).mtimeMs > lockMaxMs;
    // Read the file again, because the owner may have released the lock to another process before it exited.
    return hasExited(Number(owner)) && readFileSync(path, 'utf8') === owner;
  } catch {
    return false;
  }
}

function hasExited(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return hasCode(error, 'ESRCH');
  }
}

function hasCode(error: unknown, code: string): boolean {
  return error instanceof Error && 'code' in error && error.code === code;
}
