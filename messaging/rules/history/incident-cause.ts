/** Describes the cause of an incident in one line. */
import { formatDuration, listed } from '../../util/words.js';

/** The predicate of each fact about a controller, for one subject and for several. */
const predicates = {
  silent: ['did not answer', 'did not answer'],
  disconnected: ['lost its connection to NATS', 'lost their connections to NATS'],
  stopped: ['was stopped', 'were stopped'],
  returned: ['came back', 'came back'],
  removed: ['was removed', 'were removed'],
  reachable: ['was reachable again', 'were reachable again'],
  leaderless: ['had no leader', 'had no leader'],
  'lost-quorum': ['lost its quorum', 'lost their quorum'],
  deposed: ['lost leadership', 'lost leadership'],
  elected: ['was elected', 'were elected in turn'],
} as const;

/** `waited` stands for the total wait of the writes. With `message`, the subject is a complete text. */
type Fact = keyof typeof predicates | 'waited' | 'message';

export type Clause = readonly [subject: string, fact: Fact, at: number];

/**
 * Lists the clauses in the order of their times, and combines the subjects that share a fact, as in
 * `ctrl1 and ctrl2 did not answer; ctrl3 was elected; writes waited 0.4 s`.
 */
export function describeCause(clauses: readonly Clause[], writesWaitedMs: number): string {
  const combined = new Map<string, { readonly fact: Fact; readonly subjects: Set<string> }>();
  for (const [subject, fact] of clauses.toSorted((a, b) => a[2] - b[2])) {
    const key = fact === 'message' ? `${fact} ${subject}` : fact;
    // The total wait is mentioned once, at the place where the last wait ended.
    if (fact === 'waited') combined.delete(key);
    combined.set(key, { fact, subjects: (combined.get(key)?.subjects ?? new Set<string>()).add(subject) });
  }
  return [...combined.values()]
    .map(({ fact, subjects }) => {
      if (fact === 'waited') return `writes waited ${inSeconds(writesWaitedMs)}`;
      const names = listed([...subjects]);
      return fact === 'message' ? names : `${names} ${predicates[fact][subjects.size > 1 ? 1 : 0]}`;
    })
    .join('; ');
}

/** `0.4 s`, `12 s`, `3 min` */
export function inSeconds(ms: number): string {
  return ms < 10_000 ? `${(ms / 1_000).toFixed(1)} s` : formatDuration(ms);
}
