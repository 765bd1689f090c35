/** Compares the `--json` output of every command that tests run with the schemas behind docs/reference/json.md. */
import { isDeepStrictEqual } from 'node:util';
import { commands, root } from '../../console/cli/commands/index.js';
import { parseLine } from '../../console/cli/description/parse.js';
import { jsonOutputs } from '../project/docs/json-output.js';
import { problemsOf } from './published-schemas.js';

/** The definitions of commands.json that an output has matched in this process. */
export const matchedDefinitions = new Set<string>();

/** Throws if the command's output does not match its documented schema, or the published file. */
export function checkJsonShape(args: readonly string[], stdout: string): void {
  const { command, words } = parseLine(args, root, commands);
  const output = jsonOutputs[command.path.join(' ')];
  if (output === undefined || stdout.trim() === '') return;
  const flag = Object.keys(output.withFlag ?? {}).find((each) => args.includes(`--${each}`));
  const special = flag === undefined ? undefined : output.withFlag?.[flag];
  const schema = special ?? (words.length > 0 ? undefined : output.withoutArguments) ?? output.schema;
  const variant = flag === undefined ? (schema === output.schema ? '' : '.without-arguments') : `--${flag}`;
  const definition = command.path.join('.') + variant;
  const isLines = output.lines === true || args.includes('--watch');
  const documents = isLines && flag === undefined ? stdout.trim().split('\n') : [stdout];
  for (const each of documents) {
    let value: unknown;
    try {
      value = JSON.parse(each);
    } catch {
      // The output has several documents, or was cut because the test ended the command.
      return;
    }
    const parsed = schema.safeParse(value);
    if (!parsed.success) throw new Error(`quorate ${args.join(' ')} printed something else: ${parsed.error.message}`);
    // Parsing drops unknown fields, so a difference means that the output has more than the schema.
    // Every result may have `warnings`, which the published file describes.
    const { warnings } = Object(value);
    if (!isDeepStrictEqual(JSON.parse(JSON.stringify({ warnings, ...Object(parsed.data) })), value))
      throw new Error(`quorate ${args.join(' ')} printed more than docs/reference/json.md says: ${each}`);
    const problems = problemsOf('commands.json', definition, value);
    if (problems !== '') throw new Error(`docs/schemas refuses the output of quorate ${args.join(' ')}: ${problems}`);
    matchedDefinitions.add(definition);
  }
}
