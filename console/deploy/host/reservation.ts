/** The reservation with which a command on a host stops the voter of that host. It needs only the controller's key. */
import { decode, encode } from '@msgpack/msgpack';
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import { requestPeer } from '../../../messaging/nats/requests/peer-request.js';
import { configurationOf } from '../../../messaging/rules/health/judge/members.js';
import { majoritiesOf } from '../../../messaging/rules/health/judge/voters.js';
import { pollLast, retryWhile } from '../../../messaging/util/poll.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { newReservationId } from '../../../messaging/wire/identifiers.js';
import {
  type ReservationState,
  reservationLeaseMs,
  reservationRenewalMs,
  reservationStateSchema,
} from '../../../messaging/wire/schemas/reservation.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { type ClusterView, readCluster } from '../../session/cluster-view.js';

export interface HostSession {
  readonly connection: NatsConnection;
  readonly client: ApiClient;
  readonly cluster: string;
  readonly node: string;
  readonly signal: AbortSignal;
}

/** Long enough for an election, or for the leader to notice that a voter has stopped or returned. */
const settling = { timeoutMs: 10_000, everyMs: 300 };
const requestMaxMs = 5_000;

const leaderIn = ({ rows }: ClusterView): string | undefined => rows.find(({ leads }) => leads)?.id;

/** True if the refusal ends when another operation does. */
export function isBusy(error: unknown): boolean {
  const { code, details } = toQuorateError(error);
  const findings = details?.['findings'];
  return (
    code === 'operation-running' ||
    (Array.isArray(findings) &&
      findings.some((each) => each?.check === 'no-operation-running' && each.outcome === 'fail'))
  );
}

export class HostReservation {
  readonly #session: HostSession;
  readonly #id = newReservationId('host');
  #renewedAtMs = 0;
  #renewal: NodeJS.Timeout | undefined;

  constructor(session: HostSession) {
    this.#session = session;
  }

  /**
   * Waits up to `timeoutMs` for other operations. Makes no reservation if there is no quorum to protect.
   * @throws QuorateError if the leader refuses
   */
  async take(timeoutMs: number): Promise<void> {
    if (!(await this.#isNeeded())) return;
    const { signal } = this.#session;
    const isTransient = (error: unknown): boolean => !isBusy(error);
    const ask = () =>
      retryWhile(() => this.#ask('stop.reserve'), isTransient, { ...settling, timeoutMs: requestMaxMs, signal });
    await retryWhile(ask, isBusy, { timeoutMs, everyMs: 500, signal });
    const state = await pollLast(ask, (each) => each !== 'preparing', {
      ...settling,
      timeoutMs: reservationLeaseMs,
      signal,
    });
    if (state === 'shared') return;
    if (state !== 'held') throw this.#lost();
    this.#renewal = setInterval(() => this.#ask('stop.reserve').catch(() => undefined), reservationRenewalMs);
  }

  /** A command that was suspended must not stop a service after the leader has given the right to another. */
  refuseExpired(): void {
    if (this.#renewal !== undefined && performance.now() - this.#renewedAtMs > reservationLeaseMs - requestMaxMs)
      throw this.#lost();
  }

  /** Releases only when the leader knows what has become of the voter. Otherwise, the lease runs out. */
  async release(voter: 'unchanged' | 'restarted' | 'stopped'): Promise<void> {
    if (this.#renewal === undefined) return;
    clearInterval(this.#renewal);
    const isKnown = (view: ClusterView): boolean =>
      leaderIn(view) !== undefined && view.health.ableVoters.includes(this.#session.node) === (voter !== 'stopped');
    const isIdle = ({ rows }: ClusterView): boolean =>
      rows.every(({ record }) => record?.status.operation !== this.#id);
    // After a restart, the operation ends by itself.
    const view = await this.#await((each) => isKnown(each) && (voter !== 'restarted' || isIdle(each)));
    if (!isKnown(view)) return;
    await this.#ask('stop.release');
    await this.#await(isIdle);
  }

  async #isNeeded(): Promise<boolean> {
    const sharesQuorum = ({ facts }: ClusterView): boolean => {
      const configuration = configurationOf(facts)?.configuration;
      const voters = configuration === undefined ? [] : majoritiesOf(configuration).flat();
      return voters.length > 1 && voters.includes(this.#session.node);
    };
    const isAble = (view: ClusterView): boolean =>
      leaderIn(view) !== undefined && view.health.ableVoters.includes(this.#session.node);
    const view = await this.#await((each) => each.rows.length > 0 && (!sharesQuorum(each) || isAble(each)));
    return sharesQuorum(view) && isAble(view);
  }

  #await(isReached: (view: ClusterView) => boolean): Promise<ClusterView> {
    const { client, cluster, signal } = this.#session;
    return pollLast(() => readCluster(client, cluster), isReached, { ...settling, signal });
  }

  async #ask(verb: 'stop.reserve' | 'stop.release'): Promise<ReservationState> {
    const { connection, client, cluster, node } = this.#session;
    const leader = leaderIn(await readCluster(client, cluster));
    if (leader === undefined) throw new QuorateError('no-leader');
    const sentAtMs = performance.now();
    const subject = subjectsOf(cluster).peer(leader, node, verb);
    const answer = await requestPeer(connection, subject, encode({ id: this.#id }), {
      what: `the request ${verb}`,
      timeoutMs: requestMaxMs,
    });
    const state = reservationStateSchema.parse(decode(answer));
    this.#renewedAtMs = state === 'held' ? sentAtMs : Number.NEGATIVE_INFINITY;
    return state;
  }

  #lost(): QuorateError {
    return new QuorateError('operation-failed', `the reservation to stop ${this.#session.node} has ended`, {
      remedy: `Run the same command again. \`quorate operations show ${shellOperands(this.#id)}\` shows why it ended.`,
    });
  }
}
