/** The scenario of each workflow: its command line, its target, and the checks of the cluster's state afterwards. */
import { isDeepStrictEqual } from 'node:util';
import { softwareVersion } from '../../../messaging/version.js';
import type { OperationView } from '../../../messaging/wire/schemas/operations.js';
import type { Launch } from '../../support/cluster.js';
import { hasAlarm, startForeignRouter } from '../../support/foreign-router.js';
import { otherVersionLaunch } from '../../support/other-version.js';
import { eventually } from '../../support/wait.js';
import type { KilledWorkflow } from './cells.js';
import { patienceMs, type World } from './world.js';

export interface Scenario {
  /** The kind of cluster that the scenario needs. */
  readonly world: 'cluster' | 'standalone' | 'older';
  readonly prepare: (world: World) => Promise<Prepared>;
}

export interface Prepared {
  /** The arguments of `quorate`, including the confirmation flags. The caller appends `--json`. */
  readonly args: readonly string[];
  readonly target: string;
  /** Restores the conditions for the command after an election has made a check refuse it. */
  readonly beforeRetry?: () => Promise<void>;
  /** The operator's work on the machines during the operation. */
  readonly assist?: (operation: OperationView) => Promise<void>;
  /** Checks the state after the operation, and returns one sentence for each inconsistency. */
  readonly problems: (ended: OperationView) => Promise<readonly string[]>;
  readonly tidy?: () => Promise<void>;
}

export const olderLaunch: Launch = otherVersionLaunch();
export const newerLaunch: Launch = {};

type Where = 'voter' | 'learner' | 'removed' | 'nowhere';

async function whereIs(world: World, id: string): Promise<Where> {
  const { members, removed } = await world.members();
  const member = members.find((each) => each.id === id);
  if (member !== undefined) return member.role;
  return removed.includes(id) ? 'removed' : 'nowhere';
}

async function expectAt(world: World, id: string, expected: readonly Where[]): Promise<readonly string[]> {
  const where = await whereIs(world, id);
  return expected.includes(where) ? [] : [`${id} is ${where}, not ${expected.join(' or ')}`];
}

/**
 * Checks that a running controller that was removed reports this itself. It may also report `blank`, because a
 * candidate that had stored nothing yet restarts blank.
 */
async function knows(world: World, id: string): Promise<readonly string[]> {
  if (!world.cluster.node(id).isRunning() || (await whereIs(world, id)) !== 'removed') return [];
  const isTold = () => ['removed', 'blank'].includes(world.cluster.statuses().get(id)?.state ?? '');
  return eventually(isTold, { what: `${id} to know that it is removed`, timeoutMs: patienceMs }).then(
    () => [],
    (error: unknown) => [String(error)],
  );
}

const done = ({ state }: OperationView) => state === 'done';
const confirmed = (word: string) => ['--yes', '--i-understand', word];

async function joinLearner(world: World): Promise<string> {
  const id = await world.startBlank();
  await world.run({ workflow: 'join', node: id, role: 'learner' });
  return id;
}

const join: Scenario['prepare'] = async (world) => {
  await world.voters(3);
  const target = await world.startBlank();
  return {
    args: ['members', 'join', target, '--yes'],
    target,
    problems: async (ended) => [
      ...(await expectAt(world, target, done(ended) ? ['voter'] : ['removed', 'nowhere'])),
      ...(await knows(world, target)),
    ],
  };
};

const remove: Scenario['prepare'] = async (world) => {
  await world.voters(4);
  const target = await world.cluster.leader(patienceMs);
  return {
    args: ['members', 'remove', target, ...confirmed(target)],
    target,
    problems: async (ended) => [
      ...(await expectAt(world, target, done(ended) ? ['removed'] : ['voter'])),
      ...(await knows(world, target)),
    ],
  };
};

const replace: Scenario['prepare'] = async (world) => {
  await world.voters(3);
  const old = await world.cluster.leader(patienceMs);
  const target = await world.startBlank();
  return {
    args: ['members', 'replace', old, target, ...confirmed(old)],
    target,
    problems: async (ended) => {
      const exchanged = (await whereIs(world, old)) === 'removed';
      // Once the replacement is committed, the new member stays a voter, even if a later verification failed.
      const whole = exchanged
        ? await expectAt(world, target, ['voter'])
        : await expectAt(world, target, ['removed', 'nowhere']);
      const half = done(ended) && !exchanged ? [`${old} is a member still`] : [];
      return [...whole, ...half, ...(await knows(world, old)), ...(await knows(world, target))];
    },
  };
};

const promote: Scenario['prepare'] = async (world) => {
  await world.voters(3);
  const target = await joinLearner(world);
  return {
    args: ['members', 'promote', target, '--yes'],
    target,
    problems: (ended) => expectAt(world, target, done(ended) ? ['voter'] : ['learner', 'voter']),
  };
};

const demote: Scenario['prepare'] = async (world) => {
  await world.voters(4);
  const target = await world.cluster.leader(patienceMs);
  return {
    args: ['members', 'demote', target, '--yes'],
    target,
    problems: (ended) => expectAt(world, target, done(ended) ? ['learner'] : ['voter', 'learner']),
  };
};

const transfer: Scenario['prepare'] = async (world) => {
  await world.voters(3);
  const [target = ''] = await world.cluster.followers();
  const beforeRetry = async (): Promise<void> => {
    const followers = await world.cluster.followers();
    if (!followers.includes(target)) await world.cluster.transfer(followers[0] ?? '');
  };
  return { args: ['members', 'transfer', target, '--yes'], target, beforeRetry, problems: async () => [] };
};

const restore: Scenario['prepare'] = async (world) => {
  await world.voters(3);
  await world.progress(3);
  await world.pauseWrites();
  const leader = await world.cluster.leader(patienceMs);
  const made = await world.api.request('snapshot.create', {}, { node: leader, timeoutMs: patienceMs });
  const inFile = { services: await world.services(), acknowledged: new Set(world.acknowledged) };
  await world.progress(3);
  await world.pauseWrites();
  const before = await world.services();
  const [target = ''] = await world.cluster.followers();
  return {
    args: ['restore', made.path, ...confirmed(world.cluster.name)],
    target,
    problems: async (ended) => {
      if (done(ended)) world.acknowledged = inFile.acknowledged;
      const { members } = await world.members();
      const models = await Promise.all(members.map(({ id }) => servicesOf(world, id)));
      const expected = done(ended) ? inFile.services : before;
      return models.every((model) => isDeepStrictEqual(model, expected))
        ? []
        : [`${ended.state}, and the models hold ${models.map(({ size }) => size).join(', ')} of ${expected.size}`];
    },
  };
};

async function servicesOf(world: World, id: string): Promise<ReadonlySet<string>> {
  const model = await world.cluster.modelOf(id);
  return new Set(model.filter(({ kind }) => kind === 'service').map((each) => each.id));
}

const upgrade: Scenario['prepare'] = async (world) => {
  await world.cluster.settles(patienceMs);
  const target = await world.cluster.leader(patienceMs);
  const assisted = { at: 0 };
  return {
    args: ['upgrade', target, '--yes'],
    target,
    assist: async (operation) => {
      const isAwaited = operation.steps.some(({ step, state }) => step === 'restart' && state === 'running');
      if (!isAwaited || assisted.at > 0) return;
      assisted.at = 1;
      await world.cluster.restart(target, newerLaunch);
    },
    problems: (ended) => {
      const runs = world.cluster.statuses().get(target)?.version;
      return Promise.resolve(done(ended) && runs !== softwareVersion ? [`it runs ${runs}`] : []);
    },
    tidy: () => world.cluster.restart(target, olderLaunch),
  };
};

const isStandalone = (world: World) => world.cluster.statuses().get('n1')?.state === 'standalone';

async function makeStandalone(world: World): Promise<void> {
  if (isStandalone(world)) return;
  await world.run({ workflow: 'rollback', node: 'n1' });
  await world.endOthers();
}

async function isOne(world: World, standalone: boolean): Promise<readonly string[]> {
  const wanted = standalone ? 'standalone' : 'member';
  return eventually(() => world.cluster.statuses().get('n1')?.state === wanted, {
    what: `n1 to be ${wanted}`,
    timeoutMs: patienceMs,
  }).then(
    () => [],
    (error: unknown) => [String(error)],
  );
}

const migrate: Scenario['prepare'] = async (world) => {
  await makeStandalone(world);
  return {
    args: ['migrate', ...confirmed('n1')],
    target: 'n1',
    problems: (ended) => isOne(world, !done(ended)),
  };
};

const rollback: Scenario['prepare'] = async (world) => {
  if (isStandalone(world)) await world.run({ workflow: 'migrate' });
  const voters = await world.voters(3);
  if ((await world.cluster.leader(patienceMs)) === 'n1') {
    const other = voters.find((id) => id !== 'n1') ?? '';
    await world.cluster.transfer(other);
  }
  const target = voters.find((id) => id !== 'n1') ?? '';
  return {
    args: ['migrate', '--rollback', '--node', 'n1', ...confirmed('n1')],
    target,
    problems: async (ended) => {
      const others = voters.filter((id) => id !== 'n1');
      if (!done(ended)) return isOne(world, false);
      const told = others.map((id) =>
        eventually(() => world.cluster.statuses().get(id)?.state === 'removed', {
          what: `${id} to know that it is removed`,
          timeoutMs: patienceMs,
        }).then(
          () => [],
          (error: unknown) => [String(error)],
        ),
      );
      return [...(await isOne(world, true)), ...(await Promise.all(told)).flat()];
    },
    tidy: async () => {
      for (const id of voters) if (id !== 'n1' && isStandalone(world)) await world.cluster.stop(id);
    },
  };
};

/** A router starts with the list of controllers of an earlier cluster. */
const adopt: Scenario['prepare'] = async (world) => {
  await world.voters(3);
  const { cluster } = world;
  const router = await startForeignRouter(cluster, 'foreign');
  await cluster.waitUntil(hasAlarm('routers-not-following'), 'the alarm', patienceMs);
  return {
    args: ['routers', 'adopt', ...confirmed(cluster.name)],
    target: await cluster.leader(patienceMs),
    problems: async (ended) => {
      if (!done(ended)) return router.model.position === null ? [] : [`${ended.state}, and the router follows`];
      return eventually(() => router.phase === 'live', { what: 'the router to follow', timeoutMs: patienceMs }).then(
        () => [],
        (error: unknown) => [String(error)],
      );
    },
    tidy: () => router.close(),
  };
};

export const scenarios: Readonly<Record<KilledWorkflow, Scenario>> = {
  join: { world: 'cluster', prepare: join },
  remove: { world: 'cluster', prepare: remove },
  replace: { world: 'cluster', prepare: replace },
  promote: { world: 'cluster', prepare: promote },
  demote: { world: 'cluster', prepare: demote },
  transfer: { world: 'cluster', prepare: transfer },
  restore: { world: 'cluster', prepare: restore },
  adopt: { world: 'cluster', prepare: adopt },
  migrate: { world: 'standalone', prepare: migrate },
  rollback: { world: 'standalone', prepare: rollback },
  upgrade: { world: 'older', prepare: upgrade },
};
