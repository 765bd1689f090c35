/** Inputs and outputs of the console's reducer, as data: `reduce` takes messages and returns effects. */

import type { LoginRefusal } from '../../../messaging/rules/health/judge/members.js';
import type { StageSize } from '../../../messaging/rules/rollout/stage-sizes.js';
import type { Moment } from '../../../messaging/util/steady-time.js';
import type { WireError } from '../../../messaging/wire/errors.js';
import type { ApiParams, ApiResult, ApiVerb } from '../../../messaging/wire/schemas/api.js';
import type { UndoPlan } from '../../../messaging/wire/schemas/changes.js';
import type { QuorateEvent } from '../../../messaging/wire/schemas/events.js';
import type { Beginning, ConfirmedPlan, OperationView } from '../../../messaging/wire/schemas/operations.js';
import type { StagedRollout } from '../../../messaging/wire/schemas/stages.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import type { EntityWrite, PreparedEdit, Reach, SettledEdit, StagedEdit } from '../../change/write/dialogs.js';
import type { EntityDocument } from '../../model-files/entity-document.js';
import type { FoundAccess } from '../../presentation/access.js';
import type { ClusterLook, ContextView } from './clusters.js';
import type { ManagedProcess, ProcessRequest } from './processes.js';

/** The requests that the console makes. `number` distinguishes the awaited answer from late ones. */
export type Request =
  | Asking<'routers.list'>
  | Asking<'routers.inspect'>
  | Asking<'routers.rollout'>
  | Asking<'routers.rejections'>
  | Asking<'rollout.get'>
  | Changing<'rollout.end'>
  | Asking<'history.list'>
  | (Asking<'metrics.recent'> & { readonly node: string })
  | (Asking<'log.tail'> & { readonly node: string })
  | Asking<'key.list'>
  | Asking<'operation.list'>
  | Asking<'operation.get'>
  | {
      readonly verb: 'operation.plan';
      readonly params: ApiParams<'operation.plan'> | Beginning;
      readonly number: number;
    }
  /** The shell plans and starts a `Beginning` itself, because there is no leader to ask. */
  | (Omit<Changing<'operation.start'>, 'params'> & {
      readonly params: ApiParams<'operation.start'> | (Beginning & { readonly confirmed?: ConfirmedPlan });
    })
  | (Asking<'operation.plan-resume'> & { readonly number: number })
  | Changing<'operation.resume'>
  | Changing<'operation.cancel'>
  | (Asking<'model.list'> & { readonly number: number; readonly node?: string })
  | (Asking<'model.get'> & { readonly node?: string })
  | (Asking<'snapshot.create'> & { readonly node: string; readonly requestId: string })
  | (Asking<'snapshot.list'> & { readonly node: string })
  | (Asking<'snapshot.verify'> & { readonly node: string; readonly requestId: string })
  | (Changing<'restore.take'> & { readonly node: string })
  | (Changing<'restore.stage'> & { readonly node?: string })
  | Asking<'model.history'>
  | (Asking<'model.plan-undo'> & { readonly number: number })
  | (Changing<'model.undo'> & { readonly shown?: UndoPlan })
  | Changing<'model.create'>
  | Changing<'model.update'>
  | Changing<'model.delete'>;

interface Asking<Verb extends ApiVerb> {
  readonly verb: Verb;
  readonly params: ApiParams<Verb>;
}

/**
 * A request that changes the cluster. The change is made only once, even if the request is repeated with the same id.
 */
interface Changing<Verb extends ApiVerb> extends Asking<Verb> {
  readonly number: number;
  readonly requestId: string;
  readonly overridePolicy?: string;
  readonly stages?: 'none';
}

export type RequestVerb = Request['verb'];

export type Outcome<Value> =
  { readonly ok: true; readonly value: Value } | { readonly ok: false; readonly error: WireError };

export type Answer = {
  readonly [Verb in RequestVerb]: {
    readonly type: 'answer';
    readonly verb: Verb;
    readonly request: Extract<Request, { verb: Verb }>;
    readonly outcome: Outcome<ApiResult<Verb>>;
  };
}[RequestVerb];

/** A key as the key table names it, with the text that it types, if any. */
export interface KeyPress {
  readonly name: string;
  readonly text: string;
}

interface Retried {
  readonly applied: readonly string[];
  readonly unhealthy: readonly { readonly reason: string }[];
}

/** Messages about clusters other than the shown one. */
export type Answered =
  | { readonly type: 'contexts'; readonly views: readonly ContextView[] }
  | { readonly type: 'looked'; readonly name: string; readonly look: ClusterLook }
  | { readonly type: 'not-switched'; readonly name: string; readonly look: ClusterLook };

/** Row and column count from 0. */
export interface MousePress {
  readonly button: 'left' | 'wheel-up' | 'wheel-down';
  readonly column: number;
  readonly row: number;
}

export type Message =
  | {
      readonly type: 'uploading';
      readonly number: number;
      readonly phase: 'read' | 'sent';
      readonly doneBytes: number;
      readonly sizeBytes: number;
    }
  | {
      readonly type: 'uploaded';
      readonly number: number;
      readonly outcome: Outcome<{ sha256: string; sizeBytes: number }>;
    }
  /** The program that opened the console reports a problem of its own. */
  | { readonly type: 'problem'; readonly error: WireError }
  | { readonly type: 'write-checked'; readonly number: number; readonly outcome: Outcome<Reach | SettledEdit> }
  | { readonly type: 'retried'; readonly router: string; readonly number: number; readonly outcome: Outcome<Retried> }
  | { readonly type: 'stages-planned'; readonly number: number; readonly outcome: Outcome<PreparedEdit> }
  | {
      readonly type: 'rollout-started';
      readonly number: number;
      readonly outcome: Outcome<StagedRollout>;
    }
  /** The rollout that this console was driving has ended, or can no longer be driven. */
  | { readonly type: 'rollout-driven'; readonly outcome: Outcome<StagedRollout>; readonly keptIn?: string }
  | ({ readonly type: 'mouse' } & MousePress)
  | Answered
  /** The reducer's only clock. Sent before the other messages of the same moment. */
  | ({ readonly type: 'tick' } & Moment)
  | { readonly type: 'resize'; readonly columns: number; readonly rows: number }
  /** A text was drawn whose last page begins at this line. */
  | { readonly type: 'text-drawn'; readonly lastPageTop: number }
  /** A text was drawn that matches the search in these lines. */
  | { readonly type: 'text-searched'; readonly text: string; readonly lines: readonly number[] }
  | { readonly type: 'processes'; readonly processes: readonly ManagedProcess[] }
  | ({ readonly type: 'process-controlled'; readonly outcome: Outcome<void> } & ProcessRequest)
  | { readonly type: 'connection'; readonly up: boolean; readonly server?: string }
  | { readonly type: 'servers-viewed'; readonly names: readonly string[] }
  | { readonly type: 'login-refused'; readonly cause: LoginRefusal }
  | { readonly type: 'access'; readonly access: FoundAccess }
  | { readonly type: 'status'; readonly status: NodeStatus }
  /** Events in the order in which they arrived. */
  | { readonly type: 'events'; readonly events: readonly QuorateEvent[] }
  | { readonly type: 'operation'; readonly operation: OperationView }
  | Answer
  /** The text from the operator's editor; `number` identifies the dialog. */
  | { readonly type: 'edited'; readonly number: number; readonly outcome: Outcome<string>; readonly keptIn?: string }
  /** The exit code of a command of the command line, or the reason why it was not started. */
  | { readonly type: 'ran'; readonly line: string; readonly outcome: Outcome<number> }
  /** The console's context names other servers than before. */
  | { readonly type: 'replanned'; readonly servers: readonly string[]; readonly areAllNew: boolean }
  /** The result of writing a file: its path, or the error. */
  | { readonly type: 'saved'; readonly outcome: Outcome<string> }
  | ({ readonly type: 'key' } & KeyPress)
  | { readonly type: 'paste'; readonly text: string };

export type Effect =
  /** Sends a snapshot on this machine to the leader; answered by `uploading`, then by `uploaded`. */
  | { readonly type: 'upload'; readonly number: number; readonly path: string; readonly blank?: string }
  /** Validates a write against the whole model; answered by `write-checked`. */
  | {
      readonly type: 'check-write';
      readonly number: number;
      readonly write: EntityWrite;
      readonly document: EntityDocument | null;
      readonly name?: string;
    }
  /** Reads the model and the routers, and plans the stages of an edit; answered by `stages-planned`. */
  | {
      readonly type: 'plan-stages';
      readonly number: number;
      readonly edit: StagedEdit;
      readonly sizes: readonly StageSize[];
      readonly bakeMs: number;
    }
  /** Asks a router for another attempt, and waits for its report; answered by `retried`. */
  | { readonly type: 'retry-router'; readonly router: string; readonly number: number }
  /** Answered by `rollout-started`. */
  | { readonly type: 'start-rollout'; readonly number: number; readonly prepared: PreparedEdit }
  /** Hands a rollout to the leader; answered by `rollout-driven`. */
  | {
      readonly type: 'drive-rollout';
      readonly rollout: StagedRollout;
      readonly keptIn?: string;
    }
  /** Checks the cluster of each context; answered by `contexts`, then by one `looked` for each. */
  | { readonly type: 'look' }
  /** Switches to the cluster of another context, if it can be reached. */
  | { readonly type: 'switch'; readonly name: string }
  | { readonly type: 'request'; readonly request: Request; readonly timeoutMs: number; readonly isRetry?: boolean }
  /** Requests the status of every controller, and checks the operator's access. */
  | { readonly type: 'collect' }
  /** Puts text on the clipboard of the operator's terminal. */
  | { readonly type: 'copy'; readonly text: string }
  /** Opens text in the operator's editor; answered by `edited`. */
  | { readonly type: 'edit'; readonly number: number; readonly fileName: string; readonly text: string }
  /** Deletes the file of an edit that was stored. */
  | { readonly type: 'discard-edit'; readonly path: string }
  /** Runs a typed command of the command line on the terminal; answered by `ran`. */
  | { readonly type: 'run'; readonly line: string }
  /** Writes a new file in the folder where the console was started; answered by `saved`. */
  | { readonly type: 'save'; readonly fileName: string; readonly text: string }
  /** Writes the whole model, at one position, to a new file in that folder; answered by `saved`. */
  | { readonly type: 'export'; readonly fileName: string }
  /** Saves the palette's history for later consoles. */
  | { readonly type: 'remember'; readonly history: readonly string[] }
  /** Answered by `process-controlled`. */
  | ({ readonly type: 'control-process' } & ProcessRequest)
  | { readonly type: 'quit' };

/** Result of a step of the reducer: the next state, and the effects to carry out. */
export type Step<State> = readonly [State, readonly Effect[]];

export type AnswerTo<Verb extends Answer['verb']> = Extract<Answer, { verb: Verb }>;
export type MessageOf<Type extends Message['type']> = Extract<Message, { type: Type }>;
