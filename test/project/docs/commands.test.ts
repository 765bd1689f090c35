/** The program accepts every command line and config file in the documents. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { parse } from 'yaml';
import { nodeCommand } from '../../../console/cli/commands/controller/node.js';
import { commands, root } from '../../../console/cli/commands/index.js';
import { loadConfigFile } from '../../../console/cli/config/file.js';
import { resolveSettings, type Sources } from '../../../console/cli/config/resolve.js';
import type { SettingTable } from '../../../console/cli/config/setting.js';
import { allSettings } from '../../../console/cli/description/help.js';
import { parseLine } from '../../../console/cli/description/parse.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { documents } from './links.js';

interface Typed {
  readonly where: string;
  readonly line: string;
}

/** Returns the `quorate` commands in a document's code blocks, without pipes, redirections and comments. */
function linesIn({ name, text }: { readonly name: string; readonly text: string }): readonly Typed[] {
  const blocks = [...text.matchAll(/^```(?:sh|text)\n([\s\S]*?)^```/gm)].map(([, block = '']) => block);
  return blocks
    .join('\n')
    .replaceAll('\\\n', ' ')
    .split('\n')
    .flatMap((each) => each.split(/; |&& |\|\| /))
    .map((each) => each.trim().replace(/^sudo /, ''))
    .filter((each) => each.startsWith('quorate '))
    .map((each) => ({ where: name, line: each.replace(/\s+(#|\||2?>|&|<).*$/, '') }));
}

/** Splits a line into words as a shell does, and removes the quotes. */
function wordsOf(line: string): readonly string[] {
  return [...line.matchAll(/(?:'[^']*'|"[^"]*"|[^\s'"])+/g)].map(([word]) => word.replace(/['"]/g, ''));
}

/**
 * Returns the error for these settings, or null. Missing settings are allowed, because they may come from elsewhere.
 */
function refusalOf(settings: SettingTable, sources: Sources): string | null {
  const given = Object.fromEntries(
    Object.entries(settings).filter(
      ([, { flag, key }]) =>
        (flag !== undefined && sources.flags[flag] !== undefined) ||
        (key !== undefined && sources.file?.get(key) !== undefined),
    ),
  );
  try {
    resolveSettings(given, sources);
    return null;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

function refusalOfLine(line: string): string | null {
  try {
    const { command, flags } = parseLine(wordsOf(line).slice(1), root, commands);
    return refusalOf(command.settings, { flags, env: {}, file: null });
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

test('the check of command lines detects an unknown command, an unknown flag and an invalid value', (t) => {
  t.is(refusalOfLine('quorate members join ctrl4 --dry-run'), null);
  t.regex(refusalOfLine('quorate members jion ctrl4') ?? '', /jion/);
  t.regex(refusalOfLine('quorate status --no-such-flag') ?? '', /no-such-flag/);
  t.regex(refusalOfLine('quorate node --http nowhere:at:all') ?? '', /--http/);
});

test('every quorate command line in the docs is valid', (t) => {
  const lines = documents().flatMap(linesIn);
  t.true(lines.length > 50, `${lines.length} lines`);
  for (const { where, line } of lines) t.is(refusalOfLine(line), null, `${where}: ${line}`);
});

test('every config file in the docs loads, and its settings are valid', (t) => {
  const keys = new Set(commands.flatMap(allSettings).flatMap(({ key }) => (key === undefined ? [] : [key])));
  const blocks = documents().flatMap(({ name, text }) =>
    [...text.matchAll(/^```yaml\n([\s\S]*?)^```/gm)].map(([, block = '']) => ({ name, block })),
  );
  const ours = blocks.filter(({ block }) => {
    const top = Object.keys(parse(block.split(/^---$/m)[0] ?? '') as object);
    return ['cluster', 'nats', 'node', 'router'].some((key) => top.includes(key));
  });
  t.true(ours.length >= 2);
  for (const { name, block } of ours) {
    const file = path.join(temporaryDirectory('config'), 'quorate.yaml');
    writeFileSync(file, block);
    t.notThrows(() => {
      const read = loadConfigFile(file, keys);
      t.is(refusalOf(nodeCommand.settings, { flags: {}, env: {}, file: read }), null, name);
    }, name);
  }
});
