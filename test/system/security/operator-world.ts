/**
 * Three clustered nats-servers in operator mode with three controllers, started on first use, and helpers for tests.
 * `QUORATE_TEST_NATS_SERVER` selects another nats-server binary.
 */
import { copyFileSync, mkdirSync } from 'node:fs';
import path from 'node:path';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { type NatsConnection, openConnection } from '../../../messaging/nats/connection.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { callQuorate } from '../../support/cli.js';
import { steadyLeader } from '../../support/cluster.js';
import { startOperatorServers } from '../../support/operator-mode.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

export const ids = ['ctrl1', 'ctrl2', 'ctrl3'];

/**
 * Runs a command, and retries if a leadership transfer made a check refuse it. After a key rotation, a leader transfers
 * its leadership so that it can return to its own NATS server.
 */
function callBetweenTransfers(args: readonly string[]) {
  const attempt = async () => {
    const result = await callQuorate(args);
    return /leadership is being transferred to/.test(result.stdout + result.stderr) ? undefined : result;
  };
  return eventually(attempt, { what: 'the end of a leadership transfer', timeoutMs: 180_000 });
}

async function startWorld() {
  const servers = await startOperatorServers('demo', 3, process.env['QUORATE_TEST_NATS_SERVER']);
  const { store, urls } = servers;
  const auth = (...args: readonly string[]) => callBetweenTransfers(['auth', ...args, '--dir', store.directory]);
  const common = ['--nats', urls.join(','), '--cluster', 'demo', '--tls-ca', store.authorityFile];
  await auth('add', 'operator', 'alice', '--access', 'admin');
  const credsOf = (id: string): string => path.join(hostsFolder, id, 'controller.creds');
  const hostsFolder = temporaryDirectory('hosts');
  for (const id of ids) {
    await auth('add', 'controller', id);
    mkdirSync(path.dirname(credsOf(id)));
    copyFileSync(store.credsFile({ role: 'controller', name: id }), credsOf(id));
  }
  const startController = (id: string, ...flags: readonly string[]) =>
    startQuorate([
      ...['node', '--id', id, '--data-dir', path.join(hostsFolder, id, 'data'), '--creds-file', credsOf(id), ...common],
      ...['--router-signing-key-file', path.join(store.directory, 'signing', 'router.seed')],
      ...steadyLeader,
      ...flags,
    ]);
  const controllers = await Promise.all(
    ids.map((id) => (id === 'ctrl1' ? startController(id, '--bootstrap') : startController(id))),
  );
  const aliceFile = store.credsFile({ role: 'operator', name: 'alice' });
  const alice = (...args: readonly string[]) =>
    callBetweenTransfers([...args, ...common, '--as', 'alice', '--creds-file', aliceFile]);
  const connect = (credsFile: string, at = urls, inbox?: string) =>
    openConnection({ servers: at, name: 'test', credsFile, tls: { caFile: store.authorityFile }, inbox });
  const connection = await connect(aliceFile, urls.slice(0, 1), subjectsOf('demo').inbox('operator', 'alice'));
  const client = createApiClient({ connection, cluster: 'demo', from: 'alice', timeoutMs: 30_000 });
  await eventually(async () => (await client.collectStatus(300)).length === 3, {
    what: 'the controllers',
    timeoutMs: 90_000,
  });
  /** Runs `quorate members` with retries, because checks refuse a workflow during an election or on a slow machine. */
  const changeMembers = async (...args: readonly string[]): Promise<readonly string[]> => {
    const refusals: string[] = [];
    const attempt = async (): Promise<boolean> => {
      const { code, stderr } = await alice('members', ...args, '--yes', '--timeout', '60s');
      if (code !== 0) refusals.push(stderr);
      return code === 0;
    };
    await eventually(attempt, {
      what: args.join(' '),
      timeoutMs: 90_000,
      intervalMs: 500,
      show: () => refusals.join(''),
    });
    return refusals;
  };
  for (const id of ids.slice(1)) await changeMembers('join', id);
  return { ...servers, auth, alice, changeMembers, client, connect, controllers, startController, credsOf };
}
let started: ReturnType<typeof startWorld> | undefined;
export const world = () => (started ??= startWorld());

/** Tries a key on each server, and returns `accepted` or the error code for each. */
export async function trials(credsFile: string, servers?: readonly string[]): Promise<readonly string[]> {
  const { connect, urls } = await world();
  const tryOn = (url: string) =>
    connect(credsFile, [url]).then(
      (connection) => connection.close().then(() => 'accepted'),
      (error: unknown) => toQuorateError(error).code,
    );
  return Promise.all((servers ?? urls).map(tryOn));
}
export const accepted = ['accepted', 'accepted', 'accepted'];
export const refused = ['nats-refused', 'nats-refused', 'nats-refused'];

export function copyOf(file: string): string {
  const copy = path.join(temporaryDirectory('copy'), 'key.creds');
  copyFileSync(file, copy);
  return copy;
}

export async function disconnected(connection: NatsConnection): Promise<void> {
  for await (const { type } of connection.status()) if (type === 'disconnect') break;
  await connection.close();
}

export async function tokenFor(router: string, ...flags: readonly string[]): Promise<string> {
  const { stdout, stderr, code } = await (await world()).auth('enrol', 'router', router, ...flags);
  if (code !== 0) throw new Error(stderr);
  return stdout.trim();
}

export async function enrol(token: string, directory = temporaryDirectory('router')) {
  const result = await callQuorate(['router', 'enrol', '--token', token, '--data-dir', directory]);
  return {
    ...result,
    directory,
    creds: path.join(directory, 'router.creds'),
    config: path.join(directory, 'quorate.yaml'),
  };
}

export async function viewOf(router: string) {
  return (await (await world()).client.request('routers.list', {})).routers.find(({ id }) => id === router);
}
