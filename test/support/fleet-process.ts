/**
 * Runs many router clients in one process, each with its own NATS connection. `fleet.ts` sends commands to it over IPC.
 * For each router, the process counts the changes tagged `count: N`, each of which must arrive exactly once.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { connectRouter, type RouterClient } from '../../messaging/clients/router/client.js';
import type { Entity, Position, RouterChange } from '../../messaging/index.js';
import { entitiesSha256 } from '../../messaging/wire/model/entity-hash.js';
import { type Counted, distinct, type FleetOrder, type FleetReport, type FleetSettings } from './fleet.js';
import { differenceOf, partsOf } from './parts.js';

interface Watched {
  readonly client: RouterClient;
  readonly scope: FleetSettings['scope'];
  /** Count since the whole model was last fetched. */
  counted: Counted;
  last: Position | null;
  /** When the router got its last change, and the longest time between two changes since the last mark. */
  changedAt: number;
  quietMs: number;
}

const routers: Watched[] = [];
/** Number of changes that arrived out of order within a timeline. */
let disorder = 0;
/** The routers that have lost their connection since the last mark. */
const disconnected = new Set<RouterClient>();
/** When each router received an entity, by its tag `timed` or its id, in milliseconds of the machine's clock. */
const arrivals = new Map<string, number[]>();

/** Interval of a timer whose delay shows how long the process was blocked. */
const stallCheckMs = 50;
let stalledMs = 0;
let checkedAt = performance.now();
setInterval(() => {
  const now = performance.now();
  stalledMs = Math.max(stalledMs, now - checkedAt - stallCheckMs);
  checkedAt = now;
}, stallCheckMs).unref();

function noteQuiet(watched: Watched): void {
  const now = performance.now();
  watched.quietMs = Math.max(watched.quietMs, now - watched.changedAt);
  watched.changedAt = now;
}

/** A clock that all processes of a machine share. */
const machineMs = (): number => Number(process.hrtime.bigint()) / 1e6;

function onChange(watched: Watched, { type, entity, position, source }: RouterChange): void {
  const { last } = watched;
  if (source !== 'model') noteQuiet(watched);
  const isSameHistory = last?.timeline.id === position.timeline.id && last.indexType === position.indexType;
  if (isSameHistory && source !== 'model' && position.index <= last.index) disorder += 1;
  watched.last = position;
  if (source === 'model') watched.counted = { count: 0, sum: 0, after: position.index };
  else if (!isSameHistory) watched.counted = { count: 0, sum: 0, after: position.index - 1 };
  const number = type === 'deleted' || source === 'model' ? undefined : entity.tags['count'];
  if (number !== undefined) {
    const { count, sum, after } = watched.counted;
    watched.counted = { count: count + 1, sum: sum + Number(number), after };
  } else if (entity.id.startsWith('timed-') || entity.tags['timed'] !== undefined) {
    const name = String(entity.tags['timed'] ?? entity.id);
    const at = arrivals.get(name) ?? [];
    arrivals.set(name, at);
    at.push(machineMs());
  }
}

async function start(settings: FleetSettings, ids: readonly string[]): Promise<void> {
  const { mix } = settings;
  const released: typeof connectRouter = mix?.released.length
    ? (await import(pathToFileURL(join(mix.releasedDist, 'messaging', 'index.js')).href)).connectRouter
    : connectRouter;
  const scopeOf = (id: string) => (mix?.whole.includes(id) ? 'whole' : settings.scope);
  const begun = await Promise.all(
    ids.map((id) =>
      (mix?.released.includes(id) ? released : connectRouter)({
        cluster: settings.cluster,
        id,
        servers: settings.servers,
        dataDirectory: join(settings.directory, id),
        scope: scopeOf(id),
        version: 'simulated',
        keepaliveMs: settings.keepaliveMs,
        // Saving is too expensive here: real routers each have their own CPU and disk, but these share one machine.
        saveModel: false,
      }),
    ),
  );
  for (const client of begun) {
    const counted = { count: 0, sum: 0, after: 0 };
    const watched: Watched = {
      client,
      scope: scopeOf(client.id),
      counted,
      last: null,
      changedAt: performance.now(),
      quietMs: 0,
    };
    routers.push(watched);
    client.on('change', (change) => onChange(watched, change));
    client.on('phase', (phase) => {
      if (phase === 'disconnected') disconnected.add(client);
    });
    if (settings.reports) client.onApply(() => {});
    for (const type of [settings.configType ?? []].flat())
      client.onConfig(type, { apply: () => {}, health: () => true, probationMs: 0 });
  }
}

function report(): FleetReport {
  const counters: Record<string, number> = {};
  for (const { client } of routers)
    for (const [name, value] of Object.entries(client.counters)) counters[name] = (counters[name] ?? 0) + value;
  const positions = routers.map(({ client }) => client.model.position);
  const usage = process.resourceUsage();
  return {
    stalledMs: Math.round(stalledMs),
    quietMs: Math.round(Math.max(0, ...routers.map(({ quietMs }) => quietMs))),
    routers: routers.length,
    live: routers.filter(({ client }) => client.phase === 'live').length,
    connected: routers.filter(({ client }) => client.phase !== 'disconnected').length,
    lowestIndex: Math.min(...positions.map((position) => position?.index ?? -1)),
    timelines: [...new Set(positions.map((position) => position?.timeline.id ?? ''))],
    entities: routers.reduce((sum, { client }) => sum + client.model.size, 0),
    counted: distinct(routers.map(({ counted }) => counted)),
    disorder,
    counters,
    cpuMs: Math.round((usage.userCPUTime + usage.systemCPUTime) / 1000),
    rssMb: Math.round(process.memoryUsage.rss() / 2 ** 20),
  };
}

/**
 * Returns the distinct hashes of the routers' models. Entities of the kind `router` are excluded, because each router's
 * part of the model contains its own entity, and would therefore differ.
 */
function modelHashes(): readonly string[] {
  const hashOf = ({ client }: Watched): string =>
    entitiesSha256(
      client.model
        .kinds()
        .filter((kind) => kind !== 'router')
        .flatMap((kind) => client.model.list(kind)),
    );
  return [...new Set(routers.map(hashOf))];
}

function differences(model: readonly Entity[]): readonly string[] {
  const partOf = partsOf(model);
  return routers.flatMap(({ client, scope }) => {
    const difference = differenceOf(client.model, scope === 'own' ? partOf(client.id) : model);
    return difference === undefined ? [] : [`${client.id} ${difference}`];
  });
}

async function obey(order: FleetOrder): Promise<unknown> {
  switch (order.order) {
    case 'start':
      return await start(order.settings, order.ids);
    case 'report':
      return report();
    case 'start-reports':
      for (const { client } of routers) client.onApply(() => {});
      return null;
    case 'mark':
      stalledMs = 0;
      disconnected.clear();
      for (const watched of routers) Object.assign(watched, { changedAt: performance.now(), quietMs: 0 });
      return null;
    case 'returned':
      return [...disconnected].filter(({ phase }) => phase === 'live').length;
    case 'pauses':
      return routers.map(({ quietMs }) => quietMs);
    case 'hashes':
      return modelHashes();
    case 'differences':
      return differences(order.model);
    case 'arrivals': {
      const taken = arrivals.get(order.id) ?? [];
      if (order.forget) arrivals.delete(order.id);
      return taken;
    }
    case 'end':
      await Promise.all(routers.map(({ client }) => client.close()));
      return null;
  }
}

process.on('message', (message: { readonly number: number; readonly order: FleetOrder }) => {
  void obey(message.order).then(
    (answer) => process.send?.({ number: message.number, answer }),
    (error: unknown) => process.send?.({ number: message.number, error: String(error) }),
  );
});
process.on('disconnect', () => process.exit());
