/** The file that `npm pack` writes, as the source of an upgrade. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import * as z from 'zod';
import { reasonOf } from '../../messaging/files/text-file.js';
import { parseOrUndefined } from '../../messaging/util/try-or.js';
import { QuorateError } from '../../messaging/wire/errors.js';

export interface PackageFile {
  readonly version: string;
  readonly bytes: Uint8Array;
  readonly sha256: string;
}

const packageBytesMax = 256 * 1024 * 1024;
const manifestSchema = z.object({ name: z.literal('quorate'), version: z.string().regex(/^\d[\w.+-]{0,63}$/) });

/** @throws QuorateError `invalid-config` */
export function readPackageFile(path: string): PackageFile {
  const invalid = (problem: string): QuorateError =>
    new QuorateError('invalid-config', `${path} ${problem}`, {
      remedy: 'Give the file quorate-VERSION.tgz, which `npm pack` writes in a checkout.',
    });
  let bytes: Buffer | null;
  try {
    const found = statSync(path);
    bytes = found.isFile() && found.size <= packageBytesMax ? readFileSync(path) : null;
  } catch (error) {
    throw invalid(`cannot be read: ${reasonOf(error)}`);
  }
  if (bytes === null) throw invalid('is not a package');
  const tar = spawnSync('tar', ['-xzOf', '-', 'package/package.json'], { input: bytes, encoding: 'utf8' });
  if (tar.pid === 0) throw invalid('cannot be read, because tar is not installed');
  const manifest = manifestSchema.safeParse(parseOrUndefined(tar.stdout));
  if (tar.status !== 0 || !manifest.success) throw invalid('is damaged, or is not a package of Quorate');
  return { version: manifest.data.version, bytes, sha256: createHash('sha256').update(bytes).digest('hex') };
}
