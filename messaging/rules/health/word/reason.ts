import { asPhrase, type Phrase } from '../../../util/phrase.js';
import type { WorkflowStep } from '../advise/workflow-step.js';
import type { Level } from '../judge/level.js';

/** A sentence about the health of a cluster. */
export interface Statement {
  readonly sentence: string;
  /** The sentence without its volatile value (see `Phrase`); absent if it has none. */
  readonly stableSentence?: string | undefined;
}

export function statementOf(given: string | Phrase): Statement {
  const { text, stableText } = asPhrase(given);
  return stableText === undefined ? { sentence: text } : { sentence: text, stableSentence: stableText };
}

export function phraseOf({ sentence, stableSentence }: Statement): Phrase {
  return { text: sentence, stableText: stableSentence };
}

/** One thing that affects the health of a cluster. */
export interface Reason extends Statement {
  /** Stable name, e.g. `member-silent`. */
  readonly code: string;
  readonly level: Level;
  /** Remedy; empty where nothing needs to be done. */
  readonly remedy: string;
  /** The controller concerned. */
  readonly node: string | null;
  /** True if the remedy needs a shell, so that the console must not offer a workflow in its place. */
  readonly shellOnly?: boolean;
  /** The step of the plan of repair that the remedy advises, if it can start now. */
  readonly step?: WorkflowStep | undefined;
  /** The operation concerned. */
  readonly operation?: string;
  /** For a failed operation, whether it can be resumed. */
  readonly resumable?: boolean;
  /** The model change that the reason is about, as the operands of an undo: `r42@3`, or `r42@3 config/web`. */
  readonly change?: string;
  /** If the reason is an alarm, the time when it was raised, in milliseconds since 1970 by the controller's clock. */
  readonly since?: number | null;
}
