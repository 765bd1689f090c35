/** How a hello or a heartbeat changes the record of a router, and whether the router should send a new hello. Pure. */
import { readReport } from '../../../../../messaging/rules/rollout/programs.js';
import type { WireError } from '../../../../../messaging/wire/errors.js';
import { comparable, type Position } from '../../../../../messaging/wire/position.js';
import type { Heartbeat, HelloRequest } from '../../../../../messaging/wire/schemas/router.js';
import { grantedIntervalMs } from '../greeting/hello.js';
import { isBehind, keptUp, type Seen, type Standing, withShortReasons } from './router-record.js';

/** A router that has not switched to a new timeline after this many heartbeat intervals is notified again. */
const heartbeatsToComeOver = 6;

export function recordHello(
  seen: Seen,
  hello: HelloRequest,
  refused: WireError | null,
  model: Position | null,
  nowMs: number,
): void {
  if (seen.online && seen.incarnation !== hello.incarnation) seen.before = { incarnation: seen.incarnation, heard: 0 };
  // A process that was refused as the second one takes over once the first has gone.
  seen.twins?.delete(hello.incarnation);
  Object.assign(seen, {
    incarnation: hello.incarnation,
    version: hello.version,
    protocolMax: hello.protocol.max,
    endpoints: hello.endpoints === undefined ? seen.endpoints : hello.endpoints,
    clusterId: hello.clusterId ?? null,
    succeeds: hello.succeeds,
    entities: hello.entities ?? null,
    indexTypes: hello.indexTypes,
    ...(hello.directed === true && { scope: 'own' }),
    directed: hello.directed === true,
    hearsAll: hello.broadcasts === 'heard',
    applied: hello.applied && readReport(withShortReasons(hello.applied)),
    refused,
    left: false,
    told: refused === null ? { model, atMs: nowMs } : null,
  });
  seen.online = refused === null;
  if (seen.online) seen.disabling = undefined;
  else if (seen.disabling !== undefined) seen.disabling.isTold = true;
}

/** @param position the reported position, moved over the changes that did not concern a directed router */
export function recordHeartbeat(
  seen: Seen,
  heartbeat: Heartbeat,
  position: Position | null,
  standing: Standing,
  heartbeatMs: number,
): void {
  const { expected } = seen;
  const isLeaving = heartbeat.leaving === true;
  seen.twins?.delete(heartbeat.incarnation);
  const intervalMs = grantedIntervalMs(heartbeatMs, heartbeat.keepaliveMs);
  Object.assign(seen, {
    online: !isLeaving,
    left: isLeaving,
    link: heartbeat.link,
    isLoading: heartbeat.loadedBytes !== undefined,
    keepaliveMs: intervalMs > heartbeatMs ? intervalMs : undefined,
    refused: null,
    incarnation: heartbeat.incarnation,
    version: heartbeat.version,
    protocolVersion: heartbeat.protocolVersion,
    protocolMax: heartbeat.protocolMax ?? heartbeat.protocolVersion,
    controller: heartbeat.controller,
    scope: heartbeat.scope ?? 'whole',
    hearsAll: heartbeat.broadcasts === 'heard',
    endpoints: heartbeat.endpoints,
    clusterId: heartbeat.clusterId ?? null,
    succeeds: heartbeat.succeeds ?? seen.succeeds,
    entities: heartbeat.entities ?? null,
    counters: heartbeat.counters,
    indexTypes: heartbeat.indexTypes ?? seen.indexTypes,
    // A router that is reloading has no position, and its report describes the model that it is giving up.
    report: heartbeat.position === null ? null : (heartbeat.sum ?? heartbeat.report ?? seen.report),
    applied: heartbeat.applied && readReport(withShortReasons(heartbeat.applied)),
    expected: standing,
    follows:
      (!seen.isOverdue && keptUp(position, expected.model, standing.model)) || !isBehind(position, standing.model),
    isOverdue: false,
  });
}

/**
 * What the router seems to have missed, judged by the heartbeat that was just recorded; null if nothing.
 * @param expected the controller's positions at the previous heartbeat
 */
export function reasonForHello(
  seen: Seen,
  position: Position | null,
  expected: Seen['expected'],
  nowMs: number,
  heartbeatMs: number,
): string | null {
  // A router that is loading knows what it lacks, and on a full link the changes are still on their way.
  if (seen.left || seen.isLoading || seen.link === 'congested') return null;
  if (isBehind(position, expected.model) && !isComingOver(seen, expected.model, nowMs, heartbeatMs))
    return 'the model has changed';
  return isBehind(seen.endpoints, expected.endpoints) ? 'the list of controllers has changed' : null;
}

/**
 * Whether the router has been notified of the model's current timeline and is still loading the whole model. This can
 * take a while when thousands of routers load it.
 */
function isComingOver({ told, position }: Seen, model: Position | null, nowMs: number, heartbeatMs: number): boolean {
  if (told === null || told.model === null || model === null || position === null) return false;
  const isOfAnother = !comparable(position, model) && comparable(told.model, model);
  return isOfAnother && nowMs - told.atMs < heartbeatMs * heartbeatsToComeOver;
}
