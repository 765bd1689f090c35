/** A real router client, with a program that checks the guarantees for routers at every change. */
import { join } from 'node:path';
import {
  connectRouterWith,
  type RouterClient,
  type RouterOptions,
} from '../../../../messaging/clients/router/client.js';
import type { ModelView, RouterChange } from '../../../../messaging/clients/router/model-view.js';
import { entitiesSha256 } from '../../../../messaging/wire/model/entity-hash.js';
import { comparable, formatPosition, type Position } from '../../../../messaging/wire/position.js';
import type { BusConnection } from './bus.js';
import { clusterName, type Site } from './site.js';
import { SimulatedProcess } from './virtual-time.js';

export type RouterKind = Pick<RouterOptions, 'scope' | 'protocol'>;

export class SimulatedRouter {
  /** The scope with which the router was last started. */
  scope: RouterKind['scope'];
  readonly #kind: RouterKind;
  readonly id: string;
  readonly #site: Site;
  readonly #mustKeep: (id: string) => boolean;
  readonly #onDropped: (id: string) => void;
  #client: RouterClient | undefined;
  /** The connections of the running process, including those of its trials. */
  #connections: BusConnection[] = [];
  #last: Position | undefined;
  /** The entities that have changed at that position. One change can move several into a part, or out of it. */
  readonly #changedAtLast = new Set<string>();

  /** @param mustKeep whether an entity was acknowledged, and no operator has given it up */
  constructor(
    site: Site,
    id: string,
    mustKeep: (id: string) => boolean,
    onDropped: (id: string) => void,
    kind: RouterKind = {},
  ) {
    this.#kind = kind;
    this.#onDropped = onDropped;
    this.#site = site;
    this.id = id;
    this.#mustKeep = mustKeep;
  }

  /** The hash of the router's services. Undefined unless the router is live. */
  get hash(): string | undefined {
    return this.#client?.phase === 'live' ? entitiesSha256(this.#client.model.list('service')) : undefined;
  }

  get liveModel(): ModelView | undefined {
    return this.#client?.phase === 'live' ? this.#client.model : undefined;
  }

  get position(): Position | null {
    return this.#client?.model.position ?? null;
  }

  async start(scope = this.#kind.scope): Promise<void> {
    if (this.#client !== undefined) return;
    this.scope = scope;
    const { time, bus, directory, trace, violate } = this.#site;
    const owner = new SimulatedProcess((error) => violate('router ends', `${this.id}: ${String(error)}`));
    const open: Parameters<typeof connectRouterWith>[0] = async ({ inbox = '' }) => {
      const connection = bus.connect({ owner, inbox });
      connection.isBehindLostLink = this.#connections[0]?.isBehindLostLink ?? false;
      this.#connections.push(connection);
      return connection.asNats;
    };
    this.#connections = [];
    this.#client = await time.within(owner, () =>
      connectRouterWith(open, {
        cluster: clusterName,
        id: this.id,
        scope,
        protocol: this.#kind.protocol,
        servers: ['nats://localhost'],
        dataDirectory: join(directory, this.id),
        log: (level, message) => trace?.(`${this.id} ${level} ${message}`),
      }),
    );
    this.#last = undefined;
    this.#client.on('change', (change) => this.#check(change));
  }

  async stop(): Promise<void> {
    await this.#client?.close();
    this.#client = undefined;
  }

  setConnected(isConnected: boolean): void {
    for (const each of this.#connections) each.setUp(isConnected);
  }

  setLinked(isLinked: boolean): void {
    for (const each of this.#connections) each.isBehindLostLink = !isLinked;
  }

  /** The age of the model, if the router considers it stale. */
  get staleMs(): number | undefined {
    return this.#client?.stale?.ageMs;
  }

  /** While the router is faulty, it stores attributes that differ from those it was sent. */
  setFaulty(isFaulty: boolean): void {
    for (const each of this.#connections)
      each.garble = isFaulty ? (text) => text.replaceAll('["z","a"]', '["y","a"]') : undefined;
  }

  #check({ type, entity, position, source }: RouterChange): void {
    const { violate } = this.#site;
    if (type === 'deleted' && this.#mustKeep(entity.id))
      violate('router drops an entity', `${this.id} dropped ${entity.id} at ${formatPosition(position)}`);
    if (type === 'deleted') this.#onDropped(entity.id);
    const last = this.#last;
    if (position.index !== last?.index) this.#changedAtLast.clear();
    const isNew = this.scope === 'own' && position.index === last?.index && !this.#changedAtLast.has(entity.id);
    this.#changedAtLast.add(entity.id);
    if (
      source !== 'model' &&
      !isNew &&
      last !== undefined &&
      comparable(last, position) &&
      position.index <= last.index
    )
      violate('router applies a change twice', `${this.id}: ${formatPosition(position)} after ${formatPosition(last)}`);
    this.#last = position;
    // Act like a careless program that modifies the entity in place. This must not change the client's model.
    const attributes = entity.spec['roleAttributes'];
    if (Array.isArray(attributes)) attributes.sort();
  }
}
