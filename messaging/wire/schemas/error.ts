/** An error as it is sent in messages. It is apart from `errors.ts`, so that throwing an error loads no schema library. */
import * as z from 'zod';

/** `code` is any string, so that codes of newer versions are preserved. */
export const wireErrorSchema = z.object({
  code: z.string().max(64),
  message: z.string().max(4096),
  remedy: z.string().max(4096),
  details: z.record(z.string(), z.unknown()).optional(),
});
