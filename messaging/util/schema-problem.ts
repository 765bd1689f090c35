/**
 * Explains in plain English why a value does not match its schema, because zod's own messages are written for
 * programmers.
 */
import type * as z from 'zod';
import { formatCount, plural } from './words.js';

/**
 * Options for `safeParse` wherever a person reads the failure. Each message continues a sentence that begins with the
 * name of the field. A message that the schema itself defines takes precedence. These options are not set globally with
 * `z.config`, because that would also change the messages of programs that use this package.
 */
export const plainWords = { error: messageOf };

/**
 * Describes the first issue, such as `spec.cost: must be a number`. `whole` names the value if the issue is not about a
 * single field.
 */
export function firstProblem({ issues: [issue] }: z.ZodError, whole: string): string {
  return `${issue?.path.map(String).join('.') || whole}: ${issue?.message ?? 'is not valid'}`;
}

const typeWords: Readonly<Record<string, string>> = {
  string: 'text',
  number: 'a number',
  int: 'a whole number',
  boolean: 'true or false',
  array: 'a list',
  tuple: 'a list',
  object: 'a map of keys and values',
  record: 'a map of keys and values',
};

/**
 * An unknown key is truncated to this length, because the sender chooses it, and the error must fit into the answer.
 */
const shownKeyLengthMax = 64;

function messageOf(issue: z.core.$ZodRawIssue): string {
  if (issue.input === undefined) return 'is missing';
  switch (issue.code) {
    case 'invalid_type':
      return `must be ${typeWords[issue.expected] ?? issue.expected}`;
    case 'too_big':
      return limitOf(issue.origin, issue.inclusive === false ? 'less than' : 'at most', Number(issue.maximum));
    case 'too_small':
      if (issue.minimum === 1 && issue.origin in units) return 'must not be empty';
      return limitOf(issue.origin, issue.inclusive === false ? 'more than' : 'at least', Number(issue.minimum));
    case 'invalid_value':
      return oneOf(issue.values);
    case 'invalid_union':
      return Array.isArray(issue['options']) ? oneOf(issue['options']) : 'has none of the allowed forms';
    case 'unrecognized_keys': {
      const [key = ''] = issue.keys;
      return `has the unknown key "${key.length > shownKeyLengthMax ? `${key.slice(0, shownKeyLengthMax)}…` : key}"`;
    }
    case 'invalid_key':
      return `the key ${issue.issues[0]?.message ?? 'is not valid'}`;
    case 'invalid_format':
      return issue.format === 'regex' ? `must match ${issue.pattern}` : `is not a valid ${issue.format}`;
    default:
      return 'is not valid';
  }
}

const units: Readonly<Record<string, string>> = { string: 'character', array: 'item' };

function limitOf(origin: string, bound: string, limit: number): string {
  const unit = units[origin];
  return unit === undefined ? `must be ${bound} ${formatCount(limit)}` : `must have ${bound} ${plural(limit, unit)}`;
}

function oneOf(values: readonly unknown[]): string {
  return `must be ${values.length > 1 ? 'one of ' : ''}${values.map(String).join(', ')}`;
}
