/**
 * The start-up table, which maps the state of a data directory and the start settings to exactly one outcome. The first
 * matching rule decides, and the last rule matches everything. This file has no side effects: it returns either the
 * action to take, or the reason for refusing to start and the command that solves the problem.
 */

import { shellOperands, shellOption } from '../../../messaging/util/shell-word.js';
import type { ErrorCode } from '../../../messaging/wire/errors.js';
import { type DirectoryFacts, fitOf, fitValues } from '../../storage/directory/inspect.js';

/** The start settings from the configuration and the command line. */
export interface StartWish {
  readonly clusterName: string;
  readonly nodeId: string;
  /** Start a new cluster. */
  readonly bootstrap: boolean;
  /** Serve routers alone, without a cluster. */
  readonly standalone?: boolean;
  /** Start a new cluster from the model in this snapshot file. */
  readonly restoreFrom: string | null;
  /** Continue as the only voter with the data in this directory, after the quorum was lost for good. */
  readonly recover: boolean;
}

/**
 * The directory's state and the settings, reduced to the values that the decision depends on. Every combination is
 * tested.
 */
export const situationValues = {
  lock: ['free', 'held'],
  schema: ['current', 'older', 'newer'],
  damage: ['none', 'found'],
  /** The owner that is recorded in the directory. */
  owner: ['nobody', 'us', 'other-cluster', 'other-node'],
  /**
   * The Raft state in the directory:
   * - `contacted`: it has stored promises to a leader that sent it messages, but belongs to no cluster yet.
   * - `joining`: it has a cluster's identity, but no log entries yet.
   * - `standalone`: it belongs to a standalone controller, and has no log.
   */
  raft: ['none', 'contacted', 'joining', 'standalone', 'member'],
  model: ['none', 'legacy', 'raft'],
  fit: fitValues,
  removed: ['no', 'yes'],
  asked: ['nothing', 'bootstrap', 'standalone', 'restore', 'recover', 'several'],
} as const;

export type Situation = { readonly [Key in keyof typeof situationValues]: (typeof situationValues)[Key][number] };

export type StartAction =
  /** Wait to be joined to a cluster. */
  | 'start-blank'
  /** Start a new cluster with this controller as its only voter. */
  | 'bootstrap'
  /** Become a standalone controller, with an empty model. */
  | 'begin-standalone'
  | 'start-member'
  | 'start-standalone'
  /** Answer requests only with the notice that this controller was removed. */
  | 'serve-as-removed'
  /** Start a new cluster, on a new timeline, from the model in a snapshot. */
  | 'restore'
  /** Start a new timeline from the model and log in this directory, with this controller as the only voter. */
  | 'recover';

/**
 * A setting that initializes a cluster or a standalone controller. It has no effect on a controller that already has
 * data.
 */
export type BeginningSetting = 'bootstrap' | 'standalone' | 'restore';

export type StartOutcome =
  | {
      readonly outcome: StartAction;
      readonly rule: string;
      /** Settings that were given and have no effect. */
      readonly ignored: readonly BeginningSetting[];
      /** Whether the schema is older and must be migrated first. */
      readonly migrate: boolean;
    }
  | (Refusal & { readonly outcome: 'refuse'; readonly rule: string });

type Pattern = { readonly [Key in keyof Situation]?: readonly Situation[Key][] };

interface Refusal {
  readonly code: ErrorCode;
  /** The problem that was found, in one sentence. */
  readonly found: string;
  /** The solution, in one sentence with a command. */
  readonly remedy: string;
}

export interface StartRule {
  readonly name: string;
  /** The rule matches if each listed field of the situation has one of the given values. */
  readonly when: Pattern;
  readonly outcome: StartAction | Refusal;
}

const resetAndJoin =
  'If `quorate status` shows a leader, remove this controller with `quorate members remove {node}`, make it blank with `quorate reset --data-dir {directory}`, and join it again. Otherwise keep the directory, which may hold the last copy: `quorate doctor --data-dir {directory}` shows what is undamaged, and how to continue.';
const reset =
  'Make it blank with `quorate reset --data-dir {directory}` (a backup is kept), start it with a new --id, and join that id: `quorate members join ID`.';

/** The remedy for a standalone controller. No other controller can provide the model, so it has to start over. */
const resetAndBegin =
  'Make it blank with `quorate reset --data-dir {directory}` (a backup is kept), and start from a snapshot of it: `quorate restore --from FILE --id {node} --data-dir {directory}`; without a snapshot, start with --standalone and an empty model.';

const otherSource =
  'Recover on another surviving controller. If there is none, create a new cluster from the newest snapshot: `quorate restore --from FILE --id ID --data-dir DIR`.';

/** `quorate recover` reads the owner from other options than `quorate node` does. */
const recoverAsOwner =
  'Recover it as its recorded owner: `quorate recover --data-dir {directory} --id {node} --owner-cluster {cluster}`, or give another directory with --data-dir.';

/**
 * The rules, in order of precedence. `fillIn` replaces `{directory}`, `{node}`, `{cluster}`, `{details}`, `{asked}` and
 * `{file}` in their texts.
 */
export const startRules: readonly StartRule[] = [
  // Problems that rule out a start, whatever else the directory contains.
  {
    name: 'another process has it',
    when: { lock: ['held'] },
    outcome: {
      code: 'data-dir-locked',
      found: 'Another process uses the data directory {directory}.',
      remedy: 'Stop that process, or give this controller another directory with --data-dir.',
    },
  },
  {
    name: 'written by a newer version',
    when: { schema: ['newer'] },
    outcome: {
      code: 'newer-schema',
      found: 'The data directory {directory} was written by a newer version: {details}.',
      remedy: 'Start that version instead. Nothing was changed.',
    },
  },
  {
    name: 'damaged, of a standalone controller',
    when: { damage: ['found'], raft: ['standalone'] },
    outcome: { code: 'damaged', found: 'The data directory {directory} is damaged: {details}', remedy: resetAndBegin },
  },
  {
    name: 'damaged, to recover',
    when: { damage: ['found'], asked: ['recover'] },
    outcome: { code: 'damaged', found: 'The data directory {directory} is damaged: {details}', remedy: otherSource },
  },
  {
    name: 'damaged',
    when: { damage: ['found'] },
    outcome: { code: 'damaged', found: 'The data directory {directory} is damaged: {details}', remedy: resetAndJoin },
  },
  {
    name: 'of another cluster, to recover',
    when: { owner: ['other-cluster'], asked: ['recover'] },
    outcome: {
      code: 'wrong-cluster',
      found: 'The data directory {directory} belongs to another cluster: {details}.',
      remedy: recoverAsOwner,
    },
  },
  {
    name: 'of another controller, to recover',
    when: { owner: ['other-node'], asked: ['recover'] },
    outcome: {
      code: 'wrong-node',
      found: 'The data directory {directory} belongs to another controller: {details}.',
      remedy: recoverAsOwner,
    },
  },
  {
    name: 'of another cluster',
    when: { owner: ['other-cluster'] },
    outcome: {
      code: 'wrong-cluster',
      found: 'The data directory {directory} belongs to another cluster: {details}.',
      remedy: 'Start it with `--cluster {cluster}`, or give another directory with --data-dir.',
    },
  },
  {
    name: 'of another controller',
    when: { owner: ['other-node'] },
    outcome: {
      code: 'wrong-node',
      found: 'The data directory {directory} belongs to another controller: {details}.',
      remedy:
        'Start it with `--id {node}`, or give another directory with --data-dir. If it is a copy of that directory, make it blank with `quorate reset --data-dir {directory}`, start it with a new id, and join that id: `quorate members join ID`.',
    },
  },
  {
    name: 'more than one beginning asked for',
    when: { asked: ['several'] },
    outcome: {
      code: 'invalid-config',
      found: 'Settings contradict each other: {asked}.',
      remedy: 'Use only one of them.',
    },
  },

  // A removed controller never serves its data, whatever else the directory contains.
  {
    name: 'removed, to recover',
    when: { removed: ['yes'], asked: ['recover'] },
    outcome: {
      code: 'removed',
      found: 'The controller {node} was removed from the cluster {cluster}; its data may be old.',
      remedy:
        'Recover on a remaining member. If there is none, or all have older data (`--dry-run` shows it), continue with this one: `quorate recover --data-dir {directory} --from-removed`.',
    },
  },
  {
    name: 'removed, and asked to begin again',
    when: { removed: ['yes'], asked: ['restore'] },
    outcome: {
      code: 'removed',
      found: 'The controller {node} was removed from the cluster {cluster}; its data may be old.',
      remedy: reset,
    },
  },
  { name: 'removed', when: { removed: ['yes'], owner: ['us'] }, outcome: 'serve-as-removed' },
  {
    name: 'a removed mark of nobody',
    when: { removed: ['yes'] },
    outcome: {
      code: 'ambiguous-state',
      found: 'The data directory {directory} is marked as removed, but does not record from which cluster.',
      remedy: reset,
    },
  },

  // The Raft state and the owner are written together, so one without the other means that the directory is damaged.
  {
    name: 'raft state of nobody',
    when: { owner: ['nobody'], raft: ['joining', 'standalone', 'member'] },
    outcome: {
      code: 'damaged',
      found: 'The data directory {directory} contains a log, but no record of its owner.',
      remedy: resetAndJoin,
    },
  },
  {
    name: 'an owner without raft state',
    when: { owner: ['us'], raft: ['none', 'contacted'] },
    outcome: {
      code: 'damaged',
      found: 'The data directory {directory} belongs to {node}, but its log is gone.',
      remedy: resetAndJoin,
    },
  },

  // A log and a model from different histories are never used together, whatever else was found or requested.
  {
    name: 'log and model of different clusters',
    when: { fit: ['other-cluster'] },
    outcome: {
      code: 'ambiguous-state',
      found: 'The log and the model in {directory} belong to different clusters: {details}.',
      remedy: resetAndJoin,
    },
  },
  {
    name: 'log and model of different timelines',
    when: { fit: ['other-timeline'] },
    outcome: {
      code: 'ambiguous-state',
      found: 'The log and the model in {directory} belong to different timelines: {details}.',
      remedy: resetAndJoin,
    },
  },

  // Blank.
  { name: 'blank', when: { raft: ['none'], model: ['none'], asked: ['nothing'] }, outcome: 'start-blank' },
  {
    name: 'blank, to begin a cluster',
    when: { raft: ['none'], model: ['none'], asked: ['bootstrap'] },
    outcome: 'bootstrap',
  },
  {
    name: 'blank, to serve alone',
    when: { raft: ['none'], model: ['none'], asked: ['standalone'] },
    outcome: 'begin-standalone',
  },
  {
    name: 'blank, to begin on a snapshot',
    when: { raft: ['none'], model: ['none'], asked: ['restore'] },
    outcome: 'restore',
  },
  {
    name: 'nothing to recover',
    when: { model: ['none'], raft: ['none', 'contacted', 'joining', 'standalone'], asked: ['recover'] },
    outcome: {
      code: 'ambiguous-state',
      found: 'The data directory {directory} contains no model to recover.',
      remedy:
        'Recover on a surviving member. Start this controller without a recovery, and join it: `quorate members join ID`.',
    },
  },

  {
    name: 'blank, known to a leader',
    when: { raft: ['contacted'], model: ['none'], asked: ['nothing'] },
    outcome: 'start-blank',
  },
  {
    name: 'blank, known to a leader, and asked to begin something else',
    when: { raft: ['contacted'], model: ['none'] },
    outcome: {
      code: 'ambiguous-state',
      found: 'The controller {node} has begun to join a cluster, but its settings ask for a new cluster.',
      remedy: reset,
    },
  },
  {
    name: 'known to a leader, with a model from elsewhere',
    when: { raft: ['contacted'] },
    outcome: {
      code: 'ambiguous-state',
      found: 'The controller {node} has begun to join a cluster, but {directory} contains a model from elsewhere.',
      remedy: reset,
    },
  },

  // Standalone.
  {
    name: 'standalone, to recover',
    when: { raft: ['standalone'], model: ['legacy'], asked: ['recover'] },
    outcome: {
      code: 'ambiguous-state',
      found: 'The controller {node} is standalone: there is no quorum to lose.',
      remedy: 'Start it without a recovery.',
    },
  },
  { name: 'standalone', when: { raft: ['standalone'], model: ['legacy'] }, outcome: 'start-standalone' },
  {
    name: 'standalone, and its model is gone',
    when: { raft: ['standalone'], model: ['none'] },
    outcome: {
      code: 'damaged',
      found: 'The data directory {directory} says that {node} is standalone, but the model is gone.',
      remedy: resetAndBegin,
    },
  },
  {
    name: 'standalone, with the model of a cluster',
    when: { raft: ['standalone'] },
    outcome: {
      code: 'ambiguous-state',
      found: 'The controller {node} is standalone, but {directory} contains the model of a cluster.',
      remedy: reset,
    },
  },
  {
    name: 'model of a standalone controller that is none',
    when: { raft: ['none'], model: ['legacy'] },
    outcome: {
      code: 'damaged',
      found:
        'The data directory {directory} contains the model of a standalone controller, but no record of its owner.',
      remedy: resetAndBegin,
    },
  },

  // A model without its log, or a log without its model.
  {
    name: 'model without a log, to recover',
    when: { raft: ['none'], model: ['raft'], asked: ['recover'] },
    outcome: 'recover',
  },
  {
    name: 'model without a log',
    when: { raft: ['none'], model: ['raft'] },
    outcome: {
      code: 'damaged',
      found:
        'The data directory {directory} contains the model of a member, but its log and its votes are missing. It cannot vote safely.',
      remedy:
        'If `quorate status` shows a leader, remove this controller with `quorate members remove {node}`, make it blank with `quorate reset --data-dir {directory}`, and join it again. Otherwise keep the directory, and start the other voters. If it was the only voter, or the others are lost, continue with the model: `quorate recover --data-dir {directory} --id {node} --owner-cluster {cluster}`.',
    },
  },
  { name: 'joining', when: { raft: ['joining'], model: ['none'] }, outcome: 'start-member' },
  {
    name: 'joining, with a model from elsewhere',
    when: { raft: ['joining'] },
    outcome: {
      code: 'ambiguous-state',
      found:
        'The controller {node} was joining the cluster {cluster}, but {directory} contains a model from elsewhere.',
      remedy: reset,
    },
  },
  {
    name: 'log without its model',
    when: { raft: ['member'], model: ['none'] },
    outcome: {
      code: 'damaged',
      found: 'The data directory {directory} contains a log, but its model is missing.',
      remedy: resetAndJoin,
    },
  },
  {
    name: 'log of a cluster, model of a standalone controller',
    when: { raft: ['member'], model: ['legacy'] },
    outcome: {
      code: 'ambiguous-state',
      found: 'The data directory {directory} contains the log of a member and the model of a standalone controller.',
      remedy: resetAndJoin,
    },
  },

  // Both the log and the model exist, but one may be older than the other.
  {
    name: 'model older than the log reaches back, to recover',
    when: { fit: ['model-behind-log'], asked: ['recover'] },
    outcome: {
      code: 'damaged',
      found: 'The model in {directory} is older than the start of its log: {details}.',
      remedy: otherSource,
    },
  },
  { name: 'member, to recover', when: { asked: ['recover'] }, outcome: 'recover' },
  {
    name: 'model older than the log reaches back',
    when: { fit: ['model-behind-log'] },
    outcome: {
      code: 'damaged',
      found: 'The model in {directory} is older than the start of its log: {details}.',
      remedy: resetAndJoin,
    },
  },
  {
    name: 'log shorter than the model',
    when: { fit: ['model-ahead-of-log'] },
    outcome: {
      code: 'damaged',
      found: 'The log in {directory} ends before the position of its model: {details}. Acknowledged entries are lost.',
      remedy: resetAndJoin,
    },
  },
  { name: 'member', when: {}, outcome: 'start-member' },
];

/** Returns the first rule that matches. The last rule matches everything. */
export function ruleFor(situation: Situation): StartRule {
  for (const rule of startRules) if (fits(rule.when, situation)) return rule;
  throw new Error('the last rule of the start-up table must fit everything');
}

function fits(pattern: Pattern, situation: Situation): boolean {
  const keys = Object.keys(situationValues) as (keyof Situation)[];
  return keys.every((key) => {
    const values: readonly string[] | undefined = pattern[key];
    return values === undefined || values.includes(situation[key]);
  });
}

export function decideStart(facts: DirectoryFacts, wish: StartWish): StartOutcome {
  const situation = situationOf(facts, wish);
  const rule = ruleFor(situation);
  if (typeof rule.outcome !== 'string') {
    const fill = (text: string, as: Quoting) => fillIn(text, facts, wish, as);
    return {
      outcome: 'refuse',
      rule: rule.name,
      code: rule.outcome.code,
      found: fill(rule.outcome.found, (value, flag) => (flag === undefined ? value : `--${flag} ${value}`)),
      // Quote names for the shell, because operators paste the command.
      remedy: fill(rule.outcome.remedy, (value, flag) =>
        flag === undefined ? shellOperands(value) : shellOption(flag, value),
      ),
    };
  }
  return {
    outcome: rule.outcome,
    rule: rule.name,
    ignored: ignoredBy(rule.outcome, situation),
    migrate: situation.schema === 'older',
  };
}

/**
 * Returns the settings that have no effect, because a controller that has data is not initialized again. They are only
 * reported.
 */
export function ignoredBy(action: StartAction, { asked }: Situation): readonly BeginningSetting[] {
  switch (asked) {
    case 'nothing':
    case 'recover':
    case 'several':
      return [];
    case 'standalone':
      // `standalone` is valid at every start of a standalone controller, not only at the first.
      return action === 'begin-standalone' || action === 'start-standalone' ? [] : [asked];
    case 'bootstrap':
    case 'restore':
      return asked === action ? [] : [asked];
  }
}

export function situationOf(facts: DirectoryFacts, wish: StartWish): Situation {
  const { raft, model } = facts;
  return {
    lock: facts.locked ? 'held' : 'free',
    schema: schemaOf(facts),
    damage: raft.damage.length + model.damage.length > 0 ? 'found' : 'none',
    owner: ownerOf(facts, wish),
    raft: raftStateOf(facts),
    model: model.meta === null ? 'none' : model.meta.position.indexType,
    fit: fitOf(facts),
    removed: raft.removed === null ? 'no' : 'yes',
    asked: askedOf(wish),
  };
}

function schemaOf({ raft, model }: DirectoryFacts): Situation['schema'] {
  const ages = [raft.schema, model.schema];
  if (ages.includes('newer')) return 'newer';
  return ages.includes('older') ? 'older' : 'current';
}

function ownerOf({ raft: { identity } }: DirectoryFacts, wish: StartWish): Situation['owner'] {
  if (identity === null) return 'nobody';
  if (identity.clusterName !== wish.clusterName) return 'other-cluster';
  return identity.nodeId === wish.nodeId ? 'us' : 'other-node';
}

function raftStateOf({ raft }: DirectoryFacts): Situation['raft'] {
  if (raft.compactionPoint.index > 0 || raft.lastIndex > 0) return 'member';
  if (raft.standalone) return 'standalone';
  if (raft.identity !== null) return 'joining';
  return raft.hardState.term > 0 ? 'contacted' : 'none';
}

type AskedFor = Exclude<Situation['asked'], 'nothing' | 'several'>;

const beginningWords: Readonly<Record<AskedFor, string>> = {
  bootstrap: '--bootstrap',
  standalone: '--standalone',
  restore: '--restore-from',
  recover: 'recover',
};

function askedOf(wish: StartWish): Situation['asked'] {
  const asked = askedBy(wish);
  return asked.length > 1 ? 'several' : (asked[0] ?? 'nothing');
}

function askedBy(wish: StartWish): readonly AskedFor[] {
  return [
    ...(wish.bootstrap ? (['bootstrap'] as const) : []),
    ...(wish.standalone === true ? (['standalone'] as const) : []),
    ...(wish.restoreFrom !== null ? (['restore'] as const) : []),
    ...(wish.recover ? (['recover'] as const) : []),
  ];
}

/** Formats a value, together with its flag if the template has one before the placeholder. */
type Quoting = (value: string, flag: string | undefined) => string;

function fillIn(text: string, facts: DirectoryFacts, wish: StartWish, as: Quoting): string {
  const values: Readonly<Record<string, string>> = {
    directory: facts.directory,
    node: facts.raft.identity?.nodeId ?? wish.nodeId,
    cluster: facts.raft.identity?.clusterName ?? wish.clusterName,
    file: wish.restoreFrom ?? '',
    asked: askedBy(wish)
      .map((each) => beginningWords[each])
      .join(', '),
    details: detailsOf(facts),
  };
  return text.replace(/(?:--([\w-]+) )?\{(\w+)\}/g, (whole, flag: string | undefined, name: string) => {
    const value = values[name];
    return value === undefined ? whole : as(value, flag);
  });
}

/** The text for `{details}`: describes the facts that made the rule match. */
function detailsOf({ raft, model }: DirectoryFacts): string {
  const damage = [...raft.damage, ...model.damage];
  if (damage.length > 0) return damage.join(' ');
  const versions = [
    ...(raft.schema === 'newer' ? [`raft.db has schema version ${raft.schemaVersion}`] : []),
    ...(model.schema === 'newer' ? [`model.db has schema version ${model.schemaVersion}`] : []),
  ];
  if (versions.length > 0) return versions.join(', ');
  const { identity, compactionPoint: point } = raft;
  const owner =
    identity === null
      ? 'no owner'
      : `controller ${identity.nodeId} of cluster ${identity.clusterName} (${identity.clusterId})`;
  if (model.meta === null) return owner;
  const { position, clusterId } = model.meta;
  const log = `the log of ${owner} has entries after ${point.index} up to ${raft.lastIndex} on ${point.timeline === null ? 'no timeline' : `timeline epoch ${point.timeline.epoch}`}`;
  return `${log}; the model is at index ${position.index} on timeline epoch ${position.timeline.epoch} of cluster ${clusterId}`;
}
