/** The tests of the latest release that judge this build. */

const within = (folder: string, names: string): string[] => names.split(' ').map((name) => `${folder}/${name}`);
const longWithin = (folder: string, names: string): string[] => within(folder, names).map((name) => `${name}.long`);

/**
 * The files that use the product as its users do, named as below `test/` of the release. `leader-rollouts` is left out,
 * because all its routers imitate agents without `health`, which are no evidence for a stage.
 */
export const files: readonly string[] = [
  ...longWithin('system/rollouts', 'metered-rollouts policy-overrides policy nginx stages'),
  ...longWithin('system/agent', 'haproxy dry-run command encrypted-values'),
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

const nameAlone = 'It confirms with the name alone, and not with the words that the prompt shows.';
const missingSnapshot = 'It expects the code of damage, `snapshot-invalid`, for a file that is missing.';

/** By the beginning of its title, each excluded test, with the reason. An intended break also has an upgrade step. */
export const excluded: Readonly<Record<string, string>> = {
  '600 clients share two subscriptions':
    "It counts calls on a connection from the release's internal module, which is foreign to this build.",
  'a cancelled operation records who cancelled it': 'It cancels an operation in a script without --yes.',
  'verify names a stopped member as missing': 'It expects exit code 0 although a member was not compared.',
  'a dead HAProxy starts with the change': 'It expects exit code 0 from a retry that leaves the program down.',
  'a router that loses its configs keeps serving': 'It first runs the previous test of this list.',
  'with --nats, the NATS variables apply unless': 'It expects NATS_CA to be ignored after a trial login.',
  'the instruction of a running step is shown in full': nameAlone,
  'on a terminal, reset asks for the id to be typed': nameAlone,
  'on a terminal, recover asks for the id to be typed': nameAlone,
  '--restore-from refuses a missing, empty, unrelated': missingSnapshot,
  "quorate restore restores a local file or a controller's backup": missingSnapshot,
  '--no-backup leaves nothing but the snapshots': 'It expects a controller to make no scheduled backup by default.',
  'a retry says where an edit is kept': 'It expects a JSON result without the key `warnings`.',
  'default stages print each updated router':
    'It expects `rollout.stages` of the config file to allow stopping all routers.',
  'an import ignores a column `configs` only': 'It needs the config that the next test of this list creates.',
  'a dry run, a refused change and an unrelated change':
    'It expects a paused rollout to refuse files with other values.',
  'files that a rollout is about to depart from': 'It expects the same, and the earlier wording of a warning.',
  '--version prints the version, and': 'It expects the protocol version 14.',
  'unquoted texts that no schema asks for': 'It expects an unquoted False and off to be stored as texts.',
};
