/**
 * Every command that a refusal, a check or a message suggests exists, and accepts the suggested options and arguments.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { commands, root } from '../../../../console/cli/commands/index.js';
import { parseLine } from '../../../../console/cli/description/parse.js';
import { aimedText } from '../../../../console/presentation/aimed-commands.js';
import { suggestedCommands } from '../../../../console/presentation/suggested-commands.js';
import { shellOperands, shellOption } from '../../../../messaging/util/shell-word.js';
import { errorTable } from '../../../../messaging/wire/errors.js';
import { startRules } from '../../../../node/member/start/decide-start.js';
import { defaultRemedy } from '../../../../node/workflows/checks/check.js';
import { workflows } from '../../../../node/workflows/index.js';
import { aimAt } from '../../../support/aim.js';
import { checkoutRoot } from '../../../support/checkout.js';

/** Returns the `quorate` commands that a text names between backticks. */
const commandsIn = (text: string): readonly string[] =>
  [...text.matchAll(/`quorate ([^`]+)`/g)].map((match) => match[1] ?? '');

/** Returns why the line could not be run as written, or undefined. `{directory}` and `${id}` each count as one word. */
function problemOf(line: string, isToBeRun = true): string | undefined {
  const words = line
    .replaceAll(/\$\{shellOption\('([\w-]+)'[^}]*\}/g, '--$1 word')
    .replaceAll(/\$\{shellOperands\(\[[^}]*\}/g, 'word word')
    .replaceAll(/\$\{flagsOf\(\w+\)\.dirAndNats\}/g, ' --dir word --nats word')
    .replaceAll(/\$?\{[^}]*\}+/g, 'word')
    .trim()
    .split(/\s+/);
  try {
    const { command, flags, words: rest, wantsHelp } = parseLine(words, root, commands);
    if (wantsHelp || !isToBeRun) return undefined;
    if (command.execute === undefined) return 'only a group of commands has this name';
    const args = Object.values(command.args);
    const missing = args.filter((each) => each.required === true).length - rest.length;
    if (missing > 0) return `${missing} of its arguments are missing`;
    if (rest.length > args.length && !args.some((each) => each.repeatable === true)) return 'it takes fewer arguments';
    // A remedy that works on a directory must name the directory.
    if (['reset', 'doctor'].includes(command.path.join(' ')) && !('data-dir' in flags)) return 'it needs --data-dir';
    return undefined;
  } catch (error) {
    return String(error);
  }
}

const sources: ReadonlyMap<string, string> = new Map(
  ['console', 'messaging', 'node'].flatMap((folder) =>
    readdirSync(join(checkoutRoot, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.tsx?$/.test(name))
      .map((name): [string, string] => [
        join(folder, name),
        // Strip comments, which users never see, and unescape the backticks in template strings.
        readFileSync(join(checkoutRoot, folder, name), 'utf8')
          .replaceAll(/\/\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, '')
          .replaceAll('\\`', '`'),
      ]),
  ),
);

test('the checker of suggested commands detects an unknown command, an unknown option and wrong arguments', (t) => {
  t.regex(problemOf('rescue --from FILE') ?? '', /has no command/);
  t.regex(problemOf('reset --data-dir {directory} --force') ?? '', /has no option --force/);
  t.regex(problemOf('reset') ?? '', /needs --data-dir/);
  t.regex(problemOf('members remove') ?? '', /missing/);
  t.regex(problemOf('status now') ?? '', /fewer/);
  t.is(problemOf('reset --data-dir {directory}'), undefined);
  t.is(problemOf('members join $' + '{this.id}'), undefined);
});

test('the table of errors, the start-up table and the checks name commands that exist', (t) => {
  const refusals = startRules.flatMap(({ name, outcome }) =>
    typeof outcome === 'string' ? [] : [[`start-up: ${name}`, outcome.remedy] as const],
  );
  const checks = Object.values(workflows).flatMap((workflow) =>
    workflow.checks.map((check) => [`check: ${check.name}`, defaultRemedy(check, { target: 'ID' })] as const),
  );
  const errors = Object.entries(errorTable).map(([code, { remedy }]) => [`error: ${code}`, remedy] as const);
  let named = 0;
  for (const [where, remedy] of [...refusals, ...checks, ...errors]) {
    for (const line of commandsIn(remedy)) {
      if (line.startsWith('COMMAND')) continue;
      named += 1;
      t.is(problemOf(line), undefined, `${where}: quorate ${line}`);
    }
  }
  t.true(named > 40, `${named}`);
});

test('paths in suggested commands are quoted for the shell', (t) => {
  const unquoted = /(--data-dir |quorate restore )\$\{(?!shell(?:Word|Operands)\()[^}]*\}+/g;
  t.regex('`quorate reset --data-dir $' + '{directory}`', unquoted);
  for (const [file, source] of sources) t.deepEqual([...source.matchAll(unquoted)].flat(), [], file);
});

test('an id in a suggested command is not parsed as an option, even if it begins with a hyphen', (t) => {
  const bare =
    /quorate (?:members|operations|routers|context|auth \w+|model \w+) \w+ \$\{(?!shellOp|kind|role)[^}]*\}/g;
  t.regex('`quorate members join $' + '{id}`', bare);
  for (const [file, source] of sources) t.deepEqual([...source.matchAll(bare)].flat(), [], file);
  for (const id of ['n1', '-n1', '-y', '--yes']) {
    const parsed = (line: string) => parseLine(line.split(' '), root, commands);
    const { words, flags } = parsed(`members replace ${shellOperands([id, 'n2'], ' --dry-run')}`);
    t.deepEqual([words, flags], [[id, 'n2'], { 'dry-run': true }]);
    t.deepEqual(parsed(`snapshot create ${shellOption('node', id)}`).flags, { node: id });
  }
});

test('remedies, descriptions and messages throughout the source name only valid commands', (t) => {
  let named = 0;
  for (const [file, source] of sources) {
    for (const [, field, text = ''] of source.matchAll(
      /(remedy|description|command|message):?\s*(['"`].*['"`]),?$/gm,
    )) {
      for (const line of commandsIn(text)) {
        if (/COMMAND|[|]/.test(line)) continue;
        named += 1;
        // A description only mentions commands, whereas a remedy must be complete enough to run.
        t.is(problemOf(line, field !== 'description'), undefined, `${file}: quorate ${line}`);
      }
    }
  }
  t.true(named > 20, `${named}`);
});

/** The strings of a source file. An expression is a word if it follows a space, and otherwise stands for more options. */
function stringsIn(file: string): readonly string[] {
  let source = readFileSync(join(checkoutRoot, file), 'utf8')
    .replaceAll(/^\s*\/\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, '')
    .replaceAll(/\$\{shellOption\('([\w-]+)'[^}]*\}/g, '--$1 word');
  const innermost = /([ =]?)\$\{(?:[^{}]|(?<!\$)\{[^{}]*\})*\}/g;
  while (source.search(innermost) !== -1)
    source = source.replaceAll(innermost, (_all, before) => (before === '' ? '' : `${before}word`));
  return [...source.matchAll(/(?<!name: )(['"`])((?:\\.|(?!\1)[^\\\n])*)\1/g)].map(([, , text = '']) =>
    text.replaceAll('\\n', '\n').replaceAll('\\`', '`'),
  );
}

test('the parser accepts every command in the source after it was aimed', (t) => {
  const aim = aimAt('--config c', '--context a', '--nats b', '--cluster c', '--tls-first', '--creds-file d', '--as e');
  const aimed = [...sources.keys()].flatMap((file) =>
    stringsIn(file)
      .flatMap((text) => suggestedCommands(aimedText(text, aim)))
      .filter(({ words }) => words.join(' ').includes('--context a'))
      .map(({ words }) => ({
        file,
        line: words
          .slice(1)
          .join(' ')
          .replace(/ (?:[|<>]|&&) .*/, ''),
      })),
  );
  // In these, an expression stands for the verb or for several options.
  const computed = ['console word', 'recover word word', 'restore --from FILE word word', 'members word word'];
  const problems = aimed.flatMap(({ file, line }) => {
    if (computed.some((start) => line.startsWith(`${start} --`))) return [];
    const problem = problemOf(line.replaceAll(/'[^']*'/g, 'word'));
    // A text may mention a command without its arguments.
    return problem === undefined || problem.endsWith('are missing') ? [] : [`${file}: ${line}: ${problem}`];
  });
  t.deepEqual(problems, []);
  t.true(aimed.length > 300, `${aimed.length}`);
});
