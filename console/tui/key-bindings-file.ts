/**
 * Reads the operator's key bindings, a YAML file that assigns other keys to actions of the key table. The file is
 * checked before the console opens. A key that would never work, or would have two meanings, is rejected with an error
 * that names its position.
 */
import * as z from 'zod';
import { QuorateError } from '../../messaging/wire/errors.js';
import { didYouMean } from '../formats/suggest.js';
import { graphemes } from '../presentation/text.js';
import { type Binding, bindings, contexts, type Keymap, keymapOf } from './key-bindings.js';

/** The file maps each context and action to the keys that replace the defaults, as in `list: { down: [n, down] }`. */
const fileSchema = z
  .record(
    z.string(),
    z.record(z.string(), z.union([z.string(), z.number(), z.array(z.union([z.string(), z.number()]))])),
  )
  .nullable();

const named = [
  ...['up', 'down', 'left', 'right', 'pageup', 'pagedown', 'home', 'end', 'enter', 'esc', 'tab', 'shift-tab'],
  ...['backspace', 'delete', 'space'],
];

/**
 * The key table with the replacements in `given`, the parsed YAML of `path`.
 * @throws QuorateError `invalid-config` with the wrong context, action or key.
 */
export function remapped(given: unknown, path: string): Keymap {
  const parsed = fileSchema.safeParse(given ?? null);
  if (!parsed.success) throw invalid(path, 'must map each context to actions and their keys', example);
  let changed: readonly Binding[] = bindings;
  for (const [context, actions] of Object.entries(parsed.data ?? {})) {
    if (!(contexts as readonly string[]).includes(context))
      throw invalid(path, `there is no context "${context}"`, didYouMean(context, contexts) ?? contextsText);
    for (const [action, keys] of Object.entries(actions)) changed = withKeys(changed, context, action, keys, path);
  }
  changed = withoutTaken(changed);
  refuseAmbiguous(changed, path);
  return keymapOf(changed);
}

/**
 * Removes each binding marked with `yields` if another action has one of its keys in the same context, or if its default
 * key would hide a key that the operator has assigned in a wider context.
 */
function withoutTaken(all: readonly Binding[]): readonly Binding[] {
  const hidden: Partial<Record<string, readonly string[]>> = {
    text: ['everywhere'],
    history: ['list', 'text', 'everywhere'],
  };
  const competes = (later: Binding, other: Binding): boolean =>
    other.context === later.context ||
    (hidden[later.context]?.includes(other.context) === true && bindings.includes(later));
  const isTaken = (later: Binding): boolean =>
    all.some(
      (other) =>
        competes(later, other) && other.action !== later.action && other.keys.some((key) => later.keys.includes(key)),
    );
  return all.filter((binding) => binding.yields !== true || !isTaken(binding));
}

function withKeys(
  all: readonly Binding[],
  context: string,
  action: string,
  given: string | number | readonly (string | number)[],
  path: string,
): readonly Binding[] {
  const here = all.filter((binding) => binding.context === context).map((binding) => binding.action);
  if (!(here as readonly string[]).includes(action)) {
    const remedy = didYouMean(action, here) ?? `The actions in ${context} are ${here.join(', ')}.`;
    throw invalid(path, `in ${context} there is no action "${action}"`, remedy);
  }
  const keys = (Array.isArray(given) ? given : [given]).map(String);
  for (const key of keys) {
    if (!isKey(key)) throw invalid(path, `${context}.${action}: "${key}" is not a key`, keysText);
  }
  if (keys.length === 0)
    throw invalid(path, `${context}.${action} has no key`, 'Give it at least one, or leave it out.');
  return all.map((binding) =>
    binding.context === context && binding.action === action ? { ...binding, keys } : binding,
  );
}

function isKey(key: string): boolean {
  return named.includes(key) || /^ctrl-[a-z]$/u.test(key) || (graphemes(key).length === 1 && !/^[\p{Cc}\s]/u.test(key));
}

function refuseAmbiguous(all: readonly Binding[], path: string): void {
  for (const context of contexts) {
    const owners = new Map<string, string>();
    for (const { keys, action } of all.filter((binding) => binding.context === context)) {
      for (const key of keys) {
        const other = owners.get(key);
        if (other !== undefined)
          throw invalid(
            path,
            `in ${context}, "${key}" means both ${other} and ${action}`,
            'Give one of them another key.',
          );
        owners.set(key, action);
      }
    }
  }
}

const example = 'Write it as `everywhere: { quit: ctrl-q }`; docs/reference/console.md lists contexts and actions.';
const contextsText = `The contexts are ${contexts.join(', ')}.`;
const keysText = `A key is one character, ctrl- and a letter, or one of ${named.join(', ')}.`;

function invalid(path: string, problem: string, remedy: string): QuorateError {
  return new QuorateError('invalid-config', `${path}: ${problem}`, { remedy });
}
