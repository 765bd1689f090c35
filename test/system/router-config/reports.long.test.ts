/** Follows the reports of real router clients through real controllers to `--wait` on the command line. */
import test, { type ExecutionContext } from 'ava';
import {
  prepareWait,
  refuseUndoneRequest,
  type WaitSettings,
  waitForRouters,
} from '../../../console/change/rollout/flows/wait.js';
import { Output } from '../../../console/terminal/output.js';
import {
  type ApplyHandler,
  connectRouter,
  type EntityPatch,
  type Position,
  QuorateError,
  type RouterOptions,
} from '../../../messaging/index.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const cluster = await startCluster({ controllers: 2, nodeArguments: ['--http', '127.0.0.1:0'] });
const { api } = cluster;
const events: string[] = [];
api.watchEvents((event) => {
  if (event.namespace === 'router' && event.event_type.includes('reject')) events.push(event.message ?? '');
});
test.after.always(() => cluster.end());

async function startRouter(t: ExecutionContext, id: string, handler?: ApplyHandler, scope?: RouterOptions['scope']) {
  const dataDirectory = temporaryDirectory(id);
  const router = await connectRouter({ cluster: cluster.name, servers: [cluster.natsUrl], id, dataDirectory, scope });
  t.teardown(() => router.close());
  if (handler !== undefined) router.onApply(handler);
  await router.whenLive();
  return router;
}

const refusesTag =
  (tag: string): ApplyHandler =>
  ({ type, entity }) => {
    const port = entity.tags[tag];
    if (type !== 'deleted' && port !== undefined)
      throw new Error(`port ${port}${port === '8443' ? '\u001b[2J' : ''} is in use`);
  };

const create = async (id: string, tags: Record<string, string> = {}, options = {}): Promise<Position> =>
  (await api.request('model.create', { kind: 'service', id, name: id, tags }, options)).position;

const flags = (given: Partial<WaitSettings>): WaitSettings => ({
  wait: true,
  waitTimeoutMs: undefined,
  undoOnReject: false,
  ...given,
});

async function wait(
  position: Position | null,
  given: Partial<WaitSettings> = {},
  client = api,
  signal = AbortSignal.any([]),
) {
  let printed = '';
  const stdout = { write: (text: string) => (printed += text) };
  const io = {
    stdin: process.stdin,
    stdout,
    stderr: { write: (text: string) => /^(warning|error| {2}Undo)/.test(text) && stdout.write(text) },
    env: {},
  };
  const out = new Output(io, { json: false, quiet: false, noColor: true });
  const context = { out, signal, target: null };
  const outcome = await waitForRouters(context, client, flags(given), { position }).catch((error: unknown) => error);
  return { printed, error: outcome instanceof QuorateError ? outcome : undefined };
}

/**
 * Waits until all routers have reported. After a rejection, `--wait` gives the other routers only two seconds, which a
 * busy machine may exceed.
 */
async function allHaveReported(position: Position): Promise<Position> {
  await eventually(
    async () => (await api.request('routers.rollout', { position, prompt: true })).counts.pending === 0,
    {
      what: 'all routers to report',
    },
  );
  return position;
}

test.serial('routers are counted as applied, received, rejected or offline; an undo ends the rejection', async (t) => {
  await api.request('model.create', { kind: 'router', id: 'never', name: 'never' });
  await Promise.all([
    startRouter(t, 'a', () => {}),
    startRouter(t, 'b', refusesTag('port')),
    startRouter(t, 'silent'),
    startRouter(t, 'gone', () => {}).then((router) => router.close()),
  ]);
  t.deepEqual(await wait(await create('fine')), {
    printed: '  2 applied, 1 received, 2 offline (gone, never)\n',
    error: undefined,
  });

  const bad = await allHaveReported(await create('web', { port: '8443' }));
  await eventually(() => events.length > 0, { what: 'the event of the rejection' });
  const { printed, error } = await wait(bad);
  t.regex(printed, /^ {2}1 applied, 1 received, 1 rejected \(b: port 8443.* is in use\), 2 offline/);
  t.false(printed.includes('\u001b'));
  t.is(error?.code, 'change-rejected');
  t.true(
    error?.remedy.endsWith(`The change stays in the model. Undo it with: quorate model undo ${formatPosition(bad)}`),
  );
  t.is((await wait(await create('other'), { undoOnReject: true })).error, undefined, 'not the fault of a later change');
  t.is((await wait(null)).error?.message, '1 router rejected an earlier change of the service web');

  const { http } = await api.request('status.get', {}, { node: 'leader' });
  const metrics = await (await fetch(`http://${http}/metrics`)).text();
  t.regex(metrics, /^quorate_router_reports\{.*state="rejected"\} 1$/m);
  t.regex(metrics, /^quorate_router_reports\{.*state="received"\} 1$/m);
  t.regex(metrics, /^quorate_router_rejections_total\S* 1$/m);

  await cluster.transfer();
  const rejections = await eventually(
    async () => {
      const found = await api.request('routers.rejections', {});
      return found.routers > 0 && found;
    },
    { what: 'the new leader to know the rejection' },
  );
  t.like(rejections, { routers: 1, entities: [{ name: 'web', routers: 1, router: 'b', change: bad }] });
  t.is((await api.request('status.get', {}, { node: 'leader' })).routers.rejecting, 1);

  const undone = await api.request('model.undo', { change: formatPosition(bad) });
  t.is((await wait(undone.position)).error, undefined);
  t.deepEqual(await api.request('routers.rejections', {}), { routers: 0, entities: [] });
  t.regex(events[0] ?? '', /^router b rejected the service web: port 8443/);
});

test.serial('--undo-on-reject undoes all writes of the command, and repeating its request id fails', async (t) => {
  await startRouter(t, 'a', refusesTag('port'));
  const requestId = 'deploy-0001';
  await prepareWait(api, flags({ requestId }));
  await create('first', { port: '1' }, { requestId });
  await create('of-somebody-else');
  const last = await create('second', {}, { requestId: `${requestId}-2`, partOf: requestId });
  await eventually(() => events.some((event) => event.includes('service first')), {
    what: 'the event of the rejection',
  });
  const { printed, error } = await wait(last, { undoOnReject: true, requestId });
  t.regex(printed, /1 rejected \(a: port 1 is in use\).*\n {2}Undone at r\d+@1\. The restored state:\n {2}1 applied/);
  t.is(error?.message, '1 router rejected the change, so it was undone');
  const { entities } = await api.request('model.list', { kind: 'service' });
  t.deepEqual(
    ['first', 'of-somebody-else', 'second'].filter((name) => entities.some(({ id }) => id === name)),
    ['of-somebody-else'],
  );
  await t.throwsAsync(refuseUndoneRequest(api, flags({ requestId })), {
    message: /deploy-0001 was rejected by a router/,
  });
  await eventually(() => events.includes('router a no longer rejects anything'), { what: 'the event of the end' });
});

test.serial('a handler that hangs fails the wait at its timeout, and nothing is undone', async (t) => {
  await startRouter(t, 'a', ({ entity }) => entity.id === 'slow' && new Promise(() => {}));
  const { printed, error } = await wait(await create('slow'), { waitTimeoutMs: 300, undoOnReject: true });
  t.regex(printed, /^ {2}1 pending \(a\)/);
  t.is(error?.code, 'timeout');
  await t.notThrowsAsync(api.request('model.get', { kind: 'service', id: 'slow' }));
});

test.serial('a policy that brings a bad entity into the part of a router is rejected', async (t) => {
  await api.request('model.create', { kind: 'router', id: 'a', name: 'a' });
  await create('old', { secret: '22' });
  await startRouter(t, 'a', refusesTag('secret'), 'own');
  const spec = { type: 'Dial', routerRoles: ['@a'], serviceRoles: ['@old'] };
  const { position } = await api.request('model.create', { kind: 'policy', name: 'reach', spec });
  t.regex((await wait(position)).printed, /1 rejected \(a: port 22 is in use\)/);
});

test.serial('a directed router that a change does not concern is neither awaited nor counted as applied', async (t) => {
  for (const id of ['near', 'far']) await api.request('model.create', { kind: 'router', id, name: id });
  await startRouter(t, 'near', () => {}, 'own');
  await startRouter(t, 'far', () => new Promise(() => {}), 'own');
  const position = await update('router', 'near', { tags: { site: 'berlin' } });
  t.regex((await wait(position)).printed, /^ {2}1 applied, (.* offline .*, )?\d not concerned$/m);
  const { listed } = await api.request('routers.rollout', { position, list: 'unconcerned' });
  t.deepEqual([listed?.includes('far'), listed?.includes('near')], [true, false]);
  for (const id of ['near', 'far']) await api.request('model.delete', { kind: 'router', id });
});

const update = async (kind: string, id: string, patch: EntityPatch): Promise<Position> =>
  (await api.request('model.update', { kind, id, patch })).position;

test.serial('a router that stops before it confirms is lost, and the change is undone', async (t) => {
  const id = 'fatal';
  const router = await startRouter(t, 'a', ({ entity }) => entity.id === id && new Promise(() => {}));
  // Until its first heartbeat, the leader shows the counters of the previous process, which would look like a restart.
  await eventually(
    async () => {
      const view = (await api.request('routers.list', {})).routers.find((each) => each.id === 'a');
      const { events: eventCount, hellos } = router.counters;
      return (
        view?.applied?.position != null && view.counters['events'] === eventCount && view.counters['hellos'] === hellos
      );
    },
    { what: 'the first heartbeat of the router' },
  );
  await prepareWait(api, flags({}));
  const position = await create(id);
  await router.close();
  await eventually(async () => (await api.request('routers.list', {})).routers.every(({ online }) => !online), {
    what: 'the router to be offline',
  });
  const { printed, error } = await wait(position, { undoOnReject: true });
  t.regex(printed, /1 lost \(a: went offline\)/);
  t.regex(
    error?.message ?? '',
    /before confirming the change, so it was undone; 1 router did not confirm the restored/,
  );
  await t.throwsAsync(api.request('model.get', { kind: 'service', id }), { code: 'not-found' });
  t.regex((await wait(await create(`after-${id}`))).printed, /warning: nobody has confirmed the change/);
});

test.serial(
  'a restart before the confirmation is known to a new leader, for the routers that are asked for',
  async (t) => {
    const router = await startRouter(t, 'a', ({ entity }) => entity.id === 'crash' && new Promise(() => {}));
    await startRouter(t, 'b', () => {});
    const position = await create('crash');
    await eventually(() => router.model.get('service', 'crash'), { what: 'the change to arrive' });
    await router.close();
    await startRouter(t, 'a', () => {});
    await cluster.transfer();
    await allHaveReported(position);
    t.regex((await wait(position)).error?.message ?? '', /^1 router went offline or restarted/);
    const { counts, lost } = await api.request('routers.rollout', { position, routers: ['b', 'x'], lost: 'any' });
    t.deepEqual([counts, lost], [{ applied: 1, received: 0, rejected: 0, pending: 0, offline: 1 }, []]);
  },
);

test.serial('each of several overlapping changes gets the verdict on its own version', async (t) => {
  await startRouter(t, 'a', refusesTag('bad'));
  const good = await allHaveReported(await create('twice'));
  const bad = await update('service', 'twice', { tags: { bad: '1' } });
  await allHaveReported(bad);
  t.regex((await wait(good)).printed, /^ {2}1 applied/);
  await allHaveReported(await update('service', 'twice', { tags: { bad: null } }));
  const { printed, error } = await wait(bad, { undoOnReject: true });
  t.regex(printed, /^ {2}1 rejected \(a: port 1 is in use\)/);
  t.is(error?.code, 'change-rejected');
  const late = await startRouter(t, 'late');
  await eventually(() => late.model.get('service', 'twice')?.version === 3, { what: 'the last version to arrive' });
  late.onApply(() => {});
  await eventually(async () => (await api.request('routers.rollout', { position: bad })).counts.superseded === 1, {
    what: 'the router that never tried the version to count as superseded',
  });
});

test.serial('a rejection that the next attempt clears does not fail the wait', async (t) => {
  let attempts = 0;
  await startRouter(t, 'a', ({ entity }) => {
    if (entity.id === 'passing' && attempts++ === 0) throw new Error('busy');
  });
  const { printed, error } = await wait(await create('passing'));
  t.deepEqual([printed.slice(0, 11), error, attempts], ['  1 applied', undefined, 2]);
});

test.serial('a later change of another tag is kept, and does not prevent the undo', async (t) => {
  await create('tagged');
  await startRouter(t, 'a', refusesTag('wrong'));
  const bad = await update('service', 'tagged', { tags: { wrong: '1' } });
  await allHaveReported(await update('service', 'tagged', { tags: { owner: 'bob' } }));
  const { error } = await wait(bad, { undoOnReject: true });
  t.regex(error?.remedy ?? '', /^The routers accepted the restored state/);
  t.deepEqual((await api.request('model.get', { kind: 'service', id: 'tagged' })).entity.tags, { owner: 'bob' });
});

test.serial('a change of tags is not blamed for the rejected data of a config', async (t) => {
  await api.request('model.create', { kind: 'configType', name: 'app.v1', spec: { schema: { type: 'object' } } });
  await api.request('model.create', { kind: 'config', id: 'app', name: 'app', spec: { type: 'app.v1', data: {} } });
  await update('router', 'a', { spec: { configs: ['app'] } });
  await startRouter(t, 'a', ({ entity }) => {
    if (entity.id === 'app' && JSON.stringify(entity.spec).includes('wrong')) throw new Error('wrong data');
  });
  const bad = await update('config', 'app', { spec: { data: { is: 'wrong' } } });
  const harmless = await allHaveReported(await update('config', 'app', { tags: { owner: 'bob' } }));
  t.is((await wait(harmless)).error, undefined);
  t.is((await wait(bad, { undoOnReject: true })).error?.message, '1 router rejected the change, so it was undone');
  t.is((await wait(harmless)).error, undefined);
});

test.serial('an interrupted wait says that the change stays, and how to undo it', async (t) => {
  await startRouter(t, 'a', ({ entity }) => entity.id === 'endless' && new Promise(() => {}));
  const stop = new AbortController();
  const waiting = wait(await create('endless'), {}, api, stop.signal);
  stop.abort();
  t.regex((await waiting).printed, /the change stays in the model.*\n {2}Undo it with: quorate model undo r/);
});

test.serial('the suggested undo reaches only the rejected entity, and never deletes a router', async (t) => {
  await startRouter(t, 'a', refusesTag('advice'));
  const requestId = 'deploy-0002';
  const change = await create('one-of-two', { advice: '1' }, { requestId });
  const draft = { kind: 'router', id: 'new', name: 'new', tags: { advice: '1' } };
  await allHaveReported(
    (await api.request('model.create', draft, { requestId: `${requestId}-2`, partOf: requestId })).position,
  );
  t.like((await api.request('routers.rejections', {})).entities, [
    { id: 'new', change: null, undo: undefined },
    { id: 'one-of-two', change: null, undo: { change, only: true, effect: 'deleted' } },
  ]);
});

test.serial('an undo is not suggested if the router has rejected the previous version too', async (t) => {
  await create('retried');
  await startRouter(t, 'a', refusesTag('again'));
  const suggested = async (again: string) => {
    const position = await allHaveReported(await update('service', 'retried', { tags: { again } }));
    const { entities } = await api.request('routers.rejections', {});
    return [entities.find(({ id }) => id === 'retried')?.change, position];
  };
  const [first, cause] = await suggested('1');
  t.deepEqual(first, cause);
  t.is((await suggested('2'))[0], null);
});

test.serial('a position that the cluster never had is refused', async (t) => {
  const { position } = await api.request('routers.rollout', {});
  const { timeline, indexType, index } = position;
  for (const other of [
    { timeline, indexType, index: index + 1_000 },
    { timeline: { id: 'other', epoch: 1 }, indexType, index },
  ])
    await t.throwsAsync(api.request('routers.rollout', { position: other }), { code: 'not-found' });
});
