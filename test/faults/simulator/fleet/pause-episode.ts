/** Machines whose processors are taken away now and then. The election timeout of the simulated members is 800 ms. */
import { restoreAfter } from './episodes.js';
import type { Episode, Fleet } from './fleet.js';

const pausesMin = 30;
const electionsMax = 3;

const termOf = ({ leader }: Fleet): number => leader.facts?.status.raft?.term ?? 0;

export const busyMachines: Episode = async (fleet) => {
  const { site } = fleet;
  await fleet.wait(15, 15);
  const before = termOf(fleet);
  let isOperating = true;
  const pause = async (): Promise<void> => {
    for (let pauses = 0; pauses < pausesMin || isOperating; pauses += 1) {
      const durationMs = site.random.between(1_200, 2_800);
      fleet.shuffled()[0].pause(durationMs);
      await site.time.sleep(durationMs + site.random.between(1_000, 3_000));
    }
  };
  const operate = async (): Promise<void> => {
    for (const spare of fleet.spares.slice(0, 1)) {
      spare.start({});
      await fleet.run({ workflow: 'join', node: spare.id, role: 'learner' });
      await fleet.run({ workflow: 'remove', node: spare.id });
      await spare.kill();
    }
    await restoreAfter(fleet, () => fleet.wait(1, 1));
    isOperating = false;
  };
  await Promise.all([pause(), operate()]);
  const elections = termOf(fleet) - before;
  if (elections > electionsMax) site.violate('needless election', `pauses have caused ${elections} elections`);
};
