/**
 * Decides which lists of controllers a router accepts, so that no message can leave the router unable to find a
 * controller. Pure; `endpoint-file.ts` keeps the accepted list on disk.
 */

import * as z from 'zod';
import { sortOutAddresses } from '../../../nats/address.js';
import { skippedInWords } from '../../../nats/advertised.js';
import { compiled } from '../../../util/compiled-schema.js';
import { firstProblem, plainWords } from '../../../util/schema-problem.js';
import { comparable, formatPosition, type Position, relateTimelines } from '../../../wire/position.js';
import { supportedVersions } from '../../../wire/protocol.js';
import {
  addressesMax,
  controllersMax,
  type Endpoint,
  type EndpointList,
  endpointListSchema,
  endpointSchema,
} from '../../../wire/schemas/router.js';

export type EndpointFinding =
  | { readonly found: 'list'; readonly list: EndpointList; readonly skipped?: readonly Skipped[] }
  /** The file holds no usable list; `sentence` describes the problem. */
  | { readonly found: 'missing' | 'empty' | 'damaged' | 'unreadable'; readonly sentence: string };

export interface Origin {
  readonly clusterId: string;
  /** The beginning of the newest timeline that the router has followed. */
  readonly position: Position;
}

/** The rule by which a list was refused, or a part of it was skipped. */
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

/** An entry or an address that was left out of an accepted list. */
export interface Skipped {
  readonly rule: EndpointRule;
  readonly sentence: string;
}

export type EndpointDecision =
  | { readonly decision: 'accept'; readonly list: EndpointList; readonly skipped?: readonly Skipped[] }
  /** The list equals the router's current list. */
  | { readonly decision: 'same' }
  /** `sentence` explains to the operator what is wrong with the list. */
  | { readonly decision: 'refuse'; readonly rule: EndpointRule; readonly sentence: string };

/** The cluster and the timeline that a list or a refusal comes from. */
const senderSchema = endpointListSchema.pick({ clusterId: true, succeeds: true, position: true });
export type Sender = z.infer<typeof senderSchema>;

/** Leaves the entries unchecked, so that each is judged by itself. */
const looseListSchema = z.object({ ...endpointListSchema.shape, v: z.int(), controllers: z.array(z.unknown()) });
const looseEntrySchema = endpointSchema.extend({ addresses: z.array(z.unknown()).default([]) });

/**
 * @param held the list that the router has, or else the cluster that its model came from, or null
 * @param incoming the received or stored list, not yet validated
 * @param cluster the name of the cluster that the router belongs to
 */
export function decideEndpoints(held: EndpointList | null, incoming: unknown, cluster: string): EndpointDecision;
export function decideEndpoints(held: Origin | null, incoming: unknown, cluster: string): EndpointDecision;
export function decideEndpoints(held: Origin | null, incoming: unknown, cluster: string): EndpointDecision {
  // The sender comes first, because a stranger must be recognised however broken its list is.
  const sender = senderOf(incoming);
  const stranger = held && sender && strangerRule(held, sender);
  if (stranger) return refuse(stranger.rule, stranger.sentence);
  const loose = compiled(looseListSchema).safeParse(incoming, plainWords);
  if (!loose.success) return undecodable(loose.error);
  const { v, position } = loose.data;
  if (v < supportedVersions.min || v > supportedVersions.max)
    return refuse('unsupported-version', `it has version ${v}`);
  if (loose.data.cluster !== cluster)
    return refuse('other-cluster', `it belongs to the cluster ${loose.data.cluster}, not ${cluster}`);
  const { controllers, skipped } = usableEntries(loose.data.controllers);
  const list = asEndpointList({ ...loose.data, controllers });
  if (list === null) return refuse(skipped[0]?.rule ?? 'empty', skipped[0]?.sentence ?? 'it names no controller');
  if (held !== null && comparable(held.position, position) && position.index < held.position.index) {
    const at = formatPosition(position);
    const heldAt = formatPosition(held.position);
    return refuse('older', `it is from position ${at}, but the current list is from ${heldAt}`);
  }
  return JSON.stringify(held) === JSON.stringify(list)
    ? { decision: 'same' }
    : { decision: 'accept', list, ...(skipped.length > 0 && { skipped }) };
}

/** Keeps every address that can be dialled. An unusable entry or address never costs another. */
function usableEntries(entries: readonly unknown[]): { controllers: Endpoint[]; skipped: Skipped[] } {
  const byId = new Map<string, Endpoint>();
  const skipped: Skipped[] = [];
  for (const given of entries) {
    const entry = compiled(looseEntrySchema).safeParse(given, plainWords);
    if (!entry.success) {
      skipped.push({ rule: 'undecodable', sentence: firstProblem(entry.error, 'an entry') });
      continue;
    }
    const { id } = entry.data;
    const texts = entry.data.addresses.map((each) => (typeof each === 'string' && each.length <= 512 ? each : '?'));
    const earlier = byId.get(id);
    const sorted = sortOutAddresses([...(earlier?.addresses ?? []), ...texts]);
    if (earlier !== undefined) skipped.push({ rule: 'duplicate', sentence: `it names the controller ${id} twice` });
    if (texts.every((text) => text.trim() === ''))
      skipped.push({ rule: 'no-address', sentence: `it gives no address for the controller ${id}` });
    else if (sorted.skipped.length > 0)
      skipped.push({
        rule: 'bad-address',
        sentence: `${skippedInWords(sorted.skipped)} of the controller ${id} cannot be dialled`,
      });
    if (sorted.usable.length > 0)
      byId.set(id, { ...(earlier ?? entry.data), addresses: sorted.usable.slice(0, addressesMax) });
  }
  return { controllers: [...byId.values()].slice(0, controllersMax), skipped };
}

export function senderOf(given: unknown): Sender | undefined {
  return compiled(senderSchema).safeParse(given).data;
}

/**
 * Why the router must neither follow nor obey this sender; null if it is the router's own cluster or a successor, on a
 * timeline that is neither older nor a rival.
 */
export function strangerRule(own: Origin, { clusterId, succeeds, position: { timeline } }: Sender): Skipped | null {
  const known = own.position.timeline;
  // Accept another cluster of the same name only if an operator has made it adopt this cluster's routers, and if its
  // timeline has a higher epoch.
  const isSuccessor = succeeds?.includes(own.clusterId) === true && timeline.epoch > known.epoch;
  if (own.clusterId !== clusterId && !isSuccessor)
    return {
      rule: 'other-cluster',
      sentence: `its cluster id is ${clusterId}, but the router belongs to ${own.clusterId}`,
    };
  switch (relateTimelines(known, timeline)) {
    case 'older':
      return {
        rule: 'lower-epoch',
        sentence: `its epoch is ${timeline.epoch}, but the current list has epoch ${known.epoch}`,
      };
    case 'conflict':
      return {
        rule: 'timeline-conflict',
        sentence: `its timeline ${timeline.id} has the same epoch as the timeline ${known.id}`,
      };
    case 'newer':
    case 'same':
      return null;
  }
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
