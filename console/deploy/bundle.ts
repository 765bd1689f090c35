/** A bundle: one file with everything that one host needs. It holds private keys, and no path or program of that host. */
import * as z from 'zod';
import { QuorateError } from '../../messaging/errors.js';
import { identifierSchema, nodeIdSchema } from '../../messaging/identifiers.js';
import { hostSchema } from '../auth/host.js';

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
  /** The host's own NATS server first. */
  servers: z.array(z.string()).min(1),
  /** The ports on which its NATS server listens. */
  ports: z.array(z.int().min(1).max(65_535)),
  /** Null for a controller that is joined by a workflow. */
  bootstrapExpect: z.int().min(1).nullable(),
  authority: z.string(),
  natsFiles: z.array(fileSchema(plainName)),
  natsState: z.array(fileSchema(/^resolver\/\w+\.jwt$/)),
  /** Empty once the controller has created a key of its own, which never leaves its host. */
  keyFiles: z.array(fileSchema(plainName)),
});
export type Bundle = z.infer<typeof bundleSchema>;

export function encodeBundle(bundle: Omit<Bundle, 'quorateBundle'>): string {
  return `${JSON.stringify({ quorateBundle: bundleFormat, ...bundle }, null, 2)}\n`;
}

/** Errors never quote the text, because it holds keys. @throws QuorateError `invalid-config` */
export function decodeBundle(text: string, name: string): Bundle {
  const found = jsonIn(text);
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

function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
