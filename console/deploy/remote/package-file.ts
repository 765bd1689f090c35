/** The files from which hosts get Quorate: the package of `npm pack`, or an archive, which also holds Node. */

import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import * as z from 'zod';
import { whyNoFile } from '../../../messaging/files/source.js';
import { reasonOf } from '../../../messaging/files/text-file.js';
import { parseOrUndefined } from '../../../messaging/util/try-or.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { versionRangeSchema } from '../../../messaging/wire/protocol.js';

const archiveSchema = z.object({ architecture: z.string().regex(/^\w+$/), protocol: versionRangeSchema });

export interface PackageFile {
  readonly version: string;
  readonly bytes: Uint8Array;
  readonly sha256: string;
  /** Absent for the npm package. */
  readonly archive?: z.infer<typeof archiveSchema> | undefined;
}

const packageBytesMax = 256 * 1024 * 1024;
const manifestSchema = z.object({ name: z.literal('quorate'), version: z.string().regex(/^\d[\w.+-]{0,63}$/) });

/** @throws QuorateError `invalid-config` */
export function readPackageFile(path: string): PackageFile {
  const invalid = (problem: string): QuorateError =>
    new QuorateError('invalid-config', `${path} ${problem}`, {
      remedy:
        'Copy it again. In a checkout, `npm run archive` writes an archive, and `npm pack` the file quorate-VERSION.tgz.',
    });
  let bytes: Buffer | null;
  try {
    const found = statSync(path);
    bytes = found.isFile() && found.size <= packageBytesMax ? readFileSync(path) : null;
  } catch (error) {
    throw invalid(`cannot be read: ${reasonOf(error)}`);
  }
  const noFile = whyNoFile(path);
  if (noFile !== null)
    throw new QuorateError(
      'invalid-config',
      `${path} is not a package: ${noFile}`,
      'Give a regular file, which is read once for each host.',
    );
  if (bytes === null) throw invalid('is not a package');
  const input = bytes;
  const damaged = (): QuorateError => invalid('is damaged, or is not a package of Quorate');
  const tar = (...args: readonly string[]): string => {
    const { pid, status, stdout } = spawnSync('tar', args, { input, encoding: 'utf8', maxBuffer: packageBytesMax });
    if (pid === 0) throw invalid('cannot be read, because tar is not installed');
    if (status !== 0) throw damaged();
    return stdout;
  };
  const read = <T>(name: string, schema: z.ZodType<T>): T => {
    const { data } = schema.safeParse(parseOrUndefined(tar('-xzOf', '-', '--', name)));
    if (data === undefined) throw damaged();
    return data;
  };
  const folder = /^([^/\n]+)\/archive\.json$/m.exec(tar('-tzf', '-'))?.[1];
  return {
    version: read(`${folder ?? 'package'}/package.json`, manifestSchema).version,
    archive: folder === undefined ? undefined : read(`${folder}/archive.json`, archiveSchema),
    bytes,
    sha256: hash('sha256', bytes),
  };
}

/** Room for partly filled blocks, and for the writes of a controller on the same disk. */
const spareMebibytes = 24;

/** The disk space that a host needs to receive and unpack the file. gzip ends with the unpacked size. */
export function neededMebibytes({ bytes }: Pick<PackageFile, 'bytes'>): number {
  const unpackedBytes = Buffer.from(bytes.subarray(-4)).readUInt32LE();
  return Math.ceil((bytes.length + unpackedBytes) / 2 ** 20) + spareMebibytes;
}
