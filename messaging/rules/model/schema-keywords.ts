/** The keywords of JSON Schema that Quorate adds to Ajv, or replaces in it. */
import { _, type Ajv, type FuncKeywordDefinition, Name } from 'ajv';
import { shortened } from '../../wire/kinds/document.js';
import { canonicalJson } from '../../wire/model/entity-hash.js';

/** Keywords that check nothing themselves: those of later drafts, and the hints that editors read. */
const annotations = [
  ...['$anchor', 'examples', 'example', 'readOnly', 'writeOnly', 'deprecated', 'contentEncoding', 'contentMediaType'],
  ...['markdownDescription', 'enumDescriptions', 'markdownEnumDescriptions', 'deprecationMessage', 'errorMessage'],
  ...['patternErrorMessage', 'defaultSnippets', 'doNotSuggest', 'allowComments', 'allowTrailingCommas'],
];

export function isAnnotation(keyword: string): boolean {
  return keyword.startsWith('x-') || annotations.includes(keyword);
}

function oneOf(values: readonly unknown[]): (data: unknown) => boolean {
  const allowed = new Set(values.map(canonicalJson));
  return (data) => allowed.has(canonicalJson(data));
}

const quoted = (value: unknown): string => shortened(JSON.stringify(value), 180);

const comparisons: readonly (FuncKeywordDefinition & { readonly keyword: string })[] = [
  {
    keyword: 'const',
    before: 'not',
    compile: (value: unknown) => oneOf([value]),
    error: { message: ({ schema }) => `must be ${quoted(schema)}` },
  },
  {
    keyword: 'enum',
    before: 'not',
    schemaType: 'array',
    compile: oneOf,
    error: { message: ({ schema }) => `must be one of ${quoted(schema)}` },
  },
  {
    keyword: 'uniqueItems',
    type: 'array',
    schemaType: 'boolean',
    validate: (isWanted: boolean, items: readonly unknown[]) =>
      !isWanted || new Set(items.map(canonicalJson)).size === items.length,
    error: { message: 'must not have duplicate items' },
  },
];

/**
 * Replaces the keywords in which Ajv treats some keys specially. Its comparison of values calls their `valueOf` and
 * `toString`, and it finds `constructor` in every set of evaluated properties.
 */
export function withOrdinaryKeys(ajv: Ajv): Ajv {
  for (const each of comparisons) ajv.removeKeyword(each.keyword).addKeyword({ ...each, errors: false });
  const unevaluated = ajv.getKeyword('unevaluatedProperties');
  if (typeof unevaluated !== 'object' || !('code' in unevaluated)) return ajv;
  return ajv.removeKeyword('unevaluatedProperties').addKeyword({
    ...unevaluated,
    code(context) {
      const { gen, it } = context;
      if (it.props instanceof Name)
        it.props = gen.const('own', _`${it.props} === true || Object.assign(Object.create(null), ${it.props})`);
      unevaluated.code(context);
    },
  });
}
