/** The work that both sides of `npm run bench sites` do, so that Quorate and etcd are measured in the same way. */
import { setTimeout as sleep } from 'node:timers/promises';
import { fleetRouterId } from '../../support/fleet.js';
import { type Figures, forEachInFlight, quantile } from '../fleet/common.js';

export interface Sizes {
  readonly routers: number;
  readonly processes: number;
  readonly rounds: number;
}

export const sharedId = 'shared';
export const routerIds = ({ routers }: Sizes): readonly string[] =>
  Array.from({ length: routers }, (_, number) => fleetRouterId(number));

/** A router's own config has the router's id. The tag `timed` makes the simulated routers note when it arrives. */
export function configOf(id: string, round: string) {
  const data = { listen: 8080, upstream: `${id}.internal:80`, round };
  const type = id === sharedId ? 'shared.v1' : 'site.v1';
  return { kind: 'config', id, name: id, tags: { timed: round }, spec: { type, data } };
}

export interface Side {
  write(id: string, round: string): Promise<unknown>;
  /** Runs the writes of a round, and returns the time until each router held its config. */
  delaysOf(write: () => Promise<unknown>, round: string): Promise<readonly number[]>;
}

/** Lets the reports of the previous round pass. */
export const rest = ({ routers }: Sizes): Promise<void> => sleep(1_000 + routers / 2);

export async function measureDelivery(side: Side, sizes: Sizes): Promise<Figures> {
  async function median(name: string, ids: readonly string[], share: number): Promise<number> {
    const delays: number[] = [];
    for (let number = 0; number < sizes.rounds; number += 1) {
      const round = `${name}-${number}`;
      await rest(sizes);
      delays.push(
        quantile(await side.delaysOf(() => forEachInFlight(ids, (id) => side.write(id, round)), round), share),
      );
    }
    console.error(`${name}: ${delays.map(Math.round).join(', ')} ms`);
    return quantile(delays, 0.5);
  }
  return { own: await median('own', routerIds(sizes), 1), shared: await median('shared', [sharedId], 0.99) };
}
