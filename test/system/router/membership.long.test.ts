/** Routers on real controllers whose membership changes. Kills under load: promises-counted.long.test.ts. */
import test from 'ava';
import { connectRouter, type RouterClient } from '../../../messaging/clients/router/client.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const timeoutMs = 60_000;
const cluster = await startCluster({ controllers: 3, routers: 1 });
test.after.always(() => cluster.end());

async function follow(id: string): Promise<RouterClient> {
  const client = await connectRouter({
    cluster: cluster.name,
    id,
    servers: [cluster.natsUrl],
    dataDirectory: temporaryDirectory(id),
  });
  await client.whenLive(timeoutMs);
  return client;
}

test.serial('a router that is killed is reported as offline once, also across a change of leader', async (t) => {
  const heard: string[] = [];
  cluster.api.watchEvents((event) => {
    if (event.namespace === 'router') heard.push(event.event_type);
  }, 'router.>');
  const view = async () => (await cluster.api.request('routers.list', {})).routers[0];
  await eventually(async () => (await view())?.inSync, { what: 'the router to be in sync', timeoutMs });
  await cluster.kill('r1');
  await cluster.transfer();
  await eventually(() => heard.includes('router-offline'), { what: 'the event', timeoutMs });
  t.false((await view())?.online);
  t.is(heard.filter((type) => type === 'router-offline').length, 1);
});

test.serial('a change of membership reaches the routers', async (t) => {
  const client = await follow('r2');
  const ids = () => client.endpoints?.controllers.map((each) => each.id);
  t.deepEqual(ids(), ['n1', 'n2', 'n3']);
  await cluster.remove('n3');
  await eventually(() => ids()?.join() === 'n1,n2', { what: 'the list without n3', timeoutMs });
  await client.close();
});

test.serial('a controller without a quorum still serves the model to a starting router', async (t) => {
  const { members } = await cluster.api.request('members.list', {});
  if (members.some(({ id }) => id === 'n3')) await cluster.remove('n3');
  await cluster.stop('n3');
  await cluster.api.request('model.create', { kind: 'service', name: 's1', id: 's1' });
  await cluster.settles();
  const [survivor = ''] = await cluster.followers();
  await cluster.kill(await cluster.leader());
  t.truthy((await follow('r3')).model.get('service', 's1'));

  // The survivor also serves after a restart, although it has heard no leader since.
  await cluster.restart(survivor);
  t.truthy((await follow('r4')).model.get('service', 's1'));
});
