/**
 * A program written against release 0.1.0: what the author of a router, and of a script beside it, used of the package. It is
 * compiled and run with every later version. Never change a line of it to make it compile: the package has to.
 *
 * Arguments: a NATS server, the name of a running cluster, an empty directory.
 */
import {
  type Alarm,
  type ApiClient,
  agreeVersion,
  asRequestError,
  attributesOf,
  byKindAndId,
  canonicalJson,
  comparable,
  compareModels,
  connectNats,
  connectRouter,
  createApiClient,
  decideEndpoints,
  type EndpointList,
  type Entity,
  EntityHash,
  endpointFileName,
  endpointListSchema,
  entitiesSha256,
  entitySchema,
  errorTable,
  eventSchema,
  formatPosition,
  hashedText,
  heartbeatSchema,
  isErrorCode,
  isIdentifier,
  isRetryable,
  type Msg,
  minorityOf,
  type NatsConnection,
  NatsEvents,
  type NodeStatus,
  natsHeaders,
  newRequestId,
  type Position,
  parseJson,
  QuorateError,
  type QuorateEvent,
  type RouterAlarm,
  type RouterChange,
  type RouterClient,
  type RouterPhase,
  realClock,
  relate,
  relateTimelines,
  runRouterAgent,
  type Subscription,
  selectionOf,
  selects,
  softwareVersion,
  subjectPatternsOf,
  subjectsOf,
  subjectToken,
  supportedVersions,
  toIdentifier,
  toQuorateError,
  validate,
  viewOfRecovery,
} from 'quorate';

const [url = '', cluster = '', directory = ''] = process.argv.slice(2);
const subjects = subjectsOf(cluster);

function expect(condition: unknown, what: string): asserts condition {
  if (!condition) throw new Error(`not as released: ${what}`);
}

async function soon<Value>(what: string, find: () => Value | undefined | false): Promise<Value> {
  for (let attempt = 0; attempt < 600; attempt += 1) {
    const found = find();
    if (found !== undefined && found !== false) return found;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error(`not as released: no ${what}`);
}

/** The statuses of the connection, read as a script would: by `type` and `data`. */
function follow(connection: NatsConnection): string[] {
  const heard: string[] = [];
  void (async () => {
    for await (const { type, data, permissionContext } of connection.status()) {
      if (type === NatsEvents.Update && typeof data === 'object') heard.push(`update ${data.added.join()}`);
      else heard.push(`${type} ${String(data)} ${permissionContext?.subject ?? ''}`.trim());
    }
  })();
  return heard;
}

async function script(connection: NatsConnection, client: ApiClient): Promise<readonly Entity[]> {
  const statuses: NodeStatus[] = [];
  const events: QuorateEvent[] = [];
  const stopStatus = client.watchStatus((status) => statuses.push(status));
  const stopEvents = client.watchEvents((event) => events.push(event), 'entityChange.>');
  const stopOperations = client.watchOperations(({ id, state }) => console.error(id, state));
  await connection.flush();

  const requestId = newRequestId();
  const draft = { kind: 'service', id: 'web', name: 'web', tags: { site: 'Zürich' }, spec: { roleAttributes: ['a'] } };
  const created = await client.request('model.create', draft, { requestId, timeoutMs: 20_000 });
  const again = await client.request('model.create', draft, { requestId });
  expect(again.position.index === created.position.index, 'a repeated request is carried out once');
  const { entity } = await client.request('model.update', {
    kind: 'service',
    id: 'web',
    version: created.entity.version,
    patch: { tags: { site: 'Genf' } },
  });
  expect(entity.tags['site'] === 'Genf' && entity.version === 2, 'an update');
  const refused = await client.request('model.create', draft).then(
    () => undefined,
    (error: unknown) => error,
  );
  expect(refused instanceof QuorateError && refused.code === 'already-exists', 'the code of a refusal');
  expect(isErrorCode(refused.code) && refused.remedy !== '' && !isRetryable(refused), 'its remedy');
  expect(refused.toWire().code === refused.code && errorTable['already-exists'] !== undefined, 'the table of errors');

  await client.request('model.create', { kind: 'service', name: 'db' });
  const { entities, more } = await client.request('model.list', { kind: 'service', limit: 10 });
  expect(entities.length === 2 && !more, 'a list');
  const { entity: found } = await client.request('model.get', { kind: 'service', name: 'db', stale: false });
  const { changes } = await client.request('model.changes', { after: created.position });
  expect(changes.at(-1)?.entity.id === found.id, 'changes after a position');
  const { members, leader } = await client.request('members.list', {});
  const { routers } = await client.request('routers.list', { limit: 5 });
  expect(members[0]?.id === leader && routers.length === 0, 'members and routers');
  const status = await client.request('status.get', {}, { node: leader });
  const alarms: readonly Alarm[] = status.alarms;
  expect(status.protocol.min <= 1 && Array.isArray(alarms), 'a status');
  expect((await client.collectStatus(500)).length === 1, 'all statuses');
  expect(viewOfRecovery([status]).obstacle?.code === 'quorum-present', 'the view of a recovery');

  const hash = await client.request('model.hash', {}, { node: leader });
  const comparison = await compareModels(client, [leader], { timeoutMs: 5_000 });
  expect(hash.sha256 !== null && minorityOf(comparison).differing.length === 0, 'hashes of the model');
  await soon('status', () => statuses.some(({ node }) => node === leader));
  await soon('events', () => events.length >= 3);
  for (const stop of [stopStatus, stopEvents, stopOperations]) stop();
  expect(client.undecodable() === 0, 'every message is understood');
  return entities;
}

/** Uses the documented subjects directly, where the package has no function. */
async function byHand(connection: NatsConnection): Promise<void> {
  const headers = natsHeaders();
  headers.set('from', 'script');
  const subscription: Subscription = connection.subscribe(subjects.event('alert.>'));
  const echo = connection.subscribe('echo', {
    callback: (error, message: Msg) => {
      if (error === null) message.respond(message.string(), { headers: message.headers });
    },
  });
  const answer = await connection.request('echo', '{"v":1}', { timeout: 5_000, headers });
  expect((parseJson(answer) as { v: number }).v === 1 && answer.headers?.get('from') === 'script', 'an echo');
  echo.unsubscribe();
  connection.publish(subjects.event('alert.script'), JSON.stringify({ v: 1 }));
  for await (const message of subscription) {
    expect(subjectToken(message.subject, 1) === 'alert', 'a subject');
    expect(!eventSchema.safeParse(message.json()).success, 'a schema');
    break;
  }
  const failure = await connection.request('nobody', '', { timeout: 1_000 }).then(
    () => undefined,
    (error: unknown) => error,
  );
  expect(failure instanceof Error && 'code' in failure && failure.code === '503', 'the code of the client library');
  expect(asRequestError(failure, 'a question').code === 'no-responders', 'a failed request');
  expect(connection.info?.max_payload !== undefined && !connection.isClosed(), 'what the server says of itself');
  expect(connection.getServer() !== '' && connection.stats().outMsgs > 0 && (await connection.rtt()) >= 0, 'figures');
}

async function router(client: ApiClient): Promise<void> {
  const lists: EndpointList[] = [];
  const phases: RouterPhase[] = [];
  const alarms: RouterAlarm[] = [];
  const seen: RouterChange[] = [];
  const options = {
    cluster,
    id: 'edge-1',
    servers: [url],
    credentials: { connectTimeoutMs: 5_000, inbox: subjects.inbox('router', 'edge-1') },
    dataDirectory: `${directory}/edge-1`,
    version: '2.4.0',
    protocol: supportedVersions,
    scope: 'whole',
    indexTypes: ['legacy', 'raft'],
    log: (level, message, fields) => console.error(level, message, fields ?? ''),
    clock: realClock,
  } satisfies Parameters<typeof connectRouter>[0];
  const edge: RouterClient = await connectRouter(options);
  edge.on('endpoints', (list) => lists.push(list));
  edge.on('phase', (phase) => phases.push(phase));
  edge.on('alarm', (alarm) => alarms.push(alarm));
  const stop = edge.on('change', (change) => seen.push(change));
  const changes = edge.changes();
  await edge.whenLive(30_000);
  expect(edge.phase === 'live' && phases.includes('live'), 'the phase of a router');
  expect(edge.model.size === 2 && edge.model.kinds().join() === 'service', 'its model');
  expect(edge.model.get('service', 'web')?.name === 'web' && edge.model.list('service').length === 2, 'entities');
  expect(
    alarms.some(({ code }) => code === 'router.endpoints.fallback'),
    'an alarm about the missing list',
  );
  await client.request('model.delete', { kind: 'service', id: 'web' });
  for await (const change of changes) if (change.type === 'deleted' && change.entity.id === 'web') break;
  await soon('change', () => seen.some(({ type, source }) => type === 'deleted' && source !== 'model'));
  stop();
  const [list] = lists;
  expect(list !== undefined && edge.endpoints?.controllers.length === 1, 'the list of controllers');
  expect(decideEndpoints(null, endpointListSchema.parse(list), cluster).decision === 'accept', 'what is good of it');
  expect(endpointFileName === 'endpoints.json' && edge.counters.events > 0, 'counters');
  await edge.close();

  const end = new AbortController();
  await runRouterAgent({
    ...options,
    id: 'edge-2',
    dataDirectory: `${directory}/edge-2`,
    credentials: {},
    signal: end.signal,
    onClient: (agent) => void agent.whenLive().then(() => end.abort()),
  });
}

function withoutCluster(entities: readonly Entity[]): void {
  const at = (index: number): Position => ({ timeline: { id: 'a', epoch: 1 }, indexType: 'raft', index });
  expect(relate(at(1), at(2), 1) === 'next' && relate(at(1), at(3), 2) === 'gap', 'positions');
  expect(comparable(at(1), at(2)) && relateTimelines(at(1).timeline, { id: 'b', epoch: 2 }) === 'newer', 'timelines');
  expect(formatPosition(at(1)).includes('1') && agreeVersion({ min: 1, max: 2 }, { min: 1, max: 1 }) === 1, 'versions');
  const hash = new EntityHash();
  for (const entity of [...entities].sort(byKindAndId)) hash.addText(hashedText(entity));
  expect(hash.digest() === entitiesSha256(entities) && canonicalJson({ b: 1, a: 2 }) === '{"a":2,"b":1}', 'hashes');
  const policy = entitySchema.parse({ ...entities[0], kind: 'policy', spec: { serviceRoles: ['#a'] } });
  const web = entities.find(({ id }) => id === 'web');
  expect(web !== undefined && attributesOf(web).join() === 'a', 'attributes');
  expect(selects(selectionOf(policy, 'serviceRoles'), web), 'policies');
  expect(isIdentifier(toIdentifier('Édge 1')) && softwareVersion !== '', 'identifiers');
  expect(subjectPatternsOf(cluster).routerRequests('heartbeat').startsWith('quorate.'), 'subjects');
  try {
    validate(heartbeatSchema, { v: 1 }, 'invalid-request', 'the heartbeat');
  } catch (error) {
    expect(toQuorateError(error).code === 'invalid-request', 'a refusal');
    return;
  }
  throw new Error('not as released: an invalid heartbeat is accepted');
}

const connection = await connectNats({ servers: [url], name: 'script', inOrder: true, waitForServer: true });
const heard = follow(connection);
const client = createApiClient({ connection, cluster, from: 'script', origin: 'olga@ops1', timeoutMs: 20_000 });
const entities = await script(connection, client);
await byHand(connection);
await router(client);
withoutCluster(entities);
await connection.reconnect();
await soon('reconnect', () => heard.find((line) => /^reconnect .*:\d+$/.test(line)));
await connection.drain();
expect((await connection.closed()) === undefined, 'a clean end');
console.log('as released');
