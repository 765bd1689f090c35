/** Lists every possible partition of three hosts, with the guarantee for each. */
import { type Cut, type Host, hosts } from './network.js';

export interface Case {
  /** The cut links: `1-2` is cut in both directions, and `1>2` in one. */
  readonly name: string;
  readonly cuts: readonly Cut[];
  /**
   * The hosts that have a two-way link to a majority. Writes must continue on at least one of them. If the list is
   * empty, no write may succeed.
   */
  readonly together: readonly Host[];
}

const links: readonly Cut[] = hosts.flatMap((from) =>
  hosts.filter((to) => to !== from).map((to) => [from, to] as const),
);

/** All 63 non-empty subsets of the six directed links, fewest cuts first. */
export function allCases(): readonly Case[] {
  const subsets = Array.from({ length: 2 ** links.length - 1 }, (_, bits) =>
    links.filter((_link, bit) => ((bits + 1) >> bit) % 2 === 1),
  );
  return subsets.map(caseOf).sort((one, other) => one.cuts.length - other.cuts.length);
}

export function caseOf(cuts: readonly Cut[]): Case {
  const isCut = (from: Host, to: Host): boolean => cuts.some((each) => each[0] === from && each[1] === to);
  const pairs = [
    [1, 2],
    [1, 3],
    [2, 3],
  ] as const;
  const works = ([one, other]: readonly [Host, Host]): boolean => !isCut(one, other) && !isCut(other, one);
  const together = hosts.filter((host) => pairs.some((pair) => works(pair) && pair.some((each) => each === host)));
  const words = pairs.flatMap(([one, other]) => {
    if (isCut(one, other) && isCut(other, one)) return [`${one}-${other}`];
    if (isCut(one, other)) return [`${one}>${other}`];
    return isCut(other, one) ? [`${other}>${one}`] : [];
  });
  return { name: words.join(' '), cuts, together };
}

/** Returns the case with this name, or undefined if there is none. */
export function caseNamed(name: string): Case | undefined {
  return allCases().find((each) => each.name === name);
}
