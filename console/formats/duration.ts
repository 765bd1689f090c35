/** Durations as an operator types them, such as `500ms`, `5s` or `2m`. Pure. */

const unitsMs: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

const unitOfName = new Map(
  Object.entries({
    ms: ['msec', 'millisecond'],
    s: ['sec', 'second'],
    m: ['min', 'minute'],
    h: ['hr', 'hour'],
    d: ['day'],
  }).flatMap(([unit, names]) => [unit, ...names, ...names.map((name) => `${name}s`)].map((name) => [name, unit])),
);

/**
 * Reads a duration such as `90s`, `1m30s` or `2 min`, and returns milliseconds. Returns null unless each number has a
 * unit, and each unit is smaller than the one before.
 */
export function parseDuration(text: string): number | null {
  let totalMs = 0;
  let previousMs = Number.POSITIVE_INFINITY;
  let rest = text.trim();
  do {
    const [part = '', amount, name = ''] = /^(\d+(?:\.\d+)?|\.\d+)\s*([a-z]+)\s*/i.exec(rest) ?? [];
    // Other programs read a capital M as months.
    const unitMs = name === 'M' ? undefined : unitsMs[unitOfName.get(name.toLowerCase()) ?? ''];
    if (unitMs === undefined || unitMs >= previousMs) return null;
    [totalMs, previousMs, rest] = [totalMs + Number(amount) * unitMs, unitMs, rest.slice(part.length)];
  } while (rest !== '');
  // Remove the error of floating-point multiplication, with which 1.1h would not be a whole number.
  return Number(totalMs.toFixed(3));
}

/** The inverse of {@link parseDuration}, in the largest unit that needs no rounding. */
export function typedDuration(ms: number): string {
  const [unit, unitMs] = Object.entries(unitsMs).findLast(([, each]) => ms >= each && ms % each === 0) ?? ['s', 1000];
  return `${ms / unitMs}${unit}`;
}
