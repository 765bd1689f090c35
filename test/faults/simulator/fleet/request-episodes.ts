/** Episodes in which requests race with each other. */
import { randomUUID } from 'node:crypto';
import { clientOf, draftOf } from './clients.js';
import type { Episode } from './fleet.js';

/** Reuses request ids: for two different concurrent writes, and then for two different consecutive snapshots. */
export const sameRequestId: Episode = async ({ site, clients, members }) => {
  const requestId = randomUUID();
  const write = async (from: string): Promise<void> => {
    const id = `${from}-${requestId}`;
    await clientOf(site, from).request('model.create', draftOf(id), { requestId });
    clients.acknowledged.set(id, requestId);
  };
  await Promise.allSettled([write('ann'), write('bob')]);

  const options = { node: site.random.pick(members).id, requestId: randomUUID() };
  for (const name of [`${randomUUID()}.snapshot`, `${randomUUID()}.snapshot`]) {
    const answer = await clients.api.request('snapshot.create', { name }, options).catch(() => undefined);
    if (answer?.path.endsWith(name) === false) site.violate('acknowledged and not done', `${name} was not written`);
  }
};

const races = 6;
/**
 * How long a yield takes in the `undo` episode. Planning an undo yields twice, so an update can commit before, during
 * or after the planning.
 */
const busyYieldMs = 5;

/**
 * Undos race with updates of the same entities on a busy controller. A request with a similar id must not be undone.
 */
export const undo: Episode = async ({ site, clients }) => {
  const { time, random } = site;
  const { api } = clients;
  const bob = clientOf(site, 'bob');
  const idleYieldMs = time.yieldMs;
  time.yieldMs = busyYieldMs;
  for (let race = 0; race < races; race += 1) {
    const similar = `create-${clients.requests}-${race}-web`;
    const id = `${similar}-2`;
    // With a later change in the journal, the planning reads it and yields once more.
    for (const each of [id, similar]) await api.request('model.create', draftOf(each), { requestId: each });
    clients.acknowledged.set(similar, similar);
    const update = async (): Promise<void> => {
      await time.sleep(random.next() * 3 * busyYieldMs);
      await bob.request('model.update', { kind: 'service', id, patch: { tags: { owner: 'bob' } } });
      clients.acknowledged.set(id, id);
    };
    await Promise.allSettled([api.request('model.undo', { change: id }), update()]);
  }
  time.yieldMs = idleYieldMs;
};
