/**
 * On a blank controller, watches for signs that a cluster with its name has existed: a status from a member, a router
 * that has its model, or its backups in the backup directory. Silence does not prove that such a cluster is gone,
 * because its volumes may merely not be mounted. The first sign is therefore persisted, and this controller founds no
 * cluster automatically until an operator overrules it. Backups that cannot be read prevent founding too, but only until
 * they can be read.
 */
import * as z from 'zod';
import { parseJson } from '../../../../messaging/clients/api/client.js';
import { survivingCopiesAdvice } from '../../../../messaging/rules/health/advise/copies.js';
import { shellCommands } from '../../../../messaging/rules/health/word/commands.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import { formatPosition, positionSchema } from '../../../../messaging/wire/position.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { keepaliveAddressee, subjectToken } from '../../../../messaging/wire/subjects.js';
import type { Context } from '../../context/index.js';
import type { StatusBoard } from '../watch/status-board.js';

export interface EarlierClusterDeps {
  readonly board: Pick<StatusBoard, 'onStatus'>;
}

/** The fields that hellos and heartbeats share. */
const heldSchema = z.object({ position: positionSchema.nullish(), endpoints: positionSchema.nullish() });
/** Number of heartbeat intervals to listen for routers. The margin allows for the 10% jitter that routers add. */
const heartbeatsToListen = 1.2;
/**
 * If no member has published a status for this long, the earlier cluster is no longer expected to invite this
 * controller.
 */
const silentAfterMs = 3_000;
const readBackupsAgainMs = 5_000;
const alarm = 'earlier-cluster';

type Folder = ReturnType<Context['openBackupFolder']>;

export class EarlierCluster {
  readonly #context: Context;
  readonly #deps: EarlierClusterDeps;
  #stopListening: (() => void)[] = [];
  #listeningSinceMs = Number.POSITIVE_INFINITY;
  #memberHeardAtMs = Number.NEGATIVE_INFINITY;
  #hasReadBackups = false;
  /** Why the last attempt to read the backups failed. */
  #backupsProblem: string | undefined;
  #cancelRetry: (() => void) | undefined;
  #isOverruled = false;

  constructor(context: Context, deps: EarlierClusterDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  /** The first sign, as a sentence; undefined if there is none. */
  get sign(): string | undefined {
    return this.#context.storage.raft.notes().earlierCluster;
  }

  /** Whether every connected router has had time to send a message, and the backup directory has been read. */
  get hasSearched(): boolean {
    const { clock, routerHeartbeatMs } = this.#context;
    const hasListened = clock.monotonicMs() - this.#listeningSinceMs >= routerHeartbeatMs * heartbeatsToListen;
    return this.#isOverruled || (hasListened && this.#hasReadBackups);
  }

  /** Whether the backups have not been read yet, and no operator has chosen to ignore them. */
  get awaitsBackups(): boolean {
    return !this.#hasReadBackups && !this.#isOverruled;
  }

  start(): void {
    const { connection, subjects, clock, config, openBackupFolder } = this.#context;
    this.#listeningSinceMs = clock.monotonicMs();
    const subscriptions = (['hello', 'heartbeat'] as const).map((verb) =>
      connection.subscribe(subjects.routerRequests(verb), {
        callback: (error, message) => {
          if (error !== null || this.sign !== undefined) return;
          const { position, endpoints } = heldSchema.safeParse(parseJson(message)).data ?? {};
          const held = position ?? endpoints;
          if (held != null)
            this.#found(`router ${subjectToken(message.subject, 1)} follows it at ${formatPosition(held)}`);
        },
      }),
    );
    const keepalives = connection.subscribe(subjects.routerRequests('hello', keepaliveAddressee), {
      callback: (error, message) => {
        if (error === null) this.#found(`router ${subjectToken(message.subject, 1)} follows it`);
      },
    });
    this.#stopListening = [
      this.#deps.board.onStatus((status) => this.heard(status)),
      ...[...subscriptions, keepalives].map((each) => () => each.unsubscribe()),
    ];
    if (config.backup === undefined) this.#hasReadBackups = true;
    // All attempts share one folder object, which starts no new process while an earlier one still hangs.
    else void this.#readBackups(openBackupFolder(config.backup.directory));
  }

  /** Call this when the controller is no longer blank. */
  stop(): void {
    for (const stop of this.#stopListening.splice(0)) stop();
    this.#cancelRetry?.();
    this.#context.alarms.clear(alarm);
  }

  /**
   * Discards the sign at an operator's request. Routers and backups are ignored from now on, but a status from a member
   * still counts.
   */
  overrule(): void {
    this.#isOverruled = true;
    this.#context.storage.raft.note({ earlierCluster: undefined });
    this.#context.alarms.clear(alarm);
  }

  /** Raises an alarm while a sign or unreadable backups prevent a new cluster from being founded. */
  report(): void {
    const { alarms, clock, cluster, nodeId } = this.#context;
    if (this.sign === undefined && this.awaitsBackups && this.#backupsProblem !== undefined)
      return alarms.raise(alarm, {
        code: alarm,
        severity: 'error',
        message: `${nodeId} does not begin a new cluster, because it cannot check for backups of an earlier one named ${cluster}: ${this.#backupsProblem}`,
        remedy:
          'Make the backup directory and its files readable, or move a damaged file out of it; the controller retries automatically. To begin an empty cluster without this check: `quorate bootstrap`.',
      });
    if (this.sign === undefined || clock.monotonicMs() - this.#memberHeardAtMs < silentAfterMs)
      return alarms.clear(alarm);
    alarms.raise(alarm, {
      code: alarm,
      severity: 'error',
      message: `${nodeId} does not begin a new cluster, because one named ${cluster} has existed: ${this.sign}`,
      remedy: `Start the members of that cluster on their data directories; check that their volumes are mounted. ${survivingCopiesAdvice(shellCommands.restore, true)}`,
    });
  }

  heard({ node, clusterId }: NodeStatus): void {
    if (clusterId === null || node === this.#context.nodeId) return;
    this.#memberHeardAtMs = this.#context.clock.monotonicMs();
    this.#isOverruled = false;
    this.#found(`${node} belonged to it (cluster id ${clusterId})`);
  }

  async #readBackups(folder: Folder): Promise<void> {
    const { clock, config } = this.#context;
    this.#backupsProblem = await this.#searchBackups(folder);
    this.#hasReadBackups = this.#backupsProblem === undefined;
    const mayFound = config.bootstrapExpect !== undefined && this.#stopListening.length > 0;
    if (mayFound && !this.#hasReadBackups)
      this.#cancelRetry = clock.after(readBackupsAgainMs, () => void this.#readBackups(folder));
  }

  /** Records a backup of this cluster as a sign. Returns the reason if the search was incomplete. */
  async #searchBackups(folder: Folder): Promise<string | undefined> {
    const { cluster } = this.#context;
    try {
      // A directory that does not exist is listed as empty.
      const files = await folder.run('list');
      const found = files.find(({ manifest }) => manifest?.clusterName === cluster);
      if (found !== undefined && this.#stopListening.length > 0) this.#found(`${found.path} is a backup of it`);
      // Scheduled backups are named after their cluster. Other unreadable files are no reason to wait.
      const unread = files.find(
        ({ manifest, name }) => manifest === null && name.startsWith(`${cluster}-`) && name.endsWith('.snapshot'),
      );
      return found === undefined && unread !== undefined
        ? `${unread.path} cannot be read (${unread.problem})`
        : undefined;
    } catch (error) {
      return `${this.#context.config.backup?.directory} cannot be listed (${toQuorateError(error).message})`;
    } finally {
      folder.close();
    }
  }

  #found(sign: string): void {
    if (this.sign === undefined && !this.#isOverruled) this.#context.storage.raft.note({ earlierCluster: sign });
  }
}
