/**
 * A bundle is one file with everything that one host needs. It contains private keys, but no paths or programs specific
 * to that host.
 */
import * as z from 'zod';
import { parseOrUndefined } from '../../../messaging/util/try-or.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { identifierSchema, nodeIdSchema } from '../../../messaging/wire/identifiers.js';
import { hostSchema } from '../../auth/folder/host.js';

const fileSchema = (name: RegExp) => z.object({ name: z.string().regex(name), text: z.string(), secret: z.boolean() });
const plainName = /^\w[\w.-]*$/;

const bundleFormat = 1;
export const bundleBytesMax = 4 * 1024 * 1024;

const bundleSchema = z.object({
  quorateBundle: z.literal(bundleFormat),
  cluster: identifierSchema,
  /** Public key of the NATS account, which tells two deployments of the same name apart. */
  account: z.string(),
  id: nodeIdSchema,
  address: hostSchema,
  madeAt: z.number(),
  /** The addresses of the NATS servers, with the host's own server first. */
  servers: z.array(z.string()).min(1),
  /** The ports on which the host's NATS server listens. */
  ports: z.array(z.int().min(1).max(65_535)),
  /** The value of --bootstrap-expect. Null for a controller that is joined by a workflow. */
  bootstrapExpect: z.int().min(1).nullable(),
  /** Set if the controller's first start does not found a cluster: it serves alone, or waits for a snapshot. */
  firstStart: z.enum(['standalone', 'restore']).optional(),
  authority: z.string(),
  natsFiles: z.array(fileSchema(plainName)),
  natsState: z.array(fileSchema(/^resolver\/\w+\.jwt$/)),
  /** The controller's key files. Empty once the controller has generated its own key, which never leaves its host. */
  keyFiles: z.array(fileSchema(plainName)),
  /** The read-only key for root on the host. */
  clientCreds: z.string().optional(),
});
export type Bundle = z.infer<typeof bundleSchema>;

export function encodeBundle(bundle: Omit<Bundle, 'quorateBundle'>): string {
  return `${JSON.stringify({ quorateBundle: bundleFormat, ...bundle }, null, 2)}\n`;
}

/** Parses a bundle. Errors never quote the text, because it contains keys. @throws QuorateError `invalid-config` */
export function decodeBundle(text: string, name: string): Bundle {
  const found = parseOrUndefined(text);
  const parsed = bundleSchema.safeParse(found);
  if (parsed.success) return parsed.data;
  if (z.object({ quorateBundle: z.number().gt(bundleFormat) }).safeParse(found).success)
    throw new QuorateError('invalid-config', `${name} was made by a later version of Quorate`, {
      remedy: 'Install the same version on this host as on the machine that made the bundle.',
    });
  const problem = text.includes('"quorateBundle"') ? 'is damaged or cut off' : 'is not a bundle';
  throw new QuorateError('invalid-config', `${name} ${problem}`, {
    remedy: 'Copy the file of this host from the folder bundles/ that `quorate deploy plan` made.',
  });
}
