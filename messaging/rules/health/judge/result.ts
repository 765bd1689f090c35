/** The result of judging the health of a cluster. */
import type { Phrase } from '../../../util/phrase.js';
import { type Statement, statementOf } from '../word/reason.js';
import type { Reason } from '../word/reasons.js';
import type { Level } from './level.js';

export interface Health extends Statement {
  readonly level: Level;
  /** The sentence without the name of the leader, for narrow screens; absent if it has no shorter form. */
  readonly brief?: string;
  /** Worst first. */
  readonly reasons: readonly Reason[];
  /** Number of voters or NATS servers that may still fail before writes stop; null while unknown. */
  readonly failuresSurvived: number | null;
  /**
   * Voters that could keep the cluster available: they are in contact with the leader, have free disk space and
   * acknowledge entries. Empty if there is no leader.
   */
  readonly ableVoters: readonly string[];
  /** Whether a write would be accepted and committed now; null while unknown. */
  readonly takesWrites: boolean | null;
}

export const weight: Readonly<Record<Level, number>> = { bad: 3, warn: 2, info: 1, ok: 0 };

export function worstFirst(reasons: readonly Reason[]): readonly Reason[] {
  return [...reasons].sort((a, b) => weight[b.level] - weight[a.level]);
}

type Writes = Pick<Health, 'ableVoters' | 'takesWrites'>;
const writesUnknown: Writes = { ableVoters: [], takesWrites: null };
export const noWrites: Writes = { ableVoters: [], takesWrites: false };

export function result(
  level: Level,
  sentence: string | Phrase,
  reasons: readonly Reason[],
  failuresSurvived: number | null,
  writes = writesUnknown,
): Health {
  return { level, ...statementOf(sentence), reasons: worstFirst(reasons), failuresSurvived, ...writes };
}
