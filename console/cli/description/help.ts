/** Generates the help text from the command definitions. */

import { cells, fitted, wrap } from '../../presentation/text.js';
import { commonFlags } from './common-flags.js';
import { commandLine, type Described, type SettingGroup, type SettingText } from './described.js';

export interface HelpOptions {
  readonly width: number;
  readonly bold: (text: string) => string;
  /** The groups of settings to show. Default: all groups. */
  readonly groups?: readonly SettingGroup[];
}

const indent = 2;
const groups: readonly SettingGroup[] = ['Options', 'Connection', 'Output'];

/** Every setting of a command, including the common ones. */
export function allSettings(command: Described): readonly SettingText[] {
  const own = Object.values(command.settings);
  // A command's own setting replaces a common one with the same flag.
  return [...own, ...Object.values(commonFlags).filter((each) => own.every(({ flag }) => flag !== each.flag))];
}

export function renderHelp(command: Described, commands: readonly Described[], options: HelpOptions): string {
  const sections = [
    [command.summary.concat('.')],
    command.description === undefined
      ? []
      : command.description.split('\n').flatMap((line) => wrap(line, options.width)),
    section('Usage', usageLines(command, commands), options),
    ...commandSections(command, commands, options),
    section(
      'Arguments',
      rows(
        Object.values(command.args).map((each) => [each.placeholder, each.describe]),
        options.width,
      ),
      options,
    ),
    ...(options.groups ?? groups).map((group) => section(group, settingRows(command, group, options.width), options)),
    section('Examples', exampleLines(command), options),
    footer(command, commands, options),
  ];
  return `${sections
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')}\n`;
}

function commandSections(
  command: Described,
  commands: readonly Described[],
  options: HelpOptions,
): (readonly string[])[] {
  const children = childrenOf(command, commands);
  const nameOf = ({ path }: Described): string => path.at(-1) ?? '';
  // The summaries of all topics begin in the same column.
  const left = Math.max(0, ...children.map((each) => nameOf(each).length));
  const topics = command.path.length === 0 ? byTopic(children) : [['Commands', children] as const];
  return topics.map(([title, members]) => {
    const pairs = members.map((each) => [nameOf(each).padEnd(left), each.summary] as const);
    return section(title, rows(pairs, options.width), options);
  });
}

export function childrenOf<C extends Described>(command: Described, commands: readonly C[]): readonly C[] {
  const depth = command.path.length + 1;
  return commands.filter(
    (each) => each.path.length === depth && command.path.every((word, index) => each.path[index] === word),
  );
}

export function usageLines(command: Described, commands: readonly Described[]): readonly string[] {
  const line = commandLine(command.path);
  const words = Object.values(command.args).map((each) => {
    const name = each.repeatable === true ? `${each.placeholder}...` : each.placeholder;
    return each.required === true ? name : `[${name}]`;
  });
  const lines = command.isGroup === true ? [] : [[line, ...words, '[options]'].join(' ')];
  if (childrenOf(command, commands).length > 0) lines.push(`${line} COMMAND`);
  return lines;
}

export function describeSetting(setting: SettingText): string {
  const more: string[] = [];
  if (setting.required === true) more.push('required');
  if (setting.defaultText !== undefined) more.push(`default: ${setting.defaultText}`);
  if (setting.env !== undefined) more.push(`env: ${setting.env}`);
  return more.length === 0 ? setting.describe : `${setting.describe} [${more.join('; ')}]`;
}

export function flagText(setting: SettingText): string {
  const short = setting.alias === undefined ? '    ' : `-${setting.alias}, `;
  return `${short}--${setting.flag}${setting.placeholder === undefined ? '' : ` ${setting.placeholder}`}`;
}

export function visibleSettings(command: Described, group: SettingGroup): readonly SettingText[] {
  return allSettings(command).filter((each) => each.group === group && each.hidden !== true && each.flag !== undefined);
}

function settingRows(command: Described, group: SettingGroup, width: number): readonly string[] {
  if (command.isGroup === true && group !== 'Output') return [];
  const found: [string, string][] = visibleSettings(command, group).map((each) => [
    flagText(each),
    describeSetting(each),
  ]);
  if (group === 'Output') found.push(['-h, --help', 'Show this help']);
  return rows(found, width);
}

function exampleLines(command: Described): readonly string[] {
  return Object.entries(command.examples).flatMap(([comment, line]) => [
    `${' '.repeat(indent)}# ${comment}`,
    `${' '.repeat(indent)}${line}`,
  ]);
}

function footer(command: Described, commands: readonly Described[], options: HelpOptions): readonly string[] {
  if (command.path.length > 0 && childrenOf(command, commands).length === 0) return [];
  return wrap(`\`${commandLine(command.path)} COMMAND --help\` says more about a command.`, options.width);
}

function section(title: string, lines: readonly string[], options: HelpOptions): readonly string[] {
  return lines.length === 0
    ? []
    : [
        options.bold(`${title}:`),
        ...lines.map((line) => (line.startsWith(' ') ? line : `${' '.repeat(indent)}${line}`)),
      ];
}

/** Formats two columns. If the first text is too long, the second begins on the next line. */
function rows(pairs: readonly (readonly [string, string])[], width: number): readonly string[] {
  const left = Math.min(28, Math.max(0, ...pairs.map(([name]) => cells(name))));
  const margin = ' '.repeat(indent + left + 2);
  return pairs.flatMap(([name, describe]) => {
    const lines = wrap(describe, Math.max(20, width - margin.length));
    if (cells(name) > left) return [' '.repeat(indent) + name, ...lines.map((line) => margin + line)];
    const head = ' '.repeat(indent) + fitted(name, left);
    return lines.map((line, index) => (index === 0 ? `${head}  ${line}` : margin + line).trimEnd());
  });
}

const topics: Readonly<Record<string, readonly string[]>> = {
  'Watch a cluster': ['status', 'console', 'routers', 'events', 'incidents'],
  'Change the model': ['apply', 'diff', 'rollout', 'model', 'import', 'export'],
  'Try out and set up': ['demo', 'deploy', 'context', 'auth', 'node', 'router', 'bootstrap'],
  'Manage controllers': ['members', 'operations', 'upgrade', 'migrate'],
  'Back up and recover': ['snapshot', 'restore', 'recover', 'reset'],
  Troubleshoot: ['check', 'doctor', 'verify', 'log-level', 'support-bundle'],
};

/** The commands under the title of each topic. Those that belong to no topic come last. */
export function byTopic<C extends Described>(commands: readonly C[]): readonly (readonly [string, readonly C[]])[] {
  const named = (name: string): readonly C[] => commands.filter(({ path }) => path[0] === name);
  const grouped = Object.entries(topics).map(([title, names]) => [title, names.flatMap(named)] as const);
  const others = commands.filter((command) => grouped.every(([, members]) => !members.includes(command)));
  return [...grouped, ['Other commands', others]];
}
