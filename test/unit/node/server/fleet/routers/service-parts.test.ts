/** The parts of the service for routers: shared models and changes, the throttle, the hello. */
import test from 'ava';
import type { Entity, Position } from '../../../../../../messaging/index.js';
import {
  type HelloRequest,
  helloReplySchema,
  type SyncReply,
  syncReplySchema,
} from '../../../../../../messaging/wire/schemas/router.js';
import { answerHello, type HelloFacts } from '../../../../../../node/server/fleet/routers/greeting/hello.js';
import { makeEndpointList } from '../../../../../../node/server/fleet/routers/index.js';
import { SharedChanges } from '../../../../../../node/server/fleet/routers/sync/shared-changes.js';
import { SharedModel, type Wanted } from '../../../../../../node/server/fleet/routers/sync/shared-model.js';
import { TokenBucket } from '../../../../../../node/server/limits/token-bucket.js';
import { ModelSource, Replica, sorted } from '../../../../../system/router/support/source.js';

const decode = (bytes: Uint8Array): SyncReply => syncReplySchema.parse(JSON.parse(new TextDecoder().decode(bytes)));

function shared(source: ModelSource, yieldTurn: () => Promise<void> = () => Promise.resolve()) {
  const reader = new Replica(source);
  reader.catchUp();
  const clock = { nowMs: 0 };
  const limits = { replyBytesMax: 500, sliceEntities: 5, modelReuseMs: 100, loadKeepMs: 1000 };
  const model = new SharedModel({ reader, controller: 'n1', yieldTurn, now: () => clock.nowMs, limits });
  return { reader, clock, model };
}

async function wholeModel(model: SharedModel) {
  const entities: Entity[] = [];
  let position: Position | null = null;
  let cursor: string | null = null;
  let pages = 0;
  do {
    const page = decode(await model.page(cursor));
    if (page.what !== 'model') throw new Error(page.what);
    pages += 1;
    position ??= page.position;
    if (JSON.stringify(position) !== JSON.stringify(page.position)) throw new Error('pages at different positions');
    entities.push(...page.entities);
    ({ cursor } = page);
  } while (cursor !== null);
  return { entities, position, pages };
}

function filled(count: number, journalMax?: number): ModelSource {
  const source = new ModelSource(undefined, 'raft', journalMax);
  for (let index = 0; index < count; index += 1) source.put('service', `s${index}`);
  return source;
}

test('concurrent requests for the model share one build of it', async (t) => {
  const { model } = shared(filled(40));
  const [first, ...others] = await Promise.all(Array.from({ length: 50 }, () => wholeModel(model)));
  t.is(model.built, 1);
  t.is(first?.entities.length, 40);
  t.true((first?.pages ?? 0) > 5);
  for (const other of others) t.deepEqual(other, first);
});

test('an empty model is one page', async (t) => {
  const { model } = shared(new ModelSource());
  t.like(await wholeModel(model), { entities: [], pages: 1 });
});

test('a model that is read during writes, plus the changes after its position, equals the current model', async (t) => {
  const source = filled(40);
  let turns = 0;
  const { model, reader } = shared(source, () => {
    turns += 1;
    source.put('service', `s${turns % 40}`, `name ${turns}`);
    source.put('policy', `p${turns}`);
    if (turns % 3 === 0) source.delete('policy', `p${turns}`);
    reader.catchUp();
    return Promise.resolve();
  });
  const taken = await wholeModel(model);
  // Fetch the changes since that position, as a router does.
  const replay = new Map(taken.entities.map((entity) => [`${entity.kind}/${entity.id}`, entity]));
  const changes = reader.changesAfter(taken.position?.index ?? 0, 10_000);
  if (changes === 'snapshot-required') throw new Error(changes);
  for (const { type, entity } of changes)
    type === 'deleted'
      ? replay.delete(`${entity.kind}/${entity.id}`)
      : replay.set(`${entity.kind}/${entity.id}`, entity);
  t.true(turns > 5);
  t.deepEqual(sorted(replay.values()), sorted(source.entities.values()));
});

test('a cached model is reused unless it is too old, the changes since were pruned, or a new timeline has begun', async (t) => {
  const source = filled(10, 20);
  const { model, reader, clock } = shared(source);
  const built = async () => {
    reader.catchUp();
    await model.page(null);
    return model.built;
  };
  t.is(await built(), 1);
  source.put('service', 'new');
  t.is(await built(), 1, 'young enough');
  clock.nowMs = 101;
  t.is(await built(), 2, 'too old');
  for (let index = 0; index < 30; index += 1) source.put('service', 'often');
  t.is(await built(), 3, 'the journal no longer reaches back');
  source.begin({ timeline: { id: 'second', epoch: 2 } });
  t.is(await built(), 4, 'another history');
  clock.nowMs = 10_000;
  t.is(await built(), 4, 'nothing has changed: age does not matter');
});

function loading(loadsBytesMax: number) {
  const source = filled(40);
  source.put('policy', 'p', undefined, { routerRoles: ['#all'], serviceRoles: ['#all'] });
  for (const id of ['slow', 'other']) source.put('router', id);
  const [reader, clock, limits] = [new Replica(source), { nowMs: 0 }, { replyBytesMax: 500, loadsBytesMax }];
  const model = new SharedModel({ reader, controller: 'n1', async yieldTurn() {}, now: () => clock.nowMs, limits });
  reader.catchUp();
  return {
    source,
    async page(cursor: string | null, wanted: Wanted = {}) {
      const page = decode(await model.page(cursor, wanted));
      if (page.what !== 'model') throw new Error(page.what);
      return page;
    },
    /** Lets time pass, in which every service changes. */
    pass(ms: number): Promise<void> {
      clock.nowMs += ms;
      for (let index = 0; index < 40; index += 1) source.put('service', `s${index}`);
      reader.catchUp();
      return model.expire();
    },
  };
}

test('a slow load finishes in every scope, while the model changes and other loads fill the memory', async (t) => {
  for (const wanted of [{}, { own: 'slow' }, { own: 'slow', isConfined: true }]) {
    const { source, page, pass } = loading(10_000);
    const expected = sorted(source.entities.values()).filter(({ id }) => !wanted.own || id !== 'other');
    let { cursor, entities } = await page(null, wanted);
    while (cursor !== null) {
      await pass(300_000);
      await page(null, { router: 'other' });
      const next = await page(cursor, wanted);
      [cursor, entities] = [next.cursor, [...entities, ...next.entities]];
    }
    t.deepEqual(sorted(entities), expected);
  }
});

test('when memory is short, a new load waits for those that progress, and replaces one that has stalled', async (t) => {
  const { page, pass } = loading(3_000);
  const moving = await page(null);
  await pass(5_000);
  const stalled = await page(null);
  await pass(100_000);
  await t.throwsAsync(page(null), { code: 'overloaded' });
  t.is((await page(null, { own: 'stranger' })).cursor, null, 'a single page needs no memory');
  const { cursor } = await page(moving.cursor);
  await pass(100_000);
  await page(null);
  await page(cursor);
  await t.throwsAsync(page(stalled.cursor), { code: 'snapshot-required' });
});

test('a cursor is refused if it is invalid, abandoned, or outside the part to which the router is confined', async (t) => {
  const { page, pass } = loading(Infinity);
  for (const own of [undefined, 'other']) {
    const { cursor } = await page(null, { own });
    await t.throwsAsync(page(cursor, { own: 'slow', isConfined: true }), { code: 'snapshot-required' });
    for (const at of ['99', '-1', '1.5', ''])
      await t.throwsAsync(page(`${cursor?.split('/')[0]}/${at}`), { code: 'invalid-request' });
    await pass(900_001);
    for (const gone of [cursor, '', '1/2/3']) await t.throwsAsync(page(gone), { code: 'snapshot-required' });
  }
});

test('a reply with changes is limited in size, and says whether there are more', (t) => {
  const source = filled(50);
  const { reader } = shared(source);
  const changes = new SharedChanges({
    reader,
    controller: 'n1',
    limits: { replyBytesMax: 1000, changesMax: 100, changesCacheBytes: 3_000 },
  });
  let after: Position = { ...source.position, index: 0 };
  let answers = 0;
  let count = 0;
  for (;;) {
    const bytes = changes.after(after);
    t.true(bytes.byteLength < 1500);
    const answer = decode(bytes);
    if (answer.what !== 'changes') throw new Error(answer.what);
    answers += 1;
    count += answer.changes.length;
    after = answer.changes.at(-1)?.position ?? after;
    if (!answer.more) break;
  }
  t.true(answers > 3);
  t.is(count, 50);
  t.deepEqual(after, source.position);
});

test('a single change that exceeds the size limit is still sent', (t) => {
  const source = filled(1);
  source.put('service', 'large', 'x'.repeat(200));
  const { reader } = shared(source);
  const changes = new SharedChanges({ reader, controller: 'n1', limits: { replyBytesMax: 10 } });
  const answer = decode(changes.after({ ...source.position, index: 0 }));
  t.is(answer.what === 'changes' ? answer.changes.length : 0, 1);
});

for (const [what, after, code] of [
  ['further than this controller', { index: 99 }, 'behind'],
  ['in a newer history', { timeline: { id: 'b', epoch: 2 } }, 'behind'],
  ['in another history of the same epoch', { timeline: { id: 'b', epoch: 1 } }, 'timeline-conflict'],
  ['counting in another way', { indexType: 'legacy' }, 'snapshot-required'],
  ['before what the journal holds', { index: 0 }, 'snapshot-required'],
] as const) {
  test(`a request for changes from a router that is ${what} fails with ${code}`, (t) => {
    const source = filled(10, 5);
    const { reader } = shared(source);
    const changes = new SharedChanges({ reader, controller: 'n1' });
    t.like(
      t.throws(() => changes.after({ ...source.position, ...after })),
      { code },
    );
  });
}

test('the throttle limits the bytes per second, and returns the time to wait', (t) => {
  let nowMs = 0;
  const throttle = new TokenBucket({ perSecondMax: 100, now: () => nowMs });
  t.is(throttle.take(60), 0);
  t.is(throttle.take(40), 0);
  t.is(throttle.take(50), 500);
  nowMs = 499;
  t.true(throttle.take(50) > 0);
  nowMs = 500;
  t.is(throttle.take(50), 0);
  nowMs = 60_000;
  t.is(throttle.take(1000), 0, 'more than a second holds passes when nothing else was sent');
  t.true(throttle.take(1) > 0);
});

const hello: HelloRequest = {
  router: 'r1',
  version: '1',
  protocol: { min: 1, max: 1 },
  indexTypes: ['raft', 'legacy'],
  position: null,
  incarnation: 1,
};
const position: Position = { timeline: { id: 'a', epoch: 1 }, indexType: 'raft', index: 3 };
const facts: HelloFacts = {
  router: null,
  controller: 'n1',
  heartbeatMs: 1000,
  position,
  endpoints: makeEndpointList({
    cluster: 'test',
    clusterId: 'id',
    position,
    members: [{ id: 'n1', name: 'n1', addresses: ['nats://n1:4222'], role: 'voter', protocol: { min: 1, max: 1 } }],
  }),
};

for (const [what, router, controller, expected] of [
  ['ranges that meet', hello, { ...facts, protocol: { min: 1, max: 4 } }, 1],
  [
    'the highest version of both is spoken',
    { ...hello, protocol: { min: 2, max: 9 } },
    { ...facts, protocol: { min: 1, max: 4 } },
    4,
  ],
  ['a router that is too new', { ...hello, protocol: { min: 98, max: 99 } }, facts, 'unsupported-version'],
  ['a router that is too old', hello, { ...facts, protocol: { min: 2, max: 9 } }, 'unsupported-version'],
  ['a router that does not know raft indexes', { ...hello, indexTypes: ['legacy' as const] }, facts, 'hello-refused'],
  [
    'a router that is disabled',
    hello,
    {
      ...facts,
      router: {
        kind: 'router',
        id: hello.router,
        name: hello.router,
        version: 1,
        createdAt: 1,
        updatedAt: 1,
        tags: {},
        spec: { disabled: true },
      },
    },
    'hello-refused',
  ],
  ['a controller without a model', hello, { ...facts, position: null }, 'behind'],
  ['a controller that is in no configuration', hello, { ...facts, endpoints: null }, 'behind'],
] as const) {
  test(`hello, ${what}: ${expected}`, (t) => {
    const reply = helloReplySchema.parse(answerHello({ ...router, indexTypes: [...router.indexTypes] }, controller));
    t.is(reply.ok ? reply.protocolVersion : reply.error.code, expected);
  });
}

for (const [what, held, isGiven] of [
  ['one that does not say what it holds', undefined, true],
  ['one that holds none', null, true],
  ['one that holds an older one', { ...position, index: 2 }, true],
  ['one that holds the same', position, true],
  ['one that holds a newer one', { ...position, index: 4 }, false],
  ['one that holds one of a lower epoch', { ...position, timeline: { id: 'z', epoch: 0 }, index: 4 }, true],
  [
    'one that holds one of a higher epoch, which is told whom it speaks to',
    { ...position, timeline: { id: 'b', epoch: 2 } },
    true,
  ],
  ['one that holds one counted in another way', { ...position, indexType: 'legacy', index: 4 }, true],
] as const) {
  test(`the list of controllers at hello, ${what}: ${isGiven ? 'given' : 'not given'}`, (t) => {
    const reply = helloReplySchema.parse(answerHello({ ...hello, endpoints: held }, facts));
    t.true(reply.ok);
    t.is('endpoints' in reply, isGiven);
  });
}
