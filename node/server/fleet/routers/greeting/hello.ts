/** Decides how a controller answers a router's hello. Pure. */

import { configWithReferences } from '../../../../../messaging/rules/model/plain-readers.js';
import { revokedTag } from '../../../../../messaging/rules/registers/revocation.js';
import { shellOperands } from '../../../../../messaging/util/shell-word.js';
import { QuorateError, type WireError } from '../../../../../messaging/wire/errors.js';
import { isDisabledRouter } from '../../../../../messaging/wire/kinds/router.js';
import { comparable, type Position } from '../../../../../messaging/wire/position.js';
import {
  agreeVersion,
  protocolVersion,
  supportedVersions,
  type VersionRange,
} from '../../../../../messaging/wire/protocol.js';
import { supportsDirected } from '../../../../../messaging/wire/schemas/directed.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import {
  type EndpointList,
  type HelloReply,
  type HelloRequest,
  keepaliveMaxMs,
} from '../../../../../messaging/wire/schemas/router.js';
import { serviceLimits as limits } from '../limits.js';
import type { RouterModelReader } from '../model-reader.js';

export interface HelloFacts {
  readonly controller: string;
  readonly heartbeatMs: number;
  /** If true, keepalives are not offered. */
  readonly fullHeartbeats?: boolean;
  /** Protocol versions that this controller may use with routers. */
  readonly protocol?: VersionRange;
  readonly position: Position | null;
  /** The router's entity, or null if the router is not in the model. */
  readonly router: Entity | null;
  readonly wasDeletedDisabled?: boolean;
  /** See {@link refusalAsPlainOnly}. */
  readonly plainOnlyRefusal?: WireError | null;
  readonly endpoints: EndpointList | null;
  /** Whether another process with this id came online first. */
  readonly isTwin?: boolean;
  /** Number of routers that were recently online, and so would reconnect after a restart of NATS. */
  readonly fleetSize?: number;
  /** Milliseconds since 1970. */
  readonly at?: number;
}

/**
 * Returns the reason to refuse a router, or null if it is accepted. If controllers of another version may accept the
 * router, the refusal lists them in `details.controllers`, and the router tries them before it gives up.
 */
export function refusalOf(hello: HelloRequest, facts: HelloFacts): WireError | null {
  const ours = facts.protocol ?? supportedVersions;
  if (agreeVersion(ours, hello.protocol) === null) {
    const { min, max } = hello.protocol;
    return new QuorateError(
      'unsupported-version',
      `the router supports versions ${min} to ${max}, but the controllers support ${ours.min} to ${ours.max}`,
      {
        remedy: max < ours.min ? 'Upgrade the router.' : 'Upgrade the controllers.',
        details: { controllers: othersThatSpeak(hello.protocol, facts) },
      },
    ).toWire();
  }
  if (facts.isTwin === true) return twinError(hello.router);
  const disabled = refusalAsDisabled(hello.router, facts);
  if (disabled !== null) return disabled;
  if (facts.position !== null && !hello.indexTypes.includes(facts.position.indexType)) {
    return new QuorateError('hello-refused', `the router does not support ${facts.position.indexType} indexes`, {
      remedy: 'Upgrade the router.',
    }).toWire();
  }
  return facts.plainOnlyRefusal ?? null;
}

/**
 * Returns the refusal for a router that cannot fetch contents, if one of its configs refers to a stored file. A refused router
 * keeps running its current configs.
 */
export function refusalAsPlainOnly(router: string, model: RouterReader): WireError | null {
  const config = configWithReferences(model.entity('router', router) ?? { spec: {} }, (id) =>
    model.entity('config', id),
  );
  if (config === undefined) return null;
  return new QuorateError(
    'unsupported-version',
    `the router is too old to fetch the stored files of the config ${config.name}`,
    {
      remedy:
        'Upgrade the router to 0.13.0 or later, or run `quorate apply` again, which stores its configs as plain data.',
      details: { plainOnly: true },
    },
  ).toWire();
}

/** Returns a refusal if the router is disabled in the model, regardless of its version. Otherwise returns null. */
export function refusalByModel(router: string, model: RouterReader): WireError | null {
  return refusalAsDisabled(router, modelFactsOf(router, model));
}

type RouterReader = Pick<RouterModelReader, 'entity' | 'wasDeletedDisabled'>;
type ModelFacts = Pick<HelloFacts, 'router' | 'wasDeletedDisabled'>;

export function modelFactsOf(id: string, model: RouterReader): ModelFacts {
  const router = model.entity('router', id) ?? null;
  return { router, wasDeletedDisabled: router === null && model.wasDeletedDisabled?.(id) };
}

function refusalAsDisabled(id: string, { router, wasDeletedDisabled }: ModelFacts): WireError | null {
  if (wasDeletedDisabled !== true) return isDisabledRouter(router) ? disabledError(id, router) : null;
  return new QuorateError('hello-refused', `the router ${id} was disabled, and then deleted`, {
    remedy: `To let it connect again: quorate model create router --id=${id} --name=${id}`,
    details: { disabled: true },
  }).toWire();
}

function disabledError(router: string, entity: Entity | null): WireError {
  const revoked = entity?.tags[revokedTag];
  if (revoked !== undefined) {
    return new QuorateError('hello-refused', `the key of router ${router} was revoked at ${revoked}`, {
      remedy: `To let it connect again: quorate auth enrol router ${shellOperands(router)}`,
      details: { disabled: true },
    }).toWire();
  }
  return new QuorateError('hello-refused', `the router ${router} is disabled in the model`, {
    remedy: `Enable it: quorate model update router ${shellOperands(router, ' --set disabled=false')}`,
    details: { disabled: true },
  }).toWire();
}

function twinError(router: string): WireError {
  return new QuorateError('hello-refused', `another process is already connected as router ${router}`, {
    remedy: `Stop one of them. If this machine is a copy of the other one, give it its own id, key and directory: quorate auth enrol router NEW-ID`,
  }).toWire();
}

function othersThatSpeak(range: VersionRange, { controller, endpoints }: HelloFacts): readonly string[] {
  return (endpoints?.controllers ?? [])
    .filter((each) => each.id !== controller && agreeVersion(each.protocol, range) !== null)
    .map((each) => each.id);
}

/** Whether the refusal lists other controllers that may accept the router. */
export function namesOthers(refusal: WireError): boolean {
  const others = refusal.details?.['controllers'];
  return Array.isArray(others) && others.length > 0;
}

/** False only for a controller that `QUORATE_PROTOCOL_MAX` limits. */
export function offersDirected({ protocol = supportedVersions }: Pick<HelloFacts, 'protocol'>): boolean {
  return supportsDirected({ protocol });
}

/** The interval at which a router is heard that has asked for `wantedMs`. */
export function grantedIntervalMs(heartbeatMs: number, wantedMs = 0): number {
  return Math.max(heartbeatMs, Math.min(wantedMs, keepaliveMaxMs));
}

function keepalivesFor(
  { keepaliveMs }: HelloRequest,
  { heartbeatMs, fullHeartbeats }: HelloFacts,
): { readonly keepaliveMs?: number } {
  if (fullHeartbeats === true || keepaliveMs === undefined) return {};
  return { keepaliveMs: grantedIntervalMs(heartbeatMs, keepaliveMs) };
}

export function answerHello(hello: HelloRequest, facts: HelloFacts): HelloReply {
  const refusal = refusalOf(hello, facts);
  if (refusal !== null) return { v: protocolVersion, ok: false, error: refusal };
  const agreed = agreeVersion(facts.protocol ?? supportedVersions, hello.protocol);
  if (facts.position === null || facts.endpoints === null || agreed === null) {
    return {
      v: protocolVersion,
      ok: false,
      error: new QuorateError('behind', 'this controller is not yet a member, or has no model yet').toWire(),
    };
  }
  const { fleetSize = 0 } = facts;
  return {
    v: protocolVersion,
    ok: true,
    controller: facts.controller,
    protocolVersion: agreed,
    heartbeatMs: facts.heartbeatMs,
    ...keepalivesFor(hello, facts),
    ...(facts.at !== undefined && { at: facts.at }),
    ...(fleetSize >= limits.largeFleetMin && { reconnectSpreadMs: fleetSize * limits.reconnectMsPerRouter }),
    ...(holdsNewerThan(facts.endpoints, hello) ? {} : { endpoints: facts.endpoints }),
    position: facts.position,
    ...(hello.directed === true && offersDirected(facts) && { directed: true }),
  };
}

/**
 * Whether the router already has a newer list of controllers, from a membership change that this controller has not
 * applied yet. The router would have no use for the older list.
 */
function holdsNewerThan({ position }: EndpointList, { endpoints: held }: HelloRequest): boolean {
  return held !== undefined && held !== null && comparable(held, position) && position.index < held.index;
}
