import type { ConfigTypes } from '../../../messaging/clients/router/config/effective-config.js';
import { dataHashOf } from '../../../messaging/wire/kinds/config.js';

export interface FileRule {
  /** An absolute path. */
  readonly path: string;
  readonly render?: string | undefined;
  /** In place of `render`: the path of the field that holds the file's text. It begins with the type if the rule has `types`. */
  readonly field?: string | undefined;
  readonly mode?: number | undefined;
  /** `USER`, `USER:GROUP` or `:GROUP`, by name or by number. */
  readonly owner?: string | undefined;
}

/** A folder whose files are the entries of a map in the data. */
export interface FolderRule extends Omit<FileRule, 'render'> {
  readonly field: string;
  /** The files and folders to which a delivered link may lead, besides the delivered ones. */
  readonly linksTo?: readonly string[] | undefined;
}

/** How the configs of one program are applied: an entry of `router.apply` in the config file. Times are in milliseconds. */
export interface ApplyRule {
  readonly types: ConfigTypes;
  readonly files: readonly FileRule[];
  readonly folder?: FolderRule | undefined;
  readonly check?: string | undefined;
  /** Default: see {@link checkPathsOf}. */
  readonly checkPaths?: 'real' | 'copies' | undefined;
  readonly reload: string;
  readonly health?: string | undefined;
  readonly onRemove?: 'restore' | 'keep' | undefined;
  /** Time limit of each command. */
  readonly timeout: number;
  /** Time between a reload and the next health check. */
  readonly healthDelay: number;
  readonly healthInterval?: number | undefined;
  readonly probation?: number | undefined;
  readonly contactTimeout?: number | undefined;
}

export const defaultTimeoutMs = 15_000;

/** The rules by name. */
export type ApplyRules = Readonly<Record<string, ApplyRule>>;

/**
 * Whether `check` sees the real paths or copies. A rule with a single file falls back to a copy if real paths are impossible,
 * because the check then misses no other file of the rule.
 */
export function checkPathsOf({ check, checkPaths, folder, files }: ApplyRule): 'real' | 'real-if-possible' | 'copies' {
  if (check === undefined) return 'copies';
  return checkPaths ?? (folder === undefined && files.length === 1 ? 'real-if-possible' : 'real');
}

/** The names of the rules that reject new data without a mount namespace. */
export const rulesNeedingRealPaths = (rules: ApplyRules): readonly string[] =>
  Object.entries(rules).flatMap(([name, rule]) => (checkPathsOf(rule) === 'real' ? name : []));

export const scopeOf = ({ files, folder }: ApplyRule) => ({
  files: files.map(({ path }) => path),
  folder: folder?.path,
});

/** The paths that any rule names. */
export const claimsOf = (rules: ApplyRules) => ({
  ruleFiles: Object.values(rules).flatMap((rule) => scopeOf(rule).files),
  ruleFolders: Object.values(rules).flatMap(({ folder }) => folder?.path ?? []),
});

export const typesOf = ({ types }: ApplyRule): readonly string[] => [types].flat();

/** A hash of the parsed rule, which depends neither on the rule's formatting nor on the file that defines it. */
export const hashOfRule = (rule: ApplyRule): string => dataHashOf(JSON.parse(JSON.stringify(rule))).slice(0, 12);

export const pathsOf = (rule: ApplyRule): readonly string[] =>
  [...scopeOf(rule).files, scopeOf(rule).folder ?? []].flat();
