/** A command that changes something takes exactly the name that was typed. Similar names are only offered. */

import { membersOf } from '../../../../messaging/rules/health/judge/members.js';
import { listed, someNames } from '../../../../messaging/util/words.js';
import { editDistance } from '../../../formats/suggest.js';
import { shortId } from '../../../presentation/workflow-names.js';
import { flashed } from '../input/navigation.js';
import { type State, withView } from '../state.js';
import { type Command, plain, verbOf } from './command.js';
import { prerequisiteCommand } from './prerequisites.js';

/** These verbs act without a dialog, or decide what a later change acts on. */
const directVerbs = ['snapshot', 'start', 'verify', 'replace', 'context'];
/** The second word of these commands is a keyword, which may be abbreviated like a verb. */
const keywordVerbs = ['rollout', 'create', 'deploy', 'auth'];
const similarMax = 3;

const isLiteral = ({ id, changes }: Command): boolean => changes || directVerbs.includes(verbOf(id));
const operandOf = ({ id }: Command): string => id.slice(verbOf(id).length + 1);

/** The operands that mean this command. Messages show the last one. */
function spellingsOf(command: Command): readonly string[] {
  const operand = operandOf(command);
  const [first = '', ...rest] = operand.split(' ');
  switch (verbOf(command.id)) {
    case 'restore':
    case 'verify': {
      const names = [operand, operand.slice(operand.indexOf('/') + 1)];
      return [...names, ...names.map((name) => name.replace(/\.snapshot$/u, ''))];
    }
    case 'replace':
      return [first, [first, 'with', ...rest].join(' '), operand];
    case 'transfer':
      return [`to ${operand}`, operand];
    case 'edit':
    case 'delete':
      return [operand, rest.join(' ')];
    case 'cancel':
    case 'resume':
      return [operand, shortId(operand)];
    default:
      return [operand];
  }
}

/** Whether the word has these letters in this order. */
function abbreviates(letters: string, word: string): boolean {
  return [...word].reduce((rest, letter) => (rest.startsWith(letter) ? rest.slice(1) : rest), letters) === '';
}

function isNamed(command: Command, verb: string, operand: string): boolean {
  const own = verbOf(command.id);
  if (keywordVerbs.includes(own)) return operandOf(command).toLowerCase().startsWith(operand.toLowerCase());
  if (operand === '') {
    // A single word may join an abbreviated verb to the whole name, as in `trn2`.
    const name = operandOf(command);
    if (name !== '' && verb.endsWith(name) && own.startsWith(verb.slice(0, -name.length))) return true;
    // Otherwise, it must not have been found in the name.
    const wording = spellingsOf(command)
      .flatMap((each) => each.split(' '))
      .reduce((text, word) => text.replace(word, ''), command.title);
    return `${own} ${wording} ${command.words}`
      .toLowerCase()
      .split(' ')
      .some((word) => abbreviates(verb, word));
  }
  return spellingsOf(command).includes(own === 'replace' ? operand.replaceAll(/\s+/gu, ' ') : operand);
}

/**
 * Orders the results of a search so that the first is what Enter may run: the command with exactly this operand, or else an
 * entry which says that there is none.
 */
export function literalFirst(
  state: State,
  all: readonly Command[],
  found: readonly Command[],
  typedVerb: string,
  operand: string,
): readonly Command[] {
  const [best] = found;
  if (best === undefined || (best.needs === undefined ? !isLiteral(best) : operand === '')) return found;
  const abbreviated = found.filter(({ id }) => operand !== '' && verbOf(id).startsWith(typedVerb));
  const verb = verbOf((abbreviated[0] ?? best).id);
  const ofVerb = (commands: readonly Command[]) =>
    commands.filter(({ id, needs }) => verbOf(id) === verb && needs === undefined);
  const named = ofVerb([...found, ...all]).find((each) => isNamed(each, typedVerb, operand));
  if (named !== undefined) return [...new Set([named, ...found])];
  const offered = found.filter(({ needs }) => needs === undefined);
  const distance = (each: Command): number => Math.min(...spellingsOf(each).map((name) => editDistance(operand, name)));
  const near = ofVerb(all)
    .filter((each) => distance(each) <= 2)
    .sort((a, b) => distance(a) - distance(b));
  const similar = [...new Set([...ofVerb(offered), ...near].map((each) => spellingsOf(each).at(-1) ?? ''))].filter(
    Boolean,
  );
  const refusal = best.needs === undefined ? noMatch(state, verb, operand || typedVerb) : best;
  return [withSimilar(refusal, similar), ...offered];
}

function noMatch(state: State, verb: string, operand: string): Command {
  const run: Command['run'] = (now) => flashed(now, 'warn', `There is no command "${verb} ${operand}".`);
  const entry = prerequisiteCommand(state, verb, operand) ?? plain(verb, '', '', run);
  return { ...entry, id: `${verb} ${operand}`, title: 'No exact match', needs: 'a choice below' };
}

function withSimilar(refusal: Command, names: readonly string[]): Command {
  const similar = names.length === 0 ? '' : `Similar names: ${someNames(names, similarMax, { and: ', and ' })}.`;
  const run: Command['run'] = (state) => {
    const [refused, effects] = refusal.run(state);
    const { flash } = refused.view;
    const silent = membersOf(state).flatMap(({ id, silent }) => (silent ? id : []));
    const notes = [flash?.remedy, similar, silent.length > 0 && `No answer from ${listed(silent)}.`];
    return [withView(refused, { flash: flash && { ...flash, remedy: notes.filter(Boolean).join(' ') } }), effects];
  };
  return { ...refusal, similar, run };
}
