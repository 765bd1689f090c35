import { readFileSync } from 'node:fs';
import { tryOr } from '../util/try-or.js';

/** The paths on which a file or a folder is mounted. Empty on systems other than Linux. */
export function mountPoints(): readonly string[] {
  const lines = tryOr(() => readFileSync('/proc/self/mountinfo', 'utf8'), '').split('\n');
  return lines.flatMap(
    (line) =>
      line
        .split(' ')[4]
        ?.replaceAll(/\\(\d{3})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 8))) ?? [],
  );
}
