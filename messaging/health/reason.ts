import type { Level } from './level.js';

/** One thing that affects the health of a cluster. */
export interface Reason {
  /** Stable name, e.g. `member-silent`. */
  readonly code: string;
  readonly level: Level;
  readonly sentence: string;
  /** Remedy; empty where nothing needs to be done. */
  readonly remedy: string;
  /** The controller concerned. */
  readonly node: string | null;
  /** The operation concerned. */
  readonly operation?: string;
  /** For a failed operation, whether it can be resumed. */
  readonly resumable?: boolean;
  /** Position of the change of the model that is concerned, such as `r42@3`. */
  readonly change?: string;
  /** If the reason is an alarm, the time when it was raised, in milliseconds since 1970 by the controller's clock. */
  readonly since?: number | null;
}
