/**
 * The router's state machine, as a pure function: `reduce(state, input, nowMs)` returns the next state and the effects
 * to carry out. `greeting.ts` handles the hello and the list of controllers, `follow.ts` keeps the model up to date,
 * and `turn.ts` contains their shared types and helpers. There is no clock, randomness or I/O. A timer is an effect
 * with a minimum and a maximum, and the client (`client.ts`) picks a random time between them.
 */
import type { HistoryMark } from '../../../wire/history-mark.js';
import { comparable, type Position, type Timeline } from '../../../wire/position.js';
import { protocolVersion } from '../../../wire/protocol.js';
import { type Heartbeat, predecessorsMax } from '../../../wire/schemas/router.js';
import { answered, type NewAlarm, noAlerts } from '../alerts.js';
import { routerLimits as limits } from '../limits.js';
import type { EndpointFinding, Origin } from './endpoints.js';
import * as following from './follow.js';
import { helloSoon, onHelloAnswered, reportSkipped, sayHello, takeEndpoints } from './greeting.js';
import type { Part } from './part.js';
import { outdateEndpoints, startOver } from './reload.js';
import {
  follow,
  type ReportKind,
  type RouterEffect,
  type RouterInput,
  type RouterPhase,
  type RouterSettings,
  type RouterState,
  type RouterTimer,
  raise,
  type Session,
  sendAlert,
  type Turn,
  timer,
} from './turn.js';

export type * from './turn.js';

/** Inputs that concern the router's own disk, and the age of its model. */
export type DiskInput =
  /** The router has no list of controllers, but another file names its cluster. */
  | { readonly input: 'origin-read'; readonly origin: Origin }
  /** No controller was heard for a while (`quiet`), and none has answered since (`silent`). */
  | { readonly input: 'quiet' | 'silent' }
  /** After `start`: the router begins with the model that it had saved. */
  | { readonly input: 'model-read'; readonly position: Position; readonly part: Part | null }
  /** The mark of the saved model, even if the router cannot use that model. */
  | { readonly input: 'mark-read'; readonly history: HistoryMark | undefined }
  /** Before the first hello: the key implies another scope than that of the saved model, which is therefore replaced. */
  | { readonly input: 'key-read'; readonly scope: RouterSettings['scope'] }
  /** The controllers do not know the router's mark, and the router has kept its model. */
  | { readonly input: 'start-over' }
  | { readonly input: 'alarm'; readonly alarm: NewAlarm };

export function initialState(settings: RouterSettings): RouterState {
  return {
    settings,
    connected: false,
    hello: {
      request: 0,
      outstanding: false,
      due: null,
      controller: null,
      endpoints: null,
      attempt: 0,
      refusal: null,
      others: null,
    },
    session: null,
    reportDue: null,
    endpoints: null,
    follow: initialFollowOf(settings, null),
    alerts: noAlerts,
  };
}

export function phaseOf(state: RouterState): RouterPhase {
  if (!state.connected) return 'disconnected';
  if (state.session === null) return state.hello.refusal === null ? 'greeting' : 'refused';
  return following.isFollowing(state.follow) ? 'live' : 'syncing';
}

/** Whether the controllers refuse the router because it is disabled. Undefined unless that is so, or the router is live. */
export function refusedAsDisabled(state: RouterState): boolean | undefined {
  if (state.hello.refusal?.details?.['disabled'] === true) return true;
  return phaseOf(state) === 'live' ? false : undefined;
}

/** @param nowMs monotonic time, for the time windows of alerts */
export function reduce(
  before: RouterState,
  input: RouterInput | DiskInput,
  nowMs: number,
): { readonly state: RouterState; readonly effects: readonly RouterEffect[] } {
  const turn: Turn = { state: before, nowMs, out: [] };
  step(turn, input);
  // Operations wait until the routers have moved to a new timeline, so report the new position before the next heartbeat is due.
  const { session } = turn.state;
  if (session !== null && turn.out.some(installsModel))
    timer(turn, 'heartbeat', 0, Math.min(session.heartbeatMs, limits.resyncedHeartbeatMs));
  const phase = phaseOf(turn.state);
  if (phase !== phaseOf(before)) turn.out.push({ effect: 'phase', phase });
  return { state: turn.state, effects: turn.out };
}

function installsModel(effect: RouterEffect): boolean {
  return effect.effect === 'replace' || (effect.effect === 'apply' && effect.source === 'model');
}

function step(turn: Turn, input: RouterInput | DiskInput): void {
  switch (input.input) {
    case 'model-read':
      turn.state = {
        ...turn.state,
        follow: {
          ...turn.state.follow,
          held: input.position,
          mode: following.withPart(turn.state.follow.mode, input.part),
        },
      };
      return;
    case 'key-read':
      onKeyRead(turn, input.scope);
      return;
    case 'origin-read':
      turn.state = { ...turn.state, origin: input.origin };
      return;
    case 'quiet':
      if (turn.state.session !== null) helloSoon(turn);
      return;
    case 'silent':
      onSilent(turn);
      return;
    case 'mark-read':
      turn.state = { ...turn.state, follow: { ...turn.state.follow, history: input.history } };
      return;
    case 'start-over':
      startOver(turn);
      return;
    case 'alarm':
      raise(turn, input.alarm);
      return;
    case 'start':
      onStart(turn, input.finding);
      return;
    case 'connected':
      turn.state = { ...turn.state, connected: true };
      helloSoon(turn);
      return;
    case 'disconnected':
      onDisconnected(turn);
      return;
    case 'hello-answered':
      onHelloAnswered(turn, input.request, input.reply);
      return;
    case 'sync-answered':
      follow(turn, (state, out) => following.onSyncReply(state, input.request, input.outcome, out));
      return;
    case 'alert-answered':
      onAlertAnswered(turn, input.id, input.taken);
      return;
    case 'change':
      // Ignore changes while the hello is refused, because the controllers may use a protocol version that this router
      // would misread.
      if (turn.state.hello.refusal !== null) return;
      // A message of the other kind of delivery may still arrive after a switch.
      if ('put' in input.change !== (turn.state.follow.mode.name === 'directed')) return;
      follow(turn, (state, out) => following.onChange(state, input.change, out));
      return;
    case 'delivery':
      follow(turn, (state, out) => following.setDirected(state, input.directed, input.entities, out));
      return;
    case 'broadcasts-heard':
      onBroadcastsHeard(turn, input.position);
      return;
    case 'endpoints':
      takeEndpoints(turn, input.list);
      return;
    case 'endpoints-unsaved':
      raise(turn, {
        code: 'router.endpoints.unsaved',
        kind: '',
        severity: 'warning',
        message: 'the list of controllers could not be written to disk',
        details: [input.reason],
      });
      return;
    case 'direct':
      if (input.direct.what === 'hello-again') outdateEndpoints(turn, input.direct.lostEndpoints);
      if (input.direct.what === 'report') reportSoon(turn, input.direct.sum === true ? 'sum' : 'sha256');
      else if (input.direct.what === 'reload' && turn.state.session !== null) follow(turn, following.reload);
      else helloSoon(turn);
      return;
    case 'timer':
      onTimer(turn, input.timer);
      return;
  }
}

function onTimer(turn: Turn, name: RouterTimer): void {
  if (!turn.state.connected) return;
  switch (name) {
    case 'hello':
      // Prefer the controller that accepted the router, because another one may not speak its version. After a failure, ask any.
      sayHello(turn, turn.state.hello.attempt === 0 ? (turn.state.session?.controller ?? null) : null);
      return;
    case 'sync':
      follow(turn, following.onSyncTimer);
      return;
    case 'alert':
      sendAlert(turn);
      return;
    case 'heartbeat':
      beat(turn);
      return;
  }
}

function onStart(turn: Turn, finding: EndpointFinding): void {
  if (finding.found === 'list') {
    turn.state = {
      ...turn.state,
      endpoints: finding.list,
      follow: initialFollowOf(turn.state.settings, finding.list.position.timeline),
    };
    reportSkipped(turn, finding.skipped);
    return;
  }
  raise(turn, {
    code: 'router.endpoints.fallback',
    kind: '',
    severity: finding.found === 'missing' ? 'info' : 'warning',
    message: `the configured list of servers is used: ${finding.sentence}`,
    details: [finding.found],
  });
}

/** Catches up to the position from which broadcasts can be applied, and tells the leader that they arrive. */
function onBroadcastsHeard(turn: Turn, position: Position): void {
  const {
    session,
    follow: { held },
  } = turn.state;
  if (session === null) return;
  if (held !== null && comparable(held, position))
    follow(turn, (state, out) => following.onControllerPosition(state, position, out).follow);
  timer(turn, 'heartbeat', 0, Math.min(session.heartbeatMs, limits.resyncedHeartbeatMs));
}

/** Ends the session although NATS is still connected, as behind a leaf node that has lost its link. */
function onSilent(turn: Turn): void {
  const { state } = turn;
  if (state.session === null) return;
  turn.state = { ...state, session: null, reportDue: null, follow: following.pause(state.follow) };
  helloSoon(turn);
}

function onDisconnected(turn: Turn): void {
  const { state } = turn;
  turn.state = {
    ...state,
    connected: false,
    session: null,
    reportDue: null,
    hello: { ...state.hello, outstanding: false, due: null, attempt: 0, refusal: null, others: null },
    follow: following.pause(state.follow),
    alerts: { ...state.alerts, outstanding: false },
  };
}

/**
 * Schedules a report after a random delay, because all routers are asked at once. A repeated request does not cause a
 * second report.
 */
function reportSoon(turn: Turn, kind: ReportKind): void {
  if (turn.state.session === null || turn.state.reportDue !== null) return;
  turn.state = { ...turn.state, reportDue: kind };
  timer(turn, 'heartbeat', 0, limits.reportSpreadMs);
}

export function heartbeatOf(state: RouterState, session: Session): Omit<Heartbeat, 'counters' | 'report'> {
  const { settings, follow: followed, endpoints } = state;
  const succeeds = endpoints?.succeeds ?? [];
  return {
    v: protocolVersion,
    router: settings.router,
    incarnation: settings.incarnation,
    position: followed.held,
    endpoints: endpoints?.position ?? null,
    clusterId: (endpoints ?? state.origin)?.clusterId,
    ...(succeeds.length > 0 && succeeds.length <= predecessorsMax && { succeeds }),
    controller: session.controller,
    protocolVersion: session.protocolVersion,
    ...(state.settings.protocol.max > session.protocolVersion && { protocolMax: state.settings.protocol.max }),
    version: settings.version,
    scope: settings.scope,
    indexTypes: [...settings.indexTypes],
  };
}

function beat(turn: Turn): void {
  const { session, reportDue } = turn.state;
  if (session === null) return;
  turn.out.push({ effect: 'heartbeat', heartbeat: heartbeatOf(turn.state, session), reports: reportDue });
  turn.state = { ...turn.state, reportDue: null };
  timer(turn, 'heartbeat', session.heartbeatMs * 0.9, session.heartbeatMs * 1.1);
}

function onAlertAnswered(turn: Turn, id: string, taken: boolean): void {
  if (!turn.state.alerts.outstanding) return;
  const { alerts, retryMs } = answered(turn.state.alerts, id, taken);
  turn.state = { ...turn.state, alerts };
  if (retryMs === null) sendAlert(turn);
  else timer(turn, 'alert', retryMs / 4, retryMs);
}

function onKeyRead(turn: Turn, scope: RouterSettings['scope']): void {
  const settings = { ...turn.state.settings, scope };
  const { held, anchor, history } = turn.state.follow;
  turn.state = { ...turn.state, settings, follow: { ...initialFollowOf(settings, held?.timeline ?? anchor), history } };
}

function initialFollowOf({ scope, router }: RouterSettings, anchor: Timeline | null): following.Follow {
  return following.initialFollow(anchor, scope === 'own' ? router : null);
}
