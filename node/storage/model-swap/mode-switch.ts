/** Turns the directory of a standalone controller into that of a member, or back. */

import { join } from 'node:path';
import { syncFolder } from '../../../messaging/files/atomic-file.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Position } from '../../../messaging/wire/position.js';
import { makeWorkFolder } from '../directory/files.js';
import { modelFileName } from '../directory/names.js';
import type { Identity, ModeChange, ModeChangeStep, PreparedModeChange } from '../types.js';
import { modeName } from './install.js';
import { logAfter, modeBefore } from './mode-change.js';
import type { SwapParts } from './model-file.js';

export class ModeSwitch {
  readonly #parts: SwapParts;

  constructor(parts: SwapParts) {
    this.#parts = parts;
  }

  async prepareModeChange(change: ModeChange, onStep?: (step: ModeChangeStep) => void): Promise<PreparedModeChange> {
    const { meta, identity } = modeBefore(this.#parts.model.meta(), this.#parts.raft.identity(), change);
    this.#parts.model.commit();
    makeWorkFolder(this.#parts.stagingFolder);
    const modelPath = join(this.#parts.directory, modelFileName);
    const path = join(this.#parts.stagingFolder, modeName);
    await this.#parts.worker.run({ job: 'copy-for-mode', modelPath, path, change, nodeId: identity.nodeId });
    syncFolder(this.#parts.stagingFolder);
    onStep?.('copy');
    const exclusively = await this.#parts.file.excludeReaders();
    return { commit: (tell) => exclusively(() => this.#commitMode(change, meta.position, identity, tell)) };
  }

  #commitMode(change: ModeChange, copied: Position, identity: Identity, onStep?: (step: ModeChangeStep) => void): void {
    const index = this.#parts.model.meta()?.position.index;
    if (index !== copied.index)
      throw new QuorateError('behind', `The model is at index ${index}, but its copy is at ${copied.index}.`);
    const pending = { file: modeName, index: change.index, term: change.term };
    if (change.indexType === 'raft') this.#parts.raft.commitInstall({ ...logAfter(change), identity, pending });
    else this.#parts.raft.commitStandalone({ identity, pending });
    onStep?.('commit');
    this.#parts.file.replace(pending, onStep);
  }
}
