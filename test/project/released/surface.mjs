#!/usr/bin/env node
// Checks that a checkout still has the public surface of each kept release. Needs only Node, but the checkout must be
// built (npm run setup).
//   node surface.mjs CHECKOUT                  prints each item of a */surface.json that is gone or changed, and then
//                                              exits with 1. Additions are allowed.
//   node surface.mjs CHECKOUT --write VERSION  saves the surface of a new release as VERSION/surface.json, unless that
//                                              file exists.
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
  execFileSync(node, args, { encoding: 'utf8', cwd: inside(), env: { ...process.env, COLUMNS: '100', NO_COLOR: '1' } });

/**
 * The commands, parsed from `quorate man`. For example: `{ "members join": { "usage": "members join ID [options]",
 * "--role ROLE": "default: voter" } }`
 */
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
    // The default image follows the releases of nats-server, and is no promise.
    if ('--nats-image IMAGE' in here) here['--nats-image IMAGE'] = '';
    found[title.replace('quorate ', '')] = here;
  }
  return found;
}

/** The package that an import really names: `"nats-2": "npm:nats@2.29.3"` is `nats`. */
function packageOf(name) {
  const { dependencies } = JSON.parse(readFileSync(inside('package.json'), 'utf8'));
  return /^npm:(.+)@[^@]+$/.exec(dependencies[name] ?? '')?.[1] ?? name;
}

/**
 * The declarations of a .d.ts file by name, without comments. Each is split into lines, so that a new member does not
 * count as a change.
 */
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

/**
 * Splits a declaration into lines, each prefixed with the names that enclose it. The contents of schemas are left out,
 * because their fields are in docs/reference/protocol.md and docs/reference/json.md.
 */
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

/** A page of the reference. Two of them link to shared types, and are read with these types written out. */
function page(name) {
  if (['json', 'protocol'].includes(name)) return run(inside('dist/test/project/docs/expanded.js'), name);
  return readFileSync(inside('docs', 'reference', `${name}.md`), 'utf8');
}

/**
 * The table rows of a document whose first cell is `code`, keyed by their headings and that cell. `keep` selects the
 * cells to compare.
 */
function tables(name, keep) {
  const found = {};
  const at = [];
  let table = '';
  let where = '';
  for (const line of page(name).split('\n')) {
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

/**
 * The definitions in docs/schemas, with a line for each field and type. A saved surface ends at each `$ref`, whose target
 * has its own lines. The current surface follows it, so that fields may move into a shared type.
 */
function schemas(followsRefs) {
  const names = existsSync(inside('docs/schemas'))
    ? readdirSync(inside('docs/schemas')).filter((name) => name.endsWith('.json'))
    : [];
  const files = Object.fromEntries(
    names.map((name) => [name, JSON.parse(readFileSync(inside('docs/schemas', name), 'utf8')).$defs]),
  );
  function* fields(file, schema, at, above) {
    if (schema.$ref !== undefined) {
      const [other, name] = schema.$ref.split('#/$defs/');
      const target = files[other || file]?.[name] ?? {};
      if (followsRefs && !above.includes(target)) yield* fields(other || file, target, at, [...above, target]);
      else yield `${at} ${target.type ?? 'any'}`;
      return;
    }
    for (const type of [schema.type ?? 'any'].flat()) yield `${at} ${type}`;
    for (const choice of schema.anyOf ?? schema.oneOf ?? []) yield* fields(file, choice, at, above);
    for (const [name, field] of Object.entries(schema.properties ?? {}))
      yield* fields(file, field, `${at}.${name}`, above);
    for (const item of [schema.items, schema.additionalProperties])
      if (typeof item === 'object') yield* fields(file, item, `${at}[]`, above);
  }
  const definitions = (file) =>
    Object.entries(files[file]).map(([name, schema]) => [name, [...new Set(fields(file, schema, '', []))]]);
  return Object.fromEntries(names.map((file) => [file, Object.fromEntries(definitions(file))]));
}

/** The run-time type of each export of an entry point. It is imported through `exports` in package.json, as in a program. */
function values(entry) {
  const types = 'Object.fromEntries(Object.entries(all).map(([name, value]) => [name, typeof value]))';
  return JSON.parse(
    run('--input-type=module', '-e', `import * as all from '${entry}'; console.log(JSON.stringify(${types}))`),
  );
}

function surface() {
  return {
    commands: commands(),
    exports: declarations(inside('dist/messaging/index.d.ts')),
    values: values('quorate'),
    testingExports: declarations(inside('dist/messaging/testing/index.d.ts')),
    testingValues: values('quorate/testing'),
    protocol: tables('protocol', type),
    json: tables('json', type),
    schemas: schemas(true),
    configKeys: tables('cli', ([, , flag = '']) => flag),
    errorCodes: tables('errors', (cells) => cells.at(-1)),
    metrics: tables('metrics', ([, kind = '', labels = '']) => `${kind} ${labels}`.slice(0, 80)),
  };
}

/**
 * Differences that were tested with both versions, and break nothing. Each entry specifies the new form, so that a
 * further change is detected. A difference that breaks a program or a script does not belong here.
 */
const explained = [
  // The releases word this default differently. The behaviour is that of 0.3.0, which open.sh tests.
  {
    where: 'commands › COMMON OPTIONS › --context NAME',
    holds: (_was, is) => is === 'default: the one in use, unless a config file sets it aside; env: QUORATE_CONTEXT',
  },
  // The default image follows the releases of nats-server, and is not a promise.
  { where: 'commands › deploy plan › --nats-image IMAGE', holds: (_was, is) => is.startsWith('default: ') },
  // Optional fields were added at the end of a Raft message. The old fields keep their positions, and old code
  // compiles.
  { where: 'exports › raftLayouts', holds: (was, is) => is.startsWith(`${was.slice(0, -'];'.length)}, `) },
  // The same JSON. Release 0.11.0 also omits `before` for a new field, and `after` for a removed one; only the description was wrong.
  ...['before', 'after'].map((key) => ({
    where: `json › quorate model diff: fields[].${key}`,
    holds: (was, is) => was === 'any' && is === 'any, may be left out',
  })),
  // Event types were added, and all old ones remain.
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

/**
 * Yields what `after` lacks of `before`. Texts are compared part by part, so that a new alternative is not a change.
 */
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
  writeFileSync(
    path.join(folder, commit, 'surface.json'),
    `${JSON.stringify({ ...now, schemas: schemas(false) }, null, 1)}\n`,
    { flag: 'wx' },
  );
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
