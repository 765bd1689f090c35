/**
 * Serves the contents of a router's own configs. A request names a root to which one of those configs refers, and the path from
 * that root to each block. Knowing a block's hash therefore grants no access to it.
 */
import { encodeBlocksAnswer } from '../../../../../messaging/contents/blocks-answer.js';
import { childrenIn, verifiedBlocks } from '../../../../../messaging/contents/read.js';
import { rootsIn } from '../../../../../messaging/contents/references.js';
import { sizedCache } from '../../../../../messaging/util/caches.js';
import { cached } from '../../../../../messaging/util/memoize.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { configIdsOf, dataOfConfig } from '../../../../../messaging/wire/kinds/config.js';
import { transferLimits } from '../../../../../messaging/wire/schemas/contents.js';
import type { BlocksQuestion } from '../../../../../messaging/wire/schemas/router.js';
import type { RouterModelReader } from '../model-reader.js';

const cachedBytesMax = 8 * 2 ** 20;
const bytesPerHash = 96;

export class SharedBlocks {
  readonly #model: RouterModelReader;
  readonly #children = sizedCache<string, readonly string[]>(cachedBytesMax, ({ length }) => length * bytesPerHash);

  constructor(model: RouterModelReader) {
    this.#model = model;
  }

  mayRead(router: string, { config: id, root }: BlocksQuestion): boolean {
    const isOwn = configIdsOf(this.#model.entity('router', router) ?? { spec: {} }).includes(id);
    const config = isOwn ? this.#model.entity('config', id) : undefined;
    return config !== undefined && rootsIn([config.spec['data'], dataOfConfig(config, router)]).includes(root);
  }

  /**
   * Returns as many of the requested blocks as fit, but at least one.
   * @throws QuorateError `not-found` | `contents-missing`
   */
  answer(router: string, question: BlocksQuestion, bytesMax = Infinity): Uint8Array {
    if (!this.mayRead(router, question))
      throw new QuorateError('not-found', `no config ${question.config} of the router refers to these contents`);
    const blocks: Uint8Array[] = [];
    let room = Math.min(bytesMax, transferLimits.packedBytes);
    for (const place of question.places) {
      const hash = place.reduce((parent, child) => this.#childOf(parent, child), question.root);
      const packed = this.#model.packedBlock?.(hash);
      if (packed === undefined) throw new QuorateError('contents-missing', `the block ${hash} is not stored`);
      room -= packed.length;
      if (room < 0 && blocks.length > 0) break;
      blocks.push(packed);
    }
    return encodeBlocksAnswer(blocks);
  }

  #childOf(parent: string, place: number): string {
    const read = childrenIn(verifiedBlocks((hash) => this.#model.packedBlock?.(hash)));
    const child = cached(this.#children, parent, () => read(parent))[place];
    if (child === undefined) throw new QuorateError('not-found', 'the contents have no block at this place');
    return child;
  }
}
