/** The state of everything that covers a screen: help, palette, menus, and the dialogs that change something. */

import type { PlanChange, ShownPlan } from '../../../messaging/rules/operations/confirmed-plan.js';
import type { StageSize } from '../../../messaging/rules/rollout/stage-sizes.js';
import type { WireError } from '../../../messaging/wire/errors.js';
import type { ApiResult, SnapshotView } from '../../../messaging/wire/schemas/api.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { OperationParameters, ParametersView } from '../../../messaging/wire/schemas/operations.js';
import type { StagedRollout } from '../../../messaging/wire/schemas/stages.js';
import type { Conflict } from '../../change/input/apply/merge-edit.js';
import type { CheckedUndo, PreparedEdit, Reach } from '../../change/write/dialogs.js';
import type { EntityDocument } from '../../model-files/entity-document.js';
import type { RetryCheck } from '../../presentation/retry-checks.js';
import type { TextInput } from './input/text-input.js';

/** Name of a snapshot, and the controller that holds it. Without a controller, the name is a path on this machine. */
export interface SnapshotPlace {
  readonly node: string | null;
  readonly name: string;
  /** What the list of snapshots said when the file was chosen. */
  readonly listing?: SnapshotListing | undefined;
}

export interface SnapshotListing {
  readonly origin: SnapshotView['origin'];
  /** Number of newer files. */
  readonly newer: number;
  /** The ids of other files with the same name. */
  readonly namesakes: readonly string[];
  /** The controllers whose files are unknown. */
  readonly unlisted: readonly string[];
}

/** A typed command waits here for the list from which it takes its target. */
export interface WaitingOverlay {
  readonly kind: 'waiting';
  readonly query: string;
  /** Such as `the snapshots`. */
  readonly list: string;
  readonly since: number;
  /** Why the wait has ended without a target; null while it lasts. */
  readonly problem: string | null;
  readonly similar?: string | undefined;
}

/** Purpose of a workflow dialog: starting, resuming or cancelling an operation. */
export type WorkflowAim =
  /** `file`: the snapshot that a restore uses. */
  | { readonly type: 'start'; readonly parameters: OperationParameters; readonly file?: SnapshotPlace }
  | { readonly type: 'resume'; readonly operation: string }
  | { readonly type: 'cancel'; readonly operation: string };

/** How a failed operation would continue. */
export type ResumeHow = ApiResult<'operation.plan-resume'>['how'];

/** A change that awaits its answer. */
interface SentRequest {
  readonly since: number;
  readonly requestId: string;
  /** Whether it repeats a request whose outcome is unknown. */
  readonly isRetry: boolean;
}

export type WorkflowPhase =
  | { readonly step: 'planning'; readonly since: number }
  | { readonly step: 'planned'; readonly plan: ShownPlan; readonly at: number; readonly how: ResumeHow | null }
  /** Cancelling: the dialog waits for the confirmation. */
  | { readonly step: 'asking' }
  | ({ readonly step: 'starting'; readonly plan: ShownPlan | null } & SentRequest)
  /**
   * `retry` is set if the operation may have been started. A repeated request with its id starts the operation only
   * once.
   */
  | {
      readonly step: 'refused';
      readonly during: 'plan' | 'start';
      readonly error: WireError;
      readonly retry: { readonly plan: ShownPlan | null; readonly requestId: string } | null;
    }
  | {
      readonly step: 'watching';
      readonly operation: string;
      readonly askedAt: number;
      readonly error: WireError | null;
    };

export interface ProcessOverlay {
  readonly kind: 'process';
  readonly action: 'kill' | 'reset';
  readonly id: string;
  readonly input: TextInput;
}

export interface MenuItem {
  /** Id of the command. */
  readonly command: string;
  /** The digit key that chooses the item; null if it can be chosen only with the cursor. */
  readonly digit: number | null;
}

export type Overlay =
  | ChangeOverlay
  | StagesOverlay
  | UndoOverlay
  | RetryOverlay
  | PreparingOverlay
  | WaitingOverlay
  | ProcessOverlay
  | { readonly kind: 'help'; readonly top: number }
  | { readonly kind: 'palette'; readonly input: TextInput; readonly index: number; readonly recall: number }
  | { readonly kind: 'menu'; readonly title: string; readonly items: readonly MenuItem[]; readonly index: number }
  | WorkflowOverlay;

interface Dialog {
  /** Distinguishes answers for this dialog from those for a closed one. */
  readonly number: number;
  readonly input: TextInput;
  readonly top: number;
}

export interface WorkflowOverlay extends Dialog {
  readonly kind: 'workflow';
  readonly aim: WorkflowAim;
  readonly parameters: ParametersView;
  /** Whether the entities that a restore would change are listed. */
  readonly lists?: boolean;
  /** Why the leader refused the last confirmation. */
  readonly outdated?: Omit<PlanChange, 'plan'>;
  readonly phase: WorkflowPhase;
}

/** The dialog that is shown while a snapshot is sent to the leader, before the checks of a restore. */
export interface PreparingOverlay extends SnapshotPlace {
  readonly kind: 'preparing';
  /** The blank controller that gets the file instead, to begin a new cluster from it. */
  readonly blank?: string | undefined;
  readonly number: number;
  readonly since: number;
  /** Null while the file is being read or uploaded. */
  readonly file: { readonly sha256: string; readonly sizeBytes: number } | null;
  readonly progress: string;
  readonly asking: boolean;
  readonly notBefore: number;
  readonly error: WireError | null;
}

/** The change of one entity, from the editor to the leader's answer. */
export interface ChangeOverlay extends Dialog {
  readonly kind: 'change';
  readonly aim: 'create' | 'update' | 'delete';
  readonly entityKind: string;
  /** The entity before the change; null for a new one. */
  readonly base: Entity | null;
  /** The operator's last text, kept after every refusal. */
  readonly text: string;
  /** Whether the last run of the editor changed the text. Only then does an error open the editor again. */
  readonly isNewText?: boolean;
  /** The file that holds the edit until it is stored. */
  readonly keptIn?: string | undefined;
  readonly document: EntityDocument | null;
  readonly phase: ChangePhase;
  /** Set if the last check found that the rollout policy forbids the change, so that confirming it is an override. */
  readonly exceedsPolicy?: boolean;
  /** Set if saving the edit without stages waives the default rollout policy. */
  readonly needsStages?: true | undefined;
}

export type ChangePhase =
  /** The editor controls the terminal. */
  | { readonly step: 'editing' }
  | { readonly step: 'invalid'; readonly error: WireError }
  | { readonly step: 'checking'; readonly since: number }
  /** The dialog shows the differences and waits for the confirmation. */
  | { readonly step: 'shown'; readonly reach: Reach }
  /** The entity is being read again, because it was changed concurrently. */
  | { readonly step: 'reading' }
  /** Somebody else has changed the same values. The text holds the merged entity, with the operator's values. */
  | { readonly step: 'conflict'; readonly conflicts: readonly Conflict[] }
  | ({ readonly step: 'writing' } & SentRequest)
  /** `requestId` is set if the change may have been written. A repeated request with this id writes it only once. */
  | { readonly step: 'refused'; readonly error: WireError; readonly requestId: string | null };

export interface RetryOverlay extends Dialog {
  readonly kind: 'retry';
  readonly router: string;
  readonly name: string;
  readonly phase:
    | { readonly step: 'shown'; readonly checks: readonly RetryCheck[] }
    | { readonly step: 'waiting'; readonly since: number }
    | { readonly step: 'failed'; readonly error: WireError };
}

export interface UndoOverlay extends Dialog {
  readonly kind: 'undo';
  /** The position of the change, formatted as text. */
  readonly change: string;
  /** The name of the whole change, if `change` is only one of its writes. */
  readonly name?: string | undefined;
  /** Whether to undo only this entity's change, and not the other changes of the same command. */
  readonly only: boolean;
  /** Later changes up to this index may be overwritten. If it is 0, none may be. */
  readonly overwrite: number;
  readonly phase: UndoPhase;
}

export type UndoPhase =
  | { readonly step: 'planning'; readonly since: number }
  | { readonly step: 'planned'; readonly plan: CheckedUndo }
  | ({ readonly step: 'undoing'; readonly plan: ApiResult<'model.plan-undo'> } & SentRequest)
  /** `retry` is set if the change may have been undone. A repeated request with its id undoes the change only once. */
  | {
      readonly step: 'refused';
      readonly error: WireError;
      readonly retry: { readonly plan: ApiResult<'model.plan-undo'>; readonly requestId: string } | null;
    };

/** Starts the rollout of an edited config or of an undo, or continues, completes or aborts the unfinished rollout. */
export interface StagesOverlay extends Dialog {
  readonly kind: 'stages';
  readonly aim: /** `edit` is the dialog to return to. `prepared` is null until the stages are planned. */
    | {
        readonly type: 'start';
        readonly edit: ChangeOverlay | UndoOverlay;
        readonly settings: StageSettings;
        readonly prepared: PreparedEdit | null;
      }
    | {
        readonly type: 'resume' | 'promote' | 'abort';
        readonly rollout: StagedRollout;
        readonly warnings?: readonly string[];
      };
  /** Set while the operator changes the settings, during which the rollout cannot be confirmed. */
  readonly form: StageForm | null;
  readonly phase:
    | { readonly step: 'planning' | 'sending'; readonly since: number }
    | { readonly step: 'shown' }
    | { readonly step: 'refused'; readonly error: WireError };
}

export interface StageSettings {
  readonly sizes: readonly StageSize[];
  readonly bakeMs: number;
  /** Set until somebody chooses a bake time. */
  readonly awaitsProbation?: boolean;
}

export interface StageForm {
  readonly stages: TextInput;
  readonly bake: TextInput;
  readonly focus: 'stages' | 'bake';
  readonly problem: string | null;
}
