/** The tests of earlier releases that judge this build. Files are named as below `test/` of the release. */
import type { Release } from './sources.js';

export interface OwnTests {
  readonly release: Release;
  /** The files that use the product as its users do. */
  readonly files: readonly string[];
  /** By the beginning of its title, each excluded test, with the wrong result that it expected. */
  readonly excluded: Readonly<Record<string, string>>;
}

const within = (folder: string, names: string): string[] => names.split(' ').map((name) => `${folder}/${name}`);

const since4 = [
  ...within('ui/cli', 'cluster config check-nats nats-ecosystem operator-files process streams terminal timeout'),
  ...within('ui/import-export', 'any-key apply config-gate prune round-trip whole-file'),
  ...within('ui/operator', 'advice doctor recover reset snapshot-save snapshots verify'),
  ...within('system/agent', 'command encrypted-values.long'),
  ...within('system/router', 'nginx.long on-config stages'),
  ...within('system/e2e', 'adoption events history membership migration standalone'),
  ...within('system/restore', 'new-cluster running-cluster'),
  'system/messaging/api-client',
];

const since5 = [
  ...within('system/router', 'leader-rollouts.long metered-rollouts.long policy-overrides.long policy deleted drift'),
  ...within('system/agent', 'haproxy.long dry-run.long'),
  ...since4,
  'system/restore/standalone',
  'ui/import-export/stored-values',
  'ui/cli/config-keys',
];

const longWithin = (folder: string, names: string): string[] => within(folder, names).map((name) => `${name}.long`);

/** Release 0.7.0 has moved or renamed most of these files. */
const since7 = [
  ...longWithin('system/rollouts', 'leader-rollouts metered-rollouts policy-overrides policy nginx stages'),
  ...longWithin('system/agent', 'haproxy dry-run command encrypted-values'),
  ...longWithin('system/router-config', 'drift on-config'),
  ...longWithin('ui/cli', 'cluster check-nats nats-ecosystem operator-files process streams terminal timeout'),
  ...within('ui/cli', 'config config-keys'),
  ...longWithin('ui/import-export', 'any-key apply config-gate prune round-trip whole-file stored-values'),
  ...longWithin('ui/operator', 'advice doctor recover reset snapshot-save snapshots verify'),
  ...longWithin('system/server', 'events history'),
  ...within('system/migration', 'migration standalone.long'),
  ...within('system/restore', 'new-cluster.long running-cluster standalone.long'),
  ...longWithin('system', 'router-service/deleted recovery/adoption membership/membership messaging/api-client'),
];

/** Release 0.11.0 has moved the tests of the config file. */
const since11 = [
  ...since7.filter((name) => !name.startsWith('ui/cli/config')),
  ...within('unit/console/cli/config', 'config config-keys'),
];

const commentRefused = 'A comment in the settings kept a service from starting.';
const olderProtocol = 'The newest protocol version was that of the release.';
const noSecondAttempt = 'A router that went back never tried the data again, so a brief outage rejected it for good.';

const brokenCommands = {
  'command output fits a narrow terminal': 'A long command was broken into lines, so it could not be pasted.',
  'the error for an unanswered write says':
    'The command in an error lacked --nats and --cluster, so it asked another cluster.',
};

const unaimed = {
  ...brokenCommands,
  'a standalone controller answers the API like a leader':
    'The status printed commands without its own flags, so they acted on another cluster.',
};

const tooLarge = {
  'a rollout that is too large has a remedy': 'A change was refused because one of its parts concerned no router.',
};
const ownConnection = {
  '600 clients share two subscriptions':
    "It counts calls on a connection from the release's internal module, which is foreign to this build.",
};

/** The newest release comes first. */
export const ownTests: readonly OwnTests[] = [
  { release: '0.11.0', files: since11, excluded: ownConnection },
  { release: '0.10.0', files: since7, excluded: { ...tooLarge, ...ownConnection } },
  { release: '0.9.0', files: since7, excluded: tooLarge },
  { release: '0.8.0', files: since7, excluded: tooLarge },
  { release: '0.7.0', files: since7, excluded: { ...brokenCommands, ...tooLarge } },
  {
    release: '0.6.0',
    files: since5,
    excluded: {
      ...unaimed,
      '--version prints the version': olderProtocol,
      ...tooLarge,
      'a retry says where an edit is kept': 'A retry stopped a script at a prompt.',
    },
  },
  {
    release: '0.5.0',
    files: since5,
    excluded: {
      ...unaimed,
      ...tooLarge,
      'every kind of file refuses the unquoted value *#': commentRefused,
      'an item that YAML reads as a comment is refused': commentRefused,
      '--version prints the version': olderProtocol,
      'the command of 0.4.0 is bound by the policy': 'The policy counted only online routers, and its refusal said so.',
      'files that a rollout is about to depart from': 'An import that overwrote nothing failed during a rollout.',
    },
  },
  {
    release: '0.4.0',
    files: [...since4, ...within('system/router', 'testing promises parts program-data contact saved-model')],
    excluded: {
      ...unaimed,
      'a router goes back from unhealthy data': noSecondAttempt,
      'if the data that a router went back to fails too': noSecondAttempt,
      '--version prints the version': olderProtocol,
      'commands end when the controllers freeze':
        'An interrupted import gave an exact count, although it knew only a lower bound.',
      '*a read-only operator is refused before any prompt':
        'Saving a snapshot, which changes nothing, counted as a write.',
      'keys from `quorate auth` pass the check':
        'A read-only key passed without the subjects that its role has gained since.',
      'a restart during a probation': noSecondAttempt,
      '*whatever lists are sent': 'One unusable entry made a router refuse the whole list.',
    },
  },
  { release: '0.3.0', files: ['system/router/parts'], excluded: {} },
];
