/** Collects everything that remote support needs in one archive, without secrets. */

import { Buffer } from 'node:buffer';
import { open, rm, stat, writeFile } from 'node:fs/promises';
import os from 'node:os';
import { basename, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { createTar } from 'nanotar';
import type { ApiClient } from '../../messaging/clients/api/client.js';
import { type Destination, destinationOf, writeBinary } from '../../messaging/files/destination.js';
import { withRegularFile } from '../../messaging/files/given-file.js';
import { mayBeSecret } from '../../messaging/files/source.js';
import { incidentsOf } from '../../messaging/rules/history/incidents.js';
import { readHistory } from '../../messaging/rules/history/read.js';
import { withoutKeys } from '../../messaging/util/secret-shapes.js';
import { wallTime } from '../../messaging/util/steady-time.js';
import { softwareVersion } from '../../messaging/version.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { historyKinds } from '../../messaging/wire/history-kinds.js';
import { supportedVersions } from '../../messaging/wire/protocol.js';
import type { QuorateEvent } from '../../messaging/wire/schemas/events.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import { allRouters, pageLimit } from '../client/read-routers.js';
import { clockStamp, formatBytes, plural } from '../presentation/format.js';
import { readCluster } from '../session/cluster-view.js';
import { type ClientSettings, type Session, withSession } from '../session/session.js';
import type { CommandContext } from '../terminal/context.js';

/** Maximum number of bytes to include from each log. A longer log is cut to its end. */
const logBytesMax = 8 * 1_024 * 1_024;
const eventsMax = 20_000;
const statusesMax = 5_000;
const routersMax = 20_000;

export interface BundleOptions extends ClientSettings {
  readonly output?: string;
  readonly listenMs: number;
  readonly logs: readonly string[];
}

export async function writeSupportBundle(context: CommandContext, given: BundleOptions): Promise<void> {
  const name = given.output ?? `quorate-support-${given.cluster}-${clockStamp(Date.now())}.tar.gz`;
  const path = name === '-' ? name : resolve(name);
  const destination = await writing(path, () => destinationOf(name));
  const out = context.out.beside(destination);
  const bundle = new Bundle();
  bundle.addJson('about.json', about(given));
  bundle.addJson('configuration.json', configurationOf(context, given));
  await gatherLogs(bundle, given.logs);
  try {
    await withSession(context, given, (session) => gather(context, session, given, bundle));
  } catch (error) {
    bundle.miss('nats', error);
  }
  const written = await writing(path, () => bundle.write(path, destination));

  for (const { name, error } of written.missing) out.warn(`${name}: ${error.message}`);
  out.result(
    written,
    () => `${path}  ${out.style('dim', `${plural(written.files.length, 'file')}, ${formatBytes(written.sizeBytes)}`)}`,
  );
  out.note('Check it before you send it: it contains names of entities and routers.');
}

async function writing<Result>(path: string, work: () => Result | Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    throw new QuorateError('usage', `${path} cannot be written: ${error instanceof Error ? error.message : error}`, {
      remedy: 'Name another file with --output.',
      cause: error,
    });
  }
}

class Bundle {
  readonly #files: { name: string; data: Buffer }[] = [];
  readonly #missing: { name: string; error: { code: string; message: string } }[] = [];

  addJson(name: string, value: unknown): void {
    this.add(name, `${JSON.stringify(value, null, 2)}\n`);
  }

  addLines(name: string, values: readonly unknown[]): void {
    this.add(name, values.map((value) => `${JSON.stringify(value)}\n`).join(''));
  }

  add(name: string, text: string): void {
    this.#files.push({ name: `quorate-support/${name}`, data: Buffer.from(withoutSecrets(text), 'utf8') });
  }

  /** Records why a part is missing, because that helps with the diagnosis too. */
  miss(name: string, error: unknown): void {
    const { code, message } = toQuorateError(error);
    this.#missing.push({ name, error: { code, message } });
  }

  async write(path: string, destination: Destination) {
    if (this.#missing.length > 0) this.addJson('missing.json', this.#missing);
    const archive = createTar(this.#files, { attrs: { mode: '600', uid: 0, gid: 0 } });
    // Two empty blocks end an archive. The library's padding may be shorter, and tar then warns.
    const packed = await promisify(gzip)(Buffer.concat([archive, Buffer.alloc(1_024)]));
    if (destination.type === 'file')
      await writeFile(destination.path, packed, { flag: 'wx', mode: 0o600 }).catch(
        async (error: NodeJS.ErrnoException) => {
          if (error.syscall === 'write') await rm(destination.path);
          throw error;
        },
      );
    else await writeBinary(destination, () => [packed]);
    const files = this.#files.map(({ name, data }) => ({ name, sizeBytes: data.length }));
    return { path, sizeBytes: packed.length, files, missing: this.#missing };
  }
}

/**
 * Redacts secrets in any text: credentials in addresses, private keys, tokens, and values whose name suggests a
 * password. Quotes are kept, including escaped quotes within JSON, so that JSON stays valid.
 */
export function withoutSecrets(text: string): string {
  const rest = text
    .replaceAll(/\/\/[^\s/@"']+@/gu, '//***@')
    .replaceAll(/-----BEGIN ([A-Z ]*PRIVATE KEY)-----.*?(?:-----END \1-----|$)/gsu, '***');
  return withoutKeys(rest, '***').replaceAll(
    /((?:password|passwd|token|secret|authorization)(?:\\?["'])?\s*[:=]\s*)(?!null\b)(?:(\\?["']).*?(?<!\\)\2|["']?(?:(?:Bearer|Basic) )?[^\s,}"\\]+)/giu,
    '$1$2***$2',
  );
}

function about({ cluster }: ClientSettings) {
  return {
    at: new Date().toISOString(),
    cluster,
    version: softwareVersion,
    protocol: supportedVersions,
    node: process.versions.node,
    system: `${os.type()} ${os.release()} ${os.arch()}`,
    cores: os.availableParallelism(),
    load: os.loadavg(),
    memoryBytes: { total: os.totalmem(), free: os.freemem() },
  };
}

/** Returns the settings of this command. For a secret, it records only whether a value was given. */
function configurationOf({ env }: CommandContext, given: ClientSettings) {
  const isGiven = (value: unknown): string | null => (value === undefined ? null : 'given');
  const pathOf = (file: string | undefined): string | null =>
    file !== undefined && mayBeSecret(file) ? '***' : (file ?? null);
  return {
    nats: given.nats,
    cluster: given.cluster,
    as: given.as,
    user: isGiven(given.user),
    password: isGiven(given.password ?? given.passwordFile),
    token: isGiven(given.token ?? given.tokenFile),
    nkeySeedFile: pathOf(given.nkeySeedFile),
    credsFile: pathOf(given.credsFile),
    tls: { ca: pathOf(given.tlsCa), cert: pathOf(given.tlsCert), key: pathOf(given.tlsKey) },
    timeoutMs: given.timeoutMs,
    environment: Object.keys(env).filter((name) => name.startsWith('QUORATE_')),
  };
}

async function gatherLogs(bundle: Bundle, files: readonly string[]): Promise<void> {
  for (const [index, file] of files.entries()) {
    try {
      bundle.add(`logs/${index + 1}-${basename(file).slice(-60)}`, await withRegularFile(file, endOf));
    } catch (error) {
      bundle.miss(file, error);
    }
  }
}

async function endOf(file: string): Promise<string> {
  const { size } = await stat(file);
  const handle = await open(file);
  try {
    const from = Math.max(0, size - logBytesMax);
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(Math.min(size, logBytesMax)), 0, undefined, from);
    if (/\.(?:gz|xz|zst|bz2|zip)$/i.test(file))
      throw new QuorateError('usage', 'it is compressed, so its secrets cannot be removed; unpack it first');
    // Without its zero bytes, the ASCII in a log that PowerShell has saved as UTF-16 can be read and redacted.
    const text = buffer.subarray(0, bytesRead).toString('utf8').replaceAll('\0', '');
    // The cut may fall inside a secret, whose rest could not be recognised.
    return from === 0 ? text : text.replace(/^(?:[^-]{0,8192}-*END [A-Z ]*PRIVATE KEY-----|\S*)/, '');
  } finally {
    await handle.close();
  }
}

async function gather(
  { out, signal }: CommandContext,
  { client, connection }: Session,
  given: BundleOptions,
  bundle: Bundle,
): Promise<void> {
  const events: QuorateEvent[] = [];
  const statuses: unknown[] = [];
  const stops = [
    client.watchEvents((event) => events.length < eventsMax && events.push(withoutSpecs(event))),
    client.watchStatus((status) => statuses.length < statusesMax && statuses.push(status)),
  ];
  const began = performance.now();
  bundle.addJson('nats.json', { server: connection.info ?? null, stats: connection.stats() });
  const parts: readonly (readonly [string, () => Promise<unknown>])[] = [
    ['status.json', () => statusOf(client, given.cluster)],
    ['members.json', () => client.request('members.list', {}, { timeoutMs: given.timeoutMs })],
    ['operations.json', () => client.request('operation.list', { limit: 100 }, { timeoutMs: given.timeoutMs })],
    ['routers.json', () => allRouters(client, {}, undefined, routersMax)],
    ['history.json', () => historyOf(client)],
    ['changes.json', () => lastChanges(client)],
  ];
  // All parts are read at the same time, so that a cluster that does not answer costs one timeout, not one for each part.
  const results = await out.during('Asking the controllers', Promise.allSettled(parts.map(([, read]) => read())));
  for (const [at, [name]] of parts.entries()) {
    const result = results[at];
    if (result?.status === 'fulfilled') bundle.addJson(name, result.value);
    else bundle.miss(name, result?.reason);
  }
  const left = given.listenMs - (performance.now() - began);
  if (left > 0)
    await out.during(
      'Listening',
      sleep(left, undefined, { signal }).catch(() => undefined),
    );
  for (const stop of stops) stop();
  bundle.addLines('events.jsonl', events);
  // Each status holds counters and latencies, so several in a row serve as metrics.
  bundle.addLines('metrics.jsonl', statuses);
}

async function statusOf(client: ApiClient, cluster: string) {
  const { health, facts } = await readCluster(client, cluster);
  return { at: wallTime(facts), health, controllers: [...facts.nodes.values()].map((record) => record.status) };
}

/** The recent events, and the incidents that they form. */
async function historyOf(client: ApiClient) {
  const kinds = historyKinds.filter((kind) => kind !== 'model');
  const { events, keptSince } = await readHistory(client, { kinds, limit: pageLimit }, eventsMax);
  const incidents = incidentsOf(events).map((incident) => ({
    ...incident,
    events: incident.events.map(({ event_id }) => event_id),
  }));
  return { keptSince, incidents, events };
}

/** The newest changes in the journal, at most one page. */
async function lastChanges(client: ApiClient) {
  const { position } = await client.request('model.changes', { after: null, limit: 1 });
  const after = { ...position, index: Math.max(0, position.index - pageLimit) };
  const { changes } = await client
    .request('model.changes', { after, limit: pageLimit })
    .catch(() => client.request('model.changes', { after: null, limit: pageLimit }));
  return changes.map((change) => ({ ...change, entity: withoutSpec(change.entity) }));
}

function withoutSpecs(event: QuorateEvent): QuorateEvent {
  if (event.namespace !== 'entityChange') return event;
  const bare = (entity: Entity | null | undefined): Entity | null => (entity == null ? null : withoutSpec(entity));
  return { ...event, metadata: {}, initialState: bare(event.initialState), finalState: bare(event.finalState) };
}

function withoutSpec(entity: Entity): Entity {
  return { ...entity, tags: {}, spec: {} };
}
