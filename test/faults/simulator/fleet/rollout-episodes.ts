/** Episodes in which a staged rollout is disturbed. `rollout-trial.ts` has the checks. */
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import type { EdgeData } from './edge-router.js';
import type { Episode, Fleet } from './fleet.js';
import { RolloutTrial } from './rollout-trial.js';

const flaws: readonly EdgeData['flaw'][] = ['rejected', 'unhealthy', 'unhealthy later'];
/** The writes of a stage take about this long. */
const stageWritesMs = 40;

async function begin(fleet: Fleet): Promise<RolloutTrial> {
  const { random } = fleet.site;
  const trial = new RolloutTrial(fleet, random.chance(0.4) ? random.pick(flaws) : undefined);
  await trial.start();
  trial.drive();
  return trial;
}

/** Waits a few seconds, or until a random moment among the rollout's next writes. */
async function nextMoment(fleet: Fleet, trial: RolloutTrial): Promise<void> {
  const { random, time } = fleet.site;
  if (random.chance(0.4)) return fleet.wait(0, 4);
  const write = new Promise<void>((resolve) => {
    trial.onWrite = resolve;
  });
  await Promise.race([write, fleet.wait(6, 6)]);
  await time.sleep(random.next() * stageWritesMs);
}

/** Another client changes an entity that has nothing to do with the rollout, every few milliseconds. */
async function writeBeside(fleet: Fleet): Promise<void> {
  const { site, clients } = fleet;
  const [id = ''] = clients.acknowledged.keys();
  for (let count = 0; count < 10; count += 1) {
    clients.api
      .request('model.update', { kind: 'service', id, patch: { tags: { count: String(count) } } })
      .catch((error: unknown) => site.violate('write refused during a rollout', toQuorateError(error).message));
    await site.time.sleep(site.random.between(1, 5));
  }
}

function faultsOf(fleet: Fleet, trial: RolloutTrial): Readonly<Record<string, () => unknown>> {
  const { random } = fleet.site;
  const { leader } = fleet;
  const lostRouter = () => {
    trial.excuses.add('router lost');
    return random.pick(trial.routers);
  };
  const meanwhile = async (start: () => unknown, end: () => unknown): Promise<void> => {
    await start();
    await fleet.wait(0, 3);
    await end();
  };
  return {
    'the command is killed': () => trial.killCommands(),
    'the command is killed and run again': () =>
      meanwhile(
        () => Promise.all([trial.killCommands(), writeBeside(fleet)]),
        () => trial.drive(),
      ),
    'a second command runs': () => trial.drive(),
    'the rollout is paused': () => trial.pause(),
    'an operator ends the rollout': () => trial.end(random.chance(0.7) ? 'undone' : 'completed'),
    'another client writes': () => writeBeside(fleet),
    'the leader restarts': () =>
      meanwhile(
        () => leader.kill(),
        () => leader.start(),
      ),
    'the leader is cut off': () =>
      meanwhile(
        () => leader.setConnected(false),
        () => leader.setConnected(true),
      ),
    'the leader pauses': () => leader.pause(random.between(100, 4_000)),
    'all controllers restart': () => fleet.killAll().then(() => fleet.startAll()),
    'a router is killed': () => lostRouter().kill(),
    'a router is cut off': () => lostRouter().setConnected(false),
    'a router restarts': () => {
      const router = lostRouter();
      return meanwhile(
        () => router.kill(),
        () => router.start(),
      );
    },
  };
}

export const rolloutUnderFaults: Episode = async (fleet) => {
  const { random, trace } = fleet.site;
  const trial = await begin(fleet);
  fleet.clients.start();
  for (let count = random.between(1, 4); count > 0; count -= 1) {
    await nextMoment(fleet, trial);
    const [name, fault] = random.pick(Object.entries(faultsOf(fleet, trial)));
    trace?.(`fault: ${name}`);
    await fault();
  }
  await fleet.wait(0, 20);
  await trial.finish();
};

/**
 * A deposed leader carries on with a request to advance, and forwards its writes, while the new leader gets the
 * repetition of that request. The disks are slow, so that both write the same revision of the record.
 */
export const advancedByTwo: Episode = async (fleet) => {
  const { api } = fleet.clients;
  const trial = new RolloutTrial(fleet, undefined);
  await trial.start();
  for (const each of fleet.members) each.setSyncMs(120);
  // The members notice the slow disks, and sync in the background from then on.
  for (let count = 0; count < 10; count += 1) await fleet.clients.write();
  const id = (await api.request('rollout.get', {})).rollout?.id ?? '';
  const node = fleet.members.find((each) => each !== fleet.leader)?.id;
  const deposed = api.request('rollout.advance', { id, stage: 1 }, { node, retry: false }).catch(() => undefined);
  await fleet.site.time.sleep(30);
  trial.drive();
  await deposed;
  await fleet.wait(3, 3);
  for (const each of fleet.members) each.setSyncMs(undefined);
  await trial.finish();
};

/**
 * Runs the episode of an operation in the middle of a rollout, whose command may have been killed.
 * @param excuse set if the operation ends the rollout
 */
export function rolloutDuring(operation: Episode, excuse?: 'restored'): Episode {
  return async (fleet) => {
    const trial = await begin(fleet);
    await nextMoment(fleet, trial);
    if (fleet.site.random.chance(0.4)) trial.killCommands();
    if (excuse !== undefined) trial.excuses.add(excuse);
    await operation(fleet);
    await trial.finish();
  };
}
