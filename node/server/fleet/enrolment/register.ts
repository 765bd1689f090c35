/** A controller's access to the registers of keys and hosts. */

import { readCreds } from '../../../../messaging/nats/credentials/credential-files.js';
import { userClaimsOf } from '../../../../messaging/nats/credentials/creds.js';
import { changedHosts, noHosts } from '../../../../messaging/rules/registers/host-register.js';
import { accessIn, isInAccount, isValidKey } from '../../../../messaging/rules/registers/key-register.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { ApiParsedParams, ApiResult } from '../../../../messaging/wire/schemas/api.js';
import type { HostRegister } from '../../../../messaging/wire/schemas/hosts.js';
import type { KeyEntry, KeyHolder } from '../../../../messaging/wire/schemas/keys.js';
import { unlessPaused } from '../../../member/callers/pause.js';
import { propose, readBarrier, refusalOf } from '../../../member/callers/requests.js';
import type { Replica } from '../../../member/replica.js';
import { type Command, keyEntries } from '../../../model/index.js';
import type { LocalReplica } from '../../cluster/replica/local-replica.js';
import type { Context } from '../../context/index.js';

/** How long a sender that is not revoked is admitted without reading the register again. */
const admittedForMs = 100;

export class KeyRegister {
  readonly #context: Context;
  readonly #local: Pick<LocalReplica, 'current'>;
  readonly #admitted = new Set<string>();
  #admittedUntilMs = 0;

  constructor(context: Context, { replica }: { readonly replica: Pick<LocalReplica, 'current'> }) {
    this.#context = context;
    this.#local = replica;
  }

  /** The NATS account in which this controller runs. */
  account(): string {
    const { credsFile } = this.#context.config.nats;
    return credsFile === undefined ? '' : (userClaimsOf(readCreds(credsFile))?.nats.issuer_account ?? '');
  }

  /** The entries of an identity in this controller's account. */
  heldBy(holder: KeyHolder): readonly KeyEntry[] {
    const account = this.account();
    return keyEntries(this.#context.storage.model, holder).filter((entry) => isInAccount(entry, account));
  }

  async list({ holder, after, limit }: ApiParsedParams<'key.list'>): Promise<ApiResult<'key.list'>> {
    await readBarrier(this.#replica());
    const entries = keyEntries(this.#context.storage.model, holder, { after, limit: limit + 1 });
    return { entries: entries.slice(0, limit), more: entries.length > limit };
  }

  /** Commits the entries. See `KeyRecordCommand` for `uses`. */
  async record(entries: readonly KeyEntry[], uses: string | null = null): Promise<ApiResult<'key.record'>> {
    await this.#commit({ type: 'key.record', entries, uses });
    this.#admitted.clear();
    return {};
  }

  /** @throws QuorateError `key-revoked` if the sender is a revoked operator, whom a NATS server has still admitted. */
  refuseRevoked(name: string): void {
    const { config, clock, storage } = this.#context;
    if (config.nats.credsFile === undefined || this.#local.current === undefined) return;
    if (clock.monotonicMs() > this.#admittedUntilMs) {
      this.#admitted.clear();
      this.#admittedUntilMs = clock.monotonicMs() + admittedForMs;
    }
    if (this.#admitted.has(name)) return;
    const isEnded = (entry: KeyEntry): boolean => entry.identityRevokedAt !== undefined;
    if (keyEntries(storage.model, { role: 'operator', name }).some(isEnded)) {
      // A controller may have been given the name since.
      const held = [...this.heldBy({ role: 'operator', name }), ...this.heldBy({ role: 'controller', name })];
      if (held.some(isEnded) && !held.some(isValidKey))
        throw new QuorateError('key-revoked', `operator ${name} was revoked`, {
          remedy: `Create a new key with \`quorate auth add operator ${shellOperands(name, ` --access ${accessIn(held.reduce((a, b) => (b.serial > a.serial ? b : a))) ?? 'LEVEL'}`)}\`. If that was done while the cluster had no quorum, run \`quorate auth push\` with the same key folder.`,
        });
    }
    this.#admitted.add(name);
  }

  hosts(): HostRegister {
    return this.#context.storage.model.record('hosts', this.account()) ?? noHosts;
  }

  async listHosts(): Promise<HostRegister> {
    await readBarrier(this.#replica());
    return this.hosts();
  }

  /** Commits only what the register of hosts lacks. */
  async recordHosts({ entries, revocationLevel }: HostRegister): Promise<void> {
    const held = this.hosts();
    const added = { entries: changedHosts(held.entries, entries), revocationLevel };
    if (added.entries.length > 0 || revocationLevel > held.revocationLevel)
      await this.#commit({ type: 'host.record', account: this.account(), added });
  }

  async #commit(command: Command): Promise<void> {
    const { model } = this.#context.storage;
    const replica = this.#replica();
    const { outcome } = await propose(unlessPaused(replica, model), command);
    if (outcome.type === 'refused') throw refusalOf(outcome);
  }

  #replica(): Replica {
    const { current } = this.#local;
    if (current === undefined) throw new QuorateError(this.#context.state.absence);
    return current;
  }
}
