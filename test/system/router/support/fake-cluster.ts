/**
 * Fake controllers for router tests. They run the real router service on a real nats-server, with a model in memory
 * instead of Raft. The leader publishes changes as a controller does, unless a test turns that off.
 */
import { randomUUID } from 'node:crypto';
import { parseJson } from '../../../../messaging/clients/api/client.js';
import type { Endpoint, EndpointList } from '../../../../messaging/index.js';
import type { NatsConnection } from '../../../../messaging/nats/connection.js';
import { openConnection } from '../../../../messaging/nats/connection.js';
import { protocolVersion, supportedVersions, type VersionRange } from '../../../../messaging/wire/protocol.js';
import { eventSchema, eventSubjectType, type QuorateEvent } from '../../../../messaging/wire/schemas/events.js';
import { type Entity, entityTypeOfKind, type ModelChange } from '../../../../messaging/wire/schemas/model.js';
import { subjectsOf } from '../../../../messaging/wire/subjects.js';
import {
  makeEndpointList,
  RouterService,
  type RouterServiceEvent,
} from '../../../../node/server/fleet/routers/index.js';
import { type NatsServer, startNatsServer } from '../../../support/nats.js';
import { keepPaceWith } from './running-time.js';
import { ModelSource, Replica } from './source.js';

export interface FakeClusterOptions {
  readonly controllers?: readonly string[];
  readonly natsUrl?: string;
  readonly source?: ModelSource;
  readonly heartbeatMs?: number;
  readonly fullHeartbeats?: boolean;
  readonly heartbeatsMissedMax?: number;
  readonly protocol?: VersionRange;
  readonly now?: () => number;
}

export const clusterName = 'test';
const subjects = subjectsOf(clusterName);

export class FakeController {
  isServing = true;
  /** As leader, whether it has applied all entries that were committed before its election. */
  isCurrent = true;
  /** Overrides the cluster's list of controllers on this controller. */
  endpoints: EndpointList | null = null;
  service: RouterService | null = null;
  readonly id: string;
  readonly connection: NatsConnection;
  readonly replica: Replica;

  constructor(id: string, connection: NatsConnection, replica: Replica) {
    this.id = id;
    this.connection = connection;
    this.replica = replica;
  }

  async stop(): Promise<void> {
    this.service?.stop();
    await this.connection.close();
  }
}

export class FakeCluster {
  readonly controllers = new Map<string, FakeController>();
  /** Every event that was published, as a subscriber receives them. */
  readonly events: QuorateEvent[] = [];
  leader: string | null;
  /** The list that is broadcast, and sent in reply to a hello. A test may set any value. */
  endpoints: EndpointList | null = null;
  /** If false, the leader's changes are not published, as if NATS had lost them. */
  publishesChanges = true;
  replicasFollow = true;
  /** Position of the list of controllers. */
  membershipIndex = 1;
  readonly url: string;
  readonly source: ModelSource;
  private readonly listener: NatsConnection;
  private readonly options: FakeClusterOptions;
  readonly nats: NatsServer | undefined;

  private constructor(
    url: string,
    source: ModelSource,
    listener: NatsConnection,
    options: FakeClusterOptions,
    nats: NatsServer | undefined,
  ) {
    this.url = url;
    this.source = source;
    this.listener = listener;
    this.options = options;
    this.nats = nats;
    this.leader = options.controllers?.[0] ?? 'n1';
    listener.subscribe(subjects.event('>'), {
      callback: (_error, message) => {
        const event = eventSchema.safeParse(parseJson(message));
        if (event.success) this.events.push(event.data);
      },
    });
  }

  static async start(options: FakeClusterOptions = {}): Promise<FakeCluster> {
    const nats = options.natsUrl === undefined ? await startNatsServer() : undefined;
    const url = options.natsUrl ?? nats?.url ?? '';
    const endPace = keepPaceWith(url);
    const listener = await openConnection({ servers: [url], name: 'listener' });
    void listener.closed().then(endPace);
    const cluster = new FakeCluster(url, options.source ?? new ModelSource(), listener, options, nats);
    for (const id of options.controllers ?? ['n1', 'n2', 'n3']) await cluster.add(id);
    cluster.setMembers([...cluster.controllers.keys()]);
    await cluster.flush();
    return cluster;
  }

  async add(id: string): Promise<FakeController> {
    const connection = await openConnection({ servers: [this.url], name: id });
    const controller = new FakeController(id, connection, new Replica(this.source));
    controller.replica.catchUp();
    controller.service = new RouterService({
      connection,
      subjects,
      nodeId: id,
      model: controller.replica,
      serves: () => controller.isServing,
      isLeader: () => this.leader === id,
      isCurrent: () => controller.isCurrent,
      endpoints: () => controller.endpoints ?? this.endpoints,
      publishEvent: (event) => this.#publish(connection, id, event),
      heartbeatMs: this.options.heartbeatMs ?? 200,
      // Generous, so that a busy machine does not cause a router to be marked offline.
      heartbeatsMissedMax: this.options.heartbeatsMissedMax ?? 40,
      fullHeartbeats: this.options.fullHeartbeats,
      protocol: this.options.protocol,
      now: this.options.now,
      log: () => {},
    });
    this.controllers.set(id, controller);
    return controller;
  }

  controller(id: string): FakeController {
    const controller = this.controllers.get(id);
    if (controller === undefined) throw new Error(`no controller ${id}`);
    return controller;
  }

  async kill(id: string): Promise<void> {
    await this.controller(id).stop();
    this.controllers.delete(id);
    if (this.leader === id) this.leader = null;
  }

  elect(id: string | null): void {
    this.leader = id;
    for (const controller of this.controllers.values()) controller.service?.refresh();
  }

  async flush(): Promise<void> {
    await Promise.all([...this.controllers.values()].map((each) => each.connection.flush()));
    await this.listener.flush();
  }

  /** Simulates a committed membership change. */
  setMembers(
    ids: readonly string[],
    address: (id: string) => readonly string[] = () => [this.url],
    protocol: (id: string) => VersionRange = () => this.options.protocol ?? supportedVersions,
  ): void {
    this.membershipIndex += 1;
    const members = ids.map(
      (id): Endpoint => ({ id, name: id, addresses: [...address(id)], role: 'voter', protocol: protocol(id) }),
    );
    const { timeline, indexType } = this.source.position;
    const position = { timeline, indexType, index: this.membershipIndex };
    this.endpoints = makeEndpointList({ cluster: clusterName, clusterId: 'cluster-id', position, members });
    for (const controller of this.controllers.values()) controller.service?.refresh();
  }

  put(kind: string, id: string, name?: string, spec?: Entity['spec']): ModelChange {
    return this.changed(this.source.put(kind, id, name, spec));
  }

  delete(kind: string, id: string): ModelChange {
    return this.changed(this.source.delete(kind, id));
  }

  /** Lets the replicas catch up with the source, and the leader publish the change. */
  changed(change: ModelChange): ModelChange {
    this.follow();
    if (this.replicasFollow) for (const controller of this.controllers.values()) controller.service?.changed([change]);
    const leader = this.leader === null ? undefined : this.controllers.get(this.leader);
    if (this.publishesChanges && leader !== undefined) this.publishChange(change, leader.connection);
    return change;
  }

  follow(): void {
    if (this.replicasFollow) for (const controller of this.controllers.values()) controller.replica.catchUp();
  }

  publishChange(change: ModelChange, connection: NatsConnection = this.listener): void {
    const entityType = entityTypeOfKind[change.entity.kind] ?? change.entity.kind;
    const event: QuorateEvent = {
      ...stamp(this.leader ?? 'test'),
      namespace: 'entityChange',
      eventId: randomUUID(),
      eventType: change.type,
      entityType,
      initialState: change.type === 'deleted' ? change.entity : null,
      finalState: change.type === 'deleted' ? null : change.entity,
      position: change.position,
      previousIndex: change.previousIndex,
    };
    connection.publish(subjects.event(eventSubjectType(event)), JSON.stringify(event));
  }

  /** Sends the body without validating it. */
  send(subject: string, body: unknown): void {
    this.listener.publish(subject, typeof body === 'string' ? body : JSON.stringify(body));
  }

  #publish(connection: NatsConnection, id: string, event: RouterServiceEvent): void {
    const stamped: QuorateEvent = { ...stamp(id), ...event };
    connection.publish(subjects.event(eventSubjectType(stamped)), JSON.stringify(stamped));
  }

  routerEvents(router: string): readonly string[] {
    return this.events.flatMap((event) =>
      event.namespace === 'router' && event.router_id === router ? [event.event_type] : [],
    );
  }

  alerts(code: string): readonly QuorateEvent[] {
    return this.events.filter((event) => event.namespace === 'alert' && event.details[0] === code);
  }

  async end(): Promise<void> {
    for (const id of [...this.controllers.keys()]) await this.kill(id);
    await this.listener.close();
    await this.nats?.kill();
  }
}

function stamp(id: string): { v: number; event_src_id: string; timestamp: string; event_id: string } {
  return { v: protocolVersion, event_src_id: id, timestamp: new Date().toISOString(), event_id: randomUUID() };
}
