/** A piece of an answer that is too large for a router's link: one line of JSON, followed by the bytes of the piece. */
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import * as z from 'zod';
import { parseOrUndefined, tryOr } from '../util/try-or.js';
import { identifierSchema } from './identifiers.js';

const headSchema = z.object({
  /** Id of the whole answer. */
  pieceOf: z.string(),
  controller: identifierSchema,
  offset: z.int().min(0),
  total: z.int().min(1),
  /** Present if the whole answer was compressed before it was split. */
  encoding: z.literal('br').optional(),
});
export type Piece = z.infer<typeof headSchema> & { readonly bytes: Uint8Array };

const opening = Buffer.from('{"pieceOf":');

export function encodePiece({ pieceOf, bytes, ...head }: Piece): Uint8Array {
  return Buffer.concat([Buffer.from(`${JSON.stringify({ pieceOf, ...head })}\n`), bytes]);
}

/** Undefined if the message is not a piece. */
export function decodePiece(data: Uint8Array): Piece | undefined {
  if (!opening.equals(data.subarray(0, opening.length))) return undefined;
  const start = data.indexOf(0x0a) + 1;
  const head = headSchema.safeParse(parseOrUndefined(Buffer.from(data.subarray(0, start)).toString())).data;
  return head === undefined || start === data.length ? undefined : { ...head, bytes: data.subarray(start) };
}

/** Unlike gzip, Brotli looks back far enough to find the previous version of a large config. */
export function compress(answer: Uint8Array): Uint8Array {
  const params = { [constants.BROTLI_PARAM_QUALITY]: 4, [constants.BROTLI_PARAM_LGWIN]: 19 };
  return brotliCompressSync(answer, { params });
}

const answerBytesMax = 16 * 1024 * 1024;

/** Null if the data is damaged, or larger than any answer. */
export function decompress(data: Uint8Array): Uint8Array | null {
  return tryOr(() => brotliDecompressSync(data, { maxOutputLength: answerBytesMax }), null);
}
