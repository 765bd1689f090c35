/**
 * Reports when this member's log cannot be trusted, and takes the member out of service if no leader can repair the
 * log. Dropped entries, an older copy of the directory and an emptied disk are repaired automatically
 * (`node/raft/data-loss.ts`). If a recovery has left the log behind, or committed data is damaged, the member waits for
 * an operator, because replacing the log would destroy data.
 */

import { callBackAdvice } from '../../../../messaging/rules/health/advise/call-back.js';
import { keepDamaged } from '../../../../messaging/rules/health/advise/causes.js';
import { reuseRemedy } from '../../../../messaging/rules/health/advise/removed.js';
import { silentAfterMs } from '../../../../messaging/rules/health/judge/limits.js';
import { emptyVolume, isPod } from '../../../../messaging/rules/health/word/pods.js';
import { replaceCommand } from '../../../../messaging/rules/health/word/remedies.js';
import { shellOperands, shellWord } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { Timeline } from '../../../../messaging/wire/position.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { writeWhenRoom } from '../../../member/disk/full-disk.js';
import type { Member } from '../../../member/member.js';
import { applyRest } from '../../../storage/index.js';
import type { Context } from '../../context/index.js';
import type { StatusBoard } from './status-board.js';

const watchEveryMs = 500;
const lateAlarm = 'voted-after-loss';
type Owed = 'past-lost' | 'log-damaged';

function describeLoss(
  nodeId: string,
  code: Owed,
  awaited: readonly string[],
  running: readonly NodeStatus[],
): { message: string; remedy: string } {
  const disk = `Check the disk of ${nodeId}. If this happens again, replace the controller.`;
  if (code === 'log-damaged')
    return {
      message: `damaged entries in the log of ${nodeId} were dropped; it requests them again, and does not vote until it has them`,
      remedy: `Wait: this normally resolves automatically. ${disk}`,
    };
  const lost = `the data directory of ${nodeId} was moved, restored or emptied: it may lack entries that ${nodeId} had acknowledged`;
  const missing = awaited.filter((id) => !running.some(({ node, raft }) => node === id && raft !== null));
  if (missing.length === 0)
    return {
      message: `${lost}; it does not vote until it has caught up with the other members`,
      remedy:
        'Wait: this resolves automatically while a majority of the other voters is healthy, or all members are running.',
    };
  return {
    message: `${lost}; there is no leader, and it must not vote until it reaches ${missing.join(', ')}, which may have them`,
    remedy: `${callBackAdvice(missing, running)} If that is not possible, use \`quorate recover\`: it finds the member with the newest data, and shows what would be lost.`,
  };
}

/**
 * The error that stops a controller whose id has been joined again with another data directory. If it kept running, it
 * would answer requests that are meant for the new member.
 */
export function idTakenOver({ nodeId, dataDirectory }: { nodeId: string; dataDirectory: string }): QuorateError {
  return new QuorateError(
    'id-in-use',
    `this data directory was removed from the cluster, and another controller has since joined as ${nodeId}`,
    `Leave the other controller running. To use this machine again, make it blank with \`quorate reset --data-dir ${shellWord(dataDirectory)}\`, and start it with another --id.`,
  );
}

export interface DataLossDeps {
  readonly board: Pick<StatusBoard, 'running'>;
}

export class DataLossWatch {
  readonly #context: Context;
  readonly #deps: DataLossDeps | undefined;
  #stopWatching: (() => void) | undefined;
  #owes: Owed | undefined;
  /** The value of the current member's `core.lateRecoveries` that has already been reported. */
  #lateRecoveries = 0;

  constructor(context: Context, deps?: DataLossDeps) {
    this.#deps = deps;
    this.#context = context;
  }

  /** Starts watching a member that has just started, and keeps an alarm raised for as long as it lacks entries. */
  watchLostEntries({ core }: Member): void {
    const { clock } = this.#context;
    this.stop();
    this.#lateRecoveries = 0;
    const look = (): void => {
      this.#lookAtLateRecoveries(core);
      this.#lookAtLostEntries(core);
    };
    look();
    this.#stopWatching = clock.every(watchEveryMs, look);
  }

  /**
   * Raises `voted-after-loss` if the member detected its data loss only after it had voted or acknowledged entries.
   * Equal models do not clear this alarm, because a leader may have overwritten the lost entries on every member.
   */
  #lookAtLateRecoveries({ lateRecoveries }: Member['core']): void {
    const { nodeId, storage, alarms } = this.#context;
    const message = `${nodeId} voted or acknowledged entries before it detected that its data directory is an older copy: acknowledged writes may be lost, and members may have different data`;
    if (lateRecoveries > this.#lateRecoveries) {
      this.#lateRecoveries = lateRecoveries;
      storage.raft.note({ promisedAfterLoss: true });
    }
    if (storage.raft.notes().promisedAfterLoss !== true) return;
    alarms.raise(lateAlarm, {
      code: lateAlarm,
      summary: message,
      severity: 'error',
      message,
      remedy:
        'Compare the members with `quorate verify`, and check that your latest writes are there. Restore a backup if they are not. Then clear this alarm: `quorate verify --acknowledge`.',
    });
  }

  /** Clears the alarm `voted-after-loss` at an operator's request. Returns whether it was raised. */
  acknowledge(by: string): boolean {
    const { storage, alarms, log } = this.#context;
    if (storage.raft.notes().promisedAfterLoss !== true) return false;
    storage.raft.note({ promisedAfterLoss: undefined });
    alarms.clear(lateAlarm);
    log.info('an operator acknowledged the possible loss of writes', { by });
    return true;
  }

  #lookAtLostEntries(core: Member['core']): void {
    const { nodeId, log, alarms, storage } = this.#context;
    const before = this.#owes;
    // A recovering member first learns what it lost, and then fetches it. Keep the same alarm code in both phases.
    this.#owes =
      core.requiredLogEnd === undefined ? undefined : core.isRecovering ? 'past-lost' : (before ?? 'log-damaged');
    const code = this.#owes;
    const running = code === undefined ? [] : (this.#deps?.board.running(silentAfterMs) ?? []);
    core.reportBlank(running.flatMap(({ node, state }) => (state === 'blank' ? [node] : [])));
    if (before !== undefined && before !== code) alarms.clear(before);
    if (code === undefined) {
      if (before !== undefined) log.info('the log has every entry that this member had acknowledged');
      return;
    }
    const { message, remedy } = describeLoss(nodeId, code, core.waitsFor(), running);
    const type = code === 'past-lost' ? 'member.doubtful' : 'log.damaged';
    alarms.raise(code, {
      code,
      severity: 'warning',
      message,
      remedy,
      summary: message,
      fields: { lastIndex: storage.raft.lastIndex() },
      event: before === code ? undefined : { type, peers: [{ id: nodeId }] },
    });
  }

  /**
   * Records that the controller `by` has a newer log, which a recovery started without this controller. The member must
   * already be stopped.
   */
  leftBehind(by: string, leftBehindBy: Timeline): void {
    const { storage, clock, log, dataDirectory } = this.#context;
    this.stop();
    const index = storage.model.meta()?.position.index ?? 0;
    writeWhenRoom(clock, () => {
      storage.raft.markRemoved({ by, index, leftBehindBy });
      // No leader will say which of the last entries were acknowledged, so the model that an operator saves gets them all.
      try {
        Array.from(applyRest({ raft: storage.raft, model: () => storage.model, restore: () => false }));
      } catch (error) {
        log.warn('left-behind', 'the model lacks the last entries of the log', { error: String(error) });
      }
    });
    const remedy = reuseRemedy(this.#context.nodeId, true, dataDirectory, this.#context.config.place);
    log.warn('left-behind', 'left behind by a recovery', { by, epoch: leftBehindBy.epoch, remedy });
  }

  /**
   * Takes the controller out of service permanently, and marks the directory as damaged so that the next start fails
   * too.
   */
  outOfService({ message: found }: QuorateError): void {
    const { nodeId, storage, log, alarms } = this.#context;
    this.stop();
    alarms.raise('damaged', {
      code: 'damaged',
      severity: 'error',
      message: `${nodeId} is out of service, because its data is damaged: ${found}`,
      remedy: this.#remedy(),
      summary: 'damaged: out of service',
      fields: { found },
      event: { type: 'member.damaged', peers: [{ id: nodeId }] },
    });
    try {
      storage.raft.markDamaged(found);
    } catch (error) {
      // Even without the mark, the checks at the next start may detect the damage.
      log.warn('damage-not-marked', 'the data directory could not be marked as damaged', { error: String(error) });
    }
  }

  /** Returns the remedy for damage. Replacing this member is possible only if there is another voter. */
  #remedy(): string {
    const { nodeId, dataDirectory, config } = this.#context;
    if (isPod(config.place))
      return this.#isAlone()
        ? keepDamaged(config.place)
        : `Once \`quorate status\` shows a leader, replace its data: \`${emptyVolume(config.place)}\`.`;
    const replace = replaceCommand(config.place ?? null, nodeId);
    if (replace !== null && !this.#isAlone()) return `Replace it: \`${replace}\`.`;
    const blank = `make it blank with \`quorate reset --data-dir ${shellWord(dataDirectory)}\``;
    return this.#isAlone()
      ? `No other member has its model. Stop it, and run \`quorate doctor --data-dir ${shellWord(dataDirectory)}\`: it shows what is undamaged, and how to continue.`
      : `Replace it once \`quorate status\` shows a leader: stop it, ${blank}, start it under a new id, then \`quorate members replace ${shellOperands([nodeId, 'NEW'])}\`.`;
  }

  #isAlone(): boolean {
    try {
      const meta = this.#context.storage.model.meta();
      return meta !== undefined && (meta.position.indexType === 'legacy' || meta.configuration.voters.length === 1);
    } catch {
      return false; // The configuration itself is damaged.
    }
  }

  stop(): void {
    this.#stopWatching?.();
    this.#stopWatching = undefined;
    if (this.#owes !== undefined) this.#context.alarms.clear(this.#owes);
    this.#owes = undefined;
  }
}
