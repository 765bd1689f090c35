/**
 * Every warning and error that the router client logs, with its meaning and remedy. Alarms among them are also sent to the
 * controllers. docs/logs.md is made from this table.
 */
interface RouterLogCode {
  readonly meaning: string;
  readonly remedy: string;
}

export const routerLogCodes = {
  'router.nats.unreachable': {
    meaning: 'The router cannot connect to any NATS server. It keeps its model and keeps trying.',
    remedy: 'Check the servers, the network, and the credentials of the router.',
  },
  'router.message.failed': {
    meaning: 'A message of a controller could not be handled because of an error in the client; it was dropped.',
    remedy: 'Report it with the line; the router requests what it missed.',
  },
  'router.handler.failed': {
    meaning: 'A change handler of the program that uses the client threw an error.',
    remedy: 'Fix the program. The client continues, and does not report the change again.',
  },
  'router.change.rejected': {
    meaning: 'The apply handler of the program rejected a change. The controllers are told, and it is offered again.',
    remedy: 'Remove the cause that the line names, or take the change back with `quorate model undo CHANGE`.',
  },
  'router.model.ignored': {
    meaning:
      'The saved model is damaged, too old, or belongs to another cluster, router or scope. The router starts without a model.',
    remedy: 'Check the disk and the data directory of the router. The file is kept as `model.ignored.json`.',
  },
  'router.model.unsaved': {
    meaning: 'The model could not be written to disk; after a restart the router begins with an older one, or none.',
    remedy: 'Check that its data directory is writable and has free space.',
  },
  'router.model.kept': {
    meaning: 'A new timeline took entities or versions away, so the router kept its previous model in a file.',
    remedy: 'Do nothing after an intended restore. To get the entities back, give that file to `quorate import FILE`.',
  },
  'router.hello.refused': {
    meaning:
      'The controllers do not accept this router: it is disabled or revoked, or its protocol version is not supported.',
    remedy: 'The line shows the reason; the router retries by itself.',
  },
  'router.endpoints.refused': {
    meaning:
      'A list of controllers was refused because it was empty, invalid or of an older history; the last good one is kept.',
    remedy: 'Check the version and the log of the controller that sent it.',
  },
  'router.endpoints.fallback': {
    meaning:
      'The file with the last good list of controllers is missing, empty or damaged; the configured list is used.',
    remedy: 'Do nothing at a first start. Otherwise check the disk of the router.',
  },
  'router.endpoints.unsaved': {
    meaning:
      'The list of controllers could not be written to disk; after a restart the router begins with an older one.',
    remedy: 'Check that its data directory is writable and has free space.',
  },
  'router.timeline.conflict': {
    meaning: 'A controller sends another timeline of the model with the same epoch; the router ignores it.',
    remedy: 'Find out which controllers belong to the cluster, and stop the others.',
  },
} as const satisfies Record<string, RouterLogCode>;

export type RouterLogCodeName = keyof typeof routerLogCodes;
