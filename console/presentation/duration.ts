/** Durations as an operator types them, such as `500ms`, `5s` or `2m`. Pure. */

const unitsMs: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Returns milliseconds, or null unless the text is a number with a unit. */
export function parseDuration(text: string): number | null {
  const [, amount, unit = ''] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(text.trim()) ?? [];
  const unitMs = unitsMs[unit];
  return unitMs === undefined ? null : Number(amount) * unitMs;
}

/** The inverse of {@link parseDuration}, in the largest unit that needs no rounding. */
export function typedDuration(ms: number): string {
  const [unit, unitMs] = Object.entries(unitsMs).findLast(([, each]) => ms >= each && ms % each === 0) ?? ['s', 1000];
  return `${ms / unitMs}${unit}`;
}
