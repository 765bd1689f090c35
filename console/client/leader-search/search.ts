/**
 * Moves the connection of a command to a NATS server through which the leader answers. It looks only while the command waits for
 * the leader or watches the cluster, so a command that talks to one controller stays with it. `leader-choice.ts` decides.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { isUncertain } from '../../../messaging/clients/api/may-be-done.js';
import { isUnanswered } from '../../../messaging/nats/failure.js';
import { staleAfterMs } from '../../../messaging/rules/health/judge/limits.js';
import { leads } from '../../../messaging/rules/health/judge/partial-view.js';
import { otherMembersOf } from '../../../messaging/rules/health/judge/routes.js';
import { type QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { apiVerbs } from '../../../messaging/wire/schemas/api.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { type ServerAnswer, serverWithLeader } from './leader-choice.js';
import type { OtherServers } from './other-servers.js';
import { collectStatuses } from './statuses.js';

export interface SessionClient extends ApiClient {
  /** Absent if the only address leads to a server that is in no NATS cluster. */
  readonly search?: Pick<LeaderTracker, 'moveToLeader' | 'membersElsewhere' | 'statusesElsewhere' | 'serversViewed'>;
}

/** Collects the statuses, and does so again if the client has then moved to the leader. */
export async function statusesNearLeader(
  client: SessionClient,
  collect = collectStatuses,
): Promise<readonly NodeStatus[]> {
  const here = await collect(client);
  return (await client.search?.moveToLeader(here)) === true ? collect(client) : here;
}

export interface LeaderTrackerOptions {
  readonly client: ApiClient;
  readonly timeoutMs: number;
  readonly others: Pick<OtherServers, keyof OtherServers>;
}

const lookEveryMs = 250;
/** An ordinary election ends within this time, and so causes no further logins. */
const electionMaxMs = 3_000;
/** While a leader answers, a host that is down delays the status by this much at most. */
const connectBesideLeaderMs = 1_000;

export class LeaderTracker {
  readonly client: SessionClient;
  readonly #options: LeaderTrackerOptions;
  readonly #patienceMs: number;
  readonly #watchers = new Set<(status: NodeStatus) => void>();
  /** The statuses that the watchers have received through the command's own connection. */
  readonly #published = new Map<string, { readonly status: NodeStatus; readonly atMs: number }>();
  #leaderSeen: NodeStatus | undefined;
  /** When the command last heard the leader, or began to wait for it. */
  #waitsSinceMs = 0;
  #requests = 0;
  /** Number of changes that were carried out, or may have been. */
  #changes = 0;
  #moving: Promise<boolean> | undefined;
  #isClosed = false;

  constructor(options: LeaderTrackerOptions) {
    this.#options = options;
    this.#patienceMs = Math.min(electionMaxMs, options.timeoutMs / 4);
    this.client = {
      ...options.client,
      search: this,
      request: this.#request,
      watchStatus: (handler) => this.#watchStatus(handler),
      watchEvents: (handler, filter) => {
        const stopWatching = this.#watchStatus(() => {});
        const stop = options.client.watchEvents(handler, filter);
        return () => {
          stopWatching();
          stop();
        };
      },
    };
    void this.#run();
  }

  close(): void {
    this.#isClosed = true;
    this.#options.others.close();
  }

  /** Resolves to whether the connection has moved. @param here the statuses that were just collected through it */
  async moveToLeader(here: readonly NodeStatus[]): Promise<boolean> {
    for (const status of here) this.#note(status);
    if (here.some(leads)) return false;
    this.#moving ??= this.#move(here).finally(() => {
      this.#moving = undefined;
    });
    return this.#moving;
  }

  /** The members that are missing among `here`, and answer through another server. */
  async membersElsewhere(here: readonly NodeStatus[]): Promise<readonly NodeStatus[]> {
    return missingAmong(here).length === 0 ? [] : missingIn(await this.#readOthers(here), here);
  }

  async statusesElsewhere(here: readonly NodeStatus[]): Promise<readonly NodeStatus[]> {
    return (await this.#readOthers(here)).flatMap(({ statuses }) => statuses);
  }

  get serversViewed(): readonly string[] {
    return this.#options.others.viewed;
  }

  async #move(here: readonly NodeStatus[]): Promise<boolean> {
    const elsewhere = await this.#readOthers(here);
    const server = serverWithLeader({
      here,
      elsewhere,
      leaderSeen: this.#leaderSeen,
      mayHaveChanged: this.#changes > 0,
    });
    this.#show(missingIn(elsewhere, here));
    if (server === undefined || this.#isClosed) return false;
    await this.#options.others.moveTo(server, this.#options.timeoutMs / 2);
    this.#waitsSinceMs = performance.now();
    return true;
  }

  async #readOthers(here: readonly NodeStatus[]): Promise<readonly ServerAnswer[]> {
    const { others } = this.#options;
    const connectMs = Math.min(this.#patienceMs, here.some(leads) ? connectBesideLeaderMs : Infinity);
    return this.#isClosed || (!others.mayReadBesideLeader && here.some(leads)) ? [] : others.read(connectMs);
  }

  async #run(): Promise<void> {
    while (!this.#isClosed) {
      await sleep(lookEveryMs, undefined, { ref: false });
      // A failure of the connection is reported by the command's own requests.
      if (!this.#isClosed && this.#watchers.size + this.#requests > 0) await this.#look().catch(() => {});
    }
  }

  async #look(): Promise<void> {
    const isWatching = this.#watchers.size > 0;
    const waitedMs = (): number => performance.now() - this.#waitsSinceMs;
    if (!isWatching && waitedMs() < (this.#leaderSeen === undefined ? lookEveryMs : this.#patienceMs)) return;
    const here = isWatching ? this.#recentlyPublished() : await collectStatuses(this.#options.client);
    if (!isWatching) for (const status of here) this.#note(status);
    const isLasting = here.some(({ peers }) => peers?.some(({ heard }) => !heard));
    if (here.some(leads)) {
      if (isWatching && isLasting) this.#show(await this.membersElsewhere(here));
      else if (missingAmong(here).length === 0) this.#options.others.close();
    } else if (this.#watchers.size + this.#requests > 0 && (isLasting || waitedMs() >= this.#patienceMs))
      await this.moveToLeader(here);
  }

  #note(status: NodeStatus): void {
    if (!leads(status)) return;
    this.#leaderSeen = status;
    this.#waitsSinceMs = performance.now();
  }

  #show(statuses: readonly NodeStatus[]): void {
    for (const watcher of this.#watchers) for (const status of statuses) watcher(status);
  }

  #recentlyPublished(): readonly NodeStatus[] {
    for (const [node, { atMs }] of this.#published)
      if (performance.now() - atMs > staleAfterMs) this.#published.delete(node);
    return [...this.#published.values()].map(({ status }) => status);
  }

  #beginWaiting(): void {
    if (this.#watchers.size + this.#requests === 0) this.#waitsSinceMs = performance.now();
  }

  #watchStatus(handler: (status: NodeStatus) => void): () => void {
    this.#beginWaiting();
    this.#watchers.add(handler);
    const stop = this.#options.client.watchStatus((status) => {
      this.#published.set(status.node, { status, atMs: performance.now() });
      this.#note(status);
      handler(status);
    });
    return () => {
      this.#watchers.delete(handler);
      stop();
    };
  }

  readonly #request: ApiClient['request'] = async (verb, params, options = {}) => {
    const { changes, to } = apiVerbs[verb];
    const needsLeader = (options.node ?? 'leader') === 'leader';
    // A change counts from its first attempt, and stops counting only while all attempts have certainly failed.
    let counted = 0;
    let wasUncertain = false;
    const count = (mayBeDone: boolean): void => {
      this.#changes += Number(changes && mayBeDone) - counted;
      counted = Number(changes && mayBeDone);
    };
    const onRetry = (failure: QuorateError): void => {
      wasUncertain ||= isUncertain(failure);
      count(wasUncertain);
      options.onRetry?.(failure);
    };
    const onAttempt = (): void => {
      count(true);
      options.onAttempt?.();
    };
    count(true);
    this.#beginWaiting();
    this.#requests += Number(needsLeader);
    try {
      const result = await this.#options.client.request(verb, params, { ...options, onRetry, onAttempt });
      if (to === 'leader' && this.#leaderSeen !== undefined) this.#waitsSinceMs = performance.now();
      count(true);
      return result;
    } catch (error) {
      count(isUncertain(toQuorateError(error)));
      // A single attempt ends before the search would begin.
      const isFirstRead = needsLeader && !changes && options.retry === false && this.#leaderSeen === undefined;
      if (isFirstRead && isUnanswered(error) && (await this.moveToLeader(await collectStatuses(this.#options.client))))
        return await this.#options.client.request(verb, params, options);
      throw error;
    } finally {
      this.#requests -= Number(needsLeader);
    }
  };
}

/** The members that the leader, or else any member, lists, and that have not answered. */
function missingAmong(here: readonly NodeStatus[]): readonly Pick<NodeStatus, 'node' | 'clusterId'>[] {
  return (here.some(leads) ? here.filter(leads) : here)
    .flatMap((own) => otherMembersOf(own).map((node) => ({ node, clusterId: own.clusterId })))
    .filter(({ node }) => !here.some((status) => status.node === node));
}

function missingIn(answers: readonly ServerAnswer[], here: readonly NodeStatus[]): readonly NodeStatus[] {
  const members = answers.flatMap(({ statuses }) => statuses).filter(({ state }) => state === 'member');
  const found = missingAmong(here).flatMap(
    ({ node, clusterId }) => members.find((each) => each.node === node && each.clusterId === clusterId) ?? [],
  );
  return [...new Set(found)];
}
