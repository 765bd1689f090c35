/** A machine that runs a whole controller on real files: API, founding, router service, workflows and backups. */
import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { softwareVersion } from '../../../../messaging/version.js';
import { type QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import { subjectsOf } from '../../../../messaging/wire/subjects.js';
import { systemClock } from '../../../../node/member/clock.js';
import { decideStartMode } from '../../../../node/server/cluster/start/start-mode.js';
import type { ControllerConfig } from '../../../../node/server/config.js';
import type { ControllerOptions } from '../../../../node/server/context/index.js';
import { connectionNames } from '../../../../node/server/context/nats-outage.js';
import { Controller } from '../../../../node/server/controller/index.js';
import { Log } from '../../../../node/server/log/index.js';
import { LogLevels } from '../../../../node/server/log/levels.js';
import { writeMarkNames } from '../../../../node/storage/directory/write-mark.js';
import {
  type BackupFolder,
  type DirectoryStorage,
  lockDirectory,
  openStorage,
} from '../../../../node/storage/index.js';
import { folderJobs } from '../../../../node/storage/snapshots/folder-jobs.js';
import { perform } from '../../../../node/storage/snapshots/jobs.js';
import { prepareAtOnce } from '../../../support/hash-at-once.js';
import type { BusConnection } from './bus.js';
import { clusterName, type Site } from './site.js';
import { SimulatedProcess } from './virtual-time.js';

interface Incarnation {
  readonly process: SimulatedProcess;
  readonly controller: Controller;
  readonly storage: DirectoryStorage;
  readonly connections: readonly BusConnection[];
  readonly started: Promise<unknown>;
}

/** The virtual time that a background job of the storage takes. */
const jobMs = 5;

export class Machine {
  readonly id: string;
  readonly dataDirectory: string;
  readonly backupDirectory: string;
  /** The offset of the wall clock. It takes effect at the next start. */
  clockOffsetMs = 0;
  /** Its NATS server, if the bus has several. It takes effect at the next start. */
  server: string | undefined;
  /** Set on a machine whose directory was removed from the cluster, and whose id another machine has taken. */
  isSuperseded = false;
  /** If set, a controller that exits reports its error here. Otherwise, an exit is a violation. */
  onExit: ((error: QuorateError) => void) | undefined;
  readonly #site: Site;
  #incarnation: Incarnation | undefined;
  #isConnected = true;
  #syncMs: number | undefined;

  constructor(site: Site, id: string, host = id) {
    this.#site = site;
    this.id = id;
    this.dataDirectory = join(site.directory, host, 'data');
    this.backupDirectory = join(site.directory, host, 'backups');
  }

  get isRunning(): boolean {
    return this.#incarnation !== undefined;
  }

  get model(): DirectoryStorage['model'] | undefined {
    return this.#incarnation?.storage.model;
  }

  get facts(): ReturnType<Controller['facts']> | undefined {
    return this.#incarnation?.controller.facts();
  }

  hasAlarm(code: string): boolean {
    return this.facts?.status.alarms.some((alarm) => alarm.code === code) === true;
  }

  /** Starts the controller, unless it is running. By default, the controller is one of three founders. */
  start(settings: Partial<ControllerConfig> = { bootstrapExpect: 3 }): void {
    if (this.#incarnation !== undefined) return;
    const process = new SimulatedProcess((error) => this.#incarnation?.controller.failed(error));
    process.clockOffsetMs = this.clockOffsetMs;
    process.syncMs = this.#syncMs;
    this.#incarnation = this.#site.time.within(process, () => this.#begin(process, this.#configOf(settings)));
    this.setConnected(this.#isConnected);
  }

  /**
   * Disconnects the controller and then stops it, so that its peers see a crash. Power failures are covered only by the
   * simulator of members.
   */
  async kill(): Promise<void> {
    const incarnation = this.#incarnation;
    if (incarnation === undefined) return;
    this.#incarnation = undefined;
    for (const connection of incarnation.connections) await connection.close();
    await incarnation.started;
    await this.#site.time.within(incarnation.process, () => incarnation.controller.stop());
    incarnation.process.isAlive = false;
    incarnation.storage.close();
  }

  /** Closes the files at the end of a schedule. */
  abandon(): void {
    this.#incarnation?.storage.close();
  }

  pause(durationMs: number): void {
    if (this.#incarnation !== undefined) this.#incarnation.process.pausedUntil = this.#site.time.now + durationMs;
  }

  /** Slows down the disk of the log. With undefined, it is fast again. */
  setSyncMs(syncMs: number | undefined): void {
    this.#syncMs = syncMs;
    if (this.#incarnation !== undefined) this.#incarnation.process.syncMs = syncMs;
  }

  setConnected(isConnected: boolean): void {
    this.#isConnected = isConnected;
    for (const connection of this.#incarnation?.connections ?? []) connection.setUp(isConnected);
  }

  /** Without a link, the running controller reaches its NATS server, but nobody else. */
  setLinked(isLinked: boolean): void {
    for (const connection of this.#incarnation?.connections ?? []) connection.isBehindLostLink = !isLinked;
  }

  // ---- what operators do to the data directory of a stopped controller

  erase(): void {
    rmSync(this.dataDirectory, { recursive: true, force: true });
  }

  unmount(): void {
    renameSync(this.dataDirectory, this.#aside);
  }

  mount(): void {
    this.erase();
    renameSync(this.#aside, this.dataDirectory);
  }

  copy(): void {
    cpSync(this.dataDirectory, this.#aside, { recursive: true });
  }

  /** Restores the copy. `inPlace` overwrites the existing files, which keeps their inodes. */
  restoreCopy(inPlace: boolean): void {
    if (!inPlace) {
      this.erase();
      cpSync(this.#aside, this.dataDirectory, { recursive: true });
    } else
      for (const file of readdirSync(this.#aside, { withFileTypes: true }).filter((each) => each.isFile()))
        writeFileSync(join(this.dataDirectory, file.name), readFileSync(join(this.#aside, file.name)));
    this.discardCopy();
  }

  discardCopy(): void {
    rmSync(this.#aside, { recursive: true, force: true });
  }

  /**
   * Rolls the whole disk back to the copy. The files keep their identity, so the directory shows no sign of the
   * rollback.
   */
  rollBack(): void {
    const [[now], [then]] = [writeMarkNames(this.dataDirectory), writeMarkNames(this.#aside)];
    if (now === undefined || then === undefined) throw new Error(`${this.id} has no write mark`);
    renameSync(join(this.dataDirectory, now), join(this.dataDirectory, then));
    this.restoreCopy(true);
  }

  /** Attaches the volume to another machine, which leaves this one blank. */
  moveVolumeTo(other: Machine): void {
    mkdirSync(dirname(other.dataDirectory), { recursive: true });
    renameSync(this.dataDirectory, other.dataDirectory);
  }

  get #aside(): string {
    return `${this.dataDirectory}-aside`;
  }

  #configOf(settings: Partial<ControllerConfig>): ControllerConfig {
    return {
      cluster: clusterName,
      nodeId: this.id,
      name: this.id,
      dataDirectory: this.dataDirectory,
      nats: { servers: ['nats://localhost'] },
      advertise: ['nats://localhost'],
      bootstrap: false,
      restoreFrom: null,
      logLevel: 'info',
      timing: { tickMs: 100, heartbeatTicks: 2, electionTimeoutTicks: 8, sleepTicksMax: 3, adapts: true },
      backup: { directory: this.backupDirectory, everyMs: 10_000, keep: 2 },
      ...settings,
    };
  }

  #begin(process: SimulatedProcess, config: ControllerConfig): Incarnation {
    const { time, bus, trace, violate } = this.#site;
    mkdirSync(this.dataDirectory, { recursive: true });
    const lock = lockDirectory(this.dataDirectory);
    const { how, ignored } = decideStartMode(config);
    const storage = openStorage({
      directory: this.dataDirectory,
      lock,
      clusterName,
      nodeId: this.id,
      softwareVersion,
      now: systemClock.now,
      background: {
        runJob: (job) => time.sleep(jobMs).then(() => perform(job)),
        prepareHash: async (model) => prepareAtOnce(model),
      },
    });
    delaySyncs(storage, process);
    const inbox = subjectsOf(clusterName).inbox('controller', this.id);
    const connect = (noEcho: boolean) => bus.connect({ owner: process, inbox, noEcho, server: this.server });
    const [control, bulk, service] = [connect(true), connect(false), connect(false)];
    const write = (line: string): void => trace?.(`${this.id} ${line.trim()}`);
    const log = new Log({ clock: systemClock, level: trace === undefined ? 'error' : 'info', write });
    const onFatal = (error: unknown): void => {
      if (this.#incarnation?.process !== process) return;
      const { code, message } = toQuorateError(error);
      this.onExit?.(toQuorateError(error));
      if (this.onExit !== undefined || (this.isSuperseded && code === 'id-in-use')) void this.kill();
      else violate('controller ends', `${this.id}: ${message}`);
    };
    const connections = { control: control.asNats, bulk: bulk.asNats, service: service.asNats };
    const controller = new Controller({
      config,
      version: softwareVersion,
      storage,
      openBackupFolder,
      connections,
      clock: systemClock,
      log,
      logLevels: new LogLevels(log, systemClock),
      ignoredSettings: ignored,
      removed: how === 'removed',
      httpAddress: null,
      onFatal,
    });
    for (const name of connectionNames)
      void (async () => {
        for await (const { type } of connections[name].status()) {
          if (this.#incarnation?.process !== process) return;
          if (type === 'reconnect') controller.connectionRestored(name);
          else controller.connectionLost(name);
        }
      })();
    const started = controller.start(how).catch(onFatal);
    return { process, controller, storage, connections: [control, bulk, service], started };
  }
}

/** Makes the blocking writes of the log take the time of a slow disk, so that the member moves them to the background. */
function delaySyncs({ raft }: DirectoryStorage, process: SimulatedProcess): void {
  const persist = raft.persist.bind(raft);
  raft.persist = (batch) => {
    if (batch.entries?.length) process.blockedMs += process.syncMs ?? 0;
    return persist(batch);
  };
}

/** Opens a backup folder whose jobs run in this process. */
const openBackupFolder: ControllerOptions['openBackupFolder'] = (directory) => {
  const run = async (job: keyof typeof folderJobs, ...given: readonly unknown[]) =>
    (folderJobs[job] as (...given: readonly unknown[]) => unknown)(directory, ...given);
  return { directory, run: run as BackupFolder['run'], close: () => undefined };
};
