/** Collects the blocks that the schema check of a config needs, and yields to the event loop in between. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { childrenIn, hashesIn, verifiedBlocks } from '../../../messaging/contents/read.js';
import { mapReferences } from '../../../messaging/contents/references.js';
import { readsTexts } from '../../../messaging/rules/model/schema-reach.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { ContentStore } from '../../model/index.js';

const turnMs = 5;

/** The blocks are in shared memory, so that passing them to a thread copies nothing. @throws QuorateError `contents-missing` */
export async function blocksToCheck(
  contents: () => Pick<ContentStore, 'row' | 'packed'>,
  schema: unknown,
  data: unknown,
): Promise<ReadonlyMap<string, Uint8Array>> {
  const whole: string[] = [];
  const lists: string[] = [];
  mapReferences(data, ({ type, root }, path) => {
    if (readsTexts(schema, path)) whole.push(root);
    else if (type === 'folder') lists.push(root);
  });
  const children = childrenIn(verifiedBlocks((hash) => contents().packed(hash)));
  const below = (types: readonly string[]) => (hash: string) =>
    types.includes(contents().row(hash)?.type ?? '') ? children(hash) : [];
  const blocks = new Map<string, Uint8Array>();
  let untilMs = performance.now() + turnMs;
  for (const hashes of [hashesIn(below(['folder', 'page', 'file']), whole), hashesIn(below(['folder']), lists)])
    for (const hash of hashes) {
      const packed = contents().packed(hash);
      if (packed === undefined) throw new QuorateError('contents-missing');
      const shared = new Uint8Array(new SharedArrayBuffer(packed.length));
      shared.set(packed);
      blocks.set(hash, shared);
      if (performance.now() < untilMs) continue;
      await nextTurn();
      untilMs = performance.now() + turnMs;
    }
  return blocks;
}
