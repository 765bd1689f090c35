/** ASCII replacements for the console's marks, for terminals without UTF-8. Each is one cell wide, like its mark. */

/** Each replacement, with the marks that it stands for. */
const marksByReplacement = {
  '*': '●•',
  o: '○',
  '!': '▲▒',
  x: '✖×',
  '+': '✔└├┤',
  '>': '▸▶›→',
  '<': '←‹',
  '^': '↑',
  v: '↓',
  '~': '…',
  '.': '·░▂',
  '-': '─↔▃▄',
  '|': '│',
  _: '▏▁',
  '=': '▓▅▆',
  '#': '▇█',
};

const replacements = new Map(
  Object.entries(marksByReplacement).flatMap(([ascii, marks]) => [...marks].map((mark) => [mark, ascii] as const)),
);
const anyMark = new RegExp(`[${[...replacements.keys()].join('')}]`, 'gu');

/** Replaces the marks. All other characters stay, such as the letters of a name. */
export function withAsciiMarks(text: string): string {
  return text.replace(anyMark, (mark) => replacements.get(mark) ?? mark);
}

/** Whether the locale uses UTF-8. The variables have the precedence that POSIX defines; without them, the locale is C. */
export function usesUtf8(env: NodeJS.ProcessEnv): boolean {
  return /utf-?8/iu.test(env['LC_ALL'] || env['LC_CTYPE'] || env['LANG'] || '');
}
