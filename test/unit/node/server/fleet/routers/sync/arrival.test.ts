/**
 * Tests the check that each router matches the model at the position that it reports, while the model keeps changing.
 */
import test from 'ava';
import { contains, partOf } from '../../../../../../../messaging/clients/router/sync/part.js';
import { QuorateError } from '../../../../../../../messaging/wire/errors.js';
import { entitiesSha256 } from '../../../../../../../messaging/wire/model/entity-hash.js';
import { RunningSum } from '../../../../../../../messaging/wire/model/entity-sum.js';
import type { RouterView } from '../../../../../../../messaging/wire/schemas/router.js';
import { RouterArrival } from '../../../../../../../node/server/fleet/routers/index.js';
import { copyModel } from '../../../../../../../node/server/fleet/routers/sync/model-copy.js';
import type { ContentsReport } from '../../../../../../../node/server/fleet/routers/verification/expected-contents.js';
import { ModelSource, Replica } from '../../../../../../system/router/support/source.js';

function view(id: string, source: ModelSource, given: Partial<RouterView> = {}): RouterView {
  return {
    id,
    online: true,
    version: '1',
    protocolVersion: 1,
    position: source.position,
    endpointsIndex: 0,
    inSync: true,
    lastContactMs: 0,
    connectedTo: 'n1',
    scope: 'whole',
    indexTypes: null,
    refused: null,
    counters: {},
    ...given,
  };
}

function setting() {
  const source = new ModelSource({ id: 'new', epoch: 2 });
  for (let number = 0; number < 1_200; number += 1) source.put('service', `s${number}`);
  const reader = new Replica(source);
  reader.catchUp();
  const routers: RouterView[] = [];
  const reports = new Map<string, ContentsReport>();
  const asked: string[] = [];
  const left = new Set<string>();
  const generations = new Map<string, number>();
  let now = 0;
  const arrival = new RouterArrival({
    routers: () => ({
      summaries: () => routers,
      askReports: (ids) => asked.push(...ids),
      reportOf: (id) => reports.get(id) ?? null,
      generationOf: (id) => generations.get(id),
      hasLeft: (id) => left.has(id),
    }),
    reader,
    now: () => now,
  });
  const holds = (id: string): void => {
    reports.set(id, { position: source.position, entitiesSha256: entitiesSha256([...source.entities.values()]) });
  };
  return {
    source,
    reader,
    routers,
    reports,
    asked,
    left,
    generations,
    arrival,
    holds,
    wait: (ms: number) => (now += ms),
  };
}

test("a router's contents are verified against the model at its reported position, even while writes continue", async (t) => {
  const { source, reader, routers, arrival, asked, holds, wait } = setting();
  routers.push(view('r1', source), view('r2', source), view('old', source, { online: false, lastContactMs: 60_000 }));
  t.like(await arrival.look([]), { connected: 2, arrived: 2, verified: 0 });
  t.deepEqual(asked, ['r1', 'r2']);
  holds('r1');
  source.put('service', 's3', 'renamed');
  source.delete('service', 's7');
  reader.catchUp();
  holds('r2');
  wait(1_000);
  // The position of r1 is older than the copy of the model that was made meanwhile, so r1 is asked again.
  await arrival.look([]);
  holds('r1');
  wait(1_000);
  t.deepEqual(await arrival.look([]), { connected: 2, arrived: 2, verified: 2, waitingFor: [], different: [] });
});

test('only the router whose contents differ from the model is reported as different', async (t) => {
  const { source, routers, reports, arrival, holds } = setting();
  routers.push(view('r1', source), view('r2', source));
  holds('r1');
  const wrong = [...source.entities.values()].map((entity, place) => (place === 5 ? { ...entity, name: 'x' } : entity));
  reports.set('r2', { position: source.position, entitiesSha256: entitiesSha256(wrong) });
  t.like(await arrival.look([]), { verified: 1, waitingFor: ['r2'], different: ['r2'] });
  t.like(
    await arrival.look(['r2']),
    { connected: 1, verified: 1, different: [] },
    'one that is left behind is not waited for',
  );
});

test('an expired verdict is kept until a new report arrives, which may show that the router now differs', async (t) => {
  const { source, routers, reports, arrival, asked, holds } = setting();
  routers.push(view('r1', source));
  holds('r1');
  await arrival.look([]);
  t.deepEqual([asked, arrival.needsComparison('r1', 'new')], [[], false]);
  arrival.expireVerdicts();
  await arrival.look([]);
  t.deepEqual([asked, arrival.verdictOf('r1', 'new')], [['r1'], 'same']);
  reports.set('r1', { position: source.position, entitiesSum: '0'.repeat(64) });
  await arrival.look([]);
  t.is(arrival.verdictOf('r1', 'new'), 'differs');
});

test('a router that is still on an earlier timeline counts as neither arrived nor verified', async (t) => {
  const { source, reader, routers, arrival, holds } = setting();
  routers.push(view('r1', source));
  holds('r1');
  t.like(await arrival.look([]), { verified: 1 });
  source.begin({ timeline: { id: 'newer', epoch: 3 }, indexType: 'legacy' });
  reader.catchUp();
  t.like(await arrival.look([]), { connected: 1, arrived: 0, verified: 0, waitingFor: ['r1'] });
});

test('a router with scope "own" is verified against its own part, even if it shares most of it with other routers', async (t) => {
  const { source, reader, routers, reports, arrival } = setting();
  for (let group = 0; group < 3; group += 1) {
    const role = [`#g${group}`];
    source.put('policy', `p${group}`, `p${group}`, { type: 'Dial', routerRoles: role, serviceRoles: role });
    for (const id of ['a', 'z'])
      source.put('service', `${id}${group}`, `${id}${group}`, { roleAttributes: [`g${group}`] });
  }
  source.put('policy', 'all', 'all', { type: 'Dial', routerRoles: ['#all'], identityRoles: ['#all'] });
  source.put('identity', 'i1');
  for (let number = 0; number < 30; number += 1)
    source.put('router', `r${number}`, `r${number}`, { roleAttributes: [`g${number % 3}`, `g${number % 2}`] });
  reader.catchUp();
  const all = [...source.entities.values()];
  for (let number = 0; number < 31; number += 1) {
    const id = `r${number}`;
    routers.push(view(id, source, { scope: 'own' }));
    const part = partOf(id, all);
    const held = all.filter((entity) => contains(part, entity));
    // r7 and r8 lack an entity. The last router is not in the model, and holds nothing.
    const wrong = number === 7 || number === 8 ? held.slice(1) : held;
    const { position } = source;
    if (number % 2 === 0) reports.set(id, { position, entitiesSum: new RunningSum(wrong).read() });
    else reports.set(id, { position, entitiesSha256: entitiesSha256(wrong) });
  }
  const seen = await arrival.look([]);
  t.is(seen.connected, 31);
  t.deepEqual(seen.different, ['r7', 'r8']);
  t.is(seen.verified, 29);
});

test('report requests back off for a silent router, but not for one that answers with an outdated position', async (t) => {
  const { source, routers, reports, arrival, asked, wait } = setting();
  routers.push(view('silent', source), view('busy', source));
  const timesOf = (id: string) => asked.filter((each) => each === id).length;
  for (let second = 0; second <= 60; second += 1) {
    // This router always reports a position that is older than the copy of the model.
    reports.set('busy', { position: { ...source.position, index: 0 }, entitiesSha256: 'of then' });
    await arrival.look([]);
    wait(1_000);
  }
  t.is(timesOf('silent'), 7, 'after 1, 2, 4, 8, 16 and 16 seconds');
  t.true(timesOf('busy') > 30, `${timesOf('busy')}`);
});

test('configs, which may be large, are copied in short slices', async (t) => {
  const source = new ModelSource();
  for (let number = 0; number < 100; number += 1) source.put('config', `c${number}`);
  const reader = new Replica(source);
  reader.catchUp();
  let turns = 0;
  const countTurn = async (): Promise<void> => {
    turns += 1;
  };
  const copy = await copyModel(reader, countTurn, 500);
  t.deepEqual([copy?.graph.entities().toArray().length, turns], [100, 10]);
});

test('at most 1,000 routers are asked for a report at a time', async (t) => {
  const { source, routers, arrival, asked } = setting();
  for (let number = 0; number < 2_500; number += 1) routers.push(view(`r${number}`, source));
  const asksOf = async () => {
    asked.length = 0;
    await arrival.look([]);
    return asked.length;
  };
  t.deepEqual([await asksOf(), await asksOf(), await asksOf(), await asksOf()], [1_000, 1_000, 500, 0]);
});

test('a silent router is waited for during a grace period, unless it shut down or was refused', async (t) => {
  const { source, routers, left, arrival, holds } = setting();
  const ids = ['r1', 'gone', 'stopped', 'refused'];
  routers.push(...ids.map((id) => view(id, source)), view('away', source, { online: false, lastContactMs: 60_000 }));
  t.like(await arrival.look([]), { connected: 4 });
  holds('r1');
  const silent = (given: Partial<RouterView>) =>
    routers.splice(1, 3, ...ids.slice(1).map((id) => view(id, source, { online: false, ...given })));
  silent({ lastContactMs: 20_000 });
  left.add('stopped');
  const refused = new QuorateError('hello-refused').toWire();
  routers.splice(3, 1, view('refused', source, { online: false, lastContactMs: 20_000, refused }));
  t.like(await arrival.look([]), { connected: 2, verified: 1, waitingFor: ['gone'] });
  silent({ lastContactMs: 60_000 });
  t.like(await arrival.look([]), { connected: 1, verified: 1, waitingFor: [] });
});

test('a router that sends no report is marked "no-reports" after 15 s, and is still verified if a report comes later', async (t) => {
  const { source, routers, arrival, holds, wait } = setting();
  routers.push(view('r1', source));
  const verdicts: string[] = [];
  for (let second = 0; second <= 15; second += 1) {
    await arrival.look([]);
    verdicts.push(arrival.verdictOf('r1', 'new'));
    wait(1_000);
  }
  t.deepEqual(verdicts, [...Array.from({ length: 15 }, () => 'open'), 'no-reports']);
  holds('r1');
  await arrival.look([]);
  t.is(arrival.verdictOf('r1', 'new'), 'same');
});

test('a verdict ends when the router restarts, even in the middle of its comparison', async (t) => {
  const { source, routers, reports, generations, arrival, holds } = setting();
  routers.push(view('same', source), view('differs', source), view('restarts', source));
  holds('same');
  reports.set('differs', { position: source.position, entitiesSha256: '0' });
  const verdicts = () => routers.map(({ id }) => arrival.verdictOf(id, 'new'));
  reports.set('restarts', {
    position: source.position,
    get entitiesSha256() {
      generations.set('restarts', 1);
      return '0';
    },
  });
  await arrival.look([]);
  t.deepEqual(verdicts(), ['same', 'differs', 'open']);
  generations.set('same', 2).set('differs', 3);
  t.deepEqual(verdicts(), ['open', 'open', 'open']);
});
