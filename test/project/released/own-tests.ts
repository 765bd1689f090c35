/** The tests of the latest release that judge this build. */

const within = (folder: string, names: string): string[] => names.split(' ').map((name) => `${folder}/${name}`);
const longWithin = (folder: string, names: string): string[] => within(folder, names).map((name) => `${name}.long`);

/** The files that use the product as its users do, named as below `test/` of the release. */
export const files: readonly string[] = [
  ...longWithin('system/rollouts', 'metered-rollouts policy-overrides policy nginx stages'),
  ...longWithin('system/rollouts', 'default-stages leader-rollouts two-teams verdict windows'),
  ...longWithin('system/agent', 'haproxy dry-run command encrypted-values folders inspect signed-rules'),
  ...longWithin('system/router-config', 'drift on-config'),
  ...longWithin('ui/cli', 'cluster check-nats nats-ecosystem operator-files process streams terminal timeout'),
  ...longWithin('ui/import-export', 'any-key apply prune round-trip whole-file stored-values'),
  ...longWithin('ui/operator', 'advice doctor recover reset snapshot-save snapshots verify'),
  ...longWithin('system/server', 'events history'),
  ...within('system/migration', 'migration standalone.long'),
  ...within('system/restore', 'new-cluster.long running-cluster standalone.long'),
  ...longWithin('system', 'router-service/deleted recovery/adoption membership/membership messaging/api-client'),
  ...within('unit/console/cli/config', 'config config-keys'),
];

const standsStill = 'It expects a rollout to stand still, and not to be undone, once its command is killed.';
const needsExcluded = 'It needs the data that an excluded test of its file has rolled out.';

/** By the beginning of its title, each excluded test, with the reason. An intended break also has an upgrade step. */
export const excluded: Readonly<Record<string, string>> = {
  'a killed rollout stands still through restarts': standsStill,
  'a change with which the first stage went offline': standsStill,
  'a change that the first stage rejects is not completed': standsStill,
  'another operator aborts a rollout, or completes it': needsExcluded,
  'the undo of only the last write of a rollout': needsExcluded,
  'a router that stops during the bake time': needsExcluded,
  'a restore ends the rollout, even if the snapshot': needsExcluded,
  'a harmless change completes, and its undo': 'It expects `model undo` to have no stages by default.',
  '--version prints the version, and': 'It expects the protocol version 15.',
};
