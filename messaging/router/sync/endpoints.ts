/**
 * Decides which lists of controllers a router accepts, so that no message can leave the router unable to find a
 * controller. Pure; `endpoint-file.ts` keeps the accepted list on disk.
 */

import * as z from 'zod';
import { comparable, formatPosition, positionSchema, relateTimelines } from '../../position.js';
import { supportedVersions } from '../../protocol.js';
import { type EndpointList, endpointListSchema, endpointSchema } from '../../schemas/router.js';
import { compiled } from '../../util/compiled-schema.js';
import { firstProblem, plainWords } from '../../util/schema-problem.js';
import type { Origin } from './origin.js';

/** The rule by which a list was refused. */
export type EndpointRule =
  | 'undecodable'
  | 'unsupported-version'
  | 'empty'
  | 'no-address'
  | 'bad-address'
  | 'duplicate'
  | 'other-cluster'
  | 'timeline-conflict'
  | 'lower-epoch'
  | 'older';

export type EndpointDecision =
  | { readonly decision: 'accept'; readonly list: EndpointList }
  /** The list equals the router's current list. */
  | { readonly decision: 'same' }
  /** `sentence` explains to the operator what is wrong with the list. */
  | { readonly decision: 'refuse'; readonly rule: EndpointRule; readonly sentence: string };

/** Checks only the basic form, so that the rules below can name what is wrong. */
const looseListSchema = z.object({
  v: z.int(),
  cluster: z.string(),
  clusterId: z.string(),
  position: positionSchema,
  controllers: z.array(endpointSchema.extend({ addresses: z.array(z.string()).default([]) })),
});

const addressPattern = /^(?:[a-z]+:\/\/)?[^\s/,]+$/i;

/**
 * @param held the list that the router has, or null
 * @param incoming the received or stored list, not yet validated
 * @param cluster the name of the cluster that the router belongs to
 */
export function decideEndpoints(held: EndpointList | null, incoming: unknown, cluster: string): EndpointDecision {
  const loose = compiled(looseListSchema).safeParse(incoming, plainWords);
  if (!loose.success) return undecodable(loose.error);
  const { v, controllers, position } = loose.data;
  if (v < supportedVersions.min || v > supportedVersions.max)
    return refuse('unsupported-version', `it has version ${v}`);
  if (loose.data.cluster !== cluster)
    return refuse('other-cluster', `it belongs to the cluster ${loose.data.cluster}, not ${cluster}`);
  const broken = brokenEntry(controllers);
  if (broken !== null) return broken;
  const strict = compiled(endpointListSchema).safeParse(incoming, plainWords);
  if (!strict.success) return undecodable(strict.error);
  const list = asEndpointList(strict.data);
  if (list === null) return refuse('empty', 'it names no controller');
  return held === null ? { decision: 'accept', list } : compare(held, list, formatPosition(position));
}

function brokenEntry(
  controllers: readonly { readonly id: string; readonly addresses: readonly string[] }[],
): EndpointDecision | null {
  if (controllers.length === 0) return refuse('empty', 'it names no controller');
  const seen = new Set<string>();
  for (const { id, addresses } of controllers) {
    if (seen.has(id)) return refuse('duplicate', `it names the controller ${id} twice`);
    seen.add(id);
    if (addresses.every((address) => address.trim() === ''))
      return refuse('no-address', `it gives no address for the controller ${id}`);
    const bad = addresses.find((address) => !addressPattern.test(address));
    if (bad !== undefined)
      return refuse('bad-address', `${JSON.stringify(bad)} of the controller ${id} is not an address`);
  }
  return null;
}

/** Like {@link decideEndpoints}, for a router that has lost its list but knows its cluster from another file. */
export function decideByOrigin(origin: Origin, incoming: unknown, cluster: string): EndpointDecision {
  const decision = decideEndpoints(null, incoming, cluster);
  if (decision.decision !== 'accept') return decision;
  return compare(origin, decision.list, formatPosition(decision.list.position));
}

function compare(held: EndpointList | Origin, list: EndpointList, at: string): EndpointDecision {
  // Accept another cluster of the same name only if an operator has made it adopt this cluster's routers, and if its
  // timeline has a higher epoch. Lists of older controllers have no `succeeds`, so only their epoch is checked.
  const isAdopted = list.succeeds?.includes(held.clusterId) ?? true;
  const isSuccessor = isAdopted && list.position.timeline.epoch > held.position.timeline.epoch;
  if (held.clusterId !== list.clusterId && !isSuccessor) {
    return refuse('other-cluster', `its cluster id is ${list.clusterId}, but the router belongs to ${held.clusterId}`);
  }
  switch (relateTimelines(held.position.timeline, list.position.timeline)) {
    case 'older':
      return refuse(
        'lower-epoch',
        `its epoch is ${list.position.timeline.epoch}, but the current list has epoch ${held.position.timeline.epoch}`,
      );
    case 'conflict':
      return refuse(
        'timeline-conflict',
        `its timeline ${list.position.timeline.id} has the same epoch as the timeline ${held.position.timeline.id}`,
      );
    case 'newer':
      return { decision: 'accept', list };
    case 'same':
      break;
  }
  if (comparable(held.position, list.position) && list.position.index < held.position.index) {
    return refuse('older', `it is from position ${at}, but the current list is from ${formatPosition(held.position)}`);
  }
  return JSON.stringify(held) === JSON.stringify(list) ? { decision: 'same' } : { decision: 'accept', list };
}

function refuse(rule: EndpointRule, sentence: string): EndpointDecision {
  return { decision: 'refuse', rule, sentence };
}

/** Converts a valid list to the type that is never empty; null if the list is empty. */
export function asEndpointList(list: z.infer<typeof endpointListSchema>): EndpointList | null {
  const [first, ...rest] = list.controllers;
  return first === undefined ? null : { ...list, controllers: [first, ...rest] };
}

function undecodable(error: z.ZodError): EndpointDecision {
  return refuse('undecodable', `it is not valid: ${firstProblem(error, 'the list')}`);
}
