/** The verbs with which commands store and read the contents of files. */
import * as z from 'zod';

/** The protocol version from which controllers, routers and commands understand references. */
export const contentsVersion = 15;

export const blockHashSchema = z.string().regex(/^[0-9a-f]{64}$/, 'must be a SHA-256 in hexadecimal');

/** The limits of one message with blocks. They bound both its size and the time that a member needs for it. */
export const transferLimits = {
  blocks: 256,
  packedBytes: 256 * 1024,
  bytes: 1024 * 1024,
  children: 2_048,
} as const;

export const hashesAskedMax = 500;

/** Packed blocks in Base64. */
export const packedBlocksSchema = z.array(z.string()).max(transferLimits.blocks);

export const contentVerbs = {
  'content.missing': {
    summary: 'Returns those of the hashes for which no block is stored. A stored block has all the blocks below it.',
    to: 'leader',
    via: 'model.get',
    changes: false,
    since: contentsVersion,
    params: z.object({ hashes: z.array(blockHashSchema).max(hashesAskedMax) }),
    result: z.object({ missing: z.array(z.string()) }),
  },
  'content.put': {
    summary:
      'Stores blocks, children before their parents. Blocks that no config refers to within an hour are freed. Refused with `contents-missing` if a child is not stored.',
    to: 'leader',
    via: 'model.import',
    changes: true,
    since: contentsVersion,
    params: z.object({ blocks: packedBlocksSchema.min(1) }),
    result: z.object({}),
  },
  'content.get': {
    summary: 'Returns the first of these blocks, as many as fit into the answer. A block that is not stored is null.',
    to: 'leader',
    via: 'model.get',
    changes: false,
    since: contentsVersion,
    params: z.object({ hashes: z.array(blockHashSchema).min(1).max(transferLimits.blocks) }),
    result: z.object({ blocks: z.array(z.string().nullable()) }),
  },
} as const;
