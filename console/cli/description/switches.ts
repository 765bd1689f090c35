/**
 * Reads the values of boolean flags. The parser of yargs takes every value except `true` for false, so `--dry-run=yes`
 * would write. Each value is therefore checked here, and passed on as `true` or `false`.
 */

import { usageError } from '../../terminal/context.js';
import { booleanOf } from './booleans.js';
import type { SettingText } from './described.js';

export type Switch = Pick<SettingText, 'flag' | 'alias' | 'alsoTrue'>;

/** `--name=VALUE`, or a group of short flags whose last one has a value, as in `-qy=VALUE` and `-y1`. */
const withValue = /^(--([^=]+))=(.*)$|^(-[a-z]*([a-z]))(?:=|(?=[^a-z]))(.*)$/is;

/** @throws QuorateError `usage` if a boolean flag has a value that is neither true nor false. */
export function withPlainBooleans(args: readonly string[], switches: readonly Switch[]): readonly string[] {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  return args.map((arg, at) => {
    const [head, name, value = ''] = (withValue.exec(arg) ?? []).slice(1).filter((part) => part !== undefined);
    if (at >= end || name === undefined) return arg;
    const found = switches.find(({ flag, alias }) => name === flag || name === alias);
    return found === undefined ? arg : `${head}=${valueOfSwitch(found, value)}`;
  });
}

function valueOfSwitch({ flag, alsoTrue = [] }: Switch, given: string): boolean {
  // Quotes remain if no shell has read the line, as in the arguments of a container.
  const word = given.replace(/^(["'])(.*)\1$/, '$2');
  const value = alsoTrue.includes(word.trim().toLowerCase()) || booleanOf(word);
  if (value !== undefined) return value;
  throw usageError(
    `--${flag}: ${JSON.stringify(given)} must be ${[...alsoTrue, 'true'].join(', ')} or false`,
    `Give --${flag} without a value to turn it on, or leave it out.`,
  );
}

/** The remedy for `--no-NAME` if only `--NAME` exists, and the reverse. The nearest name would mean the opposite. */
export function negationRemedy(name: string, switches: readonly Switch[]): string | undefined {
  const opposite = name.startsWith('no-') ? name.slice('no-'.length) : `no-${name}`;
  if (!switches.some(({ flag }) => flag === opposite)) return undefined;
  return `Leave it out, or give --${opposite}=false.`;
}
