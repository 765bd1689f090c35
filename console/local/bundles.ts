/**
 * The bundles that hold only a few commands, each with the first words of its commands. Node reads and keeps the whole
 * text of a bundle, so a small one starts sooner and needs less memory. The bundle `program` holds every command.
 */
export const smallBundles = {
  agent: ['router'],
  cluster: ['status', 'routers'],
  model: ['apply', 'diff', 'model', 'rollout'],
} as const satisfies Record<string, readonly string[]>;

export const bundleOf = ([word = '']: readonly string[]): string =>
  Object.entries<readonly string[]>(smallBundles).find(([, words]) => words.includes(word))?.[0] ?? 'program';
