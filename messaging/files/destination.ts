/**
 * Asks what a path is before a command writes to it. A link, a pipe or a device is used only if root or the caller owns it,
 * because another user could otherwise steer the write. Another user's link is replaced, unless it leads to a stream.
 */
import {
  closeSync,
  constants,
  existsSync,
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
import { keptFiles } from './keep-aside.js';
import { mountPoints } from './mounts.js';
import { reasonOf } from './text-file.js';

export type Destination = FileDestination | Stream;

export interface FileDestination {
  readonly type: 'file';
  /** The name to replace by a rename. It is a link only if `foreignLink` is set. */
  readonly path: string;
  readonly exists: boolean;
  /** The links that were followed to `path`, in order. */
  readonly links: readonly string[];
  /** The link of another user that was not followed. */
  readonly foreignLink?: string;
}

export type Stream =
  | { readonly type: 'descriptor'; readonly path: string; readonly descriptor: number }
  | { readonly type: 'device'; readonly path: string; readonly found: Stats };

type Pieces = Iterable<string | Uint8Array> | AsyncIterable<Uint8Array>;

const linksMax = 40;
const retryMs = 5;
const descriptorFolder = /^\/(?:dev|proc\/(\d+)(?:\/task\/\d+)?)\/fd$/;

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
  const links: string[] = [];
  while (links.length <= linksMax) {
    if (path.endsWith('/')) throw refusal(path, 'is not a file');
    const folder = folderOf(path);
    const real = join(folder, basename(path));
    const ofProcess = descriptorFolder.exec(folder)?.[1];
    if (folder === '/dev/fd' || (ofProcess !== undefined && ofProcess === readlinkSync('/proc/self')))
      return described(given, Number(basename(path)));
    // The link of another process's descriptor names no file that could be replaced.
    const found = (ofProcess === undefined ? lstatSync : statSync)(path, { throwIfNoEntry: false });
    const problem = found && problemOf(found, process.geteuid?.());
    if (problem && found.isSymbolicLink() && !leadsToStream(path))
      return { type: 'file', path: links[0] ?? real, exists: existsSync(path), links: [], foreignLink: real };
    if (problem) throw refusal(path, problem);
    if (found?.isFile() && mountPoints().includes(real))
      throw new QuorateError(
        'invalid-path',
        `${path} is a mount point, which cannot be replaced`,
        'Mount its folder instead.',
      );
    if (found === undefined || (found.isFile() && ofProcess === undefined))
      return { type: 'file', path: real, exists: found !== undefined, links };
    if (!found.isSymbolicLink()) return { type: 'device', path, found };
    links.push(real);
    path = behindLink(path);
  }
  throw refusal(given, 'is a loop of links');
}

const folderOf = (path: string): string => tryOr(() => realpathSync.native(dirname(path)), dirname(path));

function behindLink(link: string): string {
  const target = readlinkSync(link);
  return isAbsolute(target) ? target : `${folderOf(link)}/${target}`;
}

/** `stat` would take a descriptor for the file to which it is redirected, so this looks at each link. */
function leadsToStream(link: string): boolean {
  for (let path = link, links = 0; links <= linksMax; path = behindLink(path), links += 1) {
    if (descriptorFolder.test(folderOf(path))) return true;
    const found = tryOr(() => lstatSync(path), undefined);
    if (found === undefined || found.isFile() || found.isDirectory()) return false;
    if (!found.isSymbolicLink()) return true;
  }
  return false;
}

/** Runs `replace`, which must rename a file to the path that it gets. Warns if a link of another user was in the way. */
export function replaceAt({ path, foreignLink }: FileDestination, replace: (path: string) => void): void {
  replace(path);
  if (foreignLink === undefined) return;
  const what = foreignLink === path ? 'was' : `led to ${foreignLink},`;
  keptFiles.emit('kept', `${path} ${what} a link of another user, and is now a file; the link's target is unchanged`);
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

/** Like `destinationOf`, for data that cannot go to a stream. @throws QuorateError `invalid-path` */
export function fileDestinationOf(path: string): FileDestination {
  const destination = destinationOf(path);
  if (destination.type !== 'file') throw refusal(path, 'is not a file');
  return destination;
}

/** The regular file behind links of root or the caller. @throws QuorateError `invalid-path` */
export function fileBehind(given: string): string {
  const { path, foreignLink } = fileDestinationOf(given);
  if (foreignLink !== undefined) throw refusal(foreignLink, 'is a link that belongs to another user');
  return path;
}

/** @param contents is told whether the stream is a terminal */
export async function writeStream(stream: Stream, contents: (isTerminal: boolean) => Pieces): Promise<void> {
  const descriptor = stream.type === 'descriptor' ? stream.descriptor : await openDevice(stream.path, stream.found);
  try {
    for await (const piece of contents(isatty(descriptor)))
      for (let rest = Buffer.from(piece); rest.length > 0;)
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
