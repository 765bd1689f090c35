/** Warns before the credentials of a controller or router expire, and notices when their files were renewed. */
import { stat } from 'node:fs/promises';
import { type Expiry, expiriesOf } from '../../../nats/credentials/expiry.js';

export interface ExpiryWatchOptions {
  readonly files: Parameters<typeof expiriesOf>[0];
  readonly now: () => number;
  /**
   * Called with a warning when a credential is about to expire or has expired, and with null when the warning no longer
   * applies.
   */
  readonly changed: (warning: string | null) => void;
}

export const expiryLookEveryMs = 2_000;
export const expiryRemedy = 'Replace the file with a renewed one. It is read at the next connect, without a restart.';

/** The warning begins when a fifth of the validity period is left, but at most this long before the expiry. */
const warnAheadMsMax = 14 * 24 * 3_600_000;
const warnedShare = 1 / 5;

export class ExpiryWatch {
  readonly #options: ExpiryWatchOptions;
  #expiries: readonly Expiry[] = [];
  #versions = '';
  #warning: string | null = null;
  #isReading = false;

  constructor(options: ExpiryWatchOptions) {
    this.#options = options;
  }

  /** Checks the credentials, and updates the warning. Call this every {@link expiryLookEveryMs}. Never rejects. */
  async look(): Promise<void> {
    if (!this.#isReading) await this.#readIfChanged();
    const now = this.#options.now();
    const first = this.#expiries.find(
      ({ expiresAt, validFrom }) =>
        expiresAt - now < Math.min(warnAheadMsMax, (expiresAt - (validFrom ?? 0)) * warnedShare),
    );
    const when =
      first && `${first.expiresAt > now ? 'expires' : 'expired'} at ${new Date(first.expiresAt).toISOString()}`;
    const warning = first === undefined ? null : `${first.subject} ${when}`;
    if (warning === this.#warning) return;
    this.#warning = warning;
    this.#options.changed(warning);
  }

  /**
   * Reads the files again if they have changed. The asynchronous `stat` comes first, so that the main thread never
   * blocks on a hanging mount.
   */
  async #readIfChanged(): Promise<void> {
    const { files } = this.#options;
    const { credsFile, tls } = files;
    this.#isReading = true;
    let versions = '';
    for (const path of [credsFile, tls?.caFile, tls?.certFile]) {
      const found = path === undefined ? undefined : await stat(path).catch(() => undefined);
      versions += `${found?.ino} ${found?.ctimeMs} ${found?.size};`;
    }
    this.#isReading = false;
    if (versions === this.#versions) return;
    this.#versions = versions;
    const all = expiriesOf(files);
    // A CA bundle often contains old certificates that nothing depends on, so only the one that expires last counts.
    const lastAuthority = all.findLast(({ file }) => file === tls?.caFile);
    this.#expiries = all.filter((each) => each.file !== tls?.caFile || each === lastAuthority);
  }
}
