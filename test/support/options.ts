/**
 * Parses the options of test commands (simulator, benchmarks, chaos). `--help` shows examples. An invalid option gives a one-line
 * error and exit code 2.
 */
import { type ParseArgsOptionsConfig, parseArgs } from 'node:util';

/**
 * Options for `parseArgs`, each with a description for `--help` and, optionally, the kind of number that it requires.
 */
type Described<Options extends ParseArgsOptionsConfig> = {
  readonly [Name in keyof Options]: Options[Name] & { readonly describe: string; readonly number?: 'whole' | 'any' };
};

export interface Usage {
  /** The command as it is typed, without `--`: `npm run faults simulate`. */
  readonly command: string;
  /** Purpose of the command, in one sentence. */
  readonly purpose: string;
  /** Arguments of the command, each with its explanation. */
  readonly examples: readonly (readonly [string, string])[];
}

export function readOptions<const Options extends ParseArgsOptionsConfig>(
  usage: Usage,
  options: Described<Options>,
): ReturnType<typeof parseArgs<{ options: Options }>>['values'] {
  return readArguments(usage, options, false).values;
}

/** Parses the options and the remaining arguments. */
export function readArguments<const Options extends ParseArgsOptionsConfig>(
  usage: Usage,
  options: Described<Options>,
  allowPositionals = true,
): Pick<ReturnType<typeof parseArgs<{ options: Options; allowPositionals: true }>>, 'values' | 'positionals'> {
  if (process.argv.slice(2).some((each) => each === '--help' || each === '-h')) {
    process.stdout.write(helpOf(usage, options));
    process.exit(0);
  }
  try {
    const { values, positionals } = parseArgs<{ options: Options; allowPositionals: boolean }>({
      options,
      allowPositionals,
    });
    checkNumbers(values, options);
    return { values, positionals };
  } catch (error) {
    return refuse(usage, error instanceof Error ? error.message : String(error));
  }
}

/** Ends the process with a one-line error about the options. */
export function refuse({ command }: Usage, reason: string): never {
  const [sentence = reason] = reason.split('. ');
  process.stderr.write(
    `${sentence.replaceAll('\n', ' ').replace(/\.$/, '')}; \`${command} -- --help\` lists the options\n`,
  );
  process.exit(2);
}

function checkNumbers(values: Readonly<Record<string, unknown>>, options: Described<ParseArgsOptionsConfig>): void {
  for (const [name, { number }] of Object.entries(options)) {
    const given = values[name];
    if (number === undefined || typeof given !== 'string') continue;
    const value = given.trim() === '' ? Number.NaN : Number(given);
    const fits = number === 'whole' ? Number.isSafeInteger(value) : Number.isFinite(value);
    if (!fits || value < 0)
      throw new RangeError(`--${name} takes a ${number === 'whole' ? 'whole ' : ''}number, not ${given}`);
  }
}

function helpOf({ command, purpose, examples }: Usage, options: Described<ParseArgsOptionsConfig>): string {
  const rows = Object.entries(options).map(([name, { type, default: otherwise, describe }]) => {
    const given = type === 'boolean' ? '' : ' VALUE';
    return [`--${name}${given}`, `${describe}${typeof otherwise === 'string' ? ` (${otherwise})` : ''}`] as const;
  });
  const shown = examples.map(([rest, what]) => [rest === '' ? command : `${command} -- ${rest}`, what] as const);
  const sections = [`${command} -- [OPTION ...]`, purpose, tableOf(rows), `Examples:\n${tableOf(shown)}`];
  return `${sections.join('\n\n')}\n`;
}

function tableOf(rows: readonly (readonly [string, string])[]): string {
  const width = Math.max(...rows.map(([first]) => first.length));
  return rows.map(([first, second]) => `  ${first.padEnd(width)}  ${second}`.trimEnd()).join('\n');
}
