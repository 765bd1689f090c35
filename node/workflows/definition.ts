/** The definition of a workflow as data, and the context that its steps receive. */

import type { Impact, OperationParameters, OperationPlan } from '../../messaging/wire/schemas/operations.js';
import type { Actions } from './actions.js';
import type { Check } from './checks/index.js';
import type { RecheckName } from './checks/rechecks.js';
import type { Facts } from './facts.js';

export type ParametersOf<Name extends OperationParameters['workflow']> = Extract<
  OperationParameters,
  { workflow: Name }
>;

/**
 * The definition of one workflow. The engine, the controller and events read it directly; the console and the command
 * line read it through the API. Functions that receive the parameters are declared as methods, not as properties, so
 * that TypeScript lets a specific `Workflow<P>` be assigned to the general `Workflow`.
 */
export interface Workflow<Parameters extends OperationParameters = OperationParameters> {
  readonly name: Parameters['workflow'];
  /** A short description of the workflow. */
  readonly summary: string;
  /** Example parameters for docs/reference/workflows.md. */
  readonly example: Parameters;
  /** A phrase that begins with a verb: "remove ctrl2". */
  title(parameters: Parameters): string;
  /** Describes the successful result, without a full stop: "ctrl2 is removed". */
  outcome(parameters: Parameters): string;
  /** The controller that the request names, or null if it names none. */
  controller(parameters: Parameters): string | null;
  /** Chooses the target if the request names no controller. Without this method, the target is the leader. */
  chooseTarget?(facts: Facts): string | null;
  /** The controller that is to become a member, if there is one. It is probed before the checks. */
  candidate?(parameters: Parameters): string;
  /** Whether a standalone controller can run this workflow too. */
  readonly worksAlone?: true;
  /** Additional facts that are expensive to gather, and that only some workflows need. */
  readonly needs?: 'mode' | 'restore' | 'adoption';
  /** Fills in the parameters that the request left open. They are recorded, so a new leader uses the same values. */
  settle?(parameters: Parameters, facts: Facts, target: string): Parameters;
  /** The parameters that `settle` may overwrite or drop even if the request has a value. A retry need not match them. */
  readonly setByLeader?: readonly string[];
  /** The first few entities that the workflow would change, for display in the plan. */
  entities?(facts: Facts): OperationPlan['entities'];
  diffs?(facts: Facts): OperationPlan['diffs'];
  /** If set, a failed operation cannot be resumed, and this sentence says how to repeat it. */
  readonly repeatRemedy?: string;
  /** The failures that the cluster can tolerate after the operation. */
  impact(parameters: Parameters, facts: Facts): Impact;
  /** All checks run in this order before anything is changed. If one fails, the operation does not start. */
  readonly checks: readonly Check[];
  readonly steps: readonly Step[];
  /** Conditions that must hold before the operation reports success. */
  readonly verifications: readonly Verification[];
}

/**
 * A step has one effect, and must be idempotent, because a new leader runs the current step again. It therefore first checks
 * whether its effect is already in place.
 */
export interface Step {
  readonly name: string;
  /** The step's title on screen; `target` is the controller that the workflow is about. */
  readonly title: (target: string, parameters: OperationParameters) => string;
  /** If this returns false, the step is omitted from the operation. */
  readonly applies?: (parameters: OperationParameters) => boolean;
  /** If set, the operation cannot be cancelled once this step has begun. Otherwise, a cancellation undoes the completed steps. */
  readonly noReturn?: NoReturn;
  /** Resolves to a description of the result when the effect is in place. */
  readonly run: (work: Work) => Promise<string>;
  /** Reverts the effect if it is in place, and must be idempotent too. Absent if there is nothing to revert. */
  readonly undo?: (work: Work) => Promise<string>;
}

/** Explains why a step cannot be undone, and what the operator can do instead. */
export interface NoReturn {
  /** Completes "it cannot be cancelled any more: ...". */
  readonly because: string;
  /** A sentence that says what to do instead. */
  readonly instead: string;
  /** The `quorate members` command that reverses the operation. The remedy ends with it, and with its controllers. */
  readonly reverse?: 'remove' | 'promote' | 'demote' | 'replace';
}

/** The names are listed, so that the compiler demands a test in which each verification fails. */
export type VerificationName =
  | 'configuration-holds-it'
  | 'applies-at-leader'
  | 'says-member'
  | 'configuration-without-it'
  | 'knows-it'
  | 'target-leads'
  | 'timeline-everywhere'
  | 'models-agree'
  | 'leads-cluster'
  | 'serves-alone'
  | 'routers-arrived'
  | 'runs-new-version'
  | 'hears-the-leader'
  | 'servers-refuse-key'
  | 'target-cut-off'
  | 'target-connected'
  | 'leads-alone';

export interface Verification {
  readonly name: VerificationName;
  readonly title: (target: string, parameters: OperationParameters) => string;
  /** Resolves to a description of what was observed. Rejects if the effect is not observed in time. */
  readonly run: (work: Work) => Promise<string>;
}

/** Ends a step because the operator has cancelled or abandoned the operation. */
export class Cancelled extends Error {
  override readonly name = 'Cancelled';
}

/** The context of a running step. */
export interface Work {
  readonly actions: Actions;
  readonly target: string;
  readonly parameters: OperationParameters;
  readonly operation: {
    readonly id: string;
    readonly startedAt: number;
    /** Starts at 1, and increases each time the operation is resumed from the beginning. */
    readonly attempt: number;
  };
  /** Throws if the step must stop, because leadership was lost or a cancellation was accepted. */
  readonly checkpoint: () => void;
  /**
   * Reports the progress of the step. The longer the step takes, the less often the record is replicated (see
   * `progressIntervalMs`).
   */
  readonly say: (detail: string) => Promise<void>;
  /** Runs the checks of this step again. Throws if one fails. */
  readonly recheck: (step: RecheckName) => Promise<void>;
  /** Waits for the given time. Returns early if the engine is stopped, for example because leadership was lost. */
  readonly pause: (durationMs: number) => Promise<void>;
}

/**
 * The interval between two progress records of a step. It is short at first, so that the display is responsive. Later it is a
 * twentieth of the elapsed time, up to a limit, because each record is a log entry, and an hour of waiting must not write tens
 * of thousands of them.
 */
export function progressIntervalMs(elapsedMs: number): number {
  return Math.min(progressIntervalMaxMs, Math.max(progressIntervalMinMs, elapsedMs / 20));
}
export const progressIntervalMinMs = 100;
export const progressIntervalMaxMs = 2_000;
