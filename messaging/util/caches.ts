/** Caches that evict the entry that was used longest ago. They are limited by size, because `max` would allocate all entries at once. */
import { LRUCache } from 'lru-cache';

export type Cache<Key extends {}, Value extends {}> = LRUCache<Key, Value>;

export function boundedCache<Key extends {}, Value extends {}>(entriesMax: number, onEvicted?: (key: Key) => void) {
  const disposeAfter = (_: Value, key: Key, reason: string) => reason === 'evict' && onEvicted?.(key);
  return new LRUCache<Key, Value>({
    maxSize: entriesMax,
    sizeCalculation: () => 1,
    ...(onEvicted && { disposeAfter }),
  });
}

const entryBytes = 128;

export function sizedCache<Key extends {}, Value extends {}>(
  bytesMax: number,
  bytesOf: (value: Value, key: Key) => number,
) {
  return new LRUCache<Key, Value>({
    maxSize: bytesMax,
    sizeCalculation: (value, key) => bytesOf(value, key) + entryBytes,
  });
}

/** Also frees an entry that was not used for `idleMs`. */
export function expiringCache<Key extends {}, Value extends {}>(entriesMax: number, idleMs: number) {
  return new LRUCache<Key, Value>({ max: entriesMax, ttl: idleMs, ttlAutopurge: true, updateAgeOnGet: true });
}
