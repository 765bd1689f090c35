/**
 * Handles damage found while a controller runs. A damaged entry above the known commit index is dropped with all after it,
 * and the member starts again with the remaining log: it asks for the lost entries, and does not vote before it holds them
 * (`LogDebt`). After any other damage the controller goes out of service, and only reports the damage.
 */
import type { QuorateError } from '../../../messaging/errors.js';
import { shellWord } from '../../../messaging/shell-word.js';
import type { Clock } from '../../cluster/clock.js';
import type { Member } from '../../cluster/member.js';
import type { RaftStore, Storage } from '../../storage/index.js';
import { mayDrop } from '../../storage/log/log-rules.js';
import type { Alarms } from '../alarms.js';
import type { EventPublisher } from '../events.js';
import type { Log } from '../log/index.js';

export interface DamageOptions {
  readonly nodeId: string;
  readonly dataDirectory: string;
  readonly storage: {
    readonly raft: Pick<RaftStore, 'hardState' | 'lastIndex' | 'dropDamagedFrom' | 'markDamaged'>;
    readonly model: Pick<Storage['model'], 'meta'>;
  };
  readonly clock: Clock;
  readonly log: Pick<Log, 'info' | 'warn' | 'error'>;
  readonly alarms: Alarms;
  readonly events: Pick<EventPublisher, 'cluster'>;
}

const watchDebtEveryMs = 500;
type Owed = 'past-lost' | 'log-damaged';

function describeDebt(nodeId: string, code: Owed, missing: readonly string[]): { message: string; remedy: string } {
  const disk = `Check the disk of ${nodeId}. If this happens again, replace the controller.`;
  if (code === 'log-damaged')
    return {
      message: `damaged entries in the log of ${nodeId} were dropped; it requests them again, and does not vote until it has them`,
      remedy: `Wait: this normally ends by itself. ${disk}`,
    };
  const lost = `the data directory of ${nodeId} is an older copy: it lacks entries that ${nodeId} had acknowledged`;
  if (missing.length === 0)
    return {
      message: `${lost}; it does not vote until it has received them again`,
      remedy: 'Wait: this ends by itself while a majority of the other voters is healthy.',
    };
  return {
    message: `${lost}; there is no leader, and it must not vote before ${missing.join(', ')} answers, which may have them`,
    remedy: `Start ${missing.join(', ')}. If that is impossible for good, use \`quorate recover\`: it finds the member with the newest data, and shows what would be lost.`,
  };
}

export class Damage {
  readonly #options: DamageOptions;
  #stopWatching: (() => void) | undefined;
  #owes: Owed | undefined;

  constructor(options: DamageOptions) {
    this.#options = options;
  }

  /** Drops the damaged entry if that is allowed, and returns whether it did. The member must have stopped. */
  drop(error: QuorateError): boolean {
    const { storage } = this.#options;
    const index = error.details?.['index'];
    const { configuration, position } = storage.model.meta() ?? {};
    if (typeof index !== 'number' || configuration === undefined || position === undefined) return false;
    const { commit } = storage.raft.hardState();
    const { voters } = configuration;
    if (!mayDrop(index, { commit, applied: position.index, voters, self: this.#options.nodeId })) return false;
    storage.raft.dropDamagedFrom(index);
    return true;
  }

  /** Reports the debt of a member that has just begun, until it is settled. */
  watchDebt({ core }: Member): void {
    const { clock } = this.#options;
    this.stop();
    this.#lookAtDebt(core);
    this.#stopWatching = clock.every(watchDebtEveryMs, () => this.#lookAtDebt(core));
  }

  #lookAtDebt(core: Member['core']): void {
    const { nodeId, log, alarms, events, storage } = this.#options;
    const before = this.#owes;
    // A doubtful member first learns what it lost, and then fetches it. Keep the same code for both.
    this.#owes = core.debt === undefined ? undefined : core.isDoubtful ? 'past-lost' : (before ?? 'log-damaged');
    const code = this.#owes;
    if (before !== undefined && before !== code) alarms.clear(before);
    if (code === undefined) {
      if (before !== undefined) log.info('the lost log entries were received again');
      return;
    }
    const { message, remedy } = describeDebt(nodeId, code, core.waitsFor());
    alarms.raise(code, { code, severity: 'warning', message, remedy });
    if (before === code) return;
    log.warn(code, message, { lastIndex: storage.raft.lastIndex() });
    events.cluster(code === 'past-lost' ? 'member.doubtful' : 'log.damaged', { peers: [{ id: nodeId }], message });
  }

  /** Takes the controller out of service for good: the next start refuses too. */
  outOfService({ message: found }: QuorateError): void {
    const { nodeId, storage, log, alarms, events } = this.#options;
    this.stop();
    const message = `${nodeId} is out of service, because its data is damaged: ${found}`;
    const remedy = this.#remedy();
    log.error('damaged', 'damaged: out of service', { found, remedy });
    alarms.raise('damaged', { code: 'damaged', severity: 'error', message, remedy });
    events.cluster('member.damaged', { peers: [{ id: nodeId }], message });
    try {
      storage.raft.markDamaged(found);
    } catch (error) {
      // Without the mark, the start-up table may still find the damage by itself.
      log.warn('damage-not-marked', 'the mark that it is damaged could not be written', { error: String(error) });
    }
  }

  /** A new member can replace this one only if there is another voter. */
  #remedy(): string {
    const { nodeId, dataDirectory } = this.#options;
    const blank = `make it blank with \`quorate reset --data-dir ${shellWord(dataDirectory)}\``;
    return this.#isAlone()
      ? `No other member has its model. Stop it, and run \`quorate doctor --data-dir ${shellWord(dataDirectory)}\`: it shows what is undamaged, and how to continue.`
      : `Replace it: stop it, ${blank}, start it under a new id, then \`quorate members replace ${nodeId} NEW\`.`;
  }

  #isAlone(): boolean {
    try {
      const meta = this.#options.storage.model.meta();
      return meta !== undefined && (meta.position.indexType === 'legacy' || meta.configuration.voters.length === 1);
    } catch {
      return false; // what says so is what is damaged
    }
  }

  stop(): void {
    this.#stopWatching?.();
    this.#stopWatching = undefined;
    if (this.#owes !== undefined) this.#options.alarms.clear(this.#owes);
    this.#owes = undefined;
  }
}
