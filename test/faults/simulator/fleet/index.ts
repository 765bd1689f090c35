/** One schedule of whole controllers, real router clients and API clients, on a simulated bus in virtual time. */
import type { Coverage } from '../coverage.js';
import type { Outcome } from '../simulation.js';
import { episodes, founding } from './episodes.js';
import { type Episode, Fleet } from './fleet.js';
import { simulateSite } from './site.js';

const episodesOfSchedule = 3;

/** @param script runs in place of the random episodes */
export async function simulateFleet(
  seed: number,
  onTrace?: (line: string) => void,
  script?: Episode,
): Promise<Outcome> {
  const coverage: Coverage = {};
  let requests = 0;
  const outcome = await simulateSite(seed, onTrace, (site, random) => {
    const fleet = new Fleet(site);

    async function playEpisodes(): Promise<void> {
      const all = Object.entries(episodes);
      for (let count = 0; count < episodesOfSchedule; count += 1) {
        // Consecutive seeds begin with different episodes, so that a short run covers all episodes.
        const [name, episode] = (count === 0 ? all[seed % all.length] : undefined) ?? random.pick(all);
        site.trace?.(`episode: ${name}`);
        coverage[`fleet: ${name}`] = (coverage[`fleet: ${name}`] ?? 0) + 1;
        await episode(fleet);
        await fleet.settle();
      }
    }

    return {
      async play() {
        void fleet.watch();
        await founding(fleet);
        await fleet.settle();
        await (script ?? playEpisodes)(fleet);
      },
      close() {
        ({ requests } = fleet.clients);
        for (const machine of [...fleet.members, ...fleet.spares, ...fleet.retired]) machine.abandon();
      },
    };
  });
  return { ...outcome, operations: requests, coverage };
}
