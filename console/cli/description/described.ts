/**
 * What describes a command: its path, flags and help, as plain data. The parser, the help and the completion need nothing
 * else. This folder imports nothing heavy, because every start of the program and every Tab loads it.
 */

export interface SettingText {
  /** Name of the flag without dashes. A secret has no flag, because every user of the machine can read command lines. */
  readonly flag?: string;
  readonly alias?: string;
  readonly env?: string;
  /** Dotted path in the config file. */
  readonly key?: string;
  /** Name of the value in the help. A setting without a placeholder is a boolean switch. */
  readonly placeholder?: string;
  /** Further values that turn a boolean flag on, in lower case. */
  readonly alsoTrue?: readonly string[];
  readonly repeatable?: boolean;
  /** Set if the flag carries the user's own text, whose final newline belongs to it. */
  readonly keepsNewline?: boolean;
  /** One sentence without a full stop. */
  readonly describe: string;
  readonly group: SettingGroup;
  /** Description of the default in help. */
  readonly defaultText?: string;
  readonly required?: boolean;
  /** Suggested values for completion; the schema decides which are valid. */
  readonly choices?: readonly string[];
  readonly completes?: Completes;
  /** The value is never shown, not even in an error. */
  readonly secret?: boolean;
  /** Hidden from help and docs. */
  readonly hidden?: boolean;
}

/** Source of the completions for a value: local files, contexts, or the running cluster. */
export type Completes = 'file' | 'directory' | Asked;
/**
 * The kinds of values that are completed from the contexts or the cluster. A `snapshot` is a local file, unless --node
 * names the controller that has it. An `entity` is completed for the kind that precedes it on the command line.
 */
export type Asked =
  | 'context'
  | 'controller'
  | 'blank'
  | 'member'
  | 'voter'
  | 'learner'
  | 'operation'
  | 'running-operation'
  | 'failed-operation'
  | 'snapshot'
  | 'router'
  | 'entity';

export type SettingGroup = 'Options' | 'Connection' | 'Output';

export interface ArgumentText
  extends Pick<SettingText, 'describe' | 'required' | 'repeatable' | 'choices' | 'completes'> {
  /** Name of the argument in help, e.g. `ID`. */
  readonly placeholder: string;
}

export interface Described {
  /** Words after `quorate`. */
  readonly path: readonly string[];
  /** One line without a full stop, for lists of commands. */
  readonly summary: string;
  /** The longer description in the help, with one paragraph per line. */
  readonly description?: string;
  /** Command lines for the help, each under the comment that introduces it. */
  readonly examples: Readonly<Record<string, string>>;
  /** True if the command runs until it is stopped. SIGINT is then its normal end, with exit code 0. */
  readonly runsUntilStopped?: boolean;
  /** Without a config file, a context or --nats, the command reads the config file of the service on this host. */
  readonly readsHostConfig?: boolean;
  /** True for a group, which only holds other commands. */
  readonly isGroup?: boolean;
  readonly settings: Readonly<Record<string, SettingText>>;
  readonly args: Readonly<Record<string, ArgumentText>>;
}

export interface Tree<Command extends Described = Described> {
  readonly root: Command;
  readonly commands: readonly Command[];
}

export function commandLine(path: readonly string[]): string {
  return ['quorate', ...path].join(' ');
}

/** All commands share one config file, so it may hold the keys of any of them. */
export function configKeysOf(commands: readonly Described[]): ReadonlySet<string> {
  return new Set(commands.flatMap((each) => Object.values(each.settings)).flatMap(({ key }) => key ?? []));
}
