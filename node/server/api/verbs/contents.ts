/** Verbs that store and read the contents of files. */
import { childrenOf, unpackBlock } from '../../../../messaging/contents/blocks.js';
import { SerialQueue } from '../../../../messaging/util/serial-queue.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { transferLimits } from '../../../../messaging/wire/schemas/contents.js';
import { unlessPaused } from '../../../member/callers/pause.js';
import { propose, readBarrier, refusalOf } from '../../../member/callers/requests.js';
import type { Context } from '../../context/index.js';
import type { ApiHandlers } from '../dispatch.js';
import type { Serving } from './serving.js';

export function contentVerbs({ storage, clock }: Context, { replica }: Serving) {
  /** Uploads run one at a time, so that a member never applies more than one in a batch. */
  const uploads = new SerialQueue();

  return {
    'content.missing': async ({ hashes }) => {
      await readBarrier(replica());
      return () => ({ missing: hashes.filter((hash) => storage.model.contents.row(hash) === undefined) });
    },
    'content.get': async ({ hashes }) => {
      await readBarrier(replica());
      return () => {
        const blocks: (string | null)[] = [];
        let bytes = 0;
        for (const hash of hashes) {
          const packed = storage.model.contents.packed(hash);
          bytes += packed?.length ?? 0;
          if (bytes > transferLimits.packedBytes) break;
          blocks.push(packed === undefined ? null : Buffer.from(packed).toString('base64'));
        }
        return { blocks };
      };
    },
    'content.put': (params) =>
      uploads.run(async () => {
        const blocks = params.blocks.map((text) => Buffer.from(text, 'base64'));
        checkUpload(blocks);
        const command = { type: 'content.put', blocks, at: clock.now() } as const;
        const { outcome } = await propose(unlessPaused(replica(), storage.model), command);
        if (outcome.type === 'refused') throw refusalOf(outcome);
        return {};
      }),
  } satisfies Partial<ApiHandlers>;
}

/** @throws QuorateError `invalid-request` | `too-large` */
function checkUpload(blocks: readonly Uint8Array[]): void {
  let { packedBytes, bytes, children }: Record<keyof typeof transferLimits, number> = transferLimits;
  for (const [at, packed] of blocks.entries()) {
    const unpacked = unpackBlock(packed);
    if (unpacked === undefined) throw new QuorateError('invalid-request', `block ${at + 1} of the upload is not valid`);
    packedBytes -= packed.length;
    bytes -= unpacked.bytes;
    children -= childrenOf(unpacked.block).length;
    if (Math.min(packedBytes, bytes, children) < 0)
      throw new QuorateError('too-large', `the upload exceeds the limits of one request at block ${at + 1}`);
  }
}
