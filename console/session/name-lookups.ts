/** Limits the time for DNS lookups. A process cannot exit during a lookup, which takes 10 s or more if no name server answers. */
import { readFileSync } from 'node:fs';
import { tryOr } from '../../messaging/util/try-or.js';

const resolverDefaults = { timeout: 5, attempts: 2 };

/** The C library reads its limits from RES_OPTIONS; a value set by the user is kept. */
export function boundNameLookups(timeoutMs: number): void {
  process.env['RES_OPTIONS'] ??= resolverOptions(
    timeoutMs,
    tryOr(() => readFileSync('/etc/resolv.conf', 'utf8'), ''),
  );
}

/** Never raises a limit of the resolver's own configuration. */
export function resolverOptions(timeoutMs: number, resolvConf: string): string {
  const words = (resolvConf.match(/^options\s.*/gm) ?? []).flatMap((line) => line.split(/\s+/));
  const limitOf = (name: keyof typeof resolverDefaults): number => {
    const given = Number.parseInt(
      words.findLast((word) => word.startsWith(`${name}:`))?.slice(name.length + 1) ?? '',
      10,
    );
    return Number.isNaN(given) ? resolverDefaults[name] : Math.min(given, resolverDefaults[name]);
  };
  const seconds = Math.min(limitOf('timeout'), Math.floor(timeoutMs / 1_000 / resolverDefaults.attempts));
  return `timeout:${Math.max(1, seconds)} attempts:${Math.max(1, limitOf('attempts'))}`;
}
