/** The answer to a router that asks for blocks: one line of JSON with their sizes, followed by the packed blocks. */
import * as z from 'zod';
import { parseOrUndefined } from '../util/try-or.js';
import { protocolVersion } from '../wire/protocol.js';

const headSchema = z.object({ sizes: z.array(z.int().min(1)) });

export function encodeBlocksAnswer(blocks: readonly Uint8Array[]): Uint8Array {
  const head = { v: protocolVersion, sizes: blocks.map(({ length }) => length) };
  return Buffer.concat([Buffer.from(`${JSON.stringify(head)}\n`), ...blocks]);
}

/** Undefined for any other answer, such as a refusal. */
export function decodeBlocksAnswer(data: Uint8Array): readonly Uint8Array[] | undefined {
  let end = data.indexOf(0x0a) + 1;
  const head = headSchema.safeParse(parseOrUndefined(Buffer.from(data.subarray(0, end)).toString())).data;
  return head?.sizes.map((size) => {
    end += size;
    return data.subarray(end - size, end);
  });
}
