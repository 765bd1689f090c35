/** Themes, and the colours that each kind of terminal gets. */
import test from 'ava';
import { nearestIndexed } from '../../../../console/tui/indexed-colors.js';
import { paint } from '../../../../console/tui/screens/components/paint.js';
import { colorDepths, type Looks, themeFor, themeNames, themeOfTerminal } from '../../../../console/tui/theme.js';

const all = themeNames.flatMap((name) => colorDepths.map((depth) => ({ name, depth, theme: themeFor(name, depth) })));

function colorsOf(looks: readonly Looks[]): readonly string[] {
  return looks
    .flatMap(({ color, backgroundColor }) => [color ?? '', backgroundColor ?? ''])
    .filter((each) => each !== '');
}

test('a colour maps to the nearest entry of the 256-colour palette', (t) => {
  t.is(nearestIndexed('#000000'), 16);
  t.is(nearestIndexed('#ffffff'), 231);
  t.is(nearestIndexed('#5fafff'), 75);
  t.is(nearestIndexed('#8a8a8a'), 245);
  t.is(nearestIndexed('#b3001b'), 124);
});

test('the light or dark theme is chosen from the background that the terminal reports', (t) => {
  for (const said of ['0;15', '0;7', '0;default;15']) t.is(themeOfTerminal(said), 'light', said);
  for (const said of ['15;0', '7;8', '15;default', '', undefined]) t.is(themeOfTerminal(said), 'dark', said);
});

test('a theme uses only colours that the colour depth supports', (t) => {
  const form = { all: /^#[0-9a-f]{6}$/u, '256': /^ansi256\(\d+\)$/u, '16': /^[a-z]+(?:Bright)?$/u, none: /^$/u };
  for (const { name, depth, theme } of all) {
    for (const color of colorsOf(Object.values(theme)))
      t.regex(color, name === 'none' ? form.none : form[depth], `${name} at ${depth}`);
  }
});

test('the selection stands out in every theme, and a fault looks different from health', (t) => {
  for (const { name, depth, theme } of all) {
    const where = `${name} at ${depth}`;
    t.true(theme.selected.inverse === true || theme.selected.backgroundColor !== undefined, where);
    for (const tone of ['ok', 'warn', 'bad'] as const) {
      const badge = theme[`badge-${tone}`];
      t.true(badge.inverse === true || badge.backgroundColor !== badge.color, where);
    }
    t.notDeepEqual(theme.ok, theme.bad, where);
    if (depth !== 'none' && name !== 'none')
      t.is(new Set([theme.ok, theme.warn, theme.bad].map((looks) => looks.color)).size, 3, where);
  }
});

test('a tone that sets a background also sets the foreground, and keeps its colours on the selected row', (t) => {
  for (const { name, depth, theme } of all) {
    for (const [tone, { color, backgroundColor }] of Object.entries(theme))
      t.true(backgroundColor === undefined || color !== undefined, `${tone} of ${name} at ${depth}`);
  }
  const dark = themeFor('dark', 'all');
  t.regex(paint('x', dark, 'plain', true), /\[38;2;/u);
  t.is(paint('x', dark, 'badge-bad', true), paint('x', dark, 'badge-bad'));
});

type Rgb = readonly number[];

/** Converts `#rrggbb` or `ansi256(index)` to linear red, green and blue, each from 0 to 1. */
function lightOf(color: string): Rgb {
  const index = Number(/\((\d+)\)/u.exec(color)?.[1]);
  const levels = [0, 95, 135, 175, 215, 255];
  const parts = color.startsWith('#')
    ? [1, 3, 5].map((at) => Number.parseInt(color.slice(at, at + 2), 16))
    : index >= 232
      ? [0, 0, 0].map(() => 8 + (index - 232) * 10)
      : [36, 6, 1].map((step) => levels[Math.floor((index - 16) / step) % 6] ?? 0);
  return parts.map((part) => (part / 255 <= 0.04045 ? part / 255 / 12.92 : ((part / 255 + 0.055) / 1.055) ** 2.4));
}

const weighed = (light: Rgb, weights: Rgb): number =>
  weights.reduce((sum, weight, index) => sum + weight * Math.min(1, Math.max(0, light[index] ?? 0)), 0);

/** The contrast ratio as WCAG 2 defines it. 4.5 is enough for text. */
function contrast(one: string, other: string): number {
  const [darker = 0, lighter = 0] = [one, other]
    .map((color) => weighed(lightOf(color), [0.2126, 0.7152, 0.0722]) + 0.05)
    .sort((a, b) => a - b);
  return lighter / darker;
}

/** Converts a colour to CIELAB, in which distances approximate perceived differences. */
function seen(light: Rgb): Rgb {
  const root = (value: number): number => (value > 0.008856 ? Math.cbrt(value) : 7.787 * value + 16 / 116);
  const x = root(weighed(light, [0.4124, 0.3576, 0.1805]) / 0.95047);
  const y = root(weighed(light, [0.2126, 0.7152, 0.0722]));
  const z = root(weighed(light, [0.0193, 0.1192, 0.9505]) / 1.08883);
  return [116 * y - 16, 500 * (x - y), 200 * (y - z)];
}

/** Matrices that simulate colour blindness: Machado, Oliveira and Fernandes, 2009. */
const eyes: Readonly<Record<string, readonly Rgb[]>> = {
  'all receptors': [
    [1, 0, 0],
    [0, 1, 0],
    [0, 0, 1],
  ],
  'no red ones': [
    [0.152286, 1.052583, -0.204868],
    [0.114503, 0.786281, 0.099216],
    [-0.003882, -0.048116, 1.051998],
  ],
  'no green ones': [
    [0.367322, 0.860646, -0.227968],
    [0.280085, 0.672501, 0.047413],
    [-0.01182, 0.04294, 0.968881],
  ],
};

const grounds = { dark: ['#000000', '#1e1e1e', '#282c34'], light: ['#ffffff', '#fdf6e3'] };

for (const { name, depth, theme } of all.filter((each) => each.name !== 'none' && /^(?:all|256)$/u.test(each.depth))) {
  test(`${name} at ${depth}: all text has enough contrast with its background, also in the selected row`, (t) => {
    const behind = [...grounds[name === 'light' ? 'light' : 'dark'], theme.selected.backgroundColor ?? ''];
    for (const [tone, { color, backgroundColor }] of Object.entries(theme)) {
      if (color === undefined || tone === 'rule' || tone === 'chart') continue;
      for (const ground of backgroundColor === undefined ? behind : [backgroundColor])
        t.true(contrast(color, ground) >= 4.5, `${tone} on ${ground}: ${contrast(color, ground).toFixed(2)}`);
    }
  });

  test(`${name} at ${depth}: severity colours are distinguishable, also with red or green colour blindness`, (t) => {
    const levels = ['ok', 'info', 'warn', 'bad'] as const;
    for (const [eye, matrix] of Object.entries(eyes)) {
      const places = levels.map((level) => {
        const light = lightOf(theme[level].color ?? '');
        return seen(matrix.map((row) => row.reduce((sum, part, index) => sum + part * (light[index] ?? 0), 0)));
      });
      for (const [index, one] of places.entries()) {
        for (const [other, place] of places.entries()) {
          if (other <= index) continue;
          const distance = Math.hypot(...one.map((value, axis) => value - (place[axis] ?? 0)));
          t.true(
            distance >= (name === 'colour-blind' ? 20 : 15),
            `${levels[index]}, ${levels[other]}, ${eye}: ${distance}`,
          );
        }
      }
    }
  });
}
