/** Finds the terms of a selector that fail to match a router because of a probable typo. Pure. */
import { attributesKey, type Labels, type Term, valuesOf } from '../../../messaging/rules/model/selector.js';
import { nearest } from '../../formats/suggest.js';

export interface NearMiss<Router> {
  readonly key: string;
  /** Whether the two spellings are of the key, or of one of its values. */
  readonly of: 'key' | 'value';
  /** The spelling in the selector, and that of the router. */
  readonly written: string;
  readonly found: string;
  readonly router: Router;
  /** Set if no router has the key or the role attribute, so that `router` is only an example. */
  readonly isUnknown: boolean;
}

/** Normalises a text by removing the differences that are easy to overlook: case, spaces and quotes. */
const folded = (text: string): string =>
  text
    .normalize('NFKC')
    .toLowerCase()
    .replaceAll(/[\s\p{Cf}\p{Quotation_Mark}`]/gu, '');

/**
 * Returns the name that resembles `name`. Names that are very short, or that differ only in digits (ipv4, ipv6), are not taken
 * for typos.
 */
function resembling(name: string, names: readonly string[]): string | undefined {
  const letters = (text: string): string => folded(text).replaceAll(/\d/g, '');
  const same = names.find((each) => folded(each) === folded(name).replace(/^tags\./, ''));
  const others = names.filter((each) => letters(each) !== letters(name));
  return same ?? (name.length < 3 ? undefined : nearest(name, others));
}

/**
 * Returns a function that finds the near misses of a selector among these routers:
 * - a value that differs from a router's only in case, spaces or quotes, unless the selector names both;
 * - a key or role attribute that no router has, but that resembles one;
 * - a key that a router lacks, but has in another case.
 */
export function nearMissesAmong<Router extends Labels>(
  routers: readonly Router[],
): (terms: readonly Term[]) => readonly NearMiss<Router>[] {
  const byKey = new Map<string, Router[]>();
  for (const router of routers)
    for (const key of [...Object.keys(router.tags), ...Object.keys(router.spec).map((field) => `spec.${field}`)])
      byKey.getOrInsertComputed(key, () => []).push(router);
  const keys = [...byKey.keys()];
  const byFoldedKey = Map.groupBy(keys, folded);
  const indexes = new Map<string, ReadonlyMap<string, readonly { value: string; router: Router }[]>>();
  const byFoldedValue = (key: string) =>
    indexes.getOrInsertComputed(key, () =>
      Map.groupBy(
        (byKey.get(key) ?? []).flatMap((router) => valuesOf(router, key).map((value) => ({ value, router }))),
        ({ value }) => folded(value),
      ),
    );

  const missesOfKey = (key: string): readonly NearMiss<Router>[] => {
    const miss = { key, of: 'key', written: key, isUnknown: !byKey.has(key) } as const;
    if (miss.isUnknown) {
      const found = resembling(key, keys);
      const [router] = byKey.get(found ?? '') ?? [];
      return found === undefined || router === undefined ? [] : [{ ...miss, found, router }];
    }
    return (byFoldedKey.get(folded(key)) ?? [])
      .flatMap((found) => (found === key ? [] : (byKey.get(found) ?? []).map((router) => ({ ...miss, found, router }))))
      .filter(({ router }) => valuesOf(router, key).length === 0);
  };

  const missesOfValue = (key: string, written: string, named: ReadonlySet<string>): readonly NearMiss<Router>[] => {
    const index = byFoldedValue(key);
    const isUnknown = key === attributesKey && !index.has(folded(written));
    const alike = isUnknown
      ? index.get(resembling(written, [...index.keys()]) ?? '')?.slice(0, 1)
      : index.get(folded(written));
    return (alike ?? [])
      .filter(({ value, router }) => isUnknown || !(named.has(value) || valuesOf(router, key).includes(written)))
      .map(({ value, router }) => ({ key, of: 'value', written, found: value, router, isUnknown }));
  };

  return (terms) =>
    [...Map.groupBy(terms, ({ key }) => key)].flatMap(([key, ofKey]) => {
      const named = new Set(ofKey.flatMap(({ values = [] }) => values));
      const ofValues = [...named].flatMap((written) => missesOfValue(key, written, named));
      return key === attributesKey ? ofValues : [...missesOfKey(key), ...ofValues];
    });
}
