#!/usr/bin/env node
// What each kept release promised, and whether a checkout still keeps it. Plain Node, no packages. The checkout must be built (npm run setup).
//   node surface.mjs CHECKOUT                  exit 1 and a line for each thing that is gone or changed against a */surface.json; additions are fine
//   node surface.mjs CHECKOUT --write VERSION  keeps the surface of a new release, as VERSION/surface.json; never writes over one
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const [checkout, option, commit] = process.argv.slice(2);
const folder = path.dirname(fileURLToPath(import.meta.url));
const inside = (...parts) => path.join(path.resolve(checkout), ...parts);
if (
  checkout === undefined ||
  !existsSync(inside('dist/packed/quorate.js')) ||
  (option !== undefined && (option !== '--write' || commit === undefined))
) {
  console.error('usage: surface.mjs CHECKOUT [--write VERSION], where CHECKOUT is a built checkout (npm run setup)');
  process.exit(2);
}
const ownNode = inside('node_modules/.bin/node');
const node = existsSync(ownNode) ? ownNode : process.execPath;
const run = (...args) =>
  execFileSync(node, args, { encoding: 'utf8', env: { ...process.env, COLUMNS: '100', NO_COLOR: '1' } });

/** Commands as `quorate man` tells them: { "members join": { "usage": "members join ID [options]", "--role ROLE": "default: voter" } } */
function commands() {
  const found = {};
  const [, ...parts] = run(inside('dist/packed/quorate.js'), 'man')
    .replaceAll('\\-', '-')
    .split(/^\.S[SH] /m);
  for (const part of parts) {
    const [title, ...rest] = part.split('\n');
    if (!title.startsWith('quorate ') && title !== 'COMMON OPTIONS') continue;
    const here = {};
    for (const [at, line] of rest.entries()) {
      if (/^\.B quorate .*\[options\]$/.test(line)) here.usage = line.slice('.B quorate '.length);
      if (/^\.B (?:-\w, )?--/.test(line))
        here[line.slice(3)] = /\[((?:required|default: |env: ).*)\]$/.exec(rest[at + 1])?.[1] ?? '';
    }
    found[title.replace('quorate ', '')] = here;
  }
  return found;
}

/** The package that an import really names: `"nats-2": "npm:nats@2.29.3"` is `nats`. */
function packageOf(name) {
  const { dependencies } = JSON.parse(readFileSync(inside('package.json'), 'utf8'));
  return /^npm:(.+)@[^@]+$/.exec(dependencies[name] ?? '')?.[1] ?? name;
}

/** Declarations that stand in a .d.ts, by name, without comments: one line each, so that a new member is no change. */
function declarations(file) {
  const text = readFileSync(file, 'utf8')
    .replace(/\/\*[\s\S]*?\*\//g, '')
    .replace(/^\s*\/\/.*$/gm, '');
  const own = {};
  const all = {};
  for (const part of text.split(/\n(?=(?:export|declare|import|interface|type|const)\b)/)) {
    const statement = part.trim();
    const from = /from '([^']+)';$/.exec(statement)?.[1];
    if (from !== undefined && statement.startsWith('export')) {
      const there = from.startsWith('.')
        ? declarations(path.join(path.dirname(file), from.replace(/\.js$/, '.d.ts')))
        : null;
      const names = /\{([^}]*)\}/
        .exec(statement)?.[1]
        .split(',')
        .map((each) => each.trim().replace(/^type /, ''))
        .filter(Boolean);
      for (const name of names ?? Object.keys(there)) {
        const [inner, outer = inner] = name.split(' as ');
        all[outer] = there?.[inner] ?? [`from ${packageOf(from)}`];
      }
      continue;
    }
    const name = /^export (?:declare )?(?:abstract )?(?:const|function|class|interface|type|enum) (\w+)/.exec(
      statement,
    )?.[1];
    if (name !== undefined) own[name] = [...(own[name] ?? []), ...lines(statement)];
  }
  return { ...all, ...own };
}

/** Lines, each with the names that it stands under. Not what is within schemas: their fields are in docs/protocol.md and docs/json.md. */
function lines(statement) {
  const isSchema = /^export declare const \w+: z\./.test(statement);
  const deepest = isSchema ? 0 : statement.includes('z.Zod') ? 2 : Number.POSITIVE_INFINITY;
  const above = [];
  return statement
    .replace(/^export (declare )?/, '')
    .split('\n')
    .flatMap((line) => {
      const depth = Math.floor((line.length - line.trimStart().length) / 4);
      const text = line.trim();
      above.length = depth;
      above[depth] = /^(?:readonly )?([\w'.-]+)/.exec(text)?.[1] ?? '';
      if (text === '' || /^[})\]>;,]+$|^readonly summary:/.test(text) || depth > deepest) return [];
      return [
        `${above
          .slice(1, depth)
          .map((each) => `${each}.`)
          .join('')}${text}`,
      ];
    });
}

/** Rows of the tables of a document, whose first cell is `code`: by headings and that cell, with the cells that `keep` names. */
function tables(name, keep) {
  const found = {};
  const at = [];
  let table = '';
  let where = '';
  for (const line of readFileSync(inside('docs', `${name}.md`), 'utf8').split('\n')) {
    const [, marks, title] = /^(#+) (.*)/.exec(line) ?? [];
    if (marks !== undefined) {
      at.length = marks.length - 1;
      at[marks.length - 1] = title;
      table = where = '';
    } else if (/^[A-Z].*:$/.test(line)) {
      // `Parameters:`, `Result:`, and within them `Where ok is true:`
      if (!line.startsWith('Where ')) table = ` ${line.slice(0, -1)}`;
      where = line.startsWith('Where ') ? `${table} ${line.slice(0, -1)}` : table;
    }
    const cells = line.startsWith('| ')
      ? line
          .replace(/<[^>]+>(?=`|<|$)|<a [^>]+><\/a>/g, '')
          .slice(2, -1)
          .split(' | ')
          .map((cell) => cell.trim())
      : [];
    if (cells[0]?.startsWith('`'))
      found[`${at.slice(1).join(' / ')}${where}: ${cells[0].replaceAll('`', '')}`] = keep(cells);
  }
  return found;
}
const type = ([, cell = '', note = '']) =>
  `${cell.replace(/\]\([^)]*\)/g, ']')}${/may be left out/.test(note) ? ', may be left out' : ''}${/default (`[^`]*`)/.exec(note)?.[0].replace(/^/, ', ') ?? ''}`;

function surface() {
  return {
    commands: commands(),
    exports: declarations(inside('dist/messaging/index.d.ts')),
    values: JSON.parse(
      run(
        '--input-type=module',
        '-e',
        `import * as all from ${JSON.stringify(`file://${inside('dist/messaging/index.js')}`)}; console.log(JSON.stringify(Object.fromEntries(Object.entries(all).map(([name, value]) => [name, typeof value]))))`,
      ),
    ),
    protocol: tables('protocol', type),
    json: tables('json', type),
    configKeys: tables('cli', ([, , flag = '']) => flag),
    errorCodes: tables('errors', (cells) => cells.at(-1)),
    metrics: tables('metrics', ([, kind = '', labels = '']) => `${kind} ${labels}`.slice(0, 80)),
  };
}

/**
 * Differences that were tried with both versions, and break nothing. Each says what the new form must still be, so that a further change is noticed.
 * A difference that breaks a program or a script does not belong here.
 */
const explained = [
  // 0.2.0 described a default that broke scripts of 0.1.0, whose wording and behaviour are back. replay.ts tests that behaviour.
  {
    where: 'commands › COMMON OPTIONS › --context NAME',
    holds: (was, is) =>
      was.includes('unless a config file names the cluster') &&
      is === 'default: the one in use, if there is no config file; env: QUORATE_CONTEXT',
  },
  // Optional fields at the end of a Raft message: the old ones keep their places, and code without the new ones compiles.
  { where: 'exports › raftLayouts', holds: (was, is) => is.startsWith(`${was.slice(0, -'];'.length)}, `) },
  // More types of events: the old ones are all there.
  {
    where: 'exports › clusterEventTypes',
    holds: (was, is) => was.match(/'[^']+'/g).every((type) => is.includes(type)),
  },
  // The same JSON; a marked context also has `label` and `color`, which are strings too.
  {
    where: 'json › quorate context list: contexts',
    holds: (was, is) => was === 'map of map of string or list of string' && is === 'map of object',
  },
  {
    where: 'json › quorate context add: context',
    holds: (was, is) => was === 'map of string or list of string' && is === 'object',
  },
];
const isExplained = (where, was, is) => explained.some((each) => each.where === where && each.holds(was, is));

/** What of `before` is missing in `after`. Texts are compared by their parts, so that a new choice of several is no change. */
function* gone(before, after, where) {
  if (after === undefined) yield `gone     ${where}`;
  else if (Array.isArray(before)) {
    for (const line of before)
      if (!after.some((each) => each === line || isExplained(where, line, each)))
        yield `changed  ${where}: no longer has  ${line}`;
  } else if (typeof before === 'object') {
    for (const [key, value] of Object.entries(before)) yield* gone(value, after[key], `${where} › ${key}`);
  } else if (
    !before.split(', ').every((part) => after.split(', ').includes(part)) ||
    (/left out/.test(after) && !/left out/.test(before))
  ) {
    if (!isExplained(where, before, after))
      yield `changed  ${where}: was  ${before || '(nothing)'}  is  ${after || '(nothing)'}`;
  }
}

const now = surface();
if (option === '--write') {
  mkdirSync(path.join(folder, commit), { recursive: true });
  writeFileSync(path.join(folder, commit, 'surface.json'), `${JSON.stringify(now, null, 1)}\n`, { flag: 'wx' });
}
const releases = readdirSync(folder, { withFileTypes: true })
  .filter((each) => each.isDirectory())
  .map(({ name }) => name);
if (releases.length === 0) throw new Error(`no release is kept in ${folder}`);
const results = releases.map((release) => {
  const kept = Object.entries(JSON.parse(readFileSync(path.join(folder, release, 'surface.json'), 'utf8')));
  return { release, kept, found: kept.flatMap(([part, before]) => [...gone(before, now[part], part)]) };
});
for (const { release, kept, found } of results)
  if (found.length === 0)
    console.log(
      `${release}  everything is there: ${kept.map(([part, all]) => `${Object.keys(all).length} ${part}`).join(', ')}`,
    );
const lost = results.flatMap(({ release, found }) => found.map((line) => `${release}  ${line}`));
for (const line of lost) console.log(line);
process.exitCode = lost.length > 0 ? 1 : 0;
