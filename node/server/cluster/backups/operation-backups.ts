/** Writes the backups that operations make before they replace the model, on the leader or at its request. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { comparable, formatPosition } from '../../../../messaging/wire/position.js';
import type { BackupAsk } from '../../../member/transport/peer-messages.js';
import type { BackupAnswer } from '../../../workflows/actions.js';
import type { Context } from '../../context/index.js';

/** A request waits this long for the file, and is then answered with `writing`. */
const answerWithinMs = 1_000;

export class OperationBackups {
  readonly #context: Context;
  /** The latest backup. Its outcome is kept, because the leader asks repeatedly. */
  #last: { readonly name: string; readonly path: Promise<string> } | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Resolves to the path of the backup. A file from an earlier run of the same step is reused. During a restore, it is
   * still up to date, because writes have been paused since it was written.
   */
  write(name: string): Promise<string> {
    if (this.#last?.name !== name) this.#last = { name, path: this.#write(name) };
    return this.#last.path;
  }

  async answer({ name, position }: BackupAsk): Promise<BackupAnswer> {
    const { storage, clock } = this.#context;
    const held = storage.model.meta()?.position;
    if (held === undefined) throw new QuorateError('not-a-member');
    if (!comparable(held, position) || held.index < position.index) return { state: 'behind', index: held.index };
    return new Promise((resolve, reject) => {
      const cancel = clock.after(answerWithinMs, () => resolve({ state: 'writing' }));
      void this.write(name)
        .then(() => resolve({ state: 'written' }), reject)
        .finally(cancel);
    });
  }

  async #write(name: string): Promise<string> {
    const { storage, backupDirectory, events, nodeId } = this.#context;
    const path = join(backupDirectory, name);
    if (existsSync(path)) return (await storage.inspectSnapshot(path)).path;
    const { position } = (await storage.createSnapshot(path, 'automatic')).manifest.meta;
    await storage.verifyNewSnapshot(path);
    events.cluster('snapshot.taken', {
      position,
      message: `${nodeId} wrote a snapshot at ${formatPosition(position)}, as a backup`,
    });
    return path;
  }
}
