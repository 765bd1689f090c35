/**
 * Every warning and error that the router client logs, with its meaning and remedy. Alarms among them are also sent to the
 * controllers. docs/reference/logs.md is made from this table.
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
  'router.controllers.silent': {
    meaning:
      'The router is connected to NATS, but no controller of its cluster answers. It keeps its model, which may be outdated, and keeps asking.',
    remedy: 'Check the controllers with `quorate status`. If the router uses a leaf node, check the link of that node.',
  },
  'router.leader.silent': {
    meaning:
      'Controllers answer through the NATS server of the router, but no leader does, so changes may not arrive. The router moves to another of its servers if the leader answers there.',
    remedy: '`quorate status` names the cause: a lost quorum, or a lost route between NATS servers.',
  },
  'router.message.failed': {
    meaning: 'A message from a controller could not be handled because of an error in the client; it was dropped.',
    remedy: 'Report the error, and include this log line. The router requests any data that it missed.',
  },
  'router.authority.unsaved': {
    meaning:
      'The file of the certificate authority could not be updated. The router keeps a renewed authority in memory.',
    remedy: 'Replace the file with `nats/ca.pem` from the key folder, within a year of its expiry.',
  },
  'router.scope.changed': {
    meaning: 'The router holds the whole model, but its new key can read only its own part. It receives no changes.',
    remedy:
      'Restart the router. Then delete `model.ignored.json`, which holds the whole model, from its data directory.',
  },
  'router.handler.failed': {
    meaning: "A change handler of the router's program threw an error.",
    remedy: 'Fix the program. The client continues, and does not report the change again.',
  },
  'router.change.rejected': {
    meaning:
      'The program rejected a change, or the router went back to its previous config. The client informs the controllers.',
    remedy:
      'Fix the reported cause, or correct the entity. `quorate status` names the undo that reverts only this change, if there is one.',
  },
  'router.configs.ignored': {
    meaning:
      'The file with the last good configs, or the one with the held configs, is damaged or belongs to another router. The router cannot go back to those configs.',
    remedy:
      'Check the disk and the data directory of the router. The last good configs are kept as `quorate-configs.ignored.json`. Delete a damaged `quorate-held.json`.',
  },
  'router.configs.unsaved': {
    meaning:
      'The last good configs could not be written to disk. The router still applies changes, but cannot detect one that makes it crash.',
    remedy: 'Check that its data directory is writable and has free space.',
  },
  'router.contents.unavailable': {
    meaning:
      'The controllers refuse the files of a config, or send blocks that do not match their hashes. The router keeps what it runs, and tries again.',
    remedy:
      'Read the reason in the details. If stored files are damaged, run `quorate doctor --data-dir DIR` on the controllers.',
  },
  'router.model.ignored': {
    meaning:
      'The saved model is damaged, too old, or belongs to another cluster, router or scope. The router starts without a model.',
    remedy: 'Check the disk and the data directory of the router. The file is kept as `model.ignored.json`.',
  },
  'router.model.unsaved': {
    meaning:
      'The model could not be written to disk; after a restart, the router starts with an older model or with none.',
    remedy: 'Check that its data directory is writable and has free space.',
  },
  'router.model.kept': {
    meaning:
      'The cluster lacks entities or versions that the router held, or cannot verify them, so the router kept its previous model in a file.',
    remedy:
      'No action is needed after an intended restore. To get the entities back, import that file with `quorate import FILE`.',
  },
  'router.hello.refused': {
    meaning:
      'The controllers do not accept this router: it is disabled or revoked, or its protocol version is not supported.',
    remedy: 'The log line states the reason. The router retries automatically.',
  },
  'router.hello.ignored': {
    meaning:
      'A controller refuses this router as disabled, but does not name its cluster. The router keeps serving its model, and asks again.',
    remedy: 'If this repeats, check the versions with `quorate members`, and upgrade the controllers.',
  },
  'router.controller.outdated': {
    meaning:
      'A controller runs a release that this router does not support. The router follows it anyway, but may miss that it is disabled, or that another cluster has adopted it.',
    remedy: 'Upgrade the controllers.',
  },
  'router.change.waiting': {
    meaning: "New data has arrived outside the router's window. The program keeps what it runs until the window opens.",
    remedy: 'None is needed. To apply it at once, run `quorate routers retry ID`.',
  },
  'router.program.state': {
    meaning:
      "The state of a rule's program, after the start and when it changes: `running`, `unhealthy`, or `refused` if the running config fails when it is rendered again.",
    remedy: 'Unless it runs, correct the cause that the log line states.',
  },
  'router.drift.began': {
    meaning: 'Somebody has changed or deleted a file of the agent.',
    remedy: 'Copy an edit that you need into the config. `quorate routers retry ID` writes the file again.',
  },
  'router.drift.ended': {
    meaning: 'A file has what the agent gave it again. If the agent has replaced an edit, the line names its copy.',
    remedy: 'If you need the edit, copy it from there into the config.',
  },
  'router.file.original': {
    meaning:
      'The agent may be unable to put back a file that it took over: the rule was deleted, the file has left the data of its folder, or its link points elsewhere.',
    remedy: 'If you need the original, copy it from the path in the log line.',
  },
  'router.file.left': {
    meaning: 'No rule names a file that the agent has written. The file stays, and the program may still load it.',
    remedy: 'Remove the file, and reload the program.',
  },
  'router.check.namespace': {
    meaning:
      'The `check` of a rule needs the real paths, but the agent cannot create a mount namespace. The rule rejects new data.',
    remedy:
      'Run `quorate deploy router` again, or give a container `CAP_SYS_ADMIN`. Otherwise set `checkPaths: copies`.',
  },
  'router.file.attributes': {
    meaning: 'The agent cannot keep the ACL and the extended attributes of a file that it replaces.',
    remedy: 'Install GNU coreutils, or set the attributes again in the `reload` command.',
  },
  'router.file.kept': {
    meaning: 'The agent could not render or check the config that the program already runs, and has kept the file.',
    remedy: 'Correct the cause that the log line states, and restart the agent. The next change would be rejected.',
  },
  'router.endpoints.refused': {
    meaning:
      'A list of controllers was refused because it was empty, invalid or from an older timeline. The last valid list is kept.',
    remedy: 'Check the version and the log of the controller that sent it.',
  },
  'router.endpoints.skipped': {
    meaning: 'An address cannot be dialled, or an entry of the list of controllers is not valid. The others are used.',
    remedy: "Correct the router's own servers, or --advertise of the controller that the log line names.",
  },
  'router.endpoints.fallback': {
    meaning:
      'The file with the last good list of controllers is missing, empty or damaged; the configured list is used.',
    remedy: 'No action is needed at the first start. Otherwise check the disk of the router.',
  },
  'router.endpoints.unsaved': {
    meaning:
      'The list of controllers could not be written to disk; after a restart, the router starts with an older list.',
    remedy: 'Check that its data directory is writable and has free space.',
  },
  'router.timeline.conflict': {
    meaning: "A controller sends a different timeline with the same epoch as the router's own. The router ignores it.",
    remedy: 'Find out which controllers belong to the cluster, and stop the others.',
  },
} as const satisfies Record<string, RouterLogCode>;

export type RouterLogCodeName = keyof typeof routerLogCodes;
