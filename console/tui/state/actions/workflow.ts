/**
 * Runs a workflow from the console. The dialog shows the plan with its checks and impact, asks for a typed
 * confirmation, starts the operation, and shows its steps and the verified result. The confirmation can be typed only
 * if no check failed. The leader decides whether an operation may run.
 */

import { isUncertainAfter } from '../../../../messaging/clients/api/may-be-done.js';
import { confirmedOf, planChangeOf, type ShownPlan } from '../../../../messaging/rules/operations/confirmed-plan.js';
import type {
  OperationParameters,
  OperationView,
  ParametersView,
} from '../../../../messaging/wire/schemas/operations.js';
import { type Confirmation, confirmationFor } from '../../../presentation/confirmation.js';
import { keyFor, keysIn } from '../../key-bindings.js';
import { takeOperation } from '../data/operations.js';
import { withConsoleAdvice } from '../health.js';
import { flash, unconfirmed } from '../input/navigation.js';
import { emptyInput } from '../input/text-input.js';
import { changeTimeoutMs, operationSilentMs } from '../limits.js';
import type { AnswerTo, Effect, Request, Step } from '../messages.js';
import type { ResumeHow, SnapshotPlace, WorkflowAim, WorkflowOverlay, WorkflowPhase } from '../overlays.js';
import { pollRequest } from '../poll.js';
import { type State, withDialog, withView } from '../state.js';
import { withheldBy } from './offers.js';

export function dialogOf(state: State): WorkflowOverlay | null {
  return state.view.overlay?.kind === 'workflow' ? state.view.overlay : null;
}

export function workflowConfirmation({ aim, phase, parameters }: WorkflowOverlay): Confirmation {
  if (aim.type === 'cancel') return confirmationFor('cancel', parameters.workflow);
  const action = parameters.workflow === 'new-cluster' ? 'restore' : parameters.workflow;
  return confirmationFor(action, phase.step === 'planned' ? phase.plan.confirmation : '');
}

/** Opens the dialog and asks the leader to run the checks. */
export function beginWorkflow(state: State, parameters: OperationParameters, file?: SnapshotPlace): Step<State> {
  return opened(state, { type: 'start', parameters, file }, parameters);
}

/** Opens the dialog for resuming a failed operation, with its checks. */
export function beginResume(state: State, { id, parameters }: OperationView): Step<State> {
  return opened(state, { type: 'resume', operation: id }, parameters);
}

/** Shows the operation's progress and waits for the confirmation. The leader decides whether it can still be cancelled. */
export function beginCancel(state: State, { id, parameters }: OperationView): Step<State> {
  return opened(state, { type: 'cancel', operation: id }, parameters);
}

function opened(state: State, aim: WorkflowAim, parameters: ParametersView): Step<State> {
  const number = state.count + 1;
  const phase: WorkflowPhase = aim.type === 'cancel' ? { step: 'asking' } : { step: 'planning', since: state.now };
  const overlay: WorkflowOverlay = { kind: 'workflow', number, aim, parameters, input: emptyInput, top: 0, phase };
  return [
    withView({ ...state, count: number }, { overlay, prompt: null }),
    aim.type === 'cancel' ? [] : [planRequest(overlay, aim)],
  ];
}

function planRequest({ number }: WorkflowOverlay, aim: Exclude<WorkflowAim, { type: 'cancel' }>): Effect {
  return change(
    aim.type === 'start'
      ? { verb: 'operation.plan', params: aim.parameters, number }
      : { verb: 'operation.plan-resume', params: { id: aim.operation }, number },
  );
}

/** Shows a running or finished operation. */
export function watchOperation(state: State, operation: OperationView): Step<State> {
  const number = state.count + 1;
  const overlay: WorkflowOverlay = {
    kind: 'workflow',
    number,
    // The aim is only a placeholder. The operation already exists, so nothing will be started.
    aim: { type: 'resume', operation: operation.id },
    parameters: operation.parameters,
    input: emptyInput,
    top: 0,
    phase: watching(state, operation.id),
  };
  return [withView({ ...state, count: number }, { overlay }), []];
}

function watching(state: State, operation: string): WorkflowPhase {
  return { step: 'watching', operation, askedAt: state.now, error: null };
}

/** Runs the checks again, or resends a request that got no answer. */
export function askAgain(state: State, dialog: WorkflowOverlay): Step<State> {
  const { phase, aim } = dialog;
  if (aim.type !== 'cancel' && (phase.step === 'planned' || (phase.step === 'refused' && phase.during === 'plan'))) {
    const again = withDialog(state, dialog, {
      input: emptyInput,
      outdated: undefined,
      phase: { step: 'planning', since: state.now },
    });
    return [again, [planRequest(dialog, aim)]];
  }
  if (phase.step === 'refused' && phase.retry !== null)
    return start(state, dialog, phase.retry.plan, phase.retry.requestId);
  if (phase.step === 'refused') return opened(state, aim, dialog.parameters);
  if (phase.step === 'watching' && !state.operations.byId.has(phase.operation))
    return askForOperation(state, dialog, phase);
  return [state, []];
}

/** Handles Enter: starts the workflow if the typed confirmation matches exactly, and otherwise shows what to type. */
export function confirm(state: State, dialog: WorkflowOverlay): Step<State> {
  const { phase } = dialog;
  if (phase.step !== 'planned' && phase.step !== 'asking') return [state, []];
  const plan = phase.step === 'planned' ? phase.plan : null;
  if (plan?.mayRun === false) {
    const key = keysIn(state.keymap, ['progress'], ['again']);
    return [flash(state, 'warn', `A check failed. Fix the problem, then check again: ${key}`), []];
  }
  const hint = unconfirmed(state, withheldBy(state), dialog.input.text, workflowConfirmation(dialog));
  if (hint !== null) return hint;
  const count = state.count + 1;
  return start({ ...state, count }, dialog, plan, `${state.nonce}-${count}`);
}

function start(state: State, dialog: WorkflowOverlay, plan: ShownPlan | null, requestId: string): Step<State> {
  const { aim, number } = dialog;
  const isRetry = dialog.phase.step === 'refused';
  const started = withDialog(state, dialog, {
    top: 0,
    phase: { step: 'starting', plan, since: state.now, requestId, isRetry },
  });
  const confirmed = plan === null ? {} : { confirmed: confirmedOf(plan, dialog.outdated?.coversWrites) };
  const request: Request =
    aim.type === 'start'
      ? // Use the plan's parameters: the leader may have chosen the target of a transfer, and the operator confirmed that one.
        {
          verb: 'operation.start',
          params: { ...(plan?.parameters ?? aim.parameters), ...confirmed },
          number,
          requestId,
        }
      : { verb: `operation.${aim.type}`, params: { id: aim.operation, ...confirmed }, number, requestId };
  return [started, [{ ...change(request), isRetry }]];
}

function planned(state: State, plan: ShownPlan, how: ResumeHow | null): WorkflowPhase {
  return { step: 'planned', plan: withConsoleAdvice(state, keyFor(state.keymap, 'palette'), plan), at: state.now, how };
}

type PlanVerb = 'operation.plan' | 'operation.plan-resume';

export function takePlan(state: State, answer: AnswerTo<PlanVerb>): Step<State> {
  const dialog = dialogOf(state);
  if (dialog === null || dialog.number !== answer.request.number || dialog.phase.step !== 'planning')
    return [state, []];
  if (!answer.outcome.ok) {
    const phase: WorkflowPhase = { step: 'refused', during: 'plan', error: answer.outcome.error, retry: null };
    return [withDialog(state, dialog, { phase, top: 0 }), []];
  }
  const how = answer.verb === 'operation.plan-resume' && answer.outcome.ok ? answer.outcome.value.how : null;
  const phase: WorkflowPhase =
    how === 'none' && dialog.aim.type === 'resume'
      ? watching(state, dialog.aim.operation)
      : planned(state, answer.outcome.value, how);
  // The plan of a replacement chooses the role.
  const parameters = dialog.parameters.workflow === 'replace' ? answer.outcome.value.parameters : dialog.parameters;
  return [withDialog(state, dialog, { phase, parameters, top: 0 }), []];
}

type StartVerb = 'operation.start' | 'operation.resume' | 'operation.cancel';

export function takeStarted(state: State, answer: AnswerTo<StartVerb>): Step<State> {
  const held = answer.outcome.ok ? takeOperation(state, answer.outcome.value) : state;
  const dialog = dialogOf(held);
  if (dialog === null || dialog.number !== answer.request.number || dialog.phase.step !== 'starting') return [held, []];
  if (!answer.outcome.ok) {
    const { error } = answer.outcome;
    const changed = planChangeOf(error);
    if (changed !== null) {
      const { plan, ...outdated } = changed;
      const phase = planned(state, plan, plan.how ?? null);
      return [withDialog(held, dialog, { phase, outdated, input: emptyInput, top: 0 }), []];
    }
    const retry = isUncertainAfter(dialog.phase.isRetry, error)
      ? { plan: dialog.phase.plan, requestId: dialog.phase.requestId }
      : null;
    return [withDialog(held, dialog, { phase: { step: 'refused', during: 'start', error, retry } }), []];
  }
  return [withDialog(held, dialog, { phase: watching(state, answer.outcome.value.id), top: 0 }), []];
}

export function takeOperationRecord(state: State, answer: AnswerTo<'operation.get'>): Step<State> {
  const held = answer.outcome.ok ? takeOperation(state, answer.outcome.value) : state;
  const dialog = dialogOf(held);
  if (dialog === null || dialog.phase.step !== 'watching' || dialog.phase.operation !== answer.request.params.id)
    return [held, []];
  return [
    withDialog(held, dialog, { phase: { ...dialog.phase, error: answer.outcome.ok ? null : answer.outcome.error } }),
    [],
  ];
}

/** Requests the record of the shown operation if no update has arrived for two seconds. */
export function pollOperation(state: State): Step<State> {
  const dialog = dialogOf(state);
  if (dialog === null || dialog.phase.step !== 'watching' || !state.connection.up) return [state, []];
  const held = state.operations.byId.get(dialog.phase.operation);
  if (held !== undefined && held.operation.finishedAt !== null) return [state, []];
  const lastAt = Math.max(held?.heardAt ?? 0, dialog.phase.askedAt);
  if (state.now - lastAt < operationSilentMs) return [state, []];
  return askForOperation(state, dialog, dialog.phase);
}

function askForOperation(
  state: State,
  dialog: WorkflowOverlay,
  phase: Extract<WorkflowPhase, { step: 'watching' }>,
): Step<State> {
  const asked = withDialog(state, dialog, { phase: { ...phase, askedAt: state.now } });
  return [asked, [pollRequest({ verb: 'operation.get', params: { id: phase.operation } })]];
}

function change(request: Request): { readonly type: 'request'; readonly request: Request; readonly timeoutMs: number } {
  return { type: 'request', request, timeoutMs: changeTimeoutMs };
}
