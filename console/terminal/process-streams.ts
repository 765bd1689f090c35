/**
 * The standard streams of the process. A stream error is recorded, and never ends the process, because a command could
 * be in the middle of its changes, and a controller must outlive the reader of its log.
 */
import { writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '../../messaging/files/text-file.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import type { Io, Stream } from './output.js';

export function processIo(): Io {
  const { stdin, stdout, stderr, env } = process;
  const lost = new AbortController();
  const onError = (error: unknown): void => lost.abort(error);
  stdout.on('error', onError);
  stderr.on('error', () => undefined);
  const flush = async (): Promise<void> => {
    const pending = [stdout, stderr].filter((stream) => stream.writableLength > 0);
    await Promise.all(pending.map((stream) => new Promise((resolve) => stream.write('', resolve))));
    // A stream reports the error of a write in a later turn of the event loop.
    await nextTurn();
  };
  const { fd } = stdout;
  const results = stdout instanceof Socket ? stdout : fileStream(fd, onError);
  return { stdin, stdout: results, stderr, env, stdoutLost: lost.signal, flush };
}

/**
 * A stream that writes to a file and detects partial writes. Node's own file stream ignores a partial write, so a full
 * disk would silently cut off the last line.
 */
function fileStream(descriptor: number, onError: (error: unknown) => void): Stream {
  let hasFailed = false;
  return {
    write(text) {
      try {
        if (!hasFailed) writeAll(descriptor, Buffer.from(text));
      } catch (error) {
        hasFailed = true;
        onError(error);
      }
    },
  };
}

function writeAll(descriptor: number, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length;) at += writeSync(descriptor, bytes, at);
}

/**
 * Waits until the results are written, and returns the write error, if any. A reader that has exited, such as `head`,
 * does not count as an error.
 */
export async function outputFailure({ stdoutLost, flush }: Io): Promise<QuorateError | null> {
  await flush?.();
  if (stdoutLost?.aborted !== true) return null;
  const cause: NodeJS.ErrnoException = stdoutLost.reason;
  if (cause.code === 'EPIPE' || cause.code === 'ECONNRESET') return null;
  return new QuorateError('output-failed', `standard output cannot be written: ${reasonOf(cause)}`, {
    remedy: 'The output is incomplete, but any changes were made. Free space, or send the output to another file.',
    cause,
  });
}

/** Maximum time to wait at exit for the last error or log lines to be read. */
const lastLinesMaxMs = 1_000;

/** Exits without waiting for open handles, such as a socket that closes slowly. */
export async function exitAfterFlush(io: Io, code: number): Promise<never> {
  await Promise.race([io.flush?.(), sleep(lastLinesMaxMs)]);
  process.exit(code);
}
