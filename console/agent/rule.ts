/** How the configs of one type are applied: an entry of `router.apply` in the config file. Times are in milliseconds. */
export interface ApplyRule {
  /** An absolute path. */
  readonly file: string;
  readonly render?: string | undefined;
  readonly check?: string | undefined;
  readonly reload: string;
  readonly health?: string | undefined;
  readonly mode?: number | undefined;
  /** `USER`, `USER:GROUP` or `:GROUP`, by name or by number. */
  readonly owner?: string | undefined;
  /** Time limit of each command. */
  readonly timeout: number;
  /** Time between a reload and the next health check. */
  readonly healthDelay: number;
  readonly healthInterval?: number | undefined;
  readonly probation?: number | undefined;
  readonly contactTimeout?: number | undefined;
}

/** The rules by config type. */
export type ApplyRules = Readonly<Record<string, ApplyRule>>;
