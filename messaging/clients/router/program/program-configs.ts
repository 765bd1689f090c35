/** The data that `config()` returns for the router's own configs, with their files in place of references. */
import { expandData } from '../../../contents/expand.js';
import { hasReferences } from '../../../contents/references.js';
import { tryOr } from '../../../util/try-or.js';
import type { Entity } from '../../../wire/schemas/model.js';
import type { LocalContents } from '../contents/local-contents.js';
import { copyOf, copyOfData } from './program-copies.js';

export class ProgramConfigs {
  readonly #contents: LocalContents;
  /** What was returned last for each type, and the stored data from which it was made. */
  readonly #last = new Map<string, { readonly stored: unknown; readonly data: unknown }>();

  constructor(contents: LocalContents) {
    this.#contents = contents;
  }

  /** While files are being fetched, returns the previous data. */
  dataOf(type: string, config: Entity | undefined): unknown {
    const stored = config?.spec['data'];
    if (!hasReferences(stored)) this.#last.set(type, { stored, data: copyOfData(config) });
    else if (this.#last.get(type)?.stored !== stored && this.#contents.has(stored)) {
      const data = tryOr(() => copyOf(expandData(stored, this.#contents.blocks)), undefined);
      if (data !== undefined) this.#last.set(type, { stored, data });
    }
    return this.#last.get(type)?.data;
  }
}
