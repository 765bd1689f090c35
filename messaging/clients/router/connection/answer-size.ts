/**
 * Adapts the size of the controllers' answers to the link. NATS drops a client that cannot take its data within ten
 * seconds, and everything else waits behind an answer. Pure.
 */
export const answerBytes = { min: 16 * 1024, first: 32 * 1024, max: 256 * 1024 } as const;
const wantedMs = 6_000;
/** A measurement holds for this long, because the link may become slower while the router is idle. */
export const measuredForMs = 5_000;

/** The duration of a small answer shows only the latency. */
export function showsBandwidth(bytes: number): boolean {
  return bytes >= answerBytes.min / 2;
}

/** @param answer null if none arrived */
export function nextAnswerBytes(
  asked: number,
  answer: { readonly bytes: number; readonly tookMs: number } | null,
): number {
  if (answer !== null && !showsBandwidth(answer.bytes)) return asked;
  const fitting = answer === null ? asked / 4 : (answer.bytes * wantedMs) / Math.max(1, answer.tookMs);
  return Math.round(Math.min(answerBytes.max, Math.max(answerBytes.min, fitting)));
}
