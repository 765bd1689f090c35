/** `quorate node`: runs a controller. */

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import * as z from 'zod';
import { absoluteOrDash } from '../../../../messaging/files/given-file.js';
import { withoutUserInfo } from '../../../../messaging/nats/credentials/security.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { nodeIdSchema } from '../../../../messaging/wire/identifiers.js';
import { spokenVersions } from '../../../../messaging/wire/protocol.js';
import { upgradePendingFile } from '../../../deploy/host/layout.js';
import { deployedPlace } from '../../../deploy/host/own-place.js';
import { anyText, durationMs, integer, list, path, text } from '../../../formats/value-schemas.js';
import { connectionOptions } from '../../../session/session.js';
import { aborted } from '../../../terminal/context.js';
import {
  connectionSettings,
  controllerIdFlag,
  dataDirectoryFlag,
  directorySetting,
  fileSetting,
  logFormatSetting,
  logSettings,
  parentSetting,
  setting,
  switchSetting,
} from '../../config/common.js';
import { countValue, httpAddress, orOff, type SettingValues, settingNames, timeValue } from '../../config/setting.js';
import { defineCommand } from '../../framework/command.js';
import { runDaemon } from '../../framework/signals.js';

const defaultElectionTimeoutMs = 200;

export const nodeSettings = {
  id: setting({
    ...controllerIdFlag,
    required: true,
    describe: 'Id of the controller, unique in its cluster',
    schema: text(nodeIdSchema),
  }),
  dataDirectory: setting({
    ...dataDirectoryFlag,
    required: true,
    describe: 'Data directory, for this controller only; created if missing',
    schema: path,
  }),
  bootstrap: switchSetting({
    ...settingNames('bootstrap', 'node.bootstrap'),
    describe: 'Start a new cluster, if the data directory is empty and no cluster of this name exists',
  }),
  bootstrapExpect: setting({
    ...settingNames('bootstrap-expect', 'node.bootstrapExpect'),
    placeholder: 'N',
    describe:
      'Form a cluster once N blank controllers are running, or join an existing one that has fewer than N voters; the same on all controllers',
    schema: integer(1, 9).optional(),
  }),
  restoreFrom: fileSetting({
    ...settingNames('restore-from', 'node.restoreFrom'),
    describe:
      'Start a new cluster from this snapshot, if the data directory is empty and no cluster of this name exists',
  }),
  standalone: switchSetting({
    ...settingNames('standalone', 'node.standalone'),
    describe:
      'Serve routers alone, without a cluster, if the data directory is empty and no cluster or standalone controller uses this cluster name',
  }),
  fullHeartbeats: switchSetting({
    ...settingNames('full-heartbeats', 'node.fullHeartbeats'),
    describe:
      'Make idle routers send whole heartbeats instead of keepalives, for a program that counts them; the same on all controllers',
  }),
  name: setting({
    ...settingNames('name', 'node.name', 'node'),
    placeholder: 'NAME',
    describe: 'Display name',
    defaultText: 'the id',
    schema: anyText.optional(),
  }),
  advertise: setting({
    ...settingNames('advertise', 'node.advertise'),
    placeholder: 'URL,...',
    repeatable: true,
    describe: 'NATS servers through which routers reach this controller',
    defaultText: '--nats',
    // Strip credentials from the addresses, because routers ignore them and anyone may read these addresses.
    schema: z.preprocess(withoutUserInfo, list(anyText).optional()),
  }),
  routerSigningKeyFile: fileSetting({
    ...settingNames('router-signing-key-file', 'node.routerSigningKeyFile'),
    describe: "In NATS's operator mode: the key with which the leader enrols routers; the same on all controllers",
  }),
  electionTimeout: setting({
    ...settingNames('election-timeout', 'node.electionTimeout'),
    describe:
      'An election starts after this long without a leader, or up to twice as long; the same on all members. Unless it is set, it grows by up to 2 s while members pause',
    ...timeValue({ min: 50, max: 60_000, byDefault: defaultElectionTimeoutMs }),
    // A timeout that was set must differ from the default, even if its value is the same.
    schema: durationMs(50, 60_000).optional(),
  }),
  heartbeatInterval: setting({
    ...settingNames('heartbeat-interval', 'node.heartbeatInterval'),
    describe: 'A leader sends heartbeats this often; at most a third of the election timeout',
    ...timeValue({ min: 10, max: 20_000, byDefault: 50 }),
  }),
  priority: setting({
    ...settingNames('priority', 'node.priority'),
    describe: 'The healthy member with the highest priority automatically becomes the leader',
    ...countValue({ min: 0, max: 1_000, byDefault: 0 }),
  }),
  compactEvery: setting({
    ...settingNames('compact-every', 'node.compactEvery'),
    describe: 'Compact the log after this many applied entries',
    ...countValue({ min: 10, max: 10_000_000, byDefault: 20_000 }),
  }),
  compactKeep: setting({
    ...settingNames('compact-keep', 'node.compactKeep'),
    describe: 'Entries that a compaction keeps, for members that are slightly behind',
    ...countValue({ min: 0, max: 10_000_000, byDefault: 10_000 }),
  }),
  requestsPerSecond: setting({
    ...settingNames('requests-per-second', 'node.requestsPerSecond'),
    describe: 'Requests per second that one operator or client may send; more are refused as overloaded',
    ...countValue({ min: 1, max: 10_000_000, byDefault: 20_000 }),
  }),
  compareEvery: setting({
    ...settingNames('compare-every', 'node.compareEvery'),
    describe: 'How often the leader compares the models of the members',
    ...timeValue({ min: 100, max: 7 * 24 * 3_600_000, byDefault: 600_000 }),
  }),
  historyKeep: setting({
    ...settingNames('history-keep', 'node.history.keep'),
    describe: 'Keep events for this long, for `quorate events --since TIME` and the console',
    ...timeValue({ min: 60_000, max: 3_650 * 24 * 3_600_000, byDefault: 30 * 24 * 3_600_000 }),
  }),
  historyMax: setting({
    ...settingNames('history-max', 'node.history.max'),
    describe: 'Keep at most this many events, about 0.5 KB each; the oldest are deleted first',
    ...countValue({ min: 100, max: 10_000_000, byDefault: 100_000 }),
  }),
  backupEvery: setting({
    ...settingNames('backup-every', 'node.backup.every'),
    placeholder: 'TIME',
    describe: 'Write a snapshot this often, and read it back; `off` disables scheduled backups',
    defaultText: '6h',
    schema: orOff(durationMs(1_000, 7 * 24 * 3_600_000)).default(6 * 3_600_000),
  }),
  backupKeep: setting({
    ...settingNames('backup-keep', 'node.backup.keep'),
    describe: 'How many scheduled backups to keep; older ones are deleted once a new one is verified',
    ...countValue({ min: 1, max: 1_000, byDefault: 28 }),
  }),
  backupDirectory: directorySetting({
    ...settingNames('backup-dir', 'node.backup.dir'),
    describe:
      'Directory for scheduled backups, such as a mounted or synchronised one; several controllers may share it',
    defaultText: 'backups in the data directory',
  }),
  http: setting({
    ...settingNames('http', 'node.http'),
    placeholder: 'HOST:PORT',
    describe: 'Where to serve /livez, /readyz and /metrics; `off` disables them, and port 0 means any free port',
    defaultText: '127.0.0.1, the first free port from 4280 to 4299',
    schema: httpAddress,
  }),
  logFormat: logFormatSetting('node.logFormat'),
  exitWithParent: parentSetting,
  ...connectionSettings,
  ...logSettings,
} as const;

export const nodeCommand = defineCommand({
  path: ['node'],
  summary: 'Run a controller',
  description:
    'Runs until SIGTERM or Ctrl-C, and logs to stderr. Start all controllers of a new cluster with the same --bootstrap-expect N, in any order: once N are running they form the cluster, and one that starts later, or replaces another, joins automatically. Without it, a controller starts blank and is joined with `quorate members join ID`; exactly one controller must then create the cluster with --bootstrap. To restart a controller, use the same command: the bootstrap options have no effect on an existing cluster. With --standalone it serves routers alone, until `quorate migrate` makes it the first member of a cluster.',
  runsUntilStopped: true,
  settings: nodeSettings,
  examples: {
    'One of three controllers of a new cluster; the others have their own id and the same command':
      'quorate node --id ctrl1 --data-dir /var/lib/quorate --cluster demo --bootstrap-expect 3',
    'A standalone controller': 'quorate node --id ctrl1 --data-dir /var/lib/quorate --cluster demo --standalone',
    'A blank controller, to be joined':
      'quorate node --id ctrl2 --data-dir /var/lib/quorate --cluster demo --nats tls://10.0.0.1:4222 --tls-ca ca.pem --nkey-seed-file ctrl2.seed',
    'The first controller of a new cluster, with the model of a backup; the others join':
      'quorate node --id ctrl1 --data-dir /var/lib/quorate --cluster demo --restore-from /backup/good.snapshot',
    'From a config file with a `node:` section': 'quorate node --config /etc/quorate/quorate.yaml',
  },
  async run(context, given) {
    refuseUnusable(given);
    await checkSigningKey(given.routerSigningKeyFile, given.credsFile);
    await runDaemon(context, given, async ({ stop, logOutput, logFormat }) => {
      const { runController, timingOf } = await import('../../../../node/server/run.js');
      const nats = connectionOptions(given);
      const starting = runController({
        timing: {
          ...timingOf(given.electionTimeout ?? defaultElectionTimeoutMs, given.heartbeatInterval),
          adapts: given.electionTimeout === undefined,
        },
        compaction: { everyEntries: given.compactEvery, keepEntries: given.compactKeep },
        priority: given.priority,
        compareEveryMs: given.compareEvery,
        history: { keepMs: given.historyKeep, eventsMax: given.historyMax },
        backup:
          given.backupEvery === 'off'
            ? undefined
            : {
                everyMs: given.backupEvery,
                keep: given.backupKeep,
                directory: resolve(given.backupDirectory ?? join(given.dataDirectory, 'backups')),
              },
        cluster: given.cluster,
        nodeId: given.id,
        name: given.name ?? given.id,
        place: deployedPlace(given, context.env),
        dataDirectory: given.dataDirectory,
        nats,
        routerSigningKeyFile: given.routerSigningKeyFile,
        insecure: given.insecure,
        requestsPerSecondMax: given.requestsPerSecond,
        protocol: spokenVersions(context.env),
        // systemd sets the variable for the deployed controller, and for no other controller on its host.
        isUpgradePending: () => context.env['CONFIGURATION_DIRECTORY'] !== undefined && existsSync(upgradePendingFile),
        advertise: given.advertise ?? nats.servers,
        bootstrap: given.bootstrap,
        bootstrapExpect: given.bootstrapExpect,
        fullHeartbeats: given.fullHeartbeats,
        restoreFrom: given.restoreFrom === undefined ? null : absoluteOrDash(given.restoreFrom),
        standalone: given.standalone,
        http: given.http,
        logLevel: given.logLevel,
        logFormat,
        logOutput,
      });
      // A controller waits indefinitely for a NATS server, so let the stop signal end the wait.
      const controller = await Promise.race([starting, aborted(stop)]);
      if (controller === undefined) return;
      const onStop = (): void => void controller.stop();
      if (stop.aborted) onStop();
      else stop.addEventListener('abort', onStop, { once: true });
      await controller.closed;
    });
  },
});

/** @throws QuorateError if a controller cannot run with these settings, although each is valid by itself. */
export function refuseUnusable(given: SettingValues<typeof nodeSettings>): void {
  const { electionTimeout = defaultElectionTimeoutMs } = given;
  if (given.heartbeatInterval * 3 > electionTimeout) {
    throw new QuorateError(
      'usage',
      `a heartbeat every ${given.heartbeatInterval} ms is too infrequent for an election timeout of ${electionTimeout} ms`,
      { remedy: 'Set --election-timeout to at least three times --heartbeat-interval.' },
    );
  }
  // Reject WebSocket addresses, because they would be passed on to routers, and routers of earlier releases cannot
  // use a list that contains one.
  const webSocket = [...given.nats, ...(given.advertise ?? [])].find((server) => /^wss?:/.test(server));
  if (webSocket !== undefined)
    throw new QuorateError('invalid-config', `a controller cannot use the WebSocket ${webSocket}`, {
      remedy: 'Give the nats:// or tls:// address of that server.',
    });
}

/**
 * Checks the router signing key at startup. Without this check, a wrong file would be noticed only when this controller
 * is the leader and a router enrols.
 * @throws QuorateError `invalid-config`
 */
async function checkSigningKey(file: string | undefined, credsFile: string | undefined): Promise<void> {
  if (file === undefined) return;
  if (credsFile === undefined)
    throw new QuorateError('invalid-config', 'a signing key for routers is given without a creds file', {
      remedy: 'Give --creds-file too, or leave out --router-signing-key-file: only operator mode uses it.',
    });
  const { readSigningSeed } = await import('../../../../messaging/nats/credentials/credential-files.js');
  readSigningSeed(file);
}
