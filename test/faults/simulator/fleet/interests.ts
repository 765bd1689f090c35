/** The subscriptions of a simulated server, indexed by their tokens before the first wildcard. */

export function matches(pattern: readonly string[], tokens: readonly string[]): boolean {
  for (let place = 0; place < pattern.length; place += 1) {
    const wanted = pattern[place];
    if (wanted === '>') return tokens.length > place;
    if (wanted !== '*' && wanted !== tokens[place]) return false;
  }
  return pattern.length === tokens.length;
}

const prefixOf = (pattern: readonly string[]): string => pattern.join('.').replace(/\.?[*>].*/, '');

export class Interests<Interest extends { readonly pattern: readonly string[] }> {
  /** Each subscription has the number of its arrival. */
  readonly #byPrefix = new Map<string, Map<Interest, number>>();
  #added = 0;

  add(interest: Interest): void {
    const prefix = prefixOf(interest.pattern);
    const group = this.#byPrefix.get(prefix) ?? new Map<Interest, number>();
    this.#added += 1;
    if (!group.has(interest)) this.#byPrefix.set(prefix, group.set(interest, this.#added));
  }

  delete(interest: Interest): void {
    const prefix = prefixOf(interest.pattern);
    const group = this.#byPrefix.get(prefix);
    group?.delete(interest);
    if (group?.size === 0) this.#byPrefix.delete(prefix);
  }

  /** In the order of their arrival. */
  matching(subject: string): Interest[] {
    const tokens = subject.split('.');
    const found: [Interest, number][] = [];
    const collect = (prefix: string): void => {
      for (const entry of this.#byPrefix.get(prefix) ?? []) if (matches(entry[0].pattern, tokens)) found.push(entry);
    };
    for (let end = 0; end !== -1; end = subject.indexOf('.', end + 1)) collect(subject.slice(0, end));
    collect(subject);
    return found.sort((one, other) => one[1] - other[1]).map(([interest]) => interest);
  }
}
