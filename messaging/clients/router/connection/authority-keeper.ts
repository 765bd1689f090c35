/** Keeps a router's file of the certificate authority up to date, so that its renewal needs no visit to the routers. */

import { realpath, stat } from 'node:fs/promises';
import { replaceFile } from '../../../files/atomic-file.js';
import { readTextFile } from '../../../files/text-file.js';
import { urlOf } from '../../../nats/address.js';
import { learnRenewals, withRenewals } from '../../../nats/credentials/authority-renewal.js';
import { dayMs } from '../../../util/time-units.js';
import { toQuorateError } from '../../../wire/errors.js';
import type { RouterClock } from '../clock.js';
import type { RouterLogCodeName } from '../log-codes.js';
import type { RouterLog, RouterOptions } from '../options.js';

/** An authority is renewed once it would shorten the certificates of the servers, which last this long. */
const aheadMs = 730 * dayMs;
const lookEveryMs = 3_600_000;
/** Spreads the handshakes of routers that reconnect together. */
const spreadMs = 5_000;

export class AuthorityKeeper {
  readonly #options: RouterOptions;
  readonly #clock: RouterClock;
  readonly #log: RouterLog;
  #cancel: (() => void) | undefined;

  constructor(options: RouterOptions, clock: RouterClock, log: RouterLog) {
    this.#options = options;
    this.#clock = clock;
    this.#log = log;
  }

  /** Begins to ask the server, given as `HOST:PORT`, that the router has connected to. */
  connected(server: string): void {
    const { servers, credentials } = this.#options;
    const file = credentials?.tls?.caFile;
    if (file === undefined) return;
    const url = urlOf(server, servers);
    const look = (): void => {
      this.#cancel = this.#clock.after(lookEveryMs, look);
      this.#renew(file, url).catch((error: unknown) =>
        this.#log('warn', `${file} could not be updated`, {
          code: 'router.authority.unsaved' satisfies RouterLogCodeName,
          error: toQuorateError(error).message,
        }),
      );
    };
    this.stop();
    this.#cancel = this.#clock.after(spreadMs * this.#clock.random(), look);
  }

  stop(): void {
    this.#cancel?.();
  }

  async #renew(file: string, server: string): Promise<void> {
    const { mode, uid, gid } = await stat(file);
    await learnRenewals({ servers: [server], tls: this.#options.credentials?.tls }, this.#clock.wallMs(), aheadMs);
    const held = readTextFile(file);
    const renewed = withRenewals(held);
    if (renewed === held) return;
    await replaceFile(await realpath(file), renewed, { mode: mode & 0o777, owner: { uid, gid }, isShared: true });
    this.#log('info', 'saved the renewed certificate authority', { file });
  }
}
