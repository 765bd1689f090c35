/** The exact versions of Node and nats-server on which the tests run. Set-up fetches them by the same table. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import * as z from 'zod';
import { checkoutRoot } from './checkout.js';

export const supportedVersions = z
  .object({
    node: z.record(z.enum(['conda', 'official']), z.string()),
    'nats-server': z.record(z.enum(['oldest', 'default', 'newest']), z.object({ version: z.string() })),
  })
  .parse(JSON.parse(readFileSync(path.join(checkoutRoot, 'scripts/supported-versions.json'), 'utf8')));
