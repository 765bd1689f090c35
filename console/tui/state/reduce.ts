/**
 * The console's reducer. It takes the state and a message, and returns the next state and the effects to perform. It is
 * pure: time arrives as ticks and answers arrive as messages, so the same messages always lead to the same screen.
 */

import type { Moment } from '../../../messaging/util/steady-time.js';
import { rebaseChange, takeChecked, takeEdited, takeWritten } from './actions/change.js';
import { editFileOf, withKeptEdit } from './actions/kept-edit.js';
import { takeRetried } from './actions/retry.js';
import { showStagePlan, takeRolloutDriven, takeRolloutEnded, takeRolloutStarted } from './actions/stages.js';
import { takeUndone, takeUndoPlan } from './actions/undo.js';
import { pollOperation, takeOperationRecord, takePlan, takeStarted } from './actions/workflow.js';
import { takeExit } from './commands/command-line.js';
import { takeProcessOutcome } from './commands/processes.js';
import { takeSnapshotAnswer } from './commands/snapshots.js';
import { pollWaiting } from './commands/typed.js';
import { pollRunning, takeRunning } from './data/config-reports.js';
import { pollContexts, takeContexts, takeLook, takeNotSwitched, takeReplanned } from './data/contexts.js';
import { pollHistory, takeHistory } from './data/history.js';
import { pollRegister, takeRegister } from './data/key-register.js';
import { pollLog, takeLog } from './data/log.js';
import { pollModel, takeEntity, takeModelPage } from './data/model-data.js';
import { pollOperations, takeOperation, takeOperations } from './data/operations.js';
import { pollPastMetrics, takePastMetrics, withPastEvents } from './data/past.js';
import { pollRejections, pollRollout, takeRejections, takeRollout, takeStagedRollout } from './data/rollout.js';
import { pollRouterEntities, takeRouterEntities } from './data/router-entities.js';
import { pollRouters, takeRouters } from './data/routers.js';
import { pollSite, takeSite } from './data/site.js';
import {
  onRestoreFileRead,
  pollPreparing,
  pollSnapshots,
  takeSnapshots,
  takeStaged,
  takeUploadProgress,
  takeVerified,
} from './data/snapshots.js';
import { takeEvents, takeStatus } from './data/store.js';
import { paste, pressKey } from './input/keys.js';
import { pressMouse } from './input/mouse.js';
import { flash, flashed, listOf } from './input/navigation.js';
import { withRefreshOutcome } from './input/refresh.js';
import { takeMatches } from './input/text-search.js';
import { pollChanges, takeChanges } from './lists/change-list.js';
import { pinCursor, withSelection } from './lists/rows.js';
import type { Answer, Effect, Message, Step } from './messages.js';
import { type State, withView } from './state.js';

export function reduce(state: State, message: Message): Step<State> {
  switch (message.type) {
    case 'tick':
      return tick(state, message);
    case 'resize':
      return [{ ...state, size: { columns: message.columns, rows: message.rows } }, []];
    case 'text-drawn':
      return [{ ...state, lastPageTop: message.lastPageTop }, []];
    case 'text-searched':
      return [takeMatches(state, message), []];
    case 'processes':
      return [{ ...state, processes: message.processes }, []];
    case 'process-controlled':
      return [takeProcessOutcome(state, message), []];
    case 'connection':
      return connection(state, message.up, message.server);
    case 'login-refused':
      return [{ ...state, connection: { ...state.connection, refusal: { cause: message.cause, at: state.now } } }, []];
    case 'servers-viewed':
      return [{ ...state, connection: { ...state.connection, serversViewed: message.names } }, []];
    case 'access':
      return [{ ...state, access: message.access }, []];
    case 'status':
      return [takeStatus(state, message.status), []];
    case 'events':
      return [takeEvents(state, message.events), []];
    case 'operation':
      return [takeOperation(state, message.operation), []];
    case 'answer':
      return answer(state, message);
    case 'uploading':
      return [takeUploadProgress(state, message), []];
    case 'uploaded':
      return onRestoreFileRead(state, message);
    case 'problem':
      return [flash(state, 'warn', message.error.message, message.error.remedy), []];
    case 'edited':
      return takeEdited(state, message);
    case 'write-checked':
      return takeChecked(state, message);
    case 'retried':
      return [takeRetried(state, message), []];
    case 'stages-planned':
      return [showStagePlan(state, message), []];
    case 'rollout-started':
      return takeRolloutStarted(state, message);
    case 'rollout-driven':
      return takeRolloutDriven(state, message);
    case 'contexts':
      return [takeContexts(state, message.views), []];
    case 'looked':
      return [takeLook(state, message), []];
    case 'not-switched':
      return [takeNotSwitched(state, message), []];
    case 'replanned':
      return [takeReplanned(state, message), []];
    case 'ran':
      return [takeExit(state, message), []];
    case 'saved':
      return message.outcome.ok
        ? flashed(state, 'ok', `Written to ${message.outcome.value}`)
        : [flash(state, 'bad', message.outcome.error.message, message.outcome.error.remedy), []];
    case 'key':
      return afterInput(state, pressKey(state, message));
    case 'mouse':
      return afterInput(state, pressMouse(state, message));
    case 'paste':
      return paste(state, message.text);
  }
}

/** A screen opens with a selected row, and an edit that is left names its file. */
function afterInput(before: State, [after, effects]: Step<State>): Step<State> {
  const file = editFileOf(before);
  const state = file === undefined || editFileOf(after) === file ? after : withKeptEdit(after, file);
  return [state.view.places === before.view.places ? state : withSelection(state, listOf(state)), effects];
}

/** Applies several messages in order. */
export function reduceAll(state: State, messages: readonly Message[]): Step<State> {
  return inOrder(state, messages, reduce);
}

function inOrder<T>(state: State, items: readonly T[], apply: (state: State, item: T) => Step<State>): Step<State> {
  const effects: Effect[] = [];
  let current = state;
  for (const item of items) {
    const [next, wanted] = apply(current, item);
    current = next;
    effects.push(...wanted);
  }
  return [current, effects];
}

function answer(state: State, message: Answer): Step<State> {
  switch (message.verb) {
    case 'routers.list':
      return message.request.params.configs ? [takeRunning(state, message), []] : takeRouters(state, message);
    case 'routers.inspect':
      return [takeSite(state, message), []];
    case 'routers.rollout':
      return [takeRollout(state, message), []];
    case 'rollout.get':
      return [takeStagedRollout(state, message), []];
    case 'rollout.end':
      return [takeRolloutEnded(state, message), []];
    case 'routers.rejections':
      return [takeRejections(state, message), []];
    case 'history.list':
      return [withPastEvents(takeHistory(state, message), message), []];
    case 'metrics.recent':
      return [takePastMetrics(state, message), []];
    case 'log.tail':
      return [takeLog(state, message), []];
    case 'key.list':
      return takeRegister(state, message);
    case 'operation.list':
      return [takeOperations(state, message), []];
    case 'operation.get':
      return takeOperationRecord(state, message);
    case 'operation.plan':
    case 'operation.plan-resume':
      return takePlan(state, message);
    case 'operation.start':
    case 'operation.resume':
    case 'operation.cancel':
      return takeStarted(state, message);
    case 'model.list':
      return takeRouterEntities(state, message) ?? takeModelPage(state, message);
    case 'model.get': {
      const [taken, effects] = takeEntity(state, message);
      const [rebased, more] = rebaseChange(taken, message);
      return [rebased, [...effects, ...more]];
    }
    case 'snapshot.list':
      return [takeSnapshots(state, message), []];
    case 'snapshot.verify':
      return [takeVerified(state, message), []];
    case 'restore.take':
      return onRestoreFileRead(state, { ...message.request, outcome: message.outcome });
    case 'restore.stage':
      return takeStaged(state, message);
    case 'snapshot.create':
      return takeSnapshotAnswer(state, message);
    case 'model.history':
      return takeChanges(pinCursor(state, 'changes'), message);
    case 'model.plan-undo':
      return takeUndoPlan(state, message);
    case 'model.undo':
      return takeUndone(state, message);
    case 'model.create':
    case 'model.update':
    case 'model.delete':
      return takeWritten(state, message);
  }
}

function connection(state: State, up: boolean, server: string | undefined): Step<State> {
  if (state.connection.up === up) return [state, []];
  const refusal = up ? undefined : state.connection.refusal;
  const changed = { ...state, connection: { ...state.connection, up, since: state.now, server, refusal } };
  return [changed, up ? [{ type: 'collect' }] : []];
}

function tick(given: State, { now, wallOffsetMs }: Moment): Step<State> {
  const passed: State = { ...given, now: Math.max(given.now, now), wallOffsetMs };
  const { flash } = passed.view;
  const faded = flash !== null && flash.until <= passed.now ? withView(passed, { flash: null }) : passed;
  return poll(withRefreshOutcome(faded));
}

const polls: readonly ((state: State) => Step<State>)[] = [
  pollRouters,
  pollRouterEntities,
  pollRollout,
  pollRejections,
  pollRunning,
  pollSite,
  pollHistory,
  pollPastMetrics,
  pollOperations,
  pollOperation,
  pollModel,
  pollChanges,
  pollSnapshots,
  pollWaiting,
  pollPreparing,
  pollContexts,
  pollLog,
  pollRegister,
];

/** Requests data that is not published. Each kind has its own interval and one request at a time. */
function poll(state: State): Step<State> {
  return inOrder(state, polls, (current, each) => each(current));
}
