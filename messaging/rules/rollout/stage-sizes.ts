/** Parses the value of `--stages`, such as `1,25%,100%` or `site=lab,50%`. Pure. */
import { QuorateError } from '../../wire/errors.js';
import type { Entity } from '../../wire/schemas/model.js';
import { stagesMax } from '../../wire/schemas/stages.js';
import { parseTerm, selectorOf, type Term, termsOf } from '../model/selector.js';

/** Counts and percentages include the routers of earlier stages. A selector adds the routers that it matches. */
export type StageSize = { readonly text: string } & (
  | { readonly type: 'count' | 'percent'; readonly amount: number }
  | {
      readonly type: 'selector';
      readonly selects: (router: Entity) => boolean;
      readonly names?: readonly string[];
      readonly terms?: readonly Term[];
    }
);

export const defaultBakeMs = 30_000;
/** The stages of a cluster without a policy: `1,25%,100%`. */
export const builtInStages: readonly StageSize[] = [
  { type: 'count', text: '1', amount: 1 },
  { type: 'percent', text: '25%', amount: 25 },
];

/**
 * Returns the stages before the last one, which always has all remaining routers. Returns null for `none`.
 * @throws QuorateError `usage`
 */
export function parseStages(text: string): readonly StageSize[] | null {
  if (/^(none|off|false)$/i.test(text.trim())) return null;
  const sizes = text.split(/,(?![^(]*\))/).map((item) => parseSize(item.trim()));
  const last = sizes.at(-1);
  const early = last?.type === 'percent' && last.amount === 100 ? sizes.slice(0, -1) : sizes;
  if (early.length >= stagesMax) throw refusal(`there are more than ${stagesMax} stages`);
  for (const [at, size] of sizes.entries()) {
    const before = sizes.slice(0, at).findLast(({ type }) => type === size.type);
    if (before?.type !== 'selector' && size.type !== 'selector' && before !== undefined && before.amount >= size.amount)
      throw refusal(`the stage ${size.text} is not larger than ${before.text}; each size includes the earlier stages`);
  }
  return early;
}

/** A final `all` means `100%`, which is implied, unless a router of the model has a tag of that name. */
export function withoutFinalAll(sizes: readonly StageSize[], model: readonly Entity[]): readonly StageSize[] {
  const last = sizes.at(-1);
  if (last?.type !== 'selector' || last.text.toLowerCase() !== 'all') return sizes;
  return model.some((each) => each.kind === 'router' && last.selects(each)) ? sizes : sizes.slice(0, -1);
}

/** The number of these routers that a size stands for by itself. */
export function countOf(size: StageSize | undefined, routers: readonly Entity[], total = routers.length): number {
  if (size === undefined) return total;
  if (size.type === 'selector') return routers.filter(size.selects).length;
  return size.type === 'count' ? size.amount : Math.ceil((total * size.amount) / 100);
}

function parseSize(text: string): StageSize {
  if (text === '') throw refusal('a stage is empty');
  if (text.startsWith('@')) {
    const names = text.split(/[+&]/).map((name) => name.trim().replace(/^@/, ''));
    return { type: 'selector', text, names, selects: ({ id, name }) => names.includes(id) || names.includes(name) };
  }
  if (!/^[-+\d.\s]+%?$/.test(text)) {
    const terms = termsOf(text.replaceAll('&', ',')).map(parseTerm);
    return { type: 'selector', text, terms, selects: selectorOf(terms) };
  }
  const [type, amount] = text.endsWith('%')
    ? (['percent', Number(text.slice(0, -1))] as const)
    : (['count', Number(text)] as const);
  if (amount > 0 && (type === 'percent' ? amount <= 100 : Number.isSafeInteger(amount))) return { type, text, amount };
  throw refusal(`the stage ${text} is neither a number of routers nor a percentage up to 100%`);
}

function refusal(message: string): QuorateError {
  return new QuorateError('usage', message, {
    remedy:
      'List counts, percentages, selectors or names, such as 1,25%,100% or site=lab,50% or @edge-1+@edge-7,50%. `none` turns stages off.',
  });
}
