/** Generates settings and entities, and writes them as YAML in the many ways in which people type it. */
import type { Random } from '../../support/random.js';

export type Value = string | number | boolean | null | readonly Value[] | Fields;
export interface Fields {
  readonly [key: string]: Value;
}

const texts = [
  ...[
    'web',
    'nats://a:4222',
    '/var/lib/b',
    '5s',
    '1,25%,100%',
    'Bob',
    "Bob's",
    'two words',
    'München',
    'a#b',
    'a #1',
    '19"',
  ],
  ...[
    'echo "a b" >f',
    "grep -q 'x' f && true",
    'test ! -s f',
    'cp /a/* /b',
    'C:\\data',
    '$HOME/x',
    'a=b',
    '-x',
    'a & b',
  ],
  ...['0815', '1.10', 'yes', 'off', 'none', '2026-01-01', '12:30', '#db', '@web', '*.org', '“web”', 'a\nb'],
];

/** Comments that nobody takes for a value. */
export const remarks = ['# note', '#', "# it's old", '# "a", b', '## x', '# 7 days', '#- a', '#!x'];
/** Comments that resemble a role, or the end of a text such as `Room #12`. */
export const tightRemarks = ['#1', '#7 days', '#debug', '#4711: no restart', '#a, b', '#key: value', '#über'];

const isList = (value: Value): value is readonly Value[] => Array.isArray(value);

export class Typist {
  readonly #random: Random;
  readonly #comments: readonly string[];

  constructor(random: Random, comments: readonly string[]) {
    this.#random = random;
    this.#comments = comments;
  }

  settings(): Fields {
    const rule = this.#some({ file: this.#text(), reload: this.#text() });
    return this.#some({
      cluster: this.#text(),
      nats: [this.#text(), this.#text()],
      logLevel: this.#random.pick([null, 'debug']),
      node: this.#some({ name: this.#text(), bootstrap: true, backup: this.#some({ dir: this.#text(), keep: 7 }) }),
      router: { apply: { 'app.v1': rule } },
    });
  }

  entity(hasConfigs: boolean): Fields {
    const data = this.#some({
      text: this.#text(),
      pem: 'a\nb\n',
      share: 0.5,
      on: false,
      unset: null,
      list: [this.#text(), { port: 80 }],
    });
    const kinds: [string, Fields][] = [
      ['router', this.#some({ cost: 5, disabled: true, roleAttributes: [this.#text()] })],
      ['policy', { type: 'Dial', serviceRoles: ['#db', '@web'] }],
      ['config', { type: 'app.v1', data }],
    ];
    const [kind, spec] = this.#random.pick(kinds.filter(([name]) => hasConfigs || name !== 'config'));
    return { kind, name: this.#text(), ...this.#some({ tags: { site: this.#text() }, spec }) };
  }

  /** The text may be invalid or mean something else, for example if a value lacks quotes that it needs. */
  type(fields: Fields): string {
    const random = this.#random;
    const body = random.chance(0.1) ? this.#flow(fields, '') : this.#block(fields, '');
    const text = `${random.pick(['', '', '---\n', '# head\n', '\uFEFF'])}${body}${random.pick(['', '\n', '\n...\n', '\n---\n'])}`;
    return random.chance(0.15) ? text.replaceAll('\n', '\r\n') : text;
  }

  #text(): string {
    return this.#random.pick(texts);
  }

  #some(fields: Fields): Fields {
    const entries = this.#random.shuffle(Object.entries(fields));
    return Object.fromEntries(entries.slice(0, this.#random.between(1, entries.length)));
  }

  #comment(indent: string): string {
    const random = this.#random;
    return random.chance(0.25) ? random.pick([' ', '  ', '\t', `\n${indent}`]) + random.pick(this.#comments) : '';
  }

  #block(value: Fields | readonly Value[], indent: string): string {
    const inner = indent + this.#random.pick(['  ', '    ']);
    const lines = Object.entries(value).map(([key, each]) => {
      const head = indent + (isList(value) ? '-' : `${key}:`);
      if (typeof each === 'object' && each !== null && this.#random.chance(0.7))
        return `${head}${this.#comment(inner)}\n${this.#block(each, inner)}`;
      if (typeof each === 'string' && this.#random.chance(0.1))
        return `${head} ${this.#random.pick(['|', '|-', '>-'])}\n${each.trimEnd().replaceAll(/^/gm, inner)}`;
      return `${head} ${this.#flow(each, inner)}${this.#comment(indent)}`;
    });
    return lines.join('\n');
  }

  #flow(value: Value, indent: string): string {
    const random = this.#random;
    if (value === null) return random.pick(['', '~', 'null']);
    if (typeof value === 'string')
      return random.pick([
        value,
        value,
        value,
        JSON.stringify(value),
        `'${value.replaceAll("'", "''")}'`,
        `!!str ${value}`,
        `&a ${value}`,
      ]);
    if (typeof value !== 'object' || random.chance(0.2)) return JSON.stringify(value);
    const items = Object.entries(value).map(
      ([key, each]) => (isList(value) ? '' : `${key}: `) + this.#flow(each, indent),
    );
    const inside = items.join(random.chance(0.3) ? `,${this.#comment(indent)}\n${indent}` : ', ');
    return isList(value) ? `[${inside}]` : `{ ${inside} }`;
  }
}
