/**
 * Enumerations that later versions may extend, such as workflows and states. An unknown name is kept as a string,
 * because a reader (a console, a script, a member during an upgrade) must not lose a whole record over it.
 */
import * as z from 'zod';

/** A name that this version does not know. The brand ensures that such values come only from parsed messages. */
export const newerNameSchema = z
  .string()
  .min(1)
  .max(64)
  .meta({ title: 'what a newer version calls it' })
  .brand<'newer'>();

/** Accepts the names of this version, and unknown names of newer versions. */
export function orNewer<Known extends z.ZodEnum>(known: Known) {
  return z.union([known, newerNameSchema]);
}
