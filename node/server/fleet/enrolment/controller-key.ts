/**
 * Lets `quorate auth rotate` switch this controller to a new key before the old one is revoked. In operator mode, the
 * controller creates the new key itself, so no seed is sent over the network. It replaces its creds file only after
 * NATS has accepted the new creds.
 */

import { accessSync, constants, realpathSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { renameDurably } from '../../../../messaging/files/atomic-file.js';
import { type ConnectionOptions, type NatsConnection, openConnection } from '../../../../messaging/nats/connection.js';
import { fileIdOf, readCreds, readSeed } from '../../../../messaging/nats/credentials/credential-files.js';
import { formatCreds, userClaimsOf, writeSecretFile } from '../../../../messaging/nats/credentials/creds.js';
import { createKeyPair, type KeyPair, publicKeyOf } from '../../../../messaging/nats/credentials/nkeys.js';
import { pollUntil } from '../../../../messaging/util/poll.js';
import { SerialQueue } from '../../../../messaging/util/serial-queue.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { ApiParsedParams, ApiResult } from '../../../../messaging/wire/schemas/api.js';
import type { Context } from '../../context/index.js';

const reconnectMaxMs = 8_000;
const reconnectPollMs = 20;

export class ControllerKey {
  readonly #context: Context;
  readonly #replica: { handOver(): Promise<void> };
  #next: KeyPair | undefined;
  readonly #switches = new SerialQueue();

  constructor(context: Context, replica: { handOver(): Promise<void> }) {
    this.#context = context;
    this.#replica = replica;
  }

  describe(): ApiResult<'key.get'> {
    const { credsFile, nkeySeedFile } = this.#context.config.nats;
    const file = credsFile ?? nkeySeedFile;
    return {
      publicKey: this.#keyInFile(),
      mayReplace: this.#replaceableFile() !== null,
      fileId: file === undefined ? undefined : fileIdOf(file),
    };
  }

  /**
   * Creates a key pair. Returns the same key until it is used, so that a retry changes nothing.
   * @throws QuorateError `not-writable`
   */
  create(): ApiResult<'key.create'> {
    this.#fileToReplace();
    this.#next ??= createKeyPair();
    return { publicKey: this.#next.publicKey };
  }

  /** @throws QuorateError `not-found` if this controller does not have the key, `nats-refused`, `timeout` */
  switchTo(params: ApiParsedParams<'key.switch'>): Promise<ApiResult<'key.switch'>> {
    return this.#switches.run(() => this.#switch(params));
  }

  async #switch({ publicKey, jwt }: ApiParsedParams<'key.switch'>): Promise<ApiResult<'key.switch'>> {
    const { nodeId, connections, state, log } = this.#context;
    if (this.#keyInFile() === publicKey) await this.#tryToConnect({});
    else if (jwt !== undefined && this.#next?.publicKey === publicKey) await this.#store(jwt, this.#next);
    else
      throw new QuorateError('not-found', `${nodeId} does not have the key ${publicKey}`, {
        remedy: `Copy the new file to its host, or begin again: \`quorate auth rotate controller ${shellOperands(nodeId)}\`.`,
      });
    // Hand over leadership first, because a reconnect loses the messages in flight.
    if (state.isLeading) await this.#replica.handOver();
    for (const connection of [connections.bulk, connections.control, connections.service])
      await this.#reconnect(connection);
    log.info('connected with a new key', { publicKey });
    return {};
  }

  async #store(jwt: string, { seed }: KeyPair): Promise<void> {
    const file = this.#fileToReplace();
    const given = userClaimsOf(jwt);
    const held = userClaimsOf(readCreds(file));
    // Check the name and the issuer. NATS would also accept a JWT for another name or role, whose permissions would cut
    // this controller off.
    if (given === null || given.name !== held?.name || given.iss !== held.iss)
      throw new QuorateError('invalid-request', `the JWT does not belong to the controller ${this.#context.nodeId}`);
    const beside = `${file}.next`;
    try {
      writeSecretFile(beside, formatCreds({ jwt, seed }));
      await this.#tryToConnect({ credsFile: beside });
      renameDurably(beside, file);
      this.#next = undefined;
    } finally {
      rmSync(beside, { force: true });
    }
  }

  async #tryToConnect(other: Partial<ConnectionOptions>): Promise<void> {
    const { config, cluster, nodeId } = this.#context;
    const name = `quorate ${cluster} ${nodeId} new key`;
    await (await openConnection({ ...config.nats, ...other, name, inOrder: true })).close();
  }

  /** Reconnects and waits for the new connection. The credentials are read again at each connection attempt. */
  async #reconnect(connection: NatsConnection): Promise<void> {
    const { clock, nodeId } = this.#context;
    await connection.flush().catch(() => undefined);
    const before = connection.info;
    await connection.reconnect();
    const isNew = (): boolean =>
      connection.info?.client_id !== before?.client_id || connection.info?.server_id !== before?.server_id;
    const isUsable = async (): Promise<boolean> => isNew() && (await connection.rtt().catch(() => null)) !== null;
    if (!(await pollUntil(isUsable, { timeoutMs: reconnectMaxMs, everyMs: reconnectPollMs, clock })))
      throw new QuorateError('timeout', `${nodeId} did not reconnect in time`);
  }

  #keyInFile(): string | null {
    const { credsFile, nkeySeedFile } = this.#context.config.nats;
    if (credsFile !== undefined) return userClaimsOf(readCreds(credsFile))?.sub ?? null;
    return nkeySeedFile === undefined ? null : publicKeyOf(readSeed(nkeySeedFile));
  }

  #fileToReplace(): string {
    const file = this.#replaceableFile();
    if (file !== null) return file;
    const { nodeId } = this.#context;
    throw new QuorateError('not-writable', `${nodeId} has no creds file that it can replace`, {
      remedy: `Create the key with \`quorate auth rotate controller ${shellOperands(nodeId, ' --keep-old')}\`, and copy the file.`,
    });
  }

  #replaceableFile(): string | null {
    const { credsFile } = this.#context.config.nats;
    if (credsFile === undefined) return null;
    try {
      const file = realpathSync(credsFile);
      accessSync(dirname(file), constants.W_OK);
      return file;
    } catch {
      return null;
    }
  }
}
