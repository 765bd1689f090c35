/**
 * Keeps the long lists of a record in files of their own, compressed and named by their hash. The record is written several
 * times for each change, and a list that has not changed is then not written again.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { replaceFile } from '../../../messaging/files/atomic-file.js';
import { isJsonMap } from '../../../messaging/wire/kinds/document.js';
import { sha256Of } from '../files/file-version.js';

const partBytesMin = 2_048;
const partName = /^[0-9a-f]{64}\.json\.gz$/;

/** Writes each long value to a file in `folder`, and replaces the value with that file's name in the result. */
export async function splitParts({ sets, ...others }: { readonly sets: object }, folder: string) {
  const parts = new Set<string>();
  const split = async (values: object) => {
    const entries: [string, unknown][] = [];
    for (const [key, value] of Object.entries(values)) {
      const text = typeof value === 'object' ? JSON.stringify(value) : '';
      const name = text.length < partBytesMin ? undefined : `${sha256Of(text)}.json.gz`;
      entries.push([key, name ?? value]);
      if (name === undefined) continue;
      parts.add(name);
      if (!existsSync(join(folder, name))) await replaceFile(join(folder, name), [gzipSync(text)]);
    }
    return Object.fromEntries(entries);
  };
  const main = { ...(await split(others)), sets: {} as Record<string, unknown> };
  for (const [key, set] of Object.entries(sets)) main.sets[key] = await split(set);
  return { main, parts };
}

/** @throws if a part is missing or damaged */
export function joinParts(main: unknown, folder: string): unknown {
  const read = (value: unknown): unknown =>
    typeof value === 'string' && partName.test(value)
      ? JSON.parse(gunzipSync(readFileSync(join(folder, value))).toString())
      : value;
  const mapped = (values: unknown, map: (value: unknown, key: string) => unknown): unknown =>
    isJsonMap(values)
      ? Object.fromEntries(Object.entries(values).map(([key, value]) => [key, map(value, key)]))
      : values;
  return mapped(main, (value, key) => (key === 'sets' ? mapped(value, (set) => mapped(set, read)) : read(value)));
}
