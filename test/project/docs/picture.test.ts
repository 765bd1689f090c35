import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { parts, titleOf } from './console-tour.js';
import { documents } from './links.js';
import { parseScreen } from './screen.js';
import { renderAnimatedSvg, renderSvg } from './svg.js';

const colors = { foreground: '#ffffff', background: '#000000' };
const esc = '\u001b[';
const shown = (captured: string) =>
  parseScreen(captured, colors).map((runs) =>
    runs.map(({ text, column, width, look }) => ({
      text,
      column,
      width,
      color: look.color,
      background: look.background,
      bold: look.bold,
    })),
  );
const plain = { color: undefined, background: undefined, bold: false };

test('a captured screen is split into runs of equally styled text, each with its column', (t) => {
  t.deepEqual(shown(`a${esc}1mbc${esc}0m d`), [
    [
      { text: 'a', column: 0, width: 1, ...plain },
      { text: 'bc', column: 1, width: 2, ...plain, bold: true },
      { text: ' d', column: 3, width: 2, ...plain },
    ],
  ]);
});

test('wide characters take two columns', (t) => {
  const [runs] = shown(`日本${esc}1mx`);
  t.deepEqual(
    runs?.map(({ text, column, width }) => [text, column, width]),
    [
      ['日本', 0, 4],
      ['x', 4, 1],
    ],
  );
});

test('basic, 256-colour and RGB codes are parsed, and inverse swaps foreground and background', (t) => {
  const [runs] = shown(`${esc}31ma${esc}38;5;196mb${esc}38;2;1;2;3;48;5;244mc${esc}39;49;7md${esc}27me`);
  t.deepEqual(
    runs?.map(({ text, color, background }) => [text, color, background]),
    [
      ['a', '#cd3131', undefined],
      ['b', '#ff0000', undefined],
      ['c', '#010203', '#808080'],
      ['d', '#000000', '#ffffff'],
      ['e', undefined, undefined],
    ],
  );
});

test('a text style continues across a line break', (t) => {
  t.deepEqual(
    shown(`${esc}1ma\nb`).map((runs) => runs[0]?.bold),
    [true, true],
  );
});

test('a picture is an SVG with escaped text and an accessible description', (t) => {
  const svg = renderSvg(`${esc}1m a<b&c ${esc}0m▂█`, {
    columns: 10,
    rows: 2,
    title: 'A "title"',
    description: 'Two bars',
  });
  t.regex(svg, /^<svg [^>]*aria-label="Two bars"/);
  t.regex(svg, /font-weight="700"[^>]*>a&lt;b&amp;c<\/text>/);
  t.regex(svg, />A &quot;title&quot;<\/text>/);
  t.is(svg.match(/<path d="M[^"]*z" fill="#d8dee9"\/>/g)?.length, 2);
  t.false(/[▂█]/.test(svg));
});

test('no picture contains the path of a temporary test directory', (t) => {
  const folder = path.join(checkoutRoot, 'docs', 'pictures');
  const names = readdirSync(folder);
  t.true(names.length > 10);
  t.deepEqual(
    names.filter((name) => readFileSync(path.join(folder, name), 'utf8').includes('quorate-test-')),
    [],
  );
});

test('the manual shows every picture in docs/pictures, and no other', (t) => {
  const names = documents().flatMap(({ text }) => [...text.matchAll(/!\[.*\]\(.*pictures\/([^)]+)\)/gu)]);
  const shown = new Set(names.map(([, name = '']) => name));
  t.deepEqual([...shown].sort(), readdirSync(path.join(checkoutRoot, 'docs', 'pictures')).sort());
});

const animated = renderAnimatedSvg(
  [
    { captured: 'same\nfirst', title: 'One', durationMs: 1_000 },
    { captured: 'second\n\nsame\nbelow the window', title: 'Two & more', durationMs: 3_000 },
  ],
  { columns: 20, rows: 3, description: 'Two frames' },
);

test('an animation moves each frame into view for its duration, without a script', (t) => {
  t.regex(animated, /^<svg [^>]*viewBox="0 0 200 /);
  t.regex(animated, /<g transform="translate\(200\)"><text [^>]*>Two &amp; more</);
  t.true(animated.includes('animation:play 4000ms step-end infinite'));
  t.true(animated.includes('{0%{transform:translateX(0px)}25%{transform:translateX(-200px)}}'));
  t.false(animated.includes('<script'));
});

test('an animation draws a repeated line once, and places it in its row in each frame', (t) => {
  const lines = new Map([...animated.matchAll(/<g id="(\w+)"><text [^>]*>([^<]*)/g)].map(([, id, line]) => [id, line]));
  t.deepEqual([...lines.values()], ['same', 'first', 'second']);
  t.deepEqual(
    [...animated.matchAll(/<use href="#(\w+)" y="(\d+)"/g)].map(([, id, y]) => `${lines.get(id)} at ${y}`),
    ['same at 52', 'first at 70', 'second at 52', 'same at 88'],
  );
});

test('a horizontal line is one shape, and the text after it stays in its column', (t) => {
  const svg = renderSvg('───a', { columns: 4, rows: 1, title: '', description: '' });
  t.regex(svg, /<path d="M16 [\d.]+h25\.3v1h-25\.3z"[^>]*>\n<text x="41\.2"/);
});

test("the recording shows every step of the manual's tour, and stays small", (t) => {
  const svg = readFileSync(path.join(checkoutRoot, 'docs', 'pictures', 'tour.svg'), 'utf8');
  const steps = parts.flatMap(({ rows }) => rows).filter(({ shown }) => shown !== '');
  t.true(steps.length >= 8);
  for (const row of steps) t.true(svg.includes(titleOf(row)), `${row.step}: run \`npm run docs -- --pictures\``);
  t.true(svg.length < 500_000, `${svg.length} characters`);
});
