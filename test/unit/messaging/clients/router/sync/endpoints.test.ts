/** Which lists of controllers are accepted: a table, and generated lists. */
import test from 'ava';
import { serverListsOf } from '../../../../../../messaging/clients/router/connection/servers.js';
import {
  asEndpointList,
  decideEndpoints,
  type EndpointDecision,
  type EndpointRule,
} from '../../../../../../messaging/clients/router/sync/endpoints.js';
import { initialState, reduce } from '../../../../../../messaging/clients/router/sync/router-state.js';
import type { Endpoint, EndpointList } from '../../../../../../messaging/index.js';
import { endpointListSchema } from '../../../../../../messaging/wire/schemas/router.js';
import { makeEndpointList } from '../../../../../../node/server/fleet/routers/index.js';
import { seededRandom } from '../../../../../support/random.js';
import { anyList, isGoodAfter } from '../../../../../system/router/support/lists.js';

const endpoint = (id: string, ...addresses: readonly string[]): Endpoint => ({
  id,
  name: id,
  addresses: addresses.length === 0 ? [`nats://${id}:4222`] : [...addresses],
  role: 'voter',
  protocol: { min: 1, max: 1 },
});

const good: EndpointList = {
  v: 1,
  cluster: 'test',
  clusterId: 'id',
  position: { timeline: { id: 'A', epoch: 3 }, indexType: 'raft', index: 50 },
  controllers: [endpoint('n1'), endpoint('n2')],
};
const atIndex = (index: number) => ({ ...good.position, index });
const ofTimeline = (id: string, epoch: number) => ({ ...good.position, timeline: { id, epoch } });

const serversOf = (list: EndpointList | null, configured: readonly string[], hasTlsSettings = false) =>
  serverListsOf({ list, configured, hasTlsSettings }, () => 0);

interface Case {
  readonly what: string;
  readonly incoming: unknown;
  readonly held?: EndpointList | null;
  readonly is: EndpointRule | 'accept' | 'same';
}

const table: readonly Case[] = [
  { what: 'the first', incoming: good, held: null, is: 'accept' },
  {
    what: 'of another cluster with a higher epoch, which has not adopted the routers',
    incoming: { ...good, clusterId: 'new', succeeds: ['third'], position: ofTimeline('B', 1_003) },
    is: 'other-cluster',
  },
  {
    what: 'of another cluster with a higher epoch, which names no predecessors',
    incoming: { ...good, clusterId: 'new', succeeds: undefined, position: ofTimeline('B', 1_003) },
    is: 'other-cluster',
  },
  {
    what: 'of another cluster that has adopted them',
    incoming: { ...good, clusterId: 'new', succeeds: ['id'], position: ofTimeline('B', 1_003) },
    is: 'accept',
  },
  { what: 'the same again', incoming: structuredClone(good), is: 'same' },
  { what: 'a newer one', incoming: { ...good, position: atIndex(51) }, is: 'accept' },
  {
    what: 'one of a higher epoch, though its index is lower',
    incoming: { ...good, position: { ...ofTimeline('B', 4), index: 1 } },
    is: 'accept',
  },
  {
    what: 'one of another index type in the same timeline',
    incoming: { ...good, position: { ...atIndex(1), indexType: 'legacy' } },
    is: 'accept',
  },
  {
    what: 'other addresses at the same position',
    incoming: { ...good, controllers: [endpoint('n1', 'nats://new:4222')] },
    is: 'accept',
  },
  {
    what: 'one with fields of a newer version',
    incoming: { ...good, position: atIndex(51), colour: 'red' },
    is: 'accept',
  },
  { what: 'an empty one', incoming: { ...good, position: atIndex(51), controllers: [] }, is: 'empty' },
  { what: 'an empty one, and nothing is held', incoming: { ...good, controllers: [] }, held: null, is: 'empty' },
  {
    what: 'an empty one of a higher epoch',
    incoming: { ...good, position: ofTimeline('B', 4), controllers: [] },
    is: 'empty',
  },
  { what: 'nothing', incoming: undefined, is: 'undecodable' },
  { what: 'null', incoming: null, is: 'undecodable' },
  { what: 'a text', incoming: 'controllers', is: 'undecodable' },
  { what: 'one without a position', incoming: { ...good, position: undefined }, is: 'undecodable' },
  { what: 'one with a negative index', incoming: { ...good, position: atIndex(-1) }, is: 'undecodable' },
  { what: 'controllers that are no list', incoming: { ...good, controllers: { n1: {} } }, is: 'undecodable' },
  {
    what: 'an id that is none',
    incoming: { ...good, controllers: [endpoint('n 1', 'nats://x:1')] },
    is: 'undecodable',
  },
  {
    what: 'more controllers than there may be',
    incoming: { ...good, position: atIndex(51), controllers: Array.from({ length: 129 }, (_, i) => endpoint(`n${i}`)) },
    is: 'accept',
  },
  {
    what: 'a version that is not understood',
    incoming: { ...good, v: 99, position: atIndex(51) },
    is: 'unsupported-version',
  },
  {
    what: 'one of another cluster',
    incoming: { ...good, cluster: 'other', position: atIndex(51) },
    is: 'other-cluster',
  },
  {
    what: 'one of another cluster of the same name',
    incoming: { ...good, clusterId: 'other', position: atIndex(51) },
    is: 'other-cluster',
  },
  { what: 'an older one', incoming: { ...good, position: atIndex(49) }, is: 'older' },
  {
    what: 'one of a lower epoch, though its index is higher',
    incoming: { ...good, position: { ...ofTimeline('Z', 2), index: 900 } },
    is: 'lower-epoch',
  },
  {
    what: 'the same epoch with another timeline',
    incoming: { ...good, position: { ...ofTimeline('B', 3), index: 900 } },
    is: 'timeline-conflict',
  },
  {
    what: 'a controller without addresses',
    incoming: { ...good, position: atIndex(51), controllers: [endpoint('n1'), { ...endpoint('n2'), addresses: [] }] },
    is: 'accept',
  },
  {
    what: 'a controller without the field',
    incoming: { ...good, position: atIndex(51), controllers: [{ ...endpoint('n1'), addresses: undefined }] },
    is: 'no-address',
  },
  {
    what: 'an address of spaces',
    incoming: { ...good, position: atIndex(51), controllers: [endpoint('n1', '  ')] },
    is: 'no-address',
  },
  {
    what: 'an address that is none',
    incoming: { ...good, position: atIndex(51), controllers: [endpoint('n1', 'nats://a b')] },
    is: 'bad-address',
  },
  {
    what: 'a controller twice',
    incoming: { ...good, position: atIndex(51), controllers: [endpoint('n1'), endpoint('n1')] },
    is: 'accept',
  },
  {
    what: 'only an address with one digit too many',
    incoming: { ...good, position: atIndex(51), controllers: [endpoint('n1', 'nats://a:422222')] },
    is: 'bad-address',
  },
  {
    what: 'an empty one of another cluster',
    incoming: { ...good, clusterId: 'other', controllers: [] },
    is: 'other-cluster',
  },
];

for (const { what, incoming, held = good, is } of table) {
  test(`decision on an incoming list of controllers, ${what}: ${is}`, (t) => {
    const decision = decideEndpoints(held, incoming, 'test');
    t.is(decision.decision === 'refuse' ? decision.rule : decision.decision, is);
    if (decision.decision === 'refuse') t.true(decision.sentence.length > 5);
  });
}

const refusals = table.filter(({ is, held }) => is !== 'accept' && is !== 'same' && held === undefined);

test('the schema itself refuses an empty list of controllers', (t) => {
  t.true(endpointListSchema.safeParse(good).success);
  t.is(endpointListSchema.safeParse({ ...good, controllers: [] }).error?.issues[0]?.message, 'is empty');
});

test('a router that refuses a list keeps its current list, and sends an alert that names the violated rule', (t) => {
  const settings = { cluster: 'test', router: 'r1', version: '1', scope: 'whole', incarnation: 1 } as const;
  const begun = initialState({ ...settings, protocol: { min: 1, max: 1 }, indexTypes: ['raft'] });
  const { state } = reduce(begun, { input: 'start', finding: { found: 'list', list: good } }, 0);
  const rules = new Set<EndpointRule>();
  for (const { what, incoming, is } of refusals) {
    const connected = reduce(state, { input: 'connected' }, 0).state;
    const refused = reduce(connected, { input: 'endpoints', list: incoming }, 0);
    t.deepEqual(refused.state.endpoints, good, what);
    t.false(
      refused.effects.some(({ effect }) => effect === 'save-endpoints'),
      what,
    );
    const alert = refused.effects.find((each) => each.effect === 'alert');
    t.like(alert?.alert, { code: 'router.endpoints.refused', details: [is] }, what);
    rules.add(is as EndpointRule);
  }
  t.is(rules.size, 9, 'every rule but `duplicate`, which costs no address');
});

test('a router accepts only the valid, current lists among random ones, and always has a controller to try', (t) => {
  const random = seededRandom(7);
  let held: EndpointList | null = null;
  let accepted = 0;
  for (let round = 0; round < 20_000; round += 1) {
    if (round % 200 === 0) held = null;
    const incoming = anyList(random);
    const decision: EndpointDecision = decideEndpoints(held, incoming, 'test');
    const expected = isGoodAfter(held, incoming);
    if ((decision.decision !== 'refuse') !== expected)
      t.fail(`${JSON.stringify(incoming)} after ${JSON.stringify(held)}: ${JSON.stringify(decision)}`);
    if (decision.decision !== 'accept') continue;
    accepted += 1;
    held = decision.list;
    t.notThrows(() => endpointListSchema.parse(held));
    if (serversOf(held, []).length === 0) t.fail('a router without controllers');
  }
  t.true(accepted > 200, `${accepted} accepted`);
});

test('controllers cannot make an empty list', (t) => {
  const source = { cluster: 'test', clusterId: 'id', position: good.position };
  t.is(makeEndpointList({ ...source, members: [] }), null);
  t.is(makeEndpointList({ ...source, members: [{ ...endpoint('n1'), addresses: [' '] }] }), null);
  t.deepEqual(makeEndpointList({ ...source, members: [endpoint('n2'), endpoint('n1')] }), { ...good, succeeds: [] });
  t.is(asEndpointList({ ...good, controllers: [] }), null);
});

test('a router tries the configured servers first, then the learned ones, each once', (t) => {
  t.deepEqual(serversOf(null, ['a']), [['nats://a:4222']]);
  t.deepEqual(serversOf(good, ['n2', 'c']), [['nats://n2:4222', 'nats://c:4222', 'nats://n1:4222']]);
});

test('a learned address neither forces TLS on a configured server nor disables it', (t) => {
  const mixed: EndpointList = { ...good, controllers: [endpoint('n1', 'tls://n1:4222', 'nats://n2:4222')] };
  t.deepEqual(serversOf(mixed, ['localhost']), [['nats://localhost:4222', 'nats://n2:4222'], ['tls://n1:4222']]);
  t.deepEqual(serversOf(mixed, ['tls://c']), [['tls://c:4222', 'tls://n1:4222', 'tls://n2:4222']]);
  t.deepEqual(serversOf(mixed, ['tls://c:422222']), [['tls://n1:4222', 'tls://n2:4222']]);
  t.deepEqual(serversOf(mixed, ['c'], true), [['nats://c:4222', 'tls://n1:4222', 'nats://n2:4222']]);
});

test('an unusable entry or address is skipped and reported, and costs no other', (t) => {
  const controllers = [
    endpoint('n1', 'nats://a:422222', 'NATS://A:4222/'),
    endpoint('n 2', 'nats://b:4222'),
    endpoint('n3', 'nats:/c:4222'),
    endpoint('n1', 'd'),
  ];
  const decision = decideEndpoints(good, { ...good, controllers }, 'test');
  t.like(decision, { list: { controllers: [endpoint('n1', 'nats://a:4222', 'nats://d:4222')] } });
  t.deepEqual(decision.decision === 'accept' && decision.skipped?.map(({ rule }) => rule), [
    'bad-address',
    'undecodable',
    'bad-address',
    'duplicate',
  ]);
});

test('controllers send only addresses that routers of every release accept', (t) => {
  const many = Array.from({ length: 20 }, (_, at) => `h${at}`);
  const members = [endpoint('n1', 'NATS://A:4222/', 'WS://a'), endpoint('n2', 'b:422222'), endpoint('n3', ...many)];
  const list = makeEndpointList({ cluster: 'test', clusterId: 'id', position: good.position, members });
  t.deepEqual(list?.controllers.slice(0, 2), [endpoint('n1', 'nats://a:4222'), endpoint('n2', 'nats://a:4222')]);
  t.true(endpointListSchema.safeParse(list).success);
});

test('a router that is accepted with an unusable list remembers its cluster, and refuses another', (t) => {
  const settings = { cluster: 'test', router: 'r1', version: '1', scope: 'whole', incarnation: 1 } as const;
  let state = initialState({ ...settings, protocol: { min: 1, max: 1 }, indexTypes: ['raft'] });
  const greet = (endpoints: { position: EndpointList['position'] }) => {
    for (const input of [
      { input: 'disconnected' },
      { input: 'connected' },
      { input: 'timer', timer: 'hello' },
    ] as const)
      state = reduce(state, input, 0).state;
    const reply = { v: 1, ok: true, controller: 'n1', protocolVersion: 1, heartbeatMs: 5_000, endpoints } as const;
    const answer = { request: state.hello.request, reply: { ...reply, position: endpoints.position } };
    state = reduce(state, { input: 'hello-answered', ...answer }, 0).state;
    return state.session !== null;
  };
  const empty = { ...good, succeeds: [], controllers: [] };
  const foreign = { ...good, succeeds: [], clusterId: 'other', position: ofTimeline('B', 9) };
  const foreignEmpty = { ...foreign, controllers: [] };
  t.deepEqual([empty, foreign, foreignEmpty, good].map(greet), [true, false, false, true]);
});

test('the last server with contact comes before the list, and a long list does not crowd it out', (t) => {
  const list = makeEndpointList({ ...good, members: Array.from({ length: 99 }, (_, at) => endpoint(`n${at}`)) });
  const [servers = []] = serverListsOf(
    { list, configured: ['a b', 'c'], hasTlsSettings: false, last: 'd' },
    Math.random,
  );
  t.deepEqual([servers.slice(0, 2), servers.length], [['nats://c:4222', 'nats://d:4222'], 18]);
});

test('WebSockets and other addresses are tried apart, and never without the TLS that one of them asks for', (t) => {
  t.deepEqual(serversOf(null, ['ws://a', 'b']), [['nats://b:4222'], ['ws://a']]);
  t.deepEqual(serversOf(null, ['wss://a', 'b']), [['tls://b:4222'], ['wss://a']]);
  t.deepEqual(serversOf(null, ['ws://a', 'tls://b']), [['tls://b:4222']]);
  t.deepEqual(serversOf(null, ['ws://a', 'wss://b']), [['wss://b']]);
});
