/**
 * Every warning and error that a controller may log, with its meaning and remedy. The log accepts only these codes, and
 * docs/reference/logs.md is generated from this table.
 */

interface LogCode {
  /** Absent for a warning. */
  readonly level?: 'error';
  /** What the code means, in one sentence. */
  readonly meaning: string;
  /** What the operator should do, in one sentence. */
  readonly remedy: string;
  /** The message may repeat often, so it is written at most once a second. */
  readonly repeats?: true;
}

export const logCodes = {
  // starting
  'setting-ignored': {
    meaning: 'A setting has no effect, because the data directory is already initialised.',
    remedy: 'Remove the setting; nothing else is wrong.',
  },
  'older-protocol': {
    meaning: 'The controller was set to use an older protocol version, which is only for tests.',
    remedy: 'Unset QUORATE_PROTOCOL_MAX.',
  },
  'nats-waiting': {
    meaning: 'The controller cannot connect to a NATS server, and keeps trying. The log line states the reason.',
    remedy: 'Check --nats, the server and the network; `quorate check nats` tests everything that is needed.',
  },
  'nats-scattered': {
    meaning:
      "A balancer has led the controller's connections to different NATS servers. After a lost route, the status may name the wrong cause.",
    remedy: 'Give the controller the addresses of the servers in --nats, and that of the balancer in --advertise.',
  },
  'cluster-may-exist': {
    meaning:
      'The controller begins a cluster, but one of this name may be running behind a lost route between the NATS servers.',
    remedy:
      'Run `quorate check nats` and `quorate status` with all servers in --nats. If they show another cluster, stop this controller.',
  },
  'bootstrap-waiting': {
    meaning: "No cluster can be started yet, because a client subscribes to the leader's subject and does not answer.",
    remedy:
      'Stop any wildcard subscriber, limit any JetStream stream to quorate.*.events.>, and start the controller again if it has given up. If a controller of this cluster hangs, restart that one, and join this one to it.',
  },
  insecure: {
    meaning:
      'The controller was started with --insecure, and connects to a remote NATS server without authentication or without TLS.',
    remedy: 'Create keys and a configuration with `quorate auth init`, and start the controller without --insecure.',
  },
  'nats-login-untested': {
    meaning:
      'The NATS server asks for no login, and it is unknown whether clients without one can reach the controller. The controller repeats its test, and stops if they can.',
    remedy: 'Run `quorate check nats`.',
  },
  'http-no-port': {
    meaning: 'Health and metrics are not served, because none of the default ports is free.',
    remedy: 'Give an address with `--http HOST:PORT`, or use `--http off`.',
  },
  'http-open': {
    meaning: 'Health and metrics are served without authentication on an address that other machines can reach.',
    remedy: 'Restrict access with a firewall or a proxy, or serve them on loopback.',
  },
  'cannot-go-on': {
    level: 'error',
    meaning: 'The controller has stopped because of an error. The log line contains the error and its code.',
    remedy: 'Fix the reported cause, then start the controller again.',
  },
  'log-dropped': {
    meaning: 'Lines of this log were dropped, because its reader had stopped or its disk was full.',
    remedy: 'Check the program or the file that receives the log; `quorate events` still shows what happened.',
  },
  'history-not-written': {
    meaning:
      'The controller cannot write or read its history of events. It keeps new events in memory until it can write them. Nothing else is affected.',
    remedy: 'Fix the reported cause. Often the disk is full, or `history.db` belongs to another user.',
    repeats: true,
  },
  // NATS
  'nats-lost': {
    meaning: 'A connection to NATS was lost; the controller keeps reconnecting.',
    remedy: 'If this continues, check the NATS server and the network.',
    repeats: true,
  },
  'nats-error': {
    meaning:
      'The NATS server reports an error on a connection, such as an exceeded limit, or a subject that the credentials do not allow.',
    remedy: '`quorate check nats --role controller` tests the credentials, their subjects and the limits.',
    repeats: true,
  },
  'nats-subscriptions': {
    meaning: 'NATS refused a subscription because of a limit, so some requests or messages do not arrive.',
    remedy: 'Raise the subscription limit of the account, the user or the server; `quorate check nats` tests it.',
    repeats: true,
  },
  'credentials-expire': {
    meaning: 'A JWT or certificate for NATS has less than a fifth of its validity left, and less than 14 days.',
    remedy:
      'Replace the file with a renewed one. The controller reads it for the next connection, so no restart is needed.',
  },
  'sender-mismatch': {
    meaning:
      'The sender in a message differs from the sender in its subject, which means that a client is using the id of another client. The message was ignored.',
    remedy: 'Find out which client uses that id. To prevent this, use keys and permissions: `quorate auth init`.',
    repeats: true,
  },
  // requests
  'request-failed': {
    level: 'error',
    meaning:
      'A request could not be answered because of an error in the controller; the client received the error `internal`.',
    remedy:
      'Report the error, and include this log line. It contains the verb, the request id and the location of the failure.',
    repeats: true,
  },
  'answer-not-sent': {
    meaning: 'An answer could not be sent: the connection was closing, or the answer was larger than NATS accepts.',
    remedy: 'If it repeats, raise `max_payload` of the NATS servers, or send smaller requests.',
    repeats: true,
  },
  'event-not-sent': {
    meaning:
      'An event was not published, because it is larger than NATS accepts. Routers fetch the missing change when they receive the next event.',
    remedy: 'Set `max_payload` of the NATS servers to at least 524288.',
    repeats: true,
  },
  'nats-max-payload': {
    meaning:
      'The maximum message size of the NATS server is smaller than controllers need, so large messages are not sent.',
    remedy: 'Set `max_payload` of the NATS servers to at least 524288 (the default is 1 MiB), and reload them.',
    repeats: true,
  },
  'router-unanswered': {
    level: 'error',
    meaning: 'A request from a router for the model or for changes failed because of an error in the controller.',
    remedy: 'Report the error, and include this log line. The router retries, possibly with another controller.',
    repeats: true,
  },
  'router-message-failed': {
    level: 'error',
    meaning: 'A message from a router could not be handled because of an error in the controller; it was dropped.',
    remedy: 'Report the error, and include this log line.',
    repeats: true,
  },
  // membership and history
  removed: {
    meaning: 'This controller was removed from its cluster, and no longer serves requests.',
    remedy:
      'Once `quorate status` shows a leader, stop the controller. To reuse its machine, make its directory blank with `quorate reset --data-dir DIR`, and join it again.',
  },
  'standing-aside': {
    meaning:
      'Another cluster with this name has replaced this one, has more voters, or is older. This cluster therefore answers no requests and serves no routers.',
    remedy:
      'Run `quorate status`, which says what each cluster holds and which one to stop. The cluster that has priority may be the empty one.',
  },
  'left-behind': {
    meaning:
      'The cluster was recovered on another controller after a loss of quorum. Entries that exist only in the log of this controller are lost.',
    remedy:
      'Save its model with `quorate snapshot save FILE --node ID`. Then stop the controller, make its directory blank with `quorate reset --data-dir DIR`, and join it again.',
  },
  'recovery-begun': {
    meaning: 'An operator has started a recovery, so this controller continues as the only voter, on a new timeline.',
    remedy:
      'Join new controllers. Before you reuse a former member, make it blank with `quorate reset --data-dir DIR`.',
  },
  'recovery-failed': {
    level: 'error',
    meaning: 'A recovery failed. The log line says whether anything was changed.',
    remedy: 'If the controller has stopped, start it again. Check with `quorate recover --dry-run`, and try again.',
  },
  'snapshot-abandoned': {
    meaning: 'The transfer of a snapshot from the leader failed; the leader offers it again.',
    remedy: 'If this repeats, fix the reported cause, such as a full disk or a network that loses messages.',
    repeats: true,
  },
  'restore-file-refused': {
    meaning: 'The file for a restore is incomplete or damaged.',
    remedy: 'Use another snapshot; `quorate snapshot inspect FILE` shows the contents of a file.',
  },
  'history-lost': {
    meaning:
      'Routers had changes that this cluster does not have, because it was started from older copies or from a backup. Each of them keeps its model in a file, and reloads.',
    remedy:
      'Bring back what is missing from the file that the alarm names, with `quorate import FILE`. Then end the alarm with `quorate routers adopt`.',
  },
  'router-differs': {
    meaning:
      'The entities of a router differ from those that the cluster had at the same position. The router was told to keep its model in a file, and to reload.',
    remedy:
      "Compare the file that the alarm names with `quorate diff -f FILE`, add what is missing with `quorate import FILE`, and end the alarm with `quorate routers adopt`. If it happens again, check whether the router's program changes the entities that it is given.",
  },
  'late-join-refused': {
    meaning:
      'A blank controller that was started with --bootstrap-expect has not joined yet, because a check has failed. The leader tries again.',
    remedy: 'Run the checks with `quorate members join ID --dry-run`.',
  },
  'operation-trouble': {
    meaning:
      'A step of an operation failed and is being retried, or the record of the operation could not be saved yet.',
    remedy:
      'See the progress with `quorate operations show ID`. If it makes no progress, check that the cluster has a leader.',
    repeats: true,
  },
  'models-not-compared': {
    meaning: 'The scheduled comparison of the models failed.',
    remedy: 'Do nothing if a member was unreachable. Otherwise, compare the models with `quorate verify`.',
  },
  'models-differ': {
    level: 'error',
    meaning: 'Members have different models at the same position.',
    remedy:
      'Find the member in the minority with `quorate verify`, save its model, and replace it: docs/guides/operations.md.',
  },
  // storage
  'storage-full': {
    level: 'error',
    meaning: 'The disk of the data directory is full: the controller accepts no writes, but serves reads.',
    remedy: 'Free space on that disk; the controller then resumes automatically.',
  },
  'no-free-space': {
    meaning: 'The disk of the data directory is full, but no write has failed yet.',
    remedy: 'Free space on that disk.',
  },
  'data-dir-lost': {
    level: 'error',
    meaning:
      'The files of the data directory were deleted, replaced or hidden by a mount. The controller is out of service, but can still read its model.',
    remedy: 'Save the model with `quorate snapshot save FILE --node ID` before you stop it: docs/guides/operations.md.',
  },
  'cannot-open-files': {
    meaning:
      'There is no free inode or file descriptor. Writes continue, but snapshots, backups and new connections fail.',
    remedy: 'Fix the reported cause.',
    repeats: true,
  },
  'disk-slow': {
    meaning:
      'Three syncs in a row took 100 ms or more, or one took a second. If this controller is the leader, it transfers leadership to a member with a faster disk.',
    remedy: 'Check the load and the I/O limits of the disk, or move the data directory to a faster one.',
  },
  'writes-stalled': {
    level: 'error',
    meaning: 'The controller is the leader, but no majority acknowledges its entries, so writes cannot be committed.',
    remedy:
      'The controller reconnects and transfers leadership automatically. If this continues, check the disks of the members and their connections to NATS.',
  },
  'log-damaged': {
    meaning:
      'Damaged entries at the end of the log were dropped, and are being requested again. The member does not vote until it has received them.',
    remedy: 'Do nothing if it happens once. If it repeats, check the disk.',
  },
  'voted-after-loss': {
    level: 'error',
    meaning:
      'This member voted or acknowledged entries before it detected that its data directory is an older copy. Acknowledged writes may be lost.',
    remedy: 'Run `quorate verify`, check your latest writes, and then run `quorate verify --acknowledge`.',
  },
  'past-lost': {
    meaning:
      'The data directory of a member is empty, or was moved or restored from a copy: it may lack entries that the member had acknowledged. The member does not vote until it has received them again.',
    remedy: 'Do nothing while a majority of the other voters is healthy. Otherwise, start them.',
  },
  'member-not-recalled': {
    meaning:
      'A member has lost its data, and the request that prepares it to receive the log again failed. The leader repeats the request every 3 s.',
    remedy:
      'If this repeats, fix the reported cause, and check the connections of that member with `quorate check nats`.',
  },
  damaged: {
    level: 'error',
    meaning:
      'Committed data is damaged. The controller is out of service, and keeps running only to report the damage.',
    remedy: 'Check the disk, and replace the member: docs/guides/operations.md.',
  },
  'damage-not-marked': {
    meaning: 'The damaged directory could not be marked as damaged. The next start finds the damage again.',
    remedy: 'Check the disk, and replace the member: docs/guides/operations.md.',
  },
  'backup-failed': {
    level: 'error',
    meaning: 'A scheduled backup could not be written or verified. The controller retries automatically.',
    remedy: 'Check that the backup directory exists, is writable and has free space.',
    repeats: true,
  },
  'model-not-saved': {
    meaning:
      'The models of the members differ, and this member could not save a snapshot of its model in its data directory.',
    remedy: 'Free some space, and save the model yourself: `quorate snapshot create --node ID`.',
  },
  alarm: {
    meaning:
      'The controller has raised an alarm, whose code is in the field `alarm`. `quorate status` shows the alarm until it is cleared.',
    remedy: 'Follow the remedy of the alarm.',
  },
  'backups-unreadable': {
    meaning:
      'The backup directory cannot be read, so the time of the last backup is unknown. The next backup is written soon.',
    remedy: 'Make the directory readable by the user that runs the controller.',
  },
} as const satisfies Record<string, LogCode>;

export type WarningCode = {
  readonly [C in keyof typeof logCodes]: (typeof logCodes)[C] extends { level: 'error' } ? never : C;
}[keyof typeof logCodes];
export type FailureCode = Exclude<keyof typeof logCodes, WarningCode>;

export function logCode(code: keyof typeof logCodes): LogCode {
  return logCodes[code];
}
