/**
 * Records what a router's program did with each version of an entity, and builds the report for the heartbeats. Each
 * source of reports, such as the apply handler, has its own {@link Verdicts}; {@link mergeReports} combines them.
 *
 * A report lists only the versions that were not applied. They stay listed for some minutes after a later version has
 * replaced them, so that a command that waits for one of two overlapping changes learns the outcome of its own.
 */
import { isJsonMap, type JsonMap } from '../../../wire/kinds/document.js';
import { entityKey } from '../../../wire/model/entity-key.js';
import { comparable, type Position } from '../../../wire/position.js';
import {
  type Applied,
  type Rejection,
  type ReplacedVersion,
  reasonCharactersMax,
  rejectionsReportedMax,
} from '../../../wire/schemas/rollout.js';
import type { RouterClock } from '../clock.js';

/**
 * One version of an entity, with the position of the change that brought it to the router. The position is absent if
 * the version was part of the router's initial model. Calls with equal subjects are attempts at the same change.
 */
export type Subject = Pick<Rejection, 'kind' | 'id' | 'version' | 'position'>;

/** How long a replaced version is reported. Without a limit, it would enlarge every later heartbeat. */
export const replacedKeptMs = 300_000;

export class Verdicts {
  readonly #clock: Pick<RouterClock, 'now'>;
  /** Keyed by entity, oldest first. */
  readonly #rejected = new Map<string, Rejection>();
  /** Oldest first. */
  readonly #replaced: { readonly version: ReplacedVersion; readonly atMs: number }[] = [];
  #position: Position | null = null;
  #completeAfter: Position | undefined;

  constructor(clock: Pick<RouterClock, 'now'>) {
    this.#clock = clock;
  }

  /** Records that every change up to `position` has a verdict. Until then, the router is pending for those changes. */
  reached(position: Position): void {
    if (this.#position === null || !comparable(this.#position, position)) this.skippedUpTo(position);
    // After a lost history, the indexes above this position are used again.
    else if (position.index < this.#position.index) {
      this.#completeAfter = position;
      this.#replaced.length = 0;
    }
    this.#position = position;
  }

  /** Records that the program has applied this version, which ends any rejection of the entity. */
  accepted(subject: Subject): void {
    if (this.#rejected.size === 0) return;
    if (this.#rejectionOf(subject) === undefined) this.withdrawn(subject);
    else this.#rejected.delete(entityKey(subject));
  }

  /** Records a failed attempt. Returns true if the rejection or its reason is new, and should therefore be logged. */
  rejected(
    subject: Subject,
    outcome: Pick<Rejection, 'reason' | 'causeId' | 'step' | 'reverted' | 'final' | 'unverified' | 'ranBefore'>,
  ): boolean {
    const before = this.#rejectionOf(subject);
    if (before === undefined) this.withdrawn(subject);
    const since = before?.sinceVersion ?? this.#firstUnapplied(subject);
    const reason = reasonOf(outcome.reason);
    const attempts = (before?.attempts ?? 0) + 1;
    const retriedAt = before === undefined ? null : this.#position;
    this.#rejected.set(entityKey(subject), {
      ...fieldsOf(subject),
      ...outcome,
      reason,
      attempts,
      retriedAt,
      ...(since < subject.version && { sinceVersion: since }),
    });
    return before?.reason !== reason;
  }

  /** Ends the rejection of an entity that the program no longer needs, although it never applied that version. */
  withdrawn(entity: Pick<Subject, 'kind' | 'id'>): void {
    const rejection = this.#rejected.get(entityKey(entity));
    if (rejection === undefined) return;
    this.#rejected.delete(entityKey(entity));
    const { reason, reverted } = rejection;
    this.#remember({ ...fieldsOf(rejection), reason, ...(reverted === true && { reverted }) });
  }

  /** Records that the program will never try this version, because a later one has arrived. */
  skipped(subject: Subject): void {
    this.#remember(fieldsOf(subject));
  }

  /** Records that unknown versions up to `position` may have been skipped, as when the whole model is loaded. */
  skippedUpTo(position: Position): void {
    if (this.#completeAfter === undefined || isBefore(this.#completeAfter, position)) this.#completeAfter = position;
  }

  report(): Applied {
    const expiredAtMs = this.#clock.now() - replacedKeptMs;
    while ((this.#replaced[0]?.atMs ?? Infinity) <= expiredAtMs) this.#forgetOldest();
    return {
      position: this.#position,
      rejected: [...this.#rejected.values()].slice(-rejectionsReportedMax).reverse(),
      rejectedCount: this.#rejected.size,
      ...(this.#replaced.length > 0 && { replaced: this.#replaced.map(({ version }) => version).reverse() }),
      ...(this.#completeAfter !== undefined && { completeAfter: this.#completeAfter }),
    };
  }

  #rejectionOf(subject: Subject): Rejection | undefined {
    const held = this.#rejected.get(entityKey(subject));
    // The version alone does not identify a change: a deletion repeats it, and a new entity with the same id restarts it.
    return held?.version === subject.version && held.position?.index === subject.position?.index ? held : undefined;
  }

  /** The first of the consecutive versions up to this one that were rejected or skipped, as far as they are remembered. */
  #firstUnapplied(subject: Subject): number {
    const own = this.#replaced.flatMap(({ version }) =>
      entityKey(version) === entityKey(subject) ? version.version : [],
    );
    let first = subject.version;
    while (own.includes(first - 1)) first -= 1;
    return first;
  }

  #remember(version: ReplacedVersion): void {
    this.#replaced.push({ version, atMs: this.#clock.now() });
    if (this.#replaced.length > rejectionsReportedMax) this.#forgetOldest();
  }

  #forgetOldest(): void {
    const position = this.#replaced.shift()?.version.position;
    if (position !== undefined) this.skippedUpTo(position);
  }
}

/**
 * Combines the reports of a router's sources, or returns undefined if there are none. The router has reached a position
 * when every source has, and is healthy if no source is unhealthy.
 */
export function mergeReports(reports: readonly Applied[]): Applied | undefined {
  return reports.length === 0 ? undefined : reports.reduce(mergeTwo);
}

function mergeTwo(one: Applied, other: Applied): Applied {
  const listed = new Set(one.rejected.map(entityKey));
  const added = other.rejected.filter((each) => !listed.has(entityKey(each)));
  const replaced = [...(one.replaced ?? []), ...(other.replaced ?? [])].sort(
    (a, b) => (b.position?.index ?? 0) - (a.position?.index ?? 0),
  );
  const dropped = replaced.splice(rejectionsReportedMax).flatMap(({ position }) => position ?? []);
  const health = other.health?.healthy === false && one.health?.healthy !== false ? other.health : one.health;
  return {
    position: one.position && other.position && earlier(one.position, other.position),
    rejected: [...one.rejected, ...added].slice(0, rejectionsReportedMax),
    rejectedCount: one.rejectedCount + other.rejectedCount - (other.rejected.length - added.length),
    ...(replaced.length > 0 && { replaced }),
    ...(one.completeAfter &&
      other.completeAfter && { completeAfter: [one.completeAfter, other.completeAfter, ...dropped].reduce(later) }),
    ...(one.idle && { idle: one.idle }),
    ...(one.programs && { programs: one.programs }),
    ...(one.heldUp && { heldUp: one.heldUp }),
    ...(one.notServing && { notServing: one.notServing }),
    ...(one.onProbation && { onProbation: one.onProbation }),
    ...(one.window && { window: one.window }),
    ...(one.runs && { runs: one.runs }),
    ...(one.configTypes && { configTypes: one.configTypes }),
    ...((one.health ?? other.health) && { health: health ?? other.health }),
  };
}

export function isBefore(one: Position, other: Position): boolean {
  return comparable(one, other) ? one.index < other.index : one.timeline.epoch <= other.timeline.epoch;
}

function earlier(one: Position, other: Position): Position {
  return isBefore(one, other) ? one : other;
}

function later(one: Position, other: Position): Position {
  return isBefore(one, other) ? other : one;
}

function fieldsOf({ kind, id, version, position }: Subject): Subject {
  return { kind, id, version, position };
}

/** Converts any value that a handler throws to a reason that fits into a report. */
export function reasonOf(error: unknown): string {
  return textOf(error).slice(0, reasonCharactersMax).toWellFormed() || 'the handler gave no reason';
}

/**
 * Extracts a message from any value that a handler throws. For example, Node's error for a failed connection has an
 * empty message, and lists its causes in `errors`.
 */
function textOf(thrown: unknown): string {
  const { message, errors, code }: JsonMap = isJsonMap(thrown) ? thrown : { message: thrown };
  const [first] = Array.isArray(errors) ? errors : [];
  const texts = [message, isJsonMap(first) ? first['message'] : first, code];
  return texts.map((text) => (typeof text === 'string' ? text.trim() : '')).find((text) => text !== '') ?? '';
}
