import type { HelloRequest } from '../../../../../messaging/wire/schemas/router.js';
import type { Seen } from './router-record.js';

/** A refused process sends a hello at least this often, or once in this many intervals if it has asked for long ones. */
const twinKnownMs = 90_000;
const twinKnownKeepalives = 16;
const twinsMax = 16;

export function isDuplicated({ online, twins, keepaliveMs = 0 }: Seen, nowMs: number): boolean {
  const knownMs = Math.max(twinKnownMs, twinKnownKeepalives * keepaliveMs);
  return online && twins?.values().some((atMs) => nowMs - atMs < knownMs) === true;
}

export class Duplicates {
  readonly #routers: ReadonlyMap<string, Seen>;

  constructor(routers: ReadonlyMap<string, Seen>) {
    this.#routers = routers;
  }

  /**
   * Whether the message comes from a second process with the id of an online router. If such a process were not
   * refused, the two would keep replacing each other.
   */
  isTwin({ router, incarnation }: Pick<HelloRequest, 'router' | 'incarnation'>): boolean {
    const seen = this.#routers.get(router);
    return seen?.online === true && seen.twins?.has(incarnation) === true;
  }

  /** Records the hello of a second process, which must not change anything else in the record. */
  twinHeard(
    { router, incarnation, position }: Pick<HelloRequest, 'router' | 'incarnation' | 'position'>,
    nowMs: number,
  ): void {
    const seen = this.#routers.get(router);
    if (seen === undefined) return;
    seen.twins ??= new Map();
    seen.twinPosition = position;
    seen.twins.delete(incarnation);
    seen.twins.set(incarnation, nowMs);
    for (const oldest of [...seen.twins.keys()].slice(0, -twinsMax)) seen.twins.delete(oldest);
  }

  hasTwin(router: string): boolean {
    return Boolean(this.#routers.get(router)?.twins?.size);
  }

  /** The online routers whose id a second process has asked for lately. A refused process does not say when it stops. */
  duplicated(nowMs: number): string[] {
    return Array.from(
      this.#routers.values().filter((seen) => isDuplicated(seen, nowMs)),
      ({ id }) => id,
    );
  }
}
