/**
 * Decides what unquoted words such as `False` and `no` mean in the data of a config. Where the schema asks for text,
 * they are texts. Elsewhere, `False` is a boolean, as in YAML 1.2. `no` is refused there, because parsers disagree about
 * it, and a program may take the text "no" for true. Pure.
 */
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import { shortened } from '../../../../messaging/wire/kinds/document.js';
import { valueAt, valuesLike, withValues } from '../../../model-files/data-paths.js';
import { asTruth } from '../../../model-files/spec-values.js';
import { isYamlBoolean, type UnquotedText } from '../../../model-files/unquoted.js';

/** If one `anyOf` or `if` covers at most this many words, every combination of booleans and strings is tried. */
const combinedMax = 8;

/** @throws QuorateError with the field in its details, if the data breaks the schema */
type Validate = (data: unknown) => void;

/**
 * @param stored the versions of the data that the model holds
 * @throws QuorateError `invalid-entity`
 */
export function readBooleans(
  data: unknown,
  unquoted: readonly UnquotedText[],
  stored: readonly unknown[],
  validate: Validate,
): { readonly data: unknown; readonly warnings: readonly string[] } {
  const words = unquoted.filter(({ path, text }) => typeof asTruth(text) === 'boolean' && valueAt(data, path) === text);
  if (words.length === 0) return { data, warnings: [] };
  const withBooleans = (chosen: readonly UnquotedText[]) =>
    withValues(
      data,
      chosen.map(({ path, text }) => [path, asTruth(text)]),
    );
  const problemOf = (chosen: readonly UnquotedText[]): string | undefined => {
    try {
      validate(withBooleans(chosen));
      return undefined;
    } catch (error) {
      return String(toQuorateError(error).details?.['field']);
    }
  };
  const isStored = ({ path, text }: UnquotedText): boolean => valuesLike(stored, path).includes(text);
  const { booleans = [], unclear = [] } = Object.groupBy(allowedAsBooleans(words, problemOf), (word) =>
    isYamlBoolean(word) ? 'booleans' : 'unclear',
  );
  const refused = unclear.find((word) => !isStored(word));
  // If the data has another error, it is unknown whether the schema asks for text here. The validation of the write then
  // reports that error.
  if (refused !== undefined && [[...booleans, ...unclear], booleans].some((each) => problemOf(each) === undefined))
    throw refusal(refused);
  return {
    data: withBooleans(booleans),
    warnings: booleans
      .filter(isStored)
      .map(
        (word) =>
          `${word.place}: ${fieldOf(word)} was the text "${word.text}", and becomes the boolean ${asTruth(word.text)}; quote it to keep the text`,
      ),
  };
}

/**
 * The words that the schema allows as booleans. They are judged together, because the data is valid only if every one of
 * them has the right type.
 * @param problemOf returns the field that breaks the schema if these words are booleans, and the others texts
 */
function allowedAsBooleans(
  words: readonly UnquotedText[],
  problemOf: (booleans: readonly UnquotedText[]) => string | undefined,
): readonly UnquotedText[] {
  let booleans = words;
  for (let field = problemOf(booleans); field !== undefined; field = problemOf(booleans)) {
    const prefix = `${field}.`;
    const isWithin = (other: string | undefined): boolean => `${other}.`.startsWith(prefix);
    const { suspects = [], others = [] } = Object.groupBy(booleans, (word) =>
      isWithin(fieldOf(word)) ? 'suspects' : 'others',
    );
    if (suspects.length === 0) break;
    booleans = [...others, ...largestFitting(suspects, (kept) => !isWithin(problemOf([...others, ...kept])))];
  }
  return booleans;
}

/** Returns the largest proper subset of the items that `fits` accepts. Above `combinedMax` items, the search is greedy. */
function largestFitting<Item>(items: readonly Item[], fits: (kept: readonly Item[]) => boolean): readonly Item[] {
  if (items.length === 1) return [];
  if (items.length > combinedMax) {
    const kept: Item[] = [];
    for (const item of items) if (kept.length < items.length - 1 && fits([...kept, item])) kept.push(item);
    return kept;
  }
  const subsets = Array.from({ length: 2 ** items.length - 1 }, (_, bits) => items.filter((_, at) => bits & (1 << at)));
  return subsets.sort((a, b) => b.length - a.length).find(fits) ?? [];
}

/** The field as the validator names it. */
const fieldOf = ({ path }: UnquotedText): string => ['data', ...path.map((key) => shortened(key))].join('.');

function refusal(word: UnquotedText): QuorateError {
  const { place, text } = word;
  return new QuorateError(
    'invalid-entity',
    `${place}: ${fieldOf(word)}: the unquoted ${text} may mean a boolean or a text, and the schema does not ask for text; nothing was changed`,
    `Write ${asTruth(text)} for the boolean, or "${text}" in quotes for the text.`,
  );
}
