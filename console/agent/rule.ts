import type { ConfigTypes } from '../../messaging/clients/router/config/effective-config.js';

export interface FileRule {
  /** An absolute path. */
  readonly path: string;
  readonly render?: string | undefined;
  /** In place of `render`: the path of the text that is the file. It begins with the type if the rule has `types`. */
  readonly field?: string | undefined;
  readonly mode?: number | undefined;
  /** `USER`, `USER:GROUP` or `:GROUP`, by name or by number. */
  readonly owner?: string | undefined;
}

/** A folder whose files are the entries of a map in the data. */
export interface FolderRule extends Omit<FileRule, 'render'> {
  readonly field: string;
}

/** How the configs of one program are applied: an entry of `router.apply` in the config file. Times are in milliseconds. */
export interface ApplyRule {
  readonly types: ConfigTypes;
  readonly files: readonly FileRule[];
  readonly folder?: FolderRule | undefined;
  readonly check?: string | undefined;
  /** Default: `real` with a folder, and otherwise `copies`. */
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

/** The rules by name. */
export type ApplyRules = Readonly<Record<string, ApplyRule>>;

export const needsRealPaths = ({ check, checkPaths, folder }: ApplyRule): boolean =>
  check !== undefined && (checkPaths ?? (folder && 'real')) === 'real';

export const namedFiles = (rules: ApplyRules): readonly string[] =>
  Object.values(rules).flatMap(({ files }) => files.map(({ path }) => path));
