/**
 * Reads every file that a person provides: settings, keys, credentials, certificates, models. Editors, spreadsheets and shells
 * use several encodings. UTF-8 and files with a byte order mark are decoded; any other encoding is refused, because a wrong guess
 * would silently change names.
 */
import { statSync } from 'node:fs';
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { tryOr } from '../util/try-or.js';
import { type ErrorCode, QuorateError } from '../wire/errors.js';
import { mayBeSecret, readBytes } from './source.js';

export interface TextFileOptions {
  /** A description of the file, which error messages put before its path. */
  readonly what?: string;
  /** Remedy for a file that cannot be opened. */
  readonly remedy?: string;
  readonly code?: ErrorCode;
  readonly bytesMax?: number;
  /** Set for the file of a password or a token. */
  readonly isPassword?: boolean;
}

/** The largest file that a process can hold as one string. This is a model of about 1,500,000 entities as JSON. */
const bytesMaxDefault = 500 * 1024 * 1024;

/** @throws QuorateError (`invalid-config` unless `code` is given) with the file, the problem and the remedy. */
export function readTextFile(path: string, options: TextFileOptions = {}): string {
  const where = options.what === undefined ? path : `${options.what} ${path}`;
  const { code = 'invalid-config', bytesMax = bytesMaxDefault } = options;
  let bytes: Buffer;
  try {
    refuseLarge(statSync(path).size, where, { code, bytesMax });
    bytes = readBytes(path);
  } catch (error) {
    if (error instanceof QuorateError) throw error;
    if (mayBeSecret(path, options.isPassword))
      throw new QuorateError(
        code,
        `${options.what ?? 'a file'} cannot be read: a path is expected, but no file has the given name, which is not shown because it may be a secret`,
        `${options.remedy ?? ''} If the setting holds a key, a token or a password, write that to a file, and give its path.`.trim(),
      );
    throw new QuorateError(code, `${where} cannot be read: ${reasonOf(error)}`, {
      remedy: options.remedy,
      cause: error,
    });
  }
  return decodeText(bytes, where, { code, bytesMax });
}

/**
 * Decodes the text of a file or of standard input, and normalises line endings to line feeds.
 * @throws QuorateError where the text is neither UTF-8 nor UTF-16 with a byte order mark
 */
export function decodeText(bytes: Buffer, where: string, options: TextFileOptions = {}): string {
  const { code = 'invalid-config', bytesMax = bytesMaxDefault } = options;
  refuseLarge(bytes.length, where, { code, bytesMax });
  const decoder = new TextDecoder(getBOMEncoding(bytes) ?? 'utf-8', { fatal: true });
  const text = tryOr(() => decoder.decode(bytes), null);
  if (text === null) throw new QuorateError(code, `${where} is not valid ${decoder.encoding.toUpperCase()}`, saveAgain);
  // A crash can leave zeros in place of a file's end. A parser would read them as text, and not notice that data is missing.
  if (text.includes('\0'))
    throw new QuorateError(
      code,
      `${where} contains zero bytes, so it is damaged, is not text, or is in another encoding`,
      'If a crash or an interrupted copy has damaged it, restore it. Otherwise, save it as UTF-8.',
    );
  return text.includes('\r') ? text.replaceAll(/\r\n?/g, '\n') : text;
}

const saveAgain =
  'Save it again as UTF-8: editors offer that as "Encoding" under "Save as", spreadsheets as "CSV UTF-8".';

/** Collects a stream, such as standard input, and refuses it as soon as it is too large. */
export async function collectStream(
  stream: AsyncIterable<Buffer>,
  where: string,
  options: TextFileOptions = {},
): Promise<Buffer> {
  const { code = 'invalid-config', bytesMax = bytesMaxDefault } = options;
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of stream) {
    size += chunk.length;
    refuseLarge(size, where, { code, bytesMax });
    chunks.push(chunk);
  }
  return Buffer.concat(chunks, size);
}

function refuseLarge(
  size: number,
  where: string,
  { code, bytesMax }: Required<Pick<TextFileOptions, 'code' | 'bytesMax'>>,
) {
  if (size <= bytesMax) return;
  throw new QuorateError(code, `${where} is larger than the limit of ${Math.ceil(bytesMax / 1024 / 1024)} MiB`, {
    remedy: 'Check that it is the right file. You can split a model into several files.',
  });
}

/** The reason why a file could not be opened, for operators. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const code = 'code' in error && typeof error.code === 'string' ? error.code : '';
  if (code === 'ENOENT') return 'it does not exist';
  if (code === 'EACCES') return 'permission denied';
  if (code === 'EISDIR') return 'it is a directory';
  return error.message;
}
