/** Implements the test cluster for the tests of a router. `cluster-api.ts` describes each method. */
import { hash } from 'node:crypto';
import { readFile, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { ApiClient } from '../clients/api/client.js';
import { rolloutText } from '../rules/rollout/reports.js';
import { validate } from '../wire/errors.js';
import { identifierSchema } from '../wire/identifiers.js';
import { uploadChunkBytes } from '../wire/schemas/api.js';
import type { EntityDraft } from '../wire/schemas/model.js';
import type { ReportSummary } from '../wire/schemas/rollout.js';
import type { Cluster, SettleOptions } from './cluster-api.js';
import { agreeTimeoutMs, type ClusterProcesses } from './cluster-processes.js';
import { createWhenReady } from './create-entities.js';
import { advancePosition } from './router-positions.js';
import { eventually } from './wait.js';

export class LocalCluster implements Cluster {
  readonly name: string;
  readonly servers: readonly string[];
  readonly api: ApiClient;
  readonly #processes: ClusterProcesses;
  readonly #controllers: number;
  readonly #directory: string;
  readonly #routers = new Set<string>();
  #firstSnapshot = '';
  #closing: Promise<void> | null = null;

  constructor(processes: ClusterProcesses, controllers: number, directory: string) {
    this.#processes = processes;
    this.#controllers = controllers;
    this.#directory = directory;
    this.name = processes.name;
    this.servers = [processes.natsUrl];
    this.api = processes.api;
  }

  async start(model: readonly EntityDraft[]): Promise<void> {
    await this.#processes.bootstrap(this.#controllers);
    for (const draft of model) await createWhenReady(this.api, draft);
    this.#firstSnapshot = await this.snapshot();
  }

  routerOptions(id: string): ReturnType<Cluster['routerOptions']> {
    validate(identifierSchema, id, 'invalid-config', 'the id of the router');
    this.#routers.add(id);
    return { cluster: this.name, id, servers: this.servers, dataDirectory: join(this.#directory, 'routers', id) };
  }

  async settled({ except = [], timeoutMs = agreeTimeoutMs }: SettleOptions = {}): Promise<ReportSummary> {
    const awaited = [...this.#routers].filter((id) => !except.includes(id));
    // First wait until a leader answers a request. Statuses are published once a second, so the last ones may still
    // name a leader that was killed.
    await eventually(() => this.api.request('routers.rollout', { allRejections: true }), {
      what: 'a leader',
      timeoutMs,
    });
    if (!(await this.#isStandalone())) await this.#processes.settles(timeoutMs);
    let missing = '';
    const reports = await eventually(
      async () => {
        const online = new Set((await this.#processes.onlineRouters()).map(({ id }) => id));
        const rollout = await this.api.request('routers.rollout', { allRejections: true, prompt: true });
        const absent = awaited.filter((id) => !online.has(id));
        missing = absent.length > 0 ? `not online: ${absent.join(', ')}` : rolloutText(rollout);
        const excused = rollout.pending.filter((id) => except.includes(id)).length;
        return absent.length === 0 && rollout.counts.pending === excused && rollout;
      },
      { what: 'the routers to reach the newest change', timeoutMs, show: () => missing },
    );
    const directed = (await this.#processes.onlineRouters()).filter(
      ({ id, directed }) => directed && !except.includes(id),
    );
    await Promise.all(directed.map((router) => advancePosition(this.#processes, router, timeoutMs)));
    return reports;
  }

  async killLeader(): Promise<string> {
    const { node } = await this.api.request('status.get', {}, { node: 'leader' });
    await this.#processes.kill(node);
    return node;
  }

  restart(id: string): Promise<void> {
    return this.#processes.restart(id);
  }

  async stopNats(): Promise<void> {
    await this.#processes.nats.kill();
  }

  startNats(): Promise<void> {
    return this.#processes.nats.restart();
  }

  async snapshot(): Promise<string> {
    return (await this.api.request('snapshot.create', {}, { node: 'leader' })).path;
  }

  async restore(file = this.#firstSnapshot): Promise<void> {
    const bytes = await readFile(file);
    const staged = { sha256: hash('sha256', bytes), sizeBytes: bytes.length };
    const send = async (): Promise<boolean> => {
      let { state, receivedBytes: offset } = await this.api.request('restore.stage', staged);
      while (state === 'missing' || (state === 'receiving' && offset < bytes.length)) {
        const chunk = { offset, data: bytes.subarray(offset, offset + uploadChunkBytes).toString('base64') };
        ({ state, receivedBytes: offset } = await this.api.request('restore.stage', { ...staged, chunk }));
      }
      // Continue after a failure too, because the checks of the workflow then report what is wrong with the file.
      return state === 'ready' || state === 'failed';
    };
    await eventually(send, { what: `the leader to read ${file}` });
    await this.#processes.run({ workflow: 'restore', name: basename(file), ...staged });
  }

  async migrate(): Promise<void> {
    await this.#processes.run({ workflow: 'migrate' });
    for (let number = 2; number <= this.#controllers; number += 1) {
      await this.#processes.startBlank(`n${number}`);
      await this.#processes.join(`n${number}`);
    }
  }

  logs(id: string): string {
    return this.#processes.node(id).logs();
  }

  close(): Promise<void> {
    this.#closing ??= this.#processes
      .end()
      .then(() => rm(this.#directory, { recursive: true, force: true, maxRetries: 5 }));
    return this.#closing;
  }

  async #isStandalone(): Promise<boolean> {
    return (await this.api.request('status.get', {}, { node: 'leader' })).state === 'standalone';
  }
}
