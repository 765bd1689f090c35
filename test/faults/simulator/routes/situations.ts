/** The sets of lost routes. Servers are numbered from 0. */
import type { Random } from '../../../support/random.js';
import type { RouteFault } from '../fleet/routes.js';
import { type FrontKind, frontKinds } from './fronts.js';

const activities = ['writes', 'join', 'restore', 'rollout'] as const;
const faults: readonly RouteFault[] = ['closed', 'stalled'];

export interface Situation {
  readonly size: number;
  readonly leader: number;
  readonly lost: readonly (readonly [number, number])[];
  readonly fault: RouteFault;
  readonly front?: FrontKind;
  /** Whether the leader has a higher priority than the others. */
  readonly isPreferred: boolean;
  readonly during: (typeof activities)[number];
}

function pairsOf(size: number): Situation['lost'] {
  const all = [...Array(size).keys()];
  return all.flatMap((one) => all.slice(one + 1).map((other) => [one, other] as const));
}

const setsOfThree = Array.from({ length: 8 }, (_, bits) => pairsOf(3).filter((_pair, at) => (bits >> at) % 2 === 1));

/** Every set for each leader and each fault, and once more for a leader that must not hand over. */
export const ofThree: readonly Situation[] = setsOfThree.flatMap((lost) =>
  faults.flatMap((fault) => {
    const situation = { size: 3, lost, fault, during: 'writes' } as const;
    return [
      ...[0, 1, 2].map((leader) => ({ ...situation, leader, isPreferred: false })),
      { ...situation, leader: 0, isPreferred: true },
    ];
  }),
);

/** The leader stays behind its lost route, so the routers of the stages fall silent until they have moved. */
export const rollouts: readonly Situation[] = faults.flatMap((fault) =>
  [1, 2].map((other) => ({ size: 3, leader: 0, lost: [[0, other]], fault, isPreferred: true, during: 'rollout' })),
);

/** The first server, which is also the first address of the name, loses both of its routes. */
export const isolations: readonly Situation[] = faults.flatMap((fault): Situation[] => {
  const situation = { size: 3, leader: 1, lost: pairsOf(3).slice(0, 2), fault, isPreferred: false };
  return [
    { ...situation, during: 'rollout' },
    ...frontKinds.map((front) => ({ ...situation, front, during: 'writes' as const })),
  ];
});

export function drawOfFive(random: Random, count: number): readonly Situation[] {
  return Array.from({ length: count }, (_, at) => ({
    size: 5,
    leader: random.between(0, 4),
    lost: random.shuffle(pairsOf(5)).slice(0, random.between(1, 8)),
    fault: random.pick(faults),
    isPreferred: random.chance(0.2),
    during: activities[at % activities.length] ?? 'writes',
  }));
}

export function titleOf({ size, leader, lost, fault, isPreferred, during, front }: Situation): string {
  const routes = lost.map((pair) => pair.join('-')).join(' ') || 'none';
  return `${size} servers, ${isPreferred ? 'preferred ' : ''}leader ${leader}, ${fault}: ${routes}, during ${during}${front ? `, behind ${front}` : ''}`;
}

/** How many of the `running` servers this one reaches, with itself. */
export function reachOf({ size, lost }: Situation, server: number, running = [...Array(size).keys()]): number {
  return running.filter(
    (other) => other === server || !lost.some((pair) => pair.includes(server) && pair.includes(other)),
  ).length;
}
