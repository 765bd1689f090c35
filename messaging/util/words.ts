/** Formats numbers, durations and names for sentences. Pure: the caller passes the time. */

/** `1,234,567` */
export function formatCount(value: number): string {
  const [whole = '0', fraction] = String(value).split('.');
  const grouped = whole.replace(/\B(?=(\d{3})+(?!\d))/g, ',');
  return fraction === undefined ? grouped : `${grouped}.${fraction}`;
}

/** A short duration: `14 ms`, `12 s`, `3 min`, `5 h`, `2 d`. */
export function formatDuration(durationMs: number): string {
  const ms = Math.max(0, durationMs);
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  const seconds = Math.floor(ms / 1_000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 120) return `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? `${hours} h` : `${Math.floor(hours / 24)} d`;
}

/** Local time of day, `10:32:11`. */
export function formatClock(at: number): string {
  const date = new Date(at);
  return [date.getHours(), date.getMinutes(), date.getSeconds()].map((part) => String(part).padStart(2, '0')).join(':');
}

/** `1 voter`, `3 voters`, `2 policies`, `5 days` */
export function plural(count: number, one: string, many = `${one.replace(/(?<=[^aeiou])y$/, 'ie')}s`): string {
  return `${formatCount(count)} ${count === 1 ? one : many}`;
}

/** Numbers of entities by their kind: `4 identities, 1 policy`; empty without entities. */
export function countsInWords(countByKind: Readonly<Record<string, number>>): string {
  return Object.entries(countByKind)
    .map(([kind, count]) => plural(count, kind))
    .join(', ');
}

/** Sorts and joins names: `n1, n2 and n3`. */
export function inOrder(names: readonly string[]): string {
  return listed([...names].sort(byText));
}

/** Natural order: f1, f2, f10. Names that compare as equal but differ still get a fixed order. */
export function byText(a: string, b: string): number {
  counting ??= new Intl.Collator('en', { numeric: true });
  return counting.compare(a, b) || (a < b ? -1 : a > b ? 1 : 0);
}
/** Created on first use, because creating it takes about 10 ms. */
let counting: Intl.Collator | undefined;

/** `n1`, `n1 and n2`, `n1, n2 and n3` */
export function listed(names: readonly string[]): string {
  if (names.length <= 1) return names.join('');
  return `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

/** The first `max` names, followed by `4 more` if there are others. `total` also counts names that are not in the list. */
export function firstNames(names: readonly (string | number)[], max: number, total = names.length): readonly string[] {
  const shown = names.slice(0, max).map(String);
  return total > shown.length ? [...shown, `${formatCount(total - shown.length)} more`] : shown;
}

/** `a, b`, or `a, b and 4 more`. @param and joins the count of the other names */
export function someNames(
  names: readonly (string | number)[],
  max: number,
  { total = names.length, and = ' and ' } = {},
): string {
  const parts = firstNames(names, max, total);
  const count = Math.min(names.length, max);
  return [parts.slice(0, count).join(', '), ...parts.slice(count)].join(and);
}

/** Formats a duration without rounding, as a flag takes it. */
export function exactDuration(ms: number): string {
  if (ms % 86_400_000 === 0 && ms > 86_400_000) return `${ms / 86_400_000}d`;
  if (ms % 3_600_000 === 0 && ms > 0) return `${ms / 3_600_000}h`;
  if (ms % 60_000 === 0 && ms > 0) return `${ms / 60_000}m`;
  return ms % 1000 === 0 ? `${ms / 1000}s` : `${ms}ms`;
}
