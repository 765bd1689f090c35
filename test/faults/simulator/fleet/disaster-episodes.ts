/** Episodes after the loss of a site: restores into new clusters, and routers that are cut off or have damaged files. */
import { randomUUID } from 'node:crypto';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mergeSaved, readSaved } from '../../../../console/change/input/import/merge-saved.js';
import { draftOf } from './clients.js';
import type { Episode, Fleet } from './fleet.js';
import { Machine } from './machine.js';

/** Saves the model of the first member outside its machine, and returns the path. */
async function backUp(fleet: Fleet): Promise<string> {
  const name = `${randomUUID()}.snapshot`;
  const { path } = await fleet.clients.api.request('snapshot.create', { name }, { node: fleet.members[0].id });
  const copy = join(fleet.site.directory, name);
  copyFileSync(path, copy);
  return copy;
}

/** Replaces the cluster with one whose only member is the first machine. The backup must have every write. */
async function restoreFrom(fleet: Fleet, path: string): Promise<void> {
  const [first] = fleet.members;
  await fleet.killAll();
  first.erase();
  fleet.clients.forgotten = new Set(fleet.clients.acknowledged.keys());
  fleet.allow('cluster', 'timeline');
  first.start({ restoreFrom: path });
  await fleet.until(() => (first.facts?.status.gates.length ? undefined : 'the restored cluster has no leader'));
}

async function routersFollow(fleet: Fleet): Promise<void> {
  await fleet.until(() => {
    const timeline = fleet.members[0].model?.meta()?.position.timeline.id;
    const stranded = fleet.routers.find(({ position }) => position?.timeline.id !== timeline);
    return stranded && `${stranded.id} does not follow the restored cluster`;
  });
}

async function joinOthers(fleet: Fleet): Promise<void> {
  for (const machine of fleet.members.slice(1)) {
    machine.erase();
    machine.start({});
    await fleet.run({ workflow: 'join', node: machine.id });
  }
}

/** A majority of the lost site powers up beside its successor, and later restarts while the successor is down. */
export const oldSiteReturns: Episode = async (fleet) => {
  const { clients, site } = fleet;
  const [successor, ...old] = fleet.members;
  await restoreFrom(fleet, await backUp(fleet));
  await clients.write();
  fleet.startAll(old);
  clients.start();
  await fleet.wait(4, 6);
  await clients.stop();
  await fleet.killAll();
  fleet.startAll(old);
  await fleet.wait(3, 4);
  const writes = ['leader', ...old.map(({ id }) => id)].map((node) =>
    clients.api.request('model.create', draftOf(`through-${node}`), { node, timeoutMs: 3_000 }),
  );
  if ((await Promise.allSettled(writes)).some(({ status }) => status === 'fulfilled'))
    site.violate('replaced cluster answers', 'it acknowledged a write while its successor was down');
  successor.start({});
  await clients.write();
  await fleet.killAll(old);
  await joinOthers(fleet);
};

/** The routers are offline across two restores. Then the second backup, which knows nothing of their cluster, is restored again. */
export const chainOfRestores: Episode = async (fleet) => {
  await fleet.stopRouters();
  await restoreFrom(fleet, await backUp(fleet));
  await fleet.clients.write();
  const backup = await backUp(fleet);
  await restoreFrom(fleet, backup);
  await Promise.all(fleet.routers.map((router) => router.start()));
  await routersFollow(fleet);
  fleet.allow('timeline');
  await restoreFrom(fleet, backup);
  await routersFollow(fleet);
  await joinOthers(fleet);
};

/** Routers whose list of controllers is damaged meet an empty cluster with the same name and a higher epoch. */
export const damagedEndpoints: Episode = async (fleet) => {
  const [machine] = fleet.shuffled();
  await fleet.stopRouters();
  for (const { id } of fleet.routers) writeFileSync(join(fleet.site.directory, id, 'endpoints.json'), '{');
  await fleet.killAll();
  machine.unmount();
  fleet.allow('cluster', 'timeline', 'timeline');
  machine.start({ bootstrap: true });
  await fleet.run({ workflow: 'rollback' });
  await Promise.all(fleet.routers.map((router) => router.start()));
  await fleet.until(() => (fleet.isAlarmed('routers-not-following') ? undefined : 'no alarm names the routers'));
  await machine.kill();
  machine.mount();
};

/** A router's leaf node loses its link, so the router misses a deletion. Its file must not bring the entity back. */
export const leafWithoutLink: Episode = async (fleet) => {
  const { clients, site, routers } = fleet;
  const router = site.random.pick(routers);
  const id = `deleted-${clients.requests}`;
  const saved = () => readSaved(readFileSync(join(site.directory, router.id, 'model.json'), 'utf8'), router.id);
  await clients.api.request('model.create', draftOf(id));
  await fleet.wait(1, 1);
  router.setLinked(false);
  await clients.api.request('model.delete', { kind: 'service', id });
  await fleet.wait(35, 35);
  if (router.hash !== undefined || (router.staleMs ?? 0) < 35_000)
    site.violate('router seems current', `${router.id} gives the age of its model as ${router.staleMs ?? 0} ms`);
  if (routers.some((each) => each !== router && each.staleMs !== undefined))
    site.violate('router seems stale', 'a router of an idle cluster calls its model stale');
  const outdated = saved();
  router.setLinked(true);
  await fleet.settle();
  await router.stop();
  if (mergeSaved([outdated, saved()]).wanted.some((each) => each.id === id))
    site.violate('deleted entity imported', `the files of ${router.id} bring ${id} back`);
};

/** The cluster is stopped before a new member has its first snapshot, and all directories are moved. */
export const movedDuringJoin: Episode = async (fleet) => {
  const joiner = new Machine(fleet.site, `j${fleet.clients.requests}`);
  fleet.retired.push(joiner);
  joiner.start({});
  const joining = fleet.run({ workflow: 'join', node: joiner.id, role: 'learner' });
  const isAdded = ({ model }: Machine) => model?.meta()?.configuration.learners.includes(joiner.id);
  await fleet.until(() => (fleet.members.some(isAdded) ? undefined : 'the learner was not added'), 1);
  await joiner.kill();
  await fleet.wait(1, 1);
  await fleet.killAll();
  for (const machine of fleet.members) {
    machine.copy();
    machine.restoreCopy(false);
  }
  fleet.startAll();
  joiner.start({});
  await joining;
  await fleet.run({ workflow: 'remove', node: joiner.id });
  await joiner.kill();
};
