import type { Ready } from '../../raft/index.js';
import type { Storage } from '../../storage/index.js';
import type { Clock } from '../clock.js';
import type { LatencyWindow } from '../latency.js';
import type { StabilityWatch } from '../stability-watch.js';
import type { SyncWatch } from './sync-watch.js';

interface WriterParts {
  readonly storage: Storage;
  readonly clock: Clock;
  readonly alwaysSyncsInBackground?: boolean;
  readonly syncWatch: SyncWatch;
  readonly stability: StabilityWatch;
  readonly counters: { syncs: number };
  readonly syncLatency: LatencyWindow;
}

export class LogWriter {
  readonly #parts: WriterParts;

  constructor(parts: WriterParts) {
    this.#parts = parts;
  }

  beginsInBackground({ mustSync, snapshot }: Ready): boolean {
    const { storage, alwaysSyncsInBackground = false } = this.#parts;
    if (!mustSync || snapshot !== undefined || storage.raft.background === undefined) return false;
    return alwaysSyncsInBackground || this.#parts.syncWatch.prefersBackground;
  }

  persist(ready: Ready): void {
    const { entries, hardState, requiredLogEnd, pasts } = ready;
    if (entries.length === 0 && hardState === undefined && requiredLogEnd === undefined && pasts === undefined) return;
    const { storage, clock } = this.#parts;
    const began = clock.monotonicMs();
    storage.raft.persist({ entries, hardState, requiredLogEnd, pasts });
    if (!ready.mustSync) return;
    const durationMs = clock.monotonicMs() - began;
    this.#parts.syncWatch.note(durationMs);
    this.#parts.stability.blockedBySync(durationMs);
    this.#countSync(durationMs);
  }

  persistInBackground({ entries, hardState, requiredLogEnd, pasts }: Ready): Promise<void> | undefined {
    const sync = this.#parts.storage.raft.background?.persist({ entries, hardState, requiredLogEnd, pasts });
    return sync && this.#parts.syncWatch.measure(sync).then((durationMs) => this.#countSync(durationMs));
  }

  #countSync(durationMs: number): void {
    this.#parts.counters.syncs += 1;
    this.#parts.syncLatency.add(durationMs, this.#parts.clock.monotonicMs());
  }
}
