/** A load that breaks off, between the router's `follow.ts` and the controllers' `SharedModel`. */
import test from 'ava';
import * as following from '../../../../../../messaging/clients/router/sync/follow.js';
import { toQuorateError } from '../../../../../../messaging/wire/errors.js';
import { byKindAndId } from '../../../../../../messaging/wire/model/entity-hash.js';
import { partReplySchema } from '../../../../../../messaging/wire/schemas/directed.js';
import { inPageOrder } from '../../../../../../node/server/fleet/routers/sync/page-order.js';
import { SharedModel } from '../../../../../../node/server/fleet/routers/sync/shared-model.js';
import { ModelSource, Replica, sorted } from '../../../../../system/router/support/source.js';

/** A router that has received ten pages from a controller whose graph is in the order of creation. */
async function halfLoaded(own: string | undefined) {
  const source = new ModelSource();
  const reader = new Replica(source);
  const limits = { replyBytesMax: 1_000, modelReuseMs: -1 };
  const start = (controller: string) =>
    new SharedModel({ reader, controller, async yieldTurn() {}, now: () => 0, limits });
  let [name, model] = ['n1', start('n1')];
  source.put('router', 'r1');
  source.put('policy', 'p', undefined, { routerRoles: ['#all'], serviceRoles: ['#all'] });
  reader.catchUp();
  await model.page(null);
  for (let index = 299; index >= 100; index -= 1) source.put('service', `s${index}`);
  const out: following.FollowEffects = [];
  let follow = following.onSyncTimer(following.startOver(following.initialFollow(null, own), out), out);
  let sent = 0;
  async function answer(): Promise<following.SyncOutcome> {
    reader.catchUp();
    const { want, controller } = out.findLast((each) => each.effect === 'ask') ?? {};
    if (want?.what !== 'model' || (controller ?? name) !== name) return { what: 'failed' };
    return model.page(want.cursor, { ...want, own }).then(
      (bytes) => partReplySchema.parse(JSON.parse(Buffer.from(bytes).toString())),
      (error) => ({ v: 1, what: 'refused', error: toQuorateError(error).toWire() }),
    );
  }
  async function load(requestsMax: number) {
    for (let count = 0; count < requestsMax && follow.sync !== null; count += 1) {
      const reply = await answer();
      if (reply.what === 'model') sent += reply.entities.length;
      follow = following.onSyncTimer(following.onSyncReply(follow, follow.requests, reply, out), out);
    }
    return { sent, taken: out.find((each) => each.effect === 'replace'), position: reader.position() };
  }
  await load(10);
  return {
    source,
    load,
    replaceController(id: string): void {
      [name, model] = [id, start(id)];
    },
    reconnect(): void {
      const failed = following.onSyncReply(follow, follow.requests, { what: 'failed' }, out);
      follow = following.resume(following.pause(failed), out);
    },
  };
}

const cases: readonly (readonly [string, boolean, (source: ModelSource) => unknown])[] = [
  ['nothing has changed', true, () => {}],
  ['an entity that it lacks has changed', true, (source) => source.put('service', 's290', 'new')],
  ['an entity that it holds has changed', false, (source) => source.put('service', 's101', 'new')],
  ['an entity that it holds is deleted', false, (source) => source.delete('service', 's101')],
  ['a new entity belongs among its pages', false, (source) => source.put('service', 's0')],
];

for (const [what, continues, change] of cases)
  test(`a load whose controller is lost ${continues ? 'continues' : 'starts again'} if ${what}`, async (t) => {
    for (const own of [undefined, 'r1'])
      for (const controller of ['n1', 'n2']) {
        const { source, load, replaceController } = await halfLoaded(own);
        change(source);
        replaceController(controller);
        const { sent, taken, position } = await load(300);
        t.deepEqual(sorted(taken?.entities ?? []), sorted(source.entities.values()));
        t.deepEqual(taken?.position ?? null, position);
        t.is(sent === source.entities.size, continues);
      }
  });

test('a load continues after any number of reconnects, whatever has changed', async (t) => {
  const { source, load, reconnect } = await halfLoaded(undefined);
  source.put('service', 's101', 'new');
  for (let count = 0; count < 10; count += 1) reconnect();
  t.is((await load(300)).sent, source.entities.size);
});

test('a layer of several slices is ordered by kind and id', async (t) => {
  const source = new ModelSource();
  for (let index = 0; index < 1_201; index += 1) source.put('service', `s${(index * 577) % 1_201}`);
  const layer = [...source.entities.values()];
  t.deepEqual(await inPageOrder(layer), layer.toSorted(byKindAndId));
});
