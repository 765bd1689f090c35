/** The manual page, which is generated from the command definitions. */

import { softwareVersion } from '../../../messaging/version.js';
import { commandLine, type Described, type SettingText } from './described.js';
import { allSettings, describeSetting, flagText, usageLines, visibleSettings } from './help.js';

export function renderMan(root: Described, commands: readonly Described[]): string {
  const shown = commands.filter((each) => each.path[0] !== 'help' && each.isGroup !== true);
  const example = commands.find((each) => each.path[0] === 'status') ?? root;
  const common = allSettings(example).filter((each) => each.group !== 'Options' && each.flag !== undefined);
  return [
    `.TH QUORATE 1 "" "quorate ${softwareVersion}" "Quorate"`,
    // Turn off hyphenation, so that options and variables can be copied from the page. The register HY must be set too,
    // because groff resets hyphenation from it at each heading.
    '.nr HY 0',
    '.nh',
    '.ad l',
    '.SH NAME',
    `quorate \\- ${escaped(lowerFirst(root.summary))}`,
    '.SH SYNOPSIS',
    '.B quorate',
    '.I COMMAND',
    '[\\fIOPTION\\fR ...]',
    '.SH DESCRIPTION',
    escaped(root.description ?? ''),
    '.SH COMMANDS',
    ...shown.flatMap((command) => commandLines(command, commands)),
    '.SH COMMON OPTIONS',
    'All commands that connect to NATS accept these options.',
    ...common.flatMap(settingLines),
    '.SH EXIT STATUS',
    ...exitCodes.flatMap(([code, meaning]) => ['.TP', `.B ${code}`, escaped(meaning)]),
    '.SH ENVIRONMENT',
    'If an option can be set through an environment variable, its description above names that variable.',
    '.SH FILES',
    ...files.flatMap(([name, what]) => ['.TP', `.I ${escaped(name)}`, escaped(what)]),
    '',
  ].join('\n');
}

const exitCodes = [
  ['0', 'Done.'],
  ['1', 'Refused, or failed; for quorate status: the cluster needs attention now.'],
  ['2', 'The command line or the configuration is not valid.'],
  ['129, 130, 143', 'Terminated by SIGHUP, SIGINT or SIGTERM.'],
] as const;

const files = [
  ['./quorate.yaml, ~/.config/quorate/config.yaml', 'Settings; only the first file that exists is read.'],
  ['~/.config/quorate/contexts.yaml', 'Clusters by name; see quorate context.'],
  ['~/.config/quorate/keys.yaml', 'Key bindings of the console.'],
] as const;

function commandLines(command: Described, commands: readonly Described[]): readonly string[] {
  const options = visibleSettings(command, 'Options');
  return [
    `.SS ${escaped(commandLine(command.path))}`,
    escaped(`${command.summary}.`),
    ...(command.description === undefined ? [] : ['.PP', escaped(command.description)]),
    '.PP',
    ...usageLines(command, commands).flatMap((line) => [`.B ${escaped(line)}`, '.br']),
    ...Object.values(command.args).flatMap((each) => [
      '.TP',
      `.I ${escaped(each.placeholder)}`,
      escaped(each.describe),
    ]),
    ...options.flatMap(settingLines),
    ...Object.entries(command.examples).flatMap(([comment, line]) => [
      '.PP',
      escaped(/[.?!]$/.test(comment) ? comment : `${comment}:`),
      '.EX',
      `.RS 4`,
      escaped(line),
      '.RE',
      '.EE',
    ]),
  ];
}

function settingLines(setting: SettingText): readonly string[] {
  return ['.TP', `.B ${escaped(flagText(setting).trim())}`, escaped(describeSetting(setting))];
}

/** Escapes text for groff: a leading dot or quote would be a request, and a dash would become a hyphen. */
function escaped(text: string): string {
  return text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .split('\n')
    .map((line) => (/^[.']/.test(line) ? `\\&${line}` : line))
    .join('\n.br\n');
}

function lowerFirst(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1);
}
