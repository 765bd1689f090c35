/** Clients of the API, and the record of what was acknowledged to them. */
import { randomUUID } from 'node:crypto';
import { type ApiClient, createApiClient } from '../../../../messaging/clients/api/client.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import type { ApiParams, ApiResult } from '../../../../messaging/wire/schemas/api.js';
import { subjectsOf } from '../../../../messaging/wire/subjects.js';
import { clusterName, type Site } from './site.js';

export const patienceMs = 120_000;
const pauseMaxMs = 3_000;

export function clientOf({ bus }: Site, from: string): ApiClient {
  const connection = bus.connect({ owner: undefined, inbox: subjectsOf(clusterName).inbox('operator', from) }).asNats;
  return createApiClient({ connection, cluster: clusterName, from, timeoutMs: patienceMs });
}

export function draftOf(id: string) {
  return { kind: 'service', id, name: id, spec: { roleAttributes: ['z', 'a'] } } satisfies ApiParams<'model.create'>;
}

export class Clients {
  /** Entities that must exist, each with the request id that created it. */
  acknowledged = new Map<string, string>();
  /** All acknowledged entities that no operator has given up. Those that are not in `acknowledged` are lost. */
  written = new Set<string>();
  /** Entities whose request ids the cluster has forgotten because of a restore. */
  forgotten = new Set<string>();
  requests = 0;
  /** Further work of each round, between `start` and `stop`. */
  alsoWrite: (timeoutMs: number) => Promise<void> = async () => {};
  readonly api: ApiClient;
  readonly #site: Site;
  #isWorking = false;
  #work: Promise<void> = Promise.resolve();

  constructor(site: Site) {
    this.#site = site;
    this.api = clientOf(site, 'operator');
  }

  /** Writes, reads and repeats earlier requests, until `stop`. */
  start(): void {
    if (this.#isWorking) return;
    this.#isWorking = true;
    this.#work = (async () => {
      while (this.#isWorking) {
        await Promise.allSettled([this.alsoWrite(5_000), this.write(5_000), this.checkOne(5_000)]);
        await this.#site.time.sleep(this.#site.random.next() * pauseMaxMs);
      }
    })();
  }

  async stop(): Promise<void> {
    this.#isWorking = false;
    await this.#work;
  }

  async write(timeoutMs = patienceMs): Promise<void> {
    this.requests += 1;
    const [id, requestId] = [`s${this.requests}`, randomUUID()];
    await this.api.request('model.create', draftOf(id), { requestId, timeoutMs });
    this.acknowledged.set(id, requestId);
    this.written.add(id);
  }

  /** Reads the history in small pages across all timelines, and checks that it contains every acknowledged write. */
  async checkHistory(): Promise<void> {
    const expected = new Set([...this.acknowledged.keys()].filter((id) => !this.forgotten.has(id)));
    for (let before: number | null | undefined; before !== null;) {
      const page: ApiResult<'model.history'> = await this.api.request('model.history', { before, limit: 2 });
      for (const { entity } of page.changes) expected.delete(entity.id);
      before = page.next;
    }
    if (expected.size > 0) this.#site.violate('history lost', `it lacks ${[...expected].join(', ')}`);
  }

  /**
   * Reads an acknowledged entity, and repeats the request that created it. Only a wrong answer is a violation; other
   * errors are ignored.
   */
  async checkOne(timeoutMs: number): Promise<void> {
    const { random, violate } = this.#site;
    if (this.acknowledged.size === 0) return;
    const [id, requestId] = random.pick([...this.acknowledged]);
    this.requests += 1;
    try {
      await this.api.request('model.get', { kind: 'service', id }, { timeoutMs });
      if (!this.forgotten.has(id)) await this.api.request('model.create', draftOf(id), { requestId, timeoutMs });
    } catch (error) {
      const { code, message } = toQuorateError(error);
      if (code === 'not-found') violate('acknowledged write lost', message);
      if (code === 'already-exists') violate('request id forgotten', message);
    }
  }
}
