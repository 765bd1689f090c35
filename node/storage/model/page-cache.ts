/**
 * Sizes SQLite's page cache for the model. Only the two indexes of the entities are written at random places; bodies and the
 * journal are appended, and the operating system caches them for readers. A cache that holds those indexes is therefore as fast as
 * one that holds the whole file.
 */

const mebibytesMin = 4;
const mebibytesMax = 64;
/** Number of entities whose index entries fill one mebibyte. */
const entitiesPerMebibyte = 12_000;

export function cacheKibibytesFor(entities: number): number {
  return 1024 * Math.min(mebibytesMax, mebibytesMin + Math.floor(entities / entitiesPerMebibyte));
}
