/** Reads the scalars within the data of a config and within a schema, where no field has a known type. */
import { type Document, isPair, isScalar, type Scalar, visit } from 'yaml';
import { isSchemaLimit } from '../../../messaging/wire/kinds/document.js';
import { isInJson, shortTag, YamlProblem } from './yaml-checks.js';

const jsonNumber = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;
const typeTag = /:(?:int|float|bool|null)$/;

/**
 * Converts plain scalars that are valid JSON numbers into numbers. A number that is too large to be represented exactly
 * is refused in JSON. In YAML it stays a string, because strings need no quotes there.
 * @param within the field that contains the whole document, if there is one
 * @throws YamlProblem
 */
export function readDataScalars(
  document: Document.Parsed,
  within: string | undefined,
  lineAt: (offset?: number) => number,
): void {
  const refuse = (node: Scalar, message: string, remedy: string): never => {
    throw new YamlProblem(lineAt(node.range?.[0]), message, remedy);
  };
  visit(document, {
    Scalar(key, node, ancestors) {
      const { type, value, tag } = node;
      if (key === 'key' || typeof value !== 'string') return;
      if (tag === undefined ? type !== 'PLAIN' || !jsonNumber.test(value) : !typeTag.test(tag)) return;
      // The scalar's own key is left out, because a tag may be called `data`.
      const field =
        within ??
        ancestors
          .slice(0, -1)
          .map(keyOf)
          .find((each) => each === 'data' || each === 'schema');
      if (field === undefined) return;
      if (tag !== undefined)
        refuse(
          node,
          `${shortTag(tag)} ${value} would become a text`,
          `Remove ${shortTag(tag)}, and write the value as in JSON, such as false, 16 or 1.0.`,
        );
      const number = Number(value);
      const isLimit = field === 'schema' && isSchemaLimit(String(keyOf(ancestors.at(-1))), number);
      if (isLimit || Math.abs(number) <= Number.MAX_SAFE_INTEGER) node.value = number;
      else if (isInJson(ancestors))
        refuse(node, `${value} is too large a number to be kept exactly`, 'Write it as a text, between quotes.');
    },
  });
}

export function keyOf(node: unknown): unknown {
  return isPair(node) && isScalar(node.key) ? node.key.value : undefined;
}
