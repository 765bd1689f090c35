/**
 * Asks what a path is before a command writes to it. Only a regular file is ever replaced. A link, a pipe or a device is used
 * only if root or the caller owns it, because another user could otherwise steer the write.
 */
import {
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  type Stats,
  statSync,
  write,
} from 'node:fs';
import { basename, dirname, isAbsolute, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isatty } from 'node:tty';
import { promisify } from 'node:util';
import { tryOr } from '../util/try-or.js';
import { QuorateError } from '../wire/errors.js';
import { mountPoints } from './mounts.js';
import { reasonOf } from './text-file.js';

export type Destination =
  /** `path` has no link at its end. */
  { readonly type: 'file'; readonly path: string; readonly exists: boolean } | Stream;

export type Stream =
  | { readonly type: 'descriptor'; readonly path: string; readonly descriptor: number }
  | { readonly type: 'device'; readonly path: string; readonly found: Stats };

type Pieces = Iterable<string | Uint8Array> | AsyncIterable<Uint8Array>;

const linksMax = 40;
const retryMs = 5;

const refusal = (path: string, problem: string): QuorateError =>
  new QuorateError('invalid-path', `${path} ${problem}`, 'Give the name of a regular file.');

/** Why a path of this kind must not be written to; null if it may. Pure. */
export function problemOf({ mode, uid }: Pick<Stats, 'mode' | 'uid'>, caller: number | undefined): string | null {
  const { S_IFMT, S_IFREG, S_IFBLK, S_IFLNK, S_IFIFO, S_IFCHR } = constants;
  const type = mode & S_IFMT;
  const name = { [S_IFLNK]: 'link', [S_IFIFO]: 'pipe', [S_IFCHR]: 'device' }[type];
  if (type === S_IFREG) return null;
  if (name === undefined) return type === S_IFBLK ? 'is a block device' : 'is not a file';
  return uid === 0 || uid === caller ? null : `is a ${name} that belongs to another user`;
}

/** Call this before the command opens descriptors of its own. @throws QuorateError `invalid-path` */
export function destinationOf(given: string): Destination {
  if (given === '-') return described(given, 1);
  let path = given;
  for (let links = 0; links <= linksMax; links += 1) {
    if (path.endsWith('/')) throw refusal(path, 'is not a file');
    const folder = tryOr(() => realpathSync.native(dirname(path)), dirname(path));
    const ofProcess = /^\/proc\/(\d+)(?:\/task\/\d+)?\/fd$/.exec(folder)?.[1];
    if (folder === '/dev/fd' || (ofProcess !== undefined && ofProcess === readlinkSync('/proc/self')))
      return described(given, Number(basename(path)));
    // The link of another process's descriptor names no file that could be replaced.
    const found = (ofProcess === undefined ? lstatSync : statSync)(path, { throwIfNoEntry: false });
    const problem = found && problemOf(found, process.geteuid?.());
    if (problem) throw refusal(path, problem);
    if (found?.isFile() && mountPoints().includes(join(folder, basename(path))))
      throw new QuorateError(
        'invalid-path',
        `${path} is a mount point, which cannot be replaced`,
        'Mount its folder instead.',
      );
    if (found === undefined || (found.isFile() && ofProcess === undefined))
      return { type: 'file', path: join(folder, basename(path)), exists: found !== undefined };
    if (!found.isSymbolicLink()) return { type: 'device', path, found };
    const target = readlinkSync(path);
    path = isAbsolute(target) ? target : `${folder}/${target}`;
  }
  throw refusal(given, 'is a loop of links');
}

function described(path: string, descriptor: number): Stream {
  const found = tryOr(() => fstatSync(descriptor), undefined);
  if (found === undefined || (found.mode & constants.S_IFMT) === 0 || isReadHere(descriptor))
    throw refusal(path, 'is not an open descriptor');
  if (found.isBlockDevice()) throw refusal(path, 'is a block device');
  return { type: 'descriptor', path, descriptor };
}

/**
 * Node opens descriptors of its own under low numbers, and a write to one can crash it. They are either open only for reading, or
 * pipes whose reading end is in this process.
 */
function isReadHere(descriptor: number): boolean {
  const linkOf = (name: string | number): string => `/proc/self/fd/${name}`;
  const targetOf = (name: string | number): string => tryOr(() => readlinkSync(linkOf(name)), '');
  // The mode of such a link shows how its descriptor was opened.
  const isReader = (name: string | number): boolean => (lstatSync(linkOf(name)).mode & constants.S_IWUSR) === 0;
  const target = targetOf(descriptor);
  if (descriptor <= 2 || target === '') return false;
  const ends = target.startsWith('pipe:') ? readdirSync(linkOf('')) : [descriptor];
  return ends.some((name) => targetOf(name) === target && isReader(name));
}

/** The regular file to replace for a path that may be a link. @throws QuorateError `invalid-path` */
export function fileBehind(path: string): string {
  const destination = destinationOf(path);
  if (destination.type !== 'file') throw refusal(path, 'is not a file');
  return destination.path;
}

/** @param contents is told whether the stream is a terminal */
export async function writeStream(stream: Stream, contents: (isTerminal: boolean) => Pieces): Promise<void> {
  const descriptor = stream.type === 'descriptor' ? stream.descriptor : await openDevice(stream.path, stream.found);
  try {
    for await (const piece of contents(isatty(descriptor)))
      for (let rest = Buffer.from(piece); rest.length > 0; )
        rest = rest.subarray((await retrying('EAGAIN', () => promisify(write)(descriptor, rest))).bytesWritten);
  } catch (error) {
    if (error instanceof QuorateError) throw error;
    throw new QuorateError(
      'invalid-path',
      `${stream.path} was not written completely: ${reasonOf(error)}`,
      'Check the program or the disk that receives it, and run the command again.',
    );
  } finally {
    if (stream.type === 'device') closeSync(descriptor);
  }
}

/** Like `writeStream`, for data that would garble a terminal. */
export function writeBinary(stream: Stream, contents: () => Pieces): Promise<void> {
  return writeStream(stream, (isTerminal) => {
    if (isTerminal)
      throw new QuorateError(
        'usage',
        `${stream.path} is a terminal, and the data is binary`,
        'Give a file, or a pipe.',
      );
    return contents();
  });
}

/** Waits for the reader of a pipe without a blocking call, which no signal would end. */
async function openDevice(path: string, judged: Stats): Promise<number> {
  const { O_WRONLY, O_APPEND, O_NONBLOCK, O_NOCTTY } = constants;
  const open = () => openSync(path, O_WRONLY | O_APPEND | O_NONBLOCK | O_NOCTTY);
  const descriptor = judged.isFIFO() ? await retrying('ENXIO', open) : open();
  const opened = fstatSync(descriptor);
  if ((['dev', 'ino', 'uid', 'mode'] as const).every((key) => opened[key] === judged[key])) return descriptor;
  closeSync(descriptor);
  throw refusal(path, 'was replaced while the command ran');
}

async function retrying<Result>(code: string, attempt: () => Result | Promise<Result>): Promise<Result> {
  for (; ; await sleep(retryMs)) {
    try {
      return await attempt();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== code) throw error;
    }
  }
}
