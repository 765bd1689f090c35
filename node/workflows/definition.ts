/** A workflow as data, and what its steps are given to work with. */
import type { Impact, OperationParameters, OperationPlan } from '../../messaging/index.js';
import type { Actions } from './actions.js';
import type { Check } from './checks/index.js';
import type { Facts } from './facts.js';

export type ParametersOf<Name extends OperationParameters['workflow']> = Extract<
  OperationParameters,
  { workflow: Name }
>;

/**
 * The definition of one workflow. The engine, the controller and events read it directly; the console and the command line
 * read it through the API. Functions of the parameters are methods, so that TypeScript accepts a specific workflow as a
 * general one.
 */
export interface Workflow<Parameters extends OperationParameters = OperationParameters> {
  readonly name: Parameters['workflow'];
  /** One sentence. */
  readonly summary: string;
  /** Parameters with which docs/workflows.md shows it. */
  readonly example: Parameters;
  /** A phrase that begins with a verb: "remove ctrl2". */
  title(parameters: Parameters): string;
  /** A sentence without its full stop that is true when it has succeeded: "ctrl2 is removed". */
  outcome(parameters: Parameters): string;
  /** The controller that the request names; null where it names none. */
  controller(parameters: Parameters): string | null;
  /** The target if the request names no controller. Default: the leader. */
  chooseTarget?(facts: Facts): string | null;
  /** The controller that is to become a member, if there is one. It is probed before the checks. */
  candidate?(parameters: Parameters): string;
  /** Facts that only some workflows need, and that cost something to gather. All but `restore` work on a standalone controller. */
  readonly needs?: 'mode' | 'restore' | 'adoption';
  /** Fills in the parameters that the request left open. The operation keeps them when the leader changes. */
  settle?(parameters: Parameters, facts: Facts, target: string): Parameters;
  /** The first of the entities that the workflow would change, for the plan. */
  entities?(facts: Facts): OperationPlan['entities'];
  /** The failures that the cluster can tolerate after the operation. */
  impact(parameters: Parameters, facts: Facts): Impact;
  /** Asked in this order, all of them, before anything is touched; one that fails stops the workflow. */
  readonly checks: readonly Check[];
  readonly steps: readonly Step[];
  /** Conditions that must hold before the operation reports success. */
  readonly verifications: readonly Verification[];
}

/**
 * A step brings about one effect, and looks whether it is there already before it does anything: after a change of leader
 * the step that was running runs again.
 */
export interface Step {
  readonly name: string;
  /** The step's title on screen; `target` is the controller that the workflow is about. */
  readonly title: (target: string, parameters: OperationParameters) => string;
  /** Left out of the operation where it does not apply. */
  readonly applies?: (parameters: OperationParameters) => boolean;
  /** From the moment that it begins the operation cannot be cancelled; absent: it may be, and what was done is taken back. */
  readonly noReturn?: NoReturn;
  /** Resolves to what was done, when the effect is there. */
  readonly run: (work: Work) => Promise<string>;
  /** Takes the effect back, where it is there; also repeatable. Absent: there is nothing to take back. */
  readonly undo?: (work: Work) => Promise<string>;
}

/** Why there is no way back from here, and what to do in its place. */
export interface NoReturn {
  /** Completes "it cannot be cancelled any more: ...". */
  readonly because: string;
  /** A sentence. */
  readonly instead: string;
}

export interface Verification {
  readonly name: string;
  readonly title: (target: string, parameters: OperationParameters) => string;
  /** Resolves to what was seen; rejects when it was not seen in time. */
  readonly run: (work: Work) => Promise<string>;
}

/** The context of a running step. */
export interface Work {
  readonly actions: Actions;
  readonly target: string;
  readonly parameters: OperationParameters;
  readonly operation: {
    readonly id: string;
    readonly startedAt: number;
    /** From 1; more where the operation was resumed from the beginning. */
    readonly attempt: number;
  };
  /** Throws when the step must end: leadership is lost, or the operator cancelled and may. */
  readonly checkpoint: () => void;
  /** Says how far it is. The record is replicated the more rarely, the longer the step takes: see {@link progressIntervalMs}. */
  readonly say: (detail: string) => Promise<void>;
  /**
   * Asks checks again, just before what cannot be taken back: since they were asked first, the leader and others may have
   * died. Throws where one fails.
   */
  readonly recheck: (checks: readonly Check[]) => Promise<void>;
  /** Waits, or returns early because {@link checkpoint} has something to throw. */
  readonly pause: (durationMs: number) => Promise<void>;
}

/**
 * Between two records of a step's progress: at first often, for the eye; later a twentieth of the time that the step has
 * taken, up to a bound. Each record is an entry of the log, and an hour of waiting is not worth tens of thousands of them.
 */
export function progressIntervalMs(elapsedMs: number): number {
  return Math.min(progressIntervalMaxMs, Math.max(progressIntervalMinMs, elapsedMs / 20));
}
export const progressIntervalMinMs = 100;
export const progressIntervalMaxMs = 2_000;
