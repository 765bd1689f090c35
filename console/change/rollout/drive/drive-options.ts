import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { RolloutView, StagedRollout, StageProgress } from '../../../../messaging/wire/schemas/stages.js';
import type { ReportPolling } from './poll-reports.js';

export type DriveEvent =
  /** Routers of a replaced rollout return to the stable data. Those that fail with it join the first stage. */
  | { readonly type: 'return'; readonly routers: readonly string[] }
  | { readonly type: 'return-failed'; readonly routers: readonly string[] }
  | { readonly type: 'roll-call' }
  | { readonly type: 'held'; readonly by: string }
  | { readonly type: 'stage'; readonly rollout: StagedRollout }
  | { readonly type: 'progress' | 'passed'; readonly rollout: StagedRollout; readonly progress: StageProgress }
  | { readonly type: 'canaries'; readonly routers: readonly string[] }
  | { readonly type: 'failed'; readonly reason: string };

export interface DriveSettings extends Readonly<Partial<NonNullable<StagedRollout['drive']>>> {
  /** Set if other files have started the rollout. This command then keeps its `untilStage`, and never pauses it. */
  readonly isGuest?: boolean | undefined;
  /** Set to end an operator's pause too. */
  readonly resume?: boolean | undefined;
  /** Set if the change does not wait for windows. The session sends this flag with each request. */
  readonly now?: boolean | undefined;
}

export interface DriveOptions extends ReportPolling, DriveSettings {
  readonly timeoutMs: number;
  readonly onEvent?: (event: DriveEvent) => void;
}

/** How long a request is retried. That is enough for an election, and for the pause of a migration. */
export const requestTimeoutMs = 60_000;

export function endedElsewhereError(replacedBy?: RolloutView['replacedBy']): QuorateError {
  if (replacedBy !== undefined)
    return new QuorateError(
      'rollout-failed',
      `the rollout of ${replacedBy.title} by ${replacedBy.startedBy} has replaced this one, with other values`,
      'Follow that rollout with `quorate rollout status --watch`.',
    );
  return new QuorateError(
    'rollout-failed',
    'the rollout is no longer in the model: a restore or another operator has ended it',
    'See `quorate rollout status` and `quorate model history`, and make the change again if it is still wanted.',
  );
}
