/** Colour themes. Each theme defines how a tone looks at the terminal's colour depth. */

import type { Level, Tone } from '../presentation/tones.js';
import { nearestIndexed } from './indexed-colors.js';

export interface Looks {
  readonly color?: string;
  readonly backgroundColor?: string;
  readonly bold?: boolean;
  readonly dimColor?: boolean;
  readonly inverse?: boolean;
  readonly underline?: boolean;
}

export type Theme = Readonly<Record<Tone, Looks>>;
export const themeNames = ['dark', 'light', 'colour-blind', 'none'] as const;
export type ThemeName = (typeof themeNames)[number];

/** The colour depths of terminals: true colour, xterm's 256 colours, the terminal's own sixteen, or none. */
export const colorDepths = ['all', '256', '16', 'none'] as const;
export type ColorDepth = (typeof colorDepths)[number];

/**
 * Chooses the theme for the terminal's background. Some terminals name it in COLORFGBG, as in `0;15`, where 7 and 15 are light.
 * Without that, a dark background is assumed.
 */
export function themeOfTerminal(colorFgBg: string | undefined): ThemeName {
  return /;(?:7|15)$/u.test(colorFgBg ?? '') ? 'light' : 'dark';
}

interface Palette {
  readonly ok: string;
  readonly info: string;
  readonly warn: string;
  readonly bad: string;
  readonly accent: string;
  /** The colour of dim text. Null means a faint version of the terminal's own text colour. */
  readonly dim: string | null;
  readonly rule: string;
  readonly onBadge: string;
  /**
   * The background of the selected row. Null means that the row is inverted, because none of the sixteen colours is a
   * legible background for all texts.
   */
  readonly selection: string | null;
  /** The colour of plain text on the selected row. The terminal's own text colour may be illegible there. */
  readonly onSelection: string | null;
  readonly chart: string;
}

function themeOf(palette: Palette): Theme {
  const { selection, onSelection } = palette;
  const selected: Looks =
    selection === null || onSelection === null ? { inverse: true } : { color: onSelection, backgroundColor: selection };
  return {
    plain: {},
    strong: { bold: true },
    dim: palette.dim === null ? { dimColor: true } : { color: palette.dim },
    heading: { color: palette.accent, bold: true },
    rule: { color: palette.rule },
    ok: { color: palette.ok },
    info: { color: palette.info },
    warn: { color: palette.warn },
    bad: { color: palette.bad, bold: true },
    accent: { color: palette.accent },
    key: { color: palette.accent, bold: true },
    selected: { ...selected, bold: true },
    input: { bold: true },
    'badge-ok': { color: palette.onBadge, backgroundColor: palette.ok, bold: true },
    'badge-info': { color: palette.onBadge, backgroundColor: palette.info, bold: true },
    'badge-warn': { color: palette.onBadge, backgroundColor: palette.warn, bold: true },
    'badge-bad': { color: palette.onBadge, backgroundColor: palette.bad, bold: true },
    chart: { color: palette.chart },
  };
}

type Coloured = Exclude<ThemeName, 'none'>;

/**
 * All colours are legible on their background and on the selected row (contrast of 4.5 to 1). Levels can be distinguished with
 * each common kind of colour blindness: by most people in `dark` and `light`, more easily in `colour-blind`.
 */
const palettes: Readonly<Record<Coloured, Palette>> = {
  dark: {
    ok: '#5fd7af',
    info: '#5fafff',
    warn: '#ffd75f',
    bad: '#ff7474',
    accent: '#87d7ff',
    dim: '#9e9e9e',
    rule: '#4e4e4e',
    onBadge: '#121212',
    selection: '#262f45',
    onSelection: '#eeeeee',
    chart: '#5fafd7',
  },
  light: {
    ok: '#00696b',
    info: '#005fb8',
    warn: '#8a5a00',
    bad: '#9c0030',
    accent: '#00549e',
    dim: '#5f5f5f',
    rule: '#b8b8b8',
    onBadge: '#ffffff',
    selection: '#e1ebfa',
    onSelection: '#121212',
    chart: '#0f6fae',
  },
  /** Based on the colours of Okabe and Ito, for a dark background. */
  'colour-blind': {
    ok: '#56b4e9',
    info: '#cccccc',
    warn: '#f0e442',
    bad: '#ff7f50',
    accent: '#56b4e9',
    dim: '#9e9e9e',
    rule: '#4e4e4e',
    onBadge: '#121212',
    selection: '#262f45',
    onSelection: '#eeeeee',
    chart: '#56b4e9',
  },
};

const darkOf16: Palette = {
  ok: 'green',
  info: 'blueBright',
  warn: 'yellow',
  bad: 'redBright',
  accent: 'cyan',
  dim: null,
  rule: 'gray',
  onBadge: 'black',
  selection: null,
  onSelection: null,
  chart: 'cyan',
};

/**
 * Palettes for terminals with sixteen colours. Users configure these colours themselves, so the palettes use only those
 * that are legible in all common colour schemes.
 */
const palettesOf16: Readonly<Record<Coloured, Palette>> = {
  dark: darkOf16,
  light: {
    ok: 'green',
    info: 'blue',
    warn: 'magenta',
    bad: 'red',
    accent: 'blue',
    dim: null,
    rule: 'gray',
    onBadge: 'white',
    selection: null,
    onSelection: null,
    chart: 'blue',
  },
  'colour-blind': { ...darkOf16, ok: 'cyan', info: 'white', warn: 'yellowBright' },
};

/** The theme without colours, in which bold text, inversion and words carry the meaning. */
const withoutColor: Theme = {
  plain: {},
  strong: { bold: true },
  dim: { dimColor: true },
  heading: { bold: true },
  rule: { dimColor: true },
  ok: {},
  info: {},
  warn: { bold: true },
  bad: { bold: true },
  accent: {},
  key: { bold: true },
  selected: { inverse: true },
  input: { bold: true },
  'badge-ok': { inverse: true },
  'badge-info': { inverse: true },
  'badge-warn': { inverse: true, bold: true },
  'badge-bad': { inverse: true, bold: true },
  chart: {},
};

function paletteFor(name: Coloured, depth: Exclude<ColorDepth, 'none'>): Palette {
  if (depth === '16') return palettesOf16[name];
  const palette = palettes[name];
  if (depth === 'all') return palette;
  const indexed = Object.entries(palette).map(([tone, color]: readonly [string, string | null]) => [
    tone,
    color === null ? null : `ansi256(${nearestIndexed(color)})`,
  ]);
  return { ...palette, ...Object.fromEntries(indexed) };
}

const made = new Map<string, Theme>();

/** Returns the same object for the same theme and colour depth. */
export function themeFor(name: ThemeName, depth: ColorDepth): Theme {
  if (name === 'none' || depth === 'none') return withoutColor;
  return made.getOrInsertComputed(`${name} ${depth}`, () => themeOf(paletteFor(name, depth)));
}

export function badgeTone(level: Level): Tone {
  return `badge-${level}`;
}
