/**
 * The etcd cluster that the benchmarks compare against: three members on loopback, and a gRPC client built on Node's
 * HTTP/2. Each client has one connection to the leader, just as Quorate's client has one connection to NATS.
 */
import { mkdirSync } from 'node:fs';
import { type ClientHttp2Session, connect, constants } from 'node:http2';
import { createServer } from 'node:net';
import path from 'node:path';
import { type RunningProcess, startProcess } from '../support/process.js';
import { temporaryDirectory } from '../support/temporary-directory.js';
import { eventually } from '../support/wait.js';

export interface Etcd {
  readonly version: string;
  /** Writes a key through the member that was the leader when the cluster started. */
  put(key: string, value: Uint8Array): Promise<void>;
  /** A linearizable read of one key, through the same member. */
  get(key: string): Promise<void>;
  /** Process ids, by member index. */
  readonly pids: readonly number[];
  /** Client URLs, by member index. */
  readonly urls: readonly string[];
  /** Creates a client that starts with the member at index `first`, and fails over to the next when a request fails. */
  roamingClient(first: number): RoamingClient;
  /** Resolves to the index of the leader, once all running members agree on it. */
  leader(): Promise<number>;
  /** The Raft term of the leader. */
  term(): Promise<number>;
  /** Kills the member with SIGKILL. */
  kill(member: number): Promise<void>;
  /** Restarts the member on its data directory, and waits until all members are healthy. */
  restart(member: number): Promise<void>;
  /** Transfers leadership to the member with the next index, and resolves when that member leads. */
  moveLeader(): Promise<void>;
  stop(): Promise<void>;
}

export interface RoamingClient {
  /** Writes a key, and retries until the write is acknowledged. */
  put(key: string, value: Uint8Array): Promise<void>;
  close(): void;
}

const members = 3;
const places = Array.from({ length: members }, (_, member) => member);
const electionMaxMs = 30_000;

/** Starts the cluster. `more` contains extra arguments for each member, such as its timeouts. The `clients` take turns. */
export async function startEtcd(binary: string, more: readonly string[] = [], clients = 1): Promise<Etcd> {
  const ports = await freePorts(members * 2);
  const directory = temporaryDirectory('etcd');
  const urlOf = (member: number): string => `http://127.0.0.1:${ports[member * 2]}`;
  const peerUrlOf = (member: number): string => `http://127.0.0.1:${ports[member * 2 + 1]}`;
  const peers = places.map((member) => `e${member}=${peerUrlOf(member)}`).join(',');

  function start(member: number): Promise<RunningProcess> {
    const dataDirectory = path.join(directory, `e${member}`);
    mkdirSync(dataDirectory, { mode: 0o700, recursive: true });
    return startProcess(
      binary,
      [
        ...['--name', `e${member}`, '--data-dir', dataDirectory, '--log-level', 'error'],
        ...['--listen-client-urls', urlOf(member), '--advertise-client-urls', urlOf(member)],
        ...['--listen-peer-urls', peerUrlOf(member), '--initial-advertise-peer-urls', peerUrlOf(member)],
        ...['--initial-cluster', peers, '--initial-cluster-state', 'new', '--initial-cluster-token', 'bench'],
        ...more,
      ],
      { name: `e${member}` },
    );
  }

  const running: RunningProcess[] = [];
  for (const member of places) running.push(await start(member));

  async function leader(): Promise<number> {
    const found = await eventually(
      async () => {
        const alive = places.filter((member) => running[member]?.isRunning());
        const statuses = await Promise.all(alive.map((member) => statusOf(urlOf(member))));
        const place = statuses.findIndex(({ own, leads }) => own === leads);
        const named = new Set(statuses.map(({ leads }) => leads));
        return named.size === 1 && place >= 0 && { member: alive[place] ?? 0 };
      },
      { what: 'an etcd leader that all name', timeoutMs: electionMaxMs },
    );
    return found.member;
  }

  const first = urlOf(await leader());
  const { etcdserver } = JSON.parse(await textOf(`${first}/version`)) as { etcdserver: string };
  // The requests on a failed session report its error.
  const open = () =>
    connect(first)
      .setMaxListeners(0)
      .on('error', () => undefined);
  const sessions = Array.from({ length: clients }, open);
  let asked = 0;
  const next = () => sessions[asked++ % clients] ?? open();
  return {
    version: etcdserver,
    urls: places.map(urlOf),
    put: (key, value) => put(next(), key, value),
    get: (key) => call(next(), 'Range', [[1, Buffer.from(key)]]),
    get pids() {
      return running.map(({ pid }) => pid);
    },
    roamingClient: (place) => roamingClient(places.map((member) => urlOf((place + member) % members))),
    leader,
    term: async () => (await statusOf(urlOf(await leader()))).term,
    async kill(member) {
      await running[member]?.kill('SIGKILL');
    },
    async restart(member) {
      running[member] = await start(member);
      const areWell = async (): Promise<boolean> => {
        const answers = await Promise.all(places.map((place) => textOf(`${urlOf(place)}/health`)));
        return answers.every((answer) => answer.includes('"true"'));
      };
      await eventually(areWell, { what: 'all etcd members to be well', timeoutMs: electionMaxMs });
      await leader();
    },
    async moveLeader() {
      const from = await leader();
      const { own: targetID } = await statusOf(urlOf((from + 1) % members));
      await textOf(`${urlOf(from)}/v3/maintenance/transfer-leadership`, JSON.stringify({ targetID }));
    },
    async stop() {
      for (const session of sessions) session.close();
      await Promise.all(running.map((process) => process.isRunning() && process.kill('SIGTERM')));
    },
  };
}

/**
 * Timeout of one attempt. Without it, a member that has lost its leader may keep a client waiting for seven seconds.
 */
const attemptTimeoutMs = 200;

function roamingClient(urls: readonly string[]): RoamingClient {
  let place = 0;
  let session: ClientHttp2Session | undefined;

  function current(): ClientHttp2Session {
    if (session !== undefined && !session.destroyed && !session.closed) return session;
    session = connect(urls[place % urls.length] ?? '');
    session.on('error', () => undefined);
    return session;
  }

  return {
    async put(key, value) {
      for (;;) {
        try {
          return await put(current(), key, value, attemptTimeoutMs);
        } catch {
          session?.destroy();
          place += 1;
        }
      }
    },
    close: () => session?.destroy(),
  };
}

async function statusOf(url: string): Promise<{ readonly own: string; readonly leads: string; readonly term: number }> {
  const { header, leader, raftTerm } = JSON.parse(await textOf(`${url}/v3/maintenance/status`, '{}')) as {
    header: { member_id: string };
    leader?: string;
    raftTerm: string;
  };
  return { own: header.member_id, leads: leader ?? '', term: Number(raftTerm) };
}

async function textOf(url: string, body?: string): Promise<string> {
  const answer = await fetch(url, body === undefined ? {} : { method: 'POST', body });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${url} answered ${answer.status}: ${text}`);
  return text;
}

/** PutRequest { bytes key = 1; bytes value = 2; } */
function put(session: ClientHttp2Session, key: string, value: Uint8Array, timeoutMs?: number): Promise<void> {
  return call(
    session,
    'Put',
    [
      [1, Buffer.from(key)],
      [2, value],
    ],
    timeoutMs,
  );
}

/**
 * Makes one unary call to `etcdserverpb.KV`. The request is a five-byte frame header followed by a protobuf message
 * whose fields are all of type bytes.
 */
function call(
  session: ClientHttp2Session,
  method: 'Put' | 'Range',
  fields: readonly (readonly [number: number, bytes: Uint8Array])[],
  timeoutMs?: number,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const stream = session.request({
      ':method': 'POST',
      ':path': `/etcdserverpb.KV/${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    if (timeoutMs !== undefined) stream.setTimeout(timeoutMs, () => stream.close(constants.NGHTTP2_CANCEL));
    let status: string | undefined;
    stream.on('trailers', (trailers) => {
      status = String(trailers['grpc-status']);
    });
    stream.on('error', reject);
    stream.on('close', () =>
      status === '0' ? resolve() : reject(new Error(`etcd answered with the status ${status}`)),
    );
    stream.resume();
    stream.end(frame(fields));
  });
}

/**
 * Watches the given keys, or all keys, on a new connection with `etcdserverpb.Watch`. `heard` is called with each
 * response; the first ones confirm the watches.
 */
export function watch(url: string, keys: readonly string[] | 'all', heard: (answer: Buffer) => void): void {
  const session = connect(url);
  const stream = session.request({
    ':method': 'POST',
    ':path': '/etcdserverpb.Watch/Watch',
    'content-type': 'application/grpc',
    te: 'trailers',
  });
  // Errors are ignored here. The benchmark then never receives the responses that it waits for.
  for (const each of [session, stream]) each.on('error', () => undefined);
  let unread: Buffer = Buffer.alloc(0);
  stream.on('data', (chunk: Buffer) => {
    unread = unread.length === 0 ? chunk : Buffer.concat([unread, chunk]);
    while (unread.length >= 5 && unread.length >= 5 + unread.readUInt32BE(1)) {
      const end = 5 + unread.readUInt32BE(1);
      heard(unread.subarray(0, end));
      unread = unread.subarray(end);
    }
  });
  // WatchRequest { WatchCreateRequest create_request = 1 { bytes key = 1; bytes range_end = 2; } }
  const everything = frame([
    [1, Buffer.from([0])],
    [2, Buffer.from([0])],
  ]);
  const ranges = keys === 'all' ? [everything] : keys.map((key) => frame([[1, Buffer.from(key)]]));
  for (const range of ranges) stream.write(frame([[1, range.subarray(5)]]));
}

function frame(fields: readonly (readonly [number: number, bytes: Uint8Array])[]): Buffer {
  const parts = fields.flatMap(([number, bytes]) => [Buffer.from([(number << 3) | 2, ...varint(bytes.length)]), bytes]);
  const message = Buffer.concat(parts);
  const header = Buffer.alloc(5);
  header.writeUInt32BE(message.length, 1);
  return Buffer.concat([header, message]);
}

function varint(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)];
}

async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(
    servers.map(
      (server) => new Promise((resolve) => (server.listening ? resolve(undefined) : server.once('listening', resolve))),
    ),
  );
  const ports = servers.map((server) => (server.address() as { port: number }).port);
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}
