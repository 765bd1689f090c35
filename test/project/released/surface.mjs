#!/usr/bin/env node
// Checks that a checkout still has the public surface of the latest release. Needs only Node, but the checkout must be
// built (npm run setup).
//   node surface.mjs CHECKOUT                  prints each item of */surface.json that is gone or changed, and then
//                                              exits with 1. Additions are allowed, and so are the lines of removed.txt.
//   node surface.mjs CHECKOUT --write VERSION  if that passes, saves the surface of a new release as
//                                              VERSION/surface.json, in place of the earlier one.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const [checkout, option, version] = process.argv.slice(2);
const folder = path.dirname(fileURLToPath(import.meta.url));
const inside = (...parts) => path.join(path.resolve(checkout), ...parts);
if (
  checkout === undefined ||
  !existsSync(inside('dist/packed/quorate.js')) ||
  (option !== undefined && (option !== '--write' || version === undefined))
) {
  console.error('usage: surface.mjs CHECKOUT [--write VERSION], where CHECKOUT is a built checkout (npm run setup)');
  process.exit(2);
}
const run = (...args) =>
  execFileSync(process.execPath, args, {
    encoding: 'utf8',
    cwd: inside(),
    env: { ...process.env, COLUMNS: '100', NO_COLOR: '1' },
  });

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

/** The package that an import really names: `"nats": "npm:@nats-io/transport-node@3.5.0"` is `@nats-io/transport-node`. */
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
 * Yields what `after` lacks of `before`. Texts are compared part by part, so that a new alternative is not a change.
 */
function* gone(before, after, where) {
  if (after === undefined) yield `gone     ${where}`;
  else if (Array.isArray(before)) {
    for (const line of before) if (!after.includes(line)) yield `changed  ${where}: no longer has  ${line}`;
  } else if (typeof before === 'object') {
    for (const [key, value] of Object.entries(before)) yield* gone(value, after[key], `${where} › ${key}`);
  } else if (
    !before.split(', ').every((part) => after.split(', ').includes(part)) ||
    (/left out/.test(after) && !/left out/.test(before))
  ) {
    yield `changed  ${where}: was  ${before || '(nothing)'}  is  ${after || '(nothing)'}`;
  }
}

const removedFile = path.join(folder, 'removed.txt');
const fileOf = (name) => path.join(folder, name, 'surface.json');
const release = readdirSync(folder).find((name) => existsSync(fileOf(name)));
const now = surface();
const kept = Object.entries(JSON.parse(readFileSync(fileOf(release), 'utf8')));
const found = new Set(
  kept.flatMap(([part, before]) => [...gone(before, now[part], part)]).map((line) => line.trimEnd()),
);
const intended = new Set(readFileSync(removedFile, 'utf8').match(/^[^#\n].*/gm));
const unintended = [...found].filter((line) => !intended.has(line));
const outdated = [...intended].filter((line) => !found.has(line));

// Standard output has only the differences, in the form that removed.txt takes.
for (const line of unintended) console.log(line);
for (const line of outdated) console.error(`removed.txt has a line that is no difference: ${line}`);
if (unintended.length + outdated.length > 0) process.exitCode = 1;
else if (option === '--write') {
  mkdirSync(path.join(folder, version), { recursive: true });
  writeFileSync(fileOf(version), `${JSON.stringify({ ...now, schemas: schemas(false) }, null, 1)}\n`, { flag: 'wx' });
  rmSync(fileOf(release));
  writeFileSync(removedFile, `# The intended differences from ${version}, as surface.mjs prints them.\n`);
}
