/** Finds the state of a NATS server and the expiry of its certificates, without logging in. */

import type { X509Certificate } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { createSecureContext, type SecureContext } from 'node:tls';
import { readTextFile } from '../../files/text-file.js';
import type { NatsServerStatus } from '../../wire/schemas/hosts.js';
import { addressOf } from '../address.js';
import { certificatesOf, expiryOf, trustIntermediates } from '../credentials/certificates.js';
import { exceededLimitOf } from '../failure.js';
import { maxPayloadNeededBytes } from '../needs.js';
import type { ConnectionOptions } from '../options.js';
import { probeServer } from './server-probe.js';

export interface Inspection {
  readonly status: NatsServerStatus;
  /** The addresses that the server announces for its NATS cluster. */
  readonly peers: readonly string[];
  /** Changes when the server restarts. */
  readonly id?: string;
  /** True if the certificate is valid, but not for this address. */
  readonly isMisnamed?: boolean;
}

interface Trust {
  readonly texts: string;
  readonly secureContext: SecureContext;
  readonly authorities: readonly X509Certificate[];
}

export class ServerInspector {
  readonly #files: ConnectionOptions['tls'];
  readonly #answerMaxMs: number;
  #trust: Trust | undefined;
  #reading: Promise<void> | undefined;

  constructor(files: ConnectionOptions['tls'], answerMaxMs = 3_000) {
    this.#answerMaxMs = answerMaxMs;
    this.#files = files;
  }

  /** Never rejects. */
  async inspect(server: string): Promise<Inspection> {
    // Calls share one reading, so that a hanging mount blocks one thread, and no later probe.
    this.#reading ??= this.#readFiles().finally(() => {
      this.#reading = undefined;
    });
    if (this.#trust === undefined) await this.#reading;
    const address = addressOf(server);
    const given = this.#files && {
      handshakeFirst: this.#files.handshakeFirst,
      secureContext: this.#trust?.secureContext,
    };
    const probe = await probeServer(server, given, this.#answerMaxMs).catch((error: unknown) => exceededLimitOf(error));
    if (typeof probe !== 'object')
      return { status: { address, state: 'down', ...(probe === 'connections' && { full: true }) }, peers: [] };
    const { info, tls } = probe;
    // Servers announce IP addresses, for which clients check the name that they were configured with.
    const isMisnamed = tls?.problem === 'ERR_TLS_CERT_ALTNAME_INVALID';
    const isTrusted = tls === null || tls.problem === null || isMisnamed;
    const status: NatsServerStatus = {
      address,
      name: info.server_name || info.server_id,
      cluster: info.cluster || undefined,
      state: isTrusted ? 'up' : 'untrusted',
      ...(info.max_payload < maxPayloadNeededBytes && { maxPayloadBytes: info.max_payload }),
      ...expiriesIn(tls?.chain ?? [], this.#trust?.authorities ?? []),
    };
    return { status, peers: info.connect_urls, id: info.server_id, isMisnamed };
  }

  async #readFiles(): Promise<void> {
    if (this.#files === undefined) return;
    const { caFile, certFile, keyFile } = this.#files;
    const read = (file: string | undefined) => (file === undefined ? undefined : readTextAsync(file));
    try {
      const ca = await read(caFile);
      const cert = await read(certFile);
      const key = await read(keyFile);
      const texts = [ca, cert, key].join();
      const isNew = texts !== this.#trust?.texts;
      const authorities = isNew ? certificatesOf(ca ?? '') : [];
      if (isNew && (ca === undefined || authorities.length > 0))
        this.#trust = {
          texts,
          secureContext: createSecureContext({ ca, cert, key, ...trustIntermediates(ca) }),
          authorities,
        };
    } catch {
      // Like a connection, keep the last good files while they are being replaced.
    }
  }
}

/** Decodes the file as a connection does, after an asynchronous call has shown that its mount does not hang. */
async function readTextAsync(file: string): Promise<string> {
  await stat(file);
  return readTextFile(file);
}

function expiriesIn(
  chain: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
): Pick<NatsServerStatus, 'certificateExpiresAt' | 'authorityExpiresAt'> {
  const [own, ...issuers] = chain.map(expiryOf);
  // A bundle may hold unrelated authorities, and several editions of the relevant one.
  const editions = trusted.filter(
    (each) => each.fingerprint256 !== chain[0]?.fingerprint256 && chain.some((link) => link.checkIssued(each)),
  );
  if (editions.length > 0) issuers.push(Math.max(...editions.map(expiryOf)));
  return { certificateExpiresAt: own, authorityExpiresAt: issuers.length === 0 ? undefined : Math.min(...issuers) };
}
