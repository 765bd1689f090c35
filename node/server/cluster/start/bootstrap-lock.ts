/**
 * Prevents two controllers from starting clusters with the same name at the same time. A controller that wants to start
 * one first takes the bootstrap lock, by subscribing to a request subject of the leader. It then sends that request
 * itself, on a connection that does not receive its own messages. It proceeds only when the NATS server reports that
 * there are no responders.
 *
 * Each controller sends the request after it has subscribed, so of two controllers, the one that subscribed later
 * always finds the other. The lock therefore does not depend on timing: a controller that hangs does not answer, but
 * NATS still counts it as a responder. So does a client that only listens with a wildcard, which cannot be told apart.
 */
import { createApiClient } from '../../../../messaging/clients/api/client.js';
import type { NatsConnection, Subscription } from '../../../../messaging/nats/connection.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { isOwnInbox, subjectPatternsOf, subjectToken } from '../../../../messaging/wire/subjects.js';
import type { Context } from '../../context/index.js';
import { encodeAnswer } from '../../limits/answers.js';
import { logCodes } from '../../log/codes.js';

export interface BootstrapLockDeps {
  readonly report: { status(): NodeStatus };
}

const askTimeoutMs = 2_500;
const askAgainMs = 50;
/** How long to wait for another lock holder that does not answer, or that has yet to give way. */
const patienceMs = 30_000;
const alarmKey = 'bootstrap-waiting';
const silentSubscriber =
  "a client subscribes to the leader's subject and does not answer: a controller of a cluster with this name that hangs, or a wildcard subscriber such as `nats sub '>'` or a JetStream stream";
const answerBytesMax = 1024 * 1024;

export class BootstrapLock {
  readonly #context: Context;
  readonly #deps: BootstrapLockDeps;
  /** This connection does not receive its own messages. */
  readonly #connection: NatsConnection;
  #subscription: Subscription | undefined;

  constructor(context: Context, deps: BootstrapLockDeps) {
    this.#context = context;
    this.#deps = deps;
    this.#connection = context.connections.control;
    context.signals.on('leadership', ({ leader }) => {
      if (leader === undefined) return;
      context.alarms.clear(alarmKey);
      void this.passTo(context.connections.service);
    });
  }

  take(): void {
    const { subjects, nodeId } = this.#context;
    const connection = this.#connection;
    this.#subscription ??= connection.subscribe(subjectPatternsOf(subjects.cluster).api('leader', '*', 'status.get'), {
      callback: (error, message) => {
        if (error !== null) return;
        const { subject, reply } = message;
        if (!isOwnInbox(subjects, reply, ['controller', 'operator'], subjectToken(subject, 2))) return;
        const answer = { node: nodeId, bytesMax: connection.info?.max_payload ?? answerBytesMax };
        connection.publish(reply, encodeAnswer('status.get', this.#deps.report.status(), answer));
      },
    });
  }

  /**
   * Waits until no other controller holds the lock. If two controllers compete, the one with the lower id wins.
   * @throws QuorateError `cluster-exists`, `id-in-use`
   */
  async hold(): Promise<void> {
    const { clock, nodeId, alarms } = this.#context;
    const patientUntil = clock.monotonicMs() + patienceMs;
    const { remedy } = logCodes[alarmKey];
    for (;;) {
      const other = await this.#askForLeader();
      if (other !== 'silent') alarms.clear(alarmKey);
      if (other === 'nobody') return;
      if (other === 'silent') {
        alarms.raise(alarmKey, {
          code: alarmKey,
          severity: 'warning',
          summary: silentSubscriber,
          message: silentSubscriber,
          remedy,
        });
        if (clock.monotonicMs() > patientUntil)
          throw new QuorateError('cluster-exists', silentSubscriber, { remedy, details: { isSilent: true } });
      } else {
        const { node, clusterId, members } = other;
        if (node === nodeId) throw new QuorateError('id-in-use', `another controller named ${node} is starting`);
        if (clusterId !== null)
          refuse(`${node} leads the cluster ${clusterId} of this name`, {
            isMember: members.some(({ id }) => id === nodeId),
          });
        if (node < nodeId) refuse(`${node} is beginning a cluster of this name`);
      }
      await new Promise<void>((resolve) => clock.after(askAgainMs, resolve));
    }
  }

  /**
   * Releases the lock after flushing the connection `leader`. From then on, the leader's own subscription takes the
   * place of the lock.
   */
  async passTo(leader: NatsConnection): Promise<void> {
    if (this.#subscription === undefined) return;
    await leader.flush().catch(() => undefined);
    this.release();
  }

  release(): void {
    this.#subscription?.unsubscribe();
    this.#subscription = undefined;
  }

  async #askForLeader(): Promise<NodeStatus | 'nobody' | 'silent'> {
    const { cluster, nodeId } = this.#context;
    const client = createApiClient({ connection: this.#connection, cluster, from: nodeId });
    const once = { node: 'leader', timeoutMs: askTimeoutMs, retry: false };
    try {
      return await client.request('status.get', {}, once);
    } catch (error) {
      return toQuorateError(error).code === 'no-responders' ? 'nobody' : 'silent';
    }
  }
}

function refuse(because: string, details?: Readonly<Record<string, unknown>>): never {
  throw new QuorateError('cluster-exists', because, { details });
}
