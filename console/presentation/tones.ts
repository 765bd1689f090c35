/** Tones, and the glyphs and words that convey the same meaning without colour. A tone names a meaning, not a colour. */
import type { Level } from '../../messaging/rules/health/judge/level.js';

export type { Level };

export type Tone =
  | 'plain'
  | 'strong'
  | 'dim'
  | 'heading'
  | 'rule'
  | 'ok'
  | 'info'
  | 'warn'
  | 'bad'
  | 'accent'
  | 'key'
  | 'selected'
  | 'input'
  | 'badge-ok'
  | 'badge-info'
  | 'badge-warn'
  | 'badge-bad'
  | 'chart';

/** Each level has a glyph of its own shape, so that it is clear without colour. */
export const glyphs: Readonly<Record<Level, string>> = { ok: '●', info: '○', warn: '▲', bad: '✖' };

/** Words for the levels in lists. */
export const levelWords: Readonly<Record<Level, string>> = { ok: 'ok', info: 'info', warn: 'warn', bad: 'error' };
