/** Makes the list of controllers for routers. The type of the result rules out an empty list. */

import { advertisedOf } from '../../../../../messaging/nats/advertised.js';
import type { Position } from '../../../../../messaging/wire/position.js';
import { protocolVersion } from '../../../../../messaging/wire/protocol.js';
import {
  controllersMax,
  type Endpoint,
  type EndpointList,
  endpointNameMax,
} from '../../../../../messaging/wire/schemas/router.js';
import type { Member } from '../../../../../messaging/wire/schemas/status.js';
import type { ModelStore } from '../../../../model/store.js';
import type { Configuration } from '../../../../raft/types.js';

export interface EndpointSource {
  readonly cluster: string;
  readonly clusterId: string;
  /** See `EndpointList.succeeds`. Default: none. */
  readonly succeeds?: readonly string[];
  /** Position at which the configuration was committed. */
  readonly position: Position;
  /** Members of the *committed* configuration. */
  readonly members: readonly Endpoint[];
}

/**
 * Builds the list from the members that have an address. Returns null if there are none, and no list is sent then. A
 * stored member record may hold an unusable address, and a router may refuse a whole list for one bad entry.
 */
export function makeEndpointList(source: EndpointSource): EndpointList | null {
  const all = advertisedOf(source.members.flatMap(({ addresses }) => addresses)).addresses;
  const usable = source.members
    .map((member) => {
      const own = advertisedOf(member.addresses).addresses;
      // A member with only unusable addresses stays in the list, because routers read its protocol versions there.
      const addresses = own.length > 0 || member.addresses.length === 0 ? own : all.slice(0, 1);
      return { ...member, name: member.name.slice(0, endpointNameMax), addresses: [...addresses] };
    })
    .filter((member) => member.addresses.length > 0)
    .sort((one, other) => (one.id < other.id ? -1 : 1))
    .slice(0, controllersMax);
  const [first, ...rest] = usable;
  if (first === undefined) return null;
  return {
    v: protocolVersion,
    cluster: source.cluster,
    clusterId: source.clusterId,
    succeeds: [...(source.succeeds ?? [])],
    position: source.position,
    controllers: [first, ...rest],
  };
}

/**
 * Returns a getter for the list of controllers in the committed and applied configuration. The getter returns null if
 * this controller is not in that configuration, and the controller then sends no list. The list is cached until the
 * members change, because every hello and heartbeat needs it.
 */
export function endpointsOf(
  store: Pick<ModelStore, 'meta' | 'records'>,
  cluster: string,
  nodeId: string,
): () => EndpointList | null {
  let kept: { readonly key: string; readonly list: EndpointList | null } | null = null;
  return () => {
    const meta = store.meta();
    if (meta === undefined) return null;
    const position = { ...meta.position, index: meta.membersIndex };
    const key = `${position.timeline.id} ${position.indexType} ${position.index}`;
    if (kept?.key !== key) {
      const members = membersOf(
        meta.configuration,
        store.records('member').map((record) => record.value),
      );
      const isMember = members.some((member) => member.id === nodeId);
      const succeeds = store.records('predecessor').map((record) => record.key);
      kept = {
        key,
        list: isMember ? makeEndpointList({ cluster, clusterId: meta.clusterId, succeeds, position, members }) : null,
      };
    }
    return kept.list;
  };
}

function membersOf(configuration: Configuration, known: readonly Member[]): readonly Endpoint[] {
  const { voters, votersOutgoing, learners, learnersNext } = configuration;
  const votes = new Set([...voters, ...votersOutgoing]);
  const ids = new Set([...votes, ...learners, ...learnersNext]);
  return known
    .filter((member) => ids.has(member.id))
    .map(({ id, name, addresses, protocol }) => ({
      id,
      name,
      addresses: [...addresses],
      role: votes.has(id) ? 'voter' : 'learner',
      protocol,
    }));
}
