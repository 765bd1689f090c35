/** Starts one controller: storage, connections, then the controller itself. Stops them in the opposite order. */

import { setTimeout as sleep } from 'node:timers/promises';
import { urlOf } from '../../messaging/nats/address.js';
import { advertisedOf } from '../../messaging/nats/advertised.js';
import {
  type ConnectionOptions,
  type NatsConnection,
  NatsEvents,
  openConnection,
} from '../../messaging/nats/connection.js';
import { lackSentence, lacksOf } from '../../messaging/nats/credentials/security.js';
import { ownFirst } from '../../messaging/nats/dial/server-order.js';
import { denialOf, exceededLimitOf } from '../../messaging/nats/failure.js';
import { limitRemedies } from '../../messaging/nats/needs.js';
import { LogOutput } from '../../messaging/util/log-output.js';
import { softwareVersion } from '../../messaging/version.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { protocolMaxVariable, supportedVersions } from '../../messaging/wire/protocol.js';
import { subjectsOf } from '../../messaging/wire/subjects.js';
import { systemClock } from '../member/clock.js';
import {
  BackupFolder,
  type DirectoryLock,
  type DirectoryStorage,
  lockDirectory,
  openStorage,
} from '../storage/index.js';
import { answerAsNatsService } from './api/nats-service.js';
import { testServer, testUntilKnown, warnOfInsecurity } from './cluster/start/open-server.js';
import { returnHome, serversOfPod } from './cluster/start/preferred-nats-server.js';
import { openWhenAccepted } from './cluster/start/refused-key.js';
import { decideStartMode, type StartMode } from './cluster/start/start-mode.js';
import { HostWatch } from './cluster/watch/host.js';
import type { ControllerConfig } from './config.js';
import type { Connections, ControllerOptions } from './context/index.js';
import { type ConnectionName, connectionNames } from './context/nats-outage.js';
import { viewOtherServers } from './context/other-servers.js';
import { Controller } from './controller/index.js';
import { Log } from './log/index.js';
import { LogLevels } from './log/levels.js';
import { Observer } from './observe/index.js';
import { natsStatusOf } from './publish/nats-status.js';

export { timingOf } from '../member/timing.js';

export interface RunningController {
  /** Hands leadership over, stops, and unlocks the data directory. */
  stop(): Promise<void>;
  /** Resolves after `stop`; rejects after a fatal error. */
  readonly closed: Promise<void>;
}

/**
 * Interval of the checks that a connection still works. It is short because a hanging connection must not stop the
 * cluster for much longer than an election does.
 */
const provenEveryMs = 250;
/**
 * Extra time per online router that the connection for events gets to pass a check. The NATS server delivers each event
 * to every router before it reads the next message, so with thousands of routers, a round trip after a burst of events
 * takes seconds.
 */
const patiencePerRouterMs = 1;
const drainMaxMs = 2_000;

/** The objects that the steps of a start share. */
interface Surroundings extends Pick<ControllerOptions, 'config' | 'log' | 'logLevels' | 'ignoredSettings'> {
  readonly observer: Observer;
  readonly how: StartMode;
}

/**
 * Starts a controller. @throws QuorateError if the start-up table refuses the start, or NATS refuses the credentials.
 */
export async function runController(config: ControllerConfig): Promise<RunningController> {
  const { logOutput = new LogOutput(process.stderr.fd) } = config;
  const log = new Log({
    clock: systemClock,
    level: config.logLevel,
    format: config.logFormat,
    fields: { cluster: config.cluster, node: config.nodeId },
    write: (line) => logOutput.write(line),
  });
  logOutput.onResumed = (dropped) => log.warn('log-dropped', 'lines of the log were dropped', { dropped });
  const logLevels = new LogLevels(log, systemClock);
  // The signal changes the log level even when no request can reach the controller.
  const onSignal = (): void => void logLevels.toggleDebug('SIGUSR2');
  process.on('SIGUSR2', onSignal);
  const end = (): void => {
    process.off('SIGUSR2', onSignal);
    logLevels.stop();
  };
  try {
    const running = await lockAndStart(config, log, logLevels);
    running.closed.then(end, end);
    return running;
  } catch (error) {
    end();
    throw error;
  }
}

async function lockAndStart(config: ControllerConfig, log: Log, logLevels: LogLevels): Promise<RunningController> {
  const missing = lacksOf([...config.nats.servers, ...advertisedOf(config.advertise).addresses], config.nats);
  if (missing.length > 0) {
    if (config.insecure !== true)
      throw new QuorateError('insecure', `${config.nodeId} would use NATS ${lackSentence(missing)}`);
    warnOfInsecurity(log, `NATS is used ${lackSentence(missing)}`);
  }
  // Lock first, so that the directory cannot change between inspection and opening.
  const lock = lockDirectory(config.dataDirectory);
  try {
    const { how, ignored } = decideStartMode(config);
    for (const setting of ignored)
      log.warn('setting-ignored', 'a setting has no effect, because the data directory is not blank', { setting });
    // Open the HTTP server before the storage and the connections, so that it can report what a starting controller is
    // waiting for.
    const observer = await Observer.open({ config, version: softwareVersion, clock: systemClock, log });
    try {
      return await open(
        { config: withServerOrder(config), log, logLevels, observer, how, ignoredSettings: ignored },
        lock,
      );
    } catch (error) {
      await observer.close();
      throw error;
    }
  } catch (error) {
    lock.release();
    throw error;
  }
}

async function open(surroundings: Surroundings, lock: DirectoryLock): Promise<RunningController> {
  const { config } = surroundings;
  const storage = openStorage({
    directory: config.dataDirectory,
    lock,
    clusterName: config.cluster,
    nodeId: config.nodeId,
    softwareVersion,
    now: systemClock.now,
  });
  try {
    return await start(surroundings, storage);
  } catch (error) {
    storage.close();
    throw error;
  }
}

async function start(
  { config: given, log, logLevels, observer, how, ignoredSettings }: Surroundings,
  storage: DirectoryStorage,
): Promise<RunningController> {
  const { min, max } = given.protocol ?? supportedVersions;
  if (max < supportedVersions.max)
    log.warn('older-protocol', 'using an older protocol version', {
      protocol: { min, max },
      because: protocolMaxVariable,
    });
  let routersOnline = (): number => 0;
  const connections = await connectAll(given, log, observer, () => routersOnline());
  if (natsStatusOf(connections, [])?.raftServers !== undefined)
    log.warn('nats-scattered', 'the connections are on different NATS servers', {});
  const options = connectionOptions(given, 'probe');
  const serverTest = { connection: connections.service, options, log, isAllowed: given.insecure === true };
  const isOpen = await testServer(serverTest).catch(async (error: unknown) => {
    await closeAll(connections);
    throw error;
  });
  const hasOpenServer = isOpen !== false && serverTest.isAllowed;
  const config = { ...withAdvertised(given, connections.service.getServer()), hasOpenServer };
  const { promise: closed, resolve, reject } = Promise.withResolvers<void>();
  // Callers need not await `closed`, so an unhandled rejection must not end the process.
  closed.catch(() => undefined);
  const controller = new Controller({
    config,
    version: softwareVersion,
    storage,
    openBackupFolder: (directory) => new BackupFolder(directory),
    connections,
    clock: systemClock,
    log,
    logLevels,
    ignoredSettings,
    removed: how === 'removed',
    httpAddress: observer.address,
    hostWatch: new HostWatch(config, systemClock, connections.service),
    viewOtherServers: () => viewOtherServers(connections.service, connectionOptions(config, 'search'), config),
    onFatal: (error) => {
      const { code, message, remedy } = toQuorateError(error);
      log.error('cannot-go-on', 'stopping because of an error', {
        error: message,
        errorCode: code,
        remedy,
        stack: error instanceof Error ? error.stack : undefined,
      });
      void observer
        .close()
        .then(() => closeAll(connections))
        .finally(() => reject(error));
    },
  });
  routersOnline = () => controller.routersOnline;
  // Catches errors that have no caller to handle them, such as damage that a timer finds when it reads the model.
  const onUncaught = (error: unknown): void => {
    const { code, message } = toQuorateError(error);
    // This error is not fatal. The member reports its own failures, so it came from a background task that could not
    // open a file.
    if (code === 'too-many-files') log.warn('cannot-open-files', 'a task could not open a file', { found: message });
    else controller.failed(error);
  };
  process.on('uncaughtException', onUncaught);
  observer.observe(() => controller.facts());
  for (const name of connectionNames) void watch(name, connections, controller, log, observer);
  try {
    await controller.start(how);
  } catch (error) {
    process.off('uncaughtException', onUncaught);
    await closeAll(connections);
    throw error;
  }
  answerAsNatsService(connections.service, config, softwareVersion);
  keepHome(config, connections, controller, log);
  const running = new AbortController();
  if (isOpen === 'unknown')
    testUntilKnown(serverTest, running.signal).catch((error: unknown) => {
      if (!running.signal.aborted) controller.failed(error);
    });
  log.info('started', { how, version: softwareVersion, incarnation: storage.raft.incarnation() });

  async function stop(): Promise<void> {
    running.abort();
    process.off('uncaughtException', onUncaught);
    await controller.stop();
    await observer.close();
    await closeAll(connections);
    await storage.endHashing();
    storage.close();
    log.info('stopped');
    resolve();
  }
  let stopping: Promise<void> | undefined;
  return { stop: () => (stopping ??= stop()), closed };
}

function withServerOrder(config: ControllerConfig): ControllerConfig {
  if (config.place?.platform !== 'kubernetes') return config;
  return { ...config, nats: { ...config.nats, servers: serversOfPod(config.nodeId, config.nats.servers) } };
}

/** The server that the controller is connected to stands in for an address that routers cannot use. */
function withAdvertised(config: ControllerConfig, server: string): ControllerConfig {
  const { addresses, skipped } = advertisedOf(config.advertise, [urlOf(server, config.nats.servers)]);
  return { ...config, advertise: addresses, notAdvertised: skipped };
}

function connectionOptions(config: ControllerConfig, purpose: string): ConnectionOptions {
  const inbox = subjectsOf(config.cluster).inbox('controller', config.nodeId);
  return { ...config.nats, name: `quorate ${config.cluster} ${config.nodeId} ${purpose}`, inbox, inOrder: true };
}

/**
 * If several NATS servers are configured, keeps moving the connections back to the first, which is the controller's
 * own.
 */
function keepHome(config: ControllerConfig, connections: Connections, controller: Controller, log: Log): void {
  const [server, other] = ownFirst(config.nats.servers);
  if (server === undefined || other === undefined) return;
  const options = { ...connectionOptions(config, 'probe'), servers: [server] };
  void returnHome({
    connections: { ...connections },
    server,
    open: () => openConnection(options),
    awaitsSuccessor: () => controller.awaitsSettledSuccessor,
    handOver: () => controller.handOverToSettled(),
    onReturn: (connection) => log.info('returning to the preferred NATS server', { server, connection }),
  });
}

async function connectAll(
  config: ControllerConfig,
  log: Log,
  observer: Observer,
  routersOnline: () => number,
): Promise<Connections> {
  const connect = async (purpose: ConnectionName): Promise<NatsConnection> => {
    const options = { ...connectionOptions(config, purpose), noEcho: purpose === 'control' };
    const patienceMs = (): number => (purpose === 'service' ? routersOnline() * patiencePerRouterMs : 0);
    const onConnectFailure = ({ message, remedy }: QuorateError): void =>
      log.warn('nats-waiting', 'still trying to reach NATS', { connection: purpose, error: message, remedy });
    const persistent = { ...options, waitForServer: true, provenEveryMs, patienceMs, onConnectFailure };
    const connection = await (config.place?.platform === undefined
      ? openConnection(persistent)
      : openWhenAccepted(persistent));
    observer.connected(purpose, true);
    return connection;
  };
  const [control, bulk, service] = await Promise.all([connect('control'), connect('bulk'), connect('service')]);
  return { control, bulk, service };
}

/** Closes the connections, with a time limit: a server that hangs never confirms that it has received everything. */
async function closeAll(connections: Connections): Promise<void> {
  await Promise.allSettled(
    Object.values(connections).map(async (connection: NatsConnection) => {
      await Promise.race([connection.drain().catch(() => undefined), sleep(drainMaxMs, undefined, { ref: false })]);
      await connection.close();
    }),
  );
}

async function watch(
  name: ConnectionName,
  connections: Connections,
  controller: Controller,
  log: Log,
  observer: Observer,
): Promise<void> {
  const handOver = (): Promise<void> => controller.handOver();
  for await (const status of connections[name].status()) {
    if (status.type === NatsEvents.Disconnect) {
      observer.connected(name, false);
      controller.connectionLost(name);
      log.warn('nats-lost', 'lost the connection to NATS', { server: status.server });
      // Clients reach the leader on the `service` connection. If `control` still works, hand leadership to another
      // member.
      if (name === 'service') void connections.control.rtt().then(handOver, () => undefined);
    }
    if (status.type === NatsEvents.Reconnect) {
      observer.connected(name, true);
      log.infoOften('connected to NATS again', { server: status.server });
      controller.connectionRestored(name);
    }
    if (status.type === NatsEvents.Error) {
      const denied = denialOf(status.error);
      if (denied !== undefined) controller.permissionDenied(denied.subject);
      const limit = exceededLimitOf(status.error);
      if (limit === 'subscriptions') controller.subscriptionRefused(name);
      log.warn('nats-error', 'NATS reports an error', {
        error: status.error.message,
        remedy: limit && limitRemedies[limit],
      });
    }
  }
}
