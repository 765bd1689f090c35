/** Every command, loaded. The catalogue, the manual and the tests are made from this list. */

import type { Command } from '../framework/command.js';
import { loaders, root } from './table.js';

/** The commands of each loader. */
export const loaded: readonly (readonly Command[])[] = await Promise.all(
  loaders.map((load) => load(() => ({ root, commands }))),
);

export const commands: readonly Command[] = loaded.flat();
export { root };
