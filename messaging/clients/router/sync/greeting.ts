/**
 * The hello, which is the handshake between a router and the controllers. This module chooses the controller to ask,
 * checks versions and timelines, and handles the list of controllers in the answer. Pure.
 */
import * as z from 'zod';
import { backoffMs } from '../../../util/backoff.js';
import { isRetryable, QuorateError, type WireError } from '../../../wire/errors.js';
import { identifierSchema } from '../../../wire/identifiers.js';
import { type Position, relateTimelines } from '../../../wire/position.js';
import { agreeVersion, peerReleaseMin, peerVersionMin } from '../../../wire/protocol.js';
import {
  controllersMax,
  type EndpointList,
  type HelloReply,
  type HelloRequest,
  keepaliveMaxMs,
  predecessorsMax,
} from '../../../wire/schemas/router.js';
import { routerLimits as limits } from '../limits.js';
import { decideEndpoints, type EndpointRule, type Skipped, senderOf } from './endpoints.js';
import * as following from './follow.js';
import { follow, type RouterState, raise, type Session, sendAlert, type Turn, timer } from './turn.js';

export function sayHello(turn: Turn, controller: string | null): void {
  const { state } = turn;
  const { settings } = state;
  const request = state.hello.request + 1;
  const { endpoints } = state;
  const known = endpoints ?? state.origin;
  const succeeds = endpoints?.succeeds;
  turn.state = { ...state, hello: { ...state.hello, request, controller, endpoints, outstanding: true, due: null } };
  const hello: HelloRequest = {
    router: settings.router,
    version: settings.version,
    protocol: settings.protocol,
    indexTypes: [...settings.indexTypes],
    position: state.follow.held,
    endpoints: known?.position ?? null,
    clusterId: known?.clusterId,
    ...(succeeds !== undefined && succeeds.length <= predecessorsMax && { succeeds }),
    incarnation: settings.incarnation,
  };
  turn.out.push({ effect: 'count', counter: 'hellos' }, { effect: 'hello', request, hello, controller });
}

export function onHelloAnswered(turn: Turn, request: number, reply: HelloReply | null): void {
  const { hello, session } = turn.state;
  if (!hello.outstanding || hello.request !== request) return;
  turn.state = { ...turn.state, hello: { ...hello, outstanding: false } };
  // The controller of this session does not answer, so ask any other.
  if (reply === null && session !== null && hello.controller !== null) sayHello(turn, null);
  else if (reply === null) askNext(turn, () => helloAgain(turn, limits.unservedRetryMs));
  else if (reply.ok) onWelcome(turn, reply);
  else if (isRetryable(QuorateError.fromWire(reply.error))) helloAgain(turn);
  else onDeclined(turn, reply.error);
}

type Welcome = HelloReply & { readonly ok: true };

function onWelcome(turn: Turn, reply: Welcome): void {
  const { protocol } = turn.state.settings;
  if (reply.protocolVersion < protocol.min || reply.protocolVersion > protocol.max) {
    const message = `the controller ${reply.controller} uses protocol version ${reply.protocolVersion}`;
    onDeclined(turn, new QuorateError('unsupported-version', message).toWire());
  } else if (isOfStranger(turn, reply)) helloAgain(turn, limits.unservedRetryMs);
  else onAccepted(turn, reply);
}

/** Whether the answer comes from another cluster, or from a timeline that the router does not trust. */
function isOfStranger(turn: Turn, reply: Welcome): boolean {
  const keepsItsOwn = reply.endpoints === undefined && turn.state.endpoints !== null;
  const refused = keepsItsOwn ? null : takeEndpoints(turn, reply.endpoints, turn.state.hello.endpoints);
  if (refused !== null && rulesOfStrangers.has(refused)) return true;
  let isStranger = false;
  follow(turn, (state, out) => {
    const decided = following.onControllerPosition(state, reply.position, out);
    isStranger = decided.refused !== null;
    return decided.follow;
  });
  // The router is about to load this cluster's model, so it must remember the cluster even if the list was unusable.
  const sender = isStranger || turn.state.endpoints !== null ? undefined : senderOf(reply.endpoints);
  if (sender !== undefined)
    turn.state = { ...turn.state, origin: { clusterId: sender.clusterId, position: { ...sender.position, index: 0 } } };
  return isStranger;
}

export const rulesOfStrangers: ReadonlySet<EndpointRule> = new Set([
  'other-cluster',
  'timeline-conflict',
  'lower-epoch',
]);

function onAccepted(turn: Turn, reply: Welcome): void {
  const before = turn.state.session;
  const isFirst = before === null;
  const heartbeatMs = Math.min(limits.heartbeatMaxMs, Math.max(limits.heartbeatMinMs, reply.heartbeatMs));
  const session: Session = {
    controller: reply.controller,
    protocolVersion: reply.protocolVersion,
    heartbeatMs,
    ...(reply.keepaliveMs !== undefined && { keepaliveMs: Math.min(reply.keepaliveMs, keepaliveMaxMs) }),
  };
  turn.state = { ...turn.state, session, hello: { ...turn.state.hello, attempt: 0, refusal: null, others: null } };
  if (reply.protocolVersion !== before?.protocolVersion) warnIfOutdated(turn, reply);
  if (!isFirst) {
    // If a different controller has accepted the router, send an early heartbeat, so that all controllers learn of
    // that.
    if (before?.controller !== reply.controller)
      timer(turn, 'heartbeat', 0, Math.min(heartbeatMs, limits.resyncedHeartbeatMs));
    return;
  }
  timer(turn, 'heartbeat', 0, heartbeatMs);
  follow(turn, following.resume);
  sendAlert(turn);
}

/**
 * Warns of a controller that is too old. The router follows it anyway, so that an upgrade in the wrong order does not cut it off.
 */
function warnIfOutdated(turn: Turn, { controller, protocolVersion }: Welcome): void {
  if (protocolVersion >= Math.min(peerVersionMin, turn.state.settings.protocol.max)) return;
  raise(turn, {
    code: 'router.controller.outdated',
    kind: '',
    severity: 'warning',
    message: `the controller ${controller} is older than ${peerReleaseMin}, which this router does not support`,
    details: ['Upgrade the controllers.'],
  });
}

/**
 * Handles a refused hello. If the reason is an unsupported version, the router first tries every other controller that
 * may support its version.
 */
function onDeclined(turn: Turn, error: WireError): void {
  turn.out.push({ effect: 'count', counter: 'hellosRefused' });
  if (error.code === 'unsupported-version' && turn.state.hello.others === null)
    setOthers(turn, othersFor(turn.state, error));
  askNext(turn, () => onRefused(turn, error));
}

/**
 * The controllers to try next: those that the refusal names, or else those in the router's list. Both sources may be
 * outdated, so they are used only to choose the controllers to ask.
 */
function othersFor({ endpoints, settings, hello }: RouterState, error: WireError): readonly string[] {
  const named = z.array(identifierSchema).max(controllersMax).safeParse(error.details?.['controllers']);
  if (named.success) return named.data;
  return (endpoints?.controllers ?? [])
    .filter((each) => each.id !== hello.controller && agreeVersion(each.protocol, settings.protocol) !== null)
    .map((each) => each.id);
}

function setOthers(turn: Turn, others: readonly string[] | null): void {
  turn.state = { ...turn.state, hello: { ...turn.state.hello, others } };
}

/** Asks the next controller in turn; calls `last` when none is left. */
function askNext(turn: Turn, last: () => void): void {
  const [next, ...others] = turn.state.hello.others ?? [];
  setOthers(turn, next === undefined ? null : others);
  if (next === undefined) last();
  else sayHello(turn, next);
}

/** Handles the case that no controller accepts this router: raises an alarm, and schedules the next hello. */
function onRefused(turn: Turn, error: WireError): void {
  turn.state = {
    ...turn.state,
    session: null,
    hello: { ...turn.state.hello, refusal: error },
    follow: following.pause(turn.state.follow),
  };
  raise(turn, {
    code: 'router.hello.refused',
    kind: error.code,
    severity: 'error',
    message: `the controllers refuse this router: ${error.message}`,
    details: [error.remedy],
  });
  // During an upgrade another controller may accept the router soon, so retry quickly at first and then less often.
  helloAgain(turn, limits.refusedRetryMs);
}

function helloAgain(turn: Turn, waitMaxMs: number = limits.retryWaitMaxMs): void {
  const { hello } = turn.state;
  const waitMs = backoffMs(hello.attempt, limits.retryWaitMinMs, waitMaxMs);
  turn.state = { ...turn.state, hello: { ...hello, attempt: Math.min(hello.attempt + 1, 32), others: null } };
  helloIn(turn, 'later', waitMs / 4, waitMs);
}

/**
 * Schedules a hello, unless one is already outstanding or due soon. Restarting the timer for each message could
 * postpone the hello for ever.
 */
export function helloSoon(turn: Turn): void {
  const { outstanding, due } = turn.state.hello;
  if (!outstanding && due !== 'soon') helloIn(turn, 'soon', 0, limits.helloSpreadMs);
}

function helloIn(turn: Turn, due: 'soon' | 'later', minMs: number, maxMs: number): void {
  turn.state = { ...turn.state, hello: { ...turn.state.hello, due } };
  timer(turn, 'hello', minMs, maxMs);
}

/**
 * Accepts or refuses a list of controllers. Returns the rule by which the list was refused, or null.
 * @param heldBefore the router's list at the time when this one was requested. If a newer list has arrived since then,
 * the answer is merely outdated, so no alert is raised.
 */
export function takeEndpoints(
  turn: Turn,
  incoming: unknown,
  heldBefore: EndpointList | null = turn.state.endpoints,
): EndpointRule | null {
  const { state } = turn;
  const decide = (held: EndpointList | null) =>
    decideEndpoints(held ?? state.origin ?? null, incoming, state.settings.cluster);
  const decision = decide(state.endpoints);
  switch (decision.decision) {
    case 'same':
      return null;
    case 'refuse':
      if (wasOvertaken(decision.rule) && decide(heldBefore).decision !== 'refuse') return decision.rule;
      turn.out.push({ effect: 'count', counter: 'endpointsRefused' });
      raise(turn, {
        code: 'router.endpoints.refused',
        kind: decision.rule,
        severity: decision.rule === 'older' ? 'info' : 'warning',
        message: `a list of controllers was refused: ${decision.sentence}`,
        details: [decision.rule],
      });
      return decision.rule;
    case 'accept':
      turn.out.push(
        { effect: 'count', counter: 'endpointsAccepted' },
        { effect: 'save-endpoints', list: decision.list },
      );
      reportSkipped(turn, decision.skipped);
      onNewHistory(turn, decision.list.position);
      onRemoved(turn, decision.list);
      turn.state = {
        ...turn.state,
        endpoints: decision.list,
        follow: { ...turn.state.follow, anchor: decision.list.position.timeline },
      };
      return null;
  }
}

export function reportSkipped(turn: Turn, skipped: readonly Skipped[] = []): void {
  const [first] = skipped;
  if (first === undefined) return;
  raise(turn, {
    code: 'router.endpoints.skipped',
    kind: first.rule,
    severity: 'warning',
    message: `a part of the list of controllers is skipped: ${first.sentence}`,
    details: [...new Set(skipped.map(({ rule }) => rule))],
  });
}

function wasOvertaken(rule: EndpointRule): boolean {
  return rule === 'older' || rule === 'lower-epoch';
}

/** Sends a new hello if the controller that accepted this router has left the cluster. */
function onRemoved(turn: Turn, { controllers }: EndpointList): void {
  const { session } = turn.state;
  if (session !== null && !controllers.some(({ id }) => id === session.controller)) helloSoon(turn);
}

/** A list on a newer timeline outdates the router's model, and whatever the router is fetching. */
function onNewHistory(turn: Turn, position: Position): void {
  const { held, target, sync } = turn.state.follow;
  const known = held ?? target;
  if (known === null || relateTimelines(known.timeline, position.timeline) !== 'newer') return;
  if (sync !== null)
    follow(turn, (state, out) => following.onControllerPosition(state, { ...position, index: 0 }, out).follow);
  helloSoon(turn);
}
