/** Random lists of controllers for fuzzing, and a simple reference definition of a valid list. */
import type { Endpoint, EndpointList } from '../../../../messaging/index.js';
import type { Random } from '../../../support/random.js';

/** Generates a list that may be invalid in any way, often only slightly. */
export function anyList(random: Random): unknown {
  const addresses = () =>
    Array.from({ length: random.between(0, 2) }, () =>
      random.pick(['nats://a:1', 'b:2', '', ' ', 'x y', 7 as unknown as string]),
    );
  const controllers = Array.from({ length: random.between(0, 3) }, () => ({
    id: random.pick(['n1', 'n2', 'n3', '']),
    name: 'controller',
    role: 'voter',
    protocol: { min: 1, max: 1 },
    addresses: ['nats://127.0.0.1:4'],
    ...(random.chance(0.4) ? { addresses: addresses() } : {}),
  }));
  const list: Record<string, unknown> = {
    v: random.pick([1, 1, 1, 2]),
    cluster: random.pick(['test', 'test', 'other']),
    clusterId: random.pick(['cluster-id', 'cluster-id', 'other']),
    ...random.pick([{}, { succeeds: [] }, { succeeds: ['cluster-id'] }, { succeeds: ['other'] }]),
    position: {
      timeline: { id: random.pick(['A', 'B']), epoch: random.between(1, 4) },
      indexType: random.pick(['raft', 'legacy']),
      index: random.between(0, 100),
    },
    controllers,
  };
  if (random.chance(0.1)) delete list[random.pick(Object.keys(list))];
  return random.chance(0.05) ? random.pick([null, [], 'x', 5, undefined]) : list;
}

/** Whether a router must accept `incoming`, because it equals the held list or may replace it. */
export function isGoodAfter(held: EndpointList | null, incoming: unknown): boolean {
  const list = incoming as EndpointList | null;
  if (list === null || typeof list !== 'object' || !Array.isArray(list.controllers)) return false;
  const { v, cluster, clusterId, position, controllers } = list;
  if (![1, 2].includes(v) || cluster !== 'test' || clusterId === undefined || position === undefined) return false;
  const isReachable = ({ id, addresses }: { readonly id: string; readonly addresses: readonly unknown[] }) =>
    id !== '' && addresses.some((each) => typeof each === 'string' && /^[^ ]+$/.test(each));
  if (!controllers.some(isReachable)) return false;
  if (held === null) return true;
  const [now, was] = [position, held.position];
  if (now.timeline.epoch > was.timeline.epoch) return [clusterId, ...(list.succeeds ?? [])].includes(held.clusterId);
  if (clusterId !== held.clusterId || now.timeline.epoch < was.timeline.epoch) return false;
  return now.timeline.id === was.timeline.id && (now.indexType !== was.indexType || now.index >= was.index);
}

/** What a router keeps of a list from {@link anyList} that it accepts. */
export function usablePartOf(list: EndpointList): EndpointList {
  const byId = new Map<string, Endpoint>();
  for (const entry of list.controllers) {
    const own = entry.addresses.filter((each) => /:\d/.test(each)).map((each) => each.replace(/^b/, 'nats://b'));
    const addresses = [...new Set([...(byId.get(entry.id)?.addresses ?? []), ...own])];
    if (entry.id !== '' && own.length > 0) byId.set(entry.id, { ...entry, addresses });
  }
  return { ...list, controllers: [...byId.values()] } as EndpointList;
}
