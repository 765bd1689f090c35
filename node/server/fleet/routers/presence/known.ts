/**
 * Persists the known routers and the time of their last contact, so that an absent router is still shown as away after
 * this controller restarts. Each controller keeps its own small file. A crash may lose the latest updates. If the file
 * is lost, the other members fill the gap: see `missed-routers.ts`.
 */

import { readFileSync } from 'node:fs';
import * as z from 'zod';
import { replaceFileSync } from '../../../../../messaging/files/atomic-file.js';
import { ignoringErrors, tryOr } from '../../../../../messaging/util/try-or.js';

export const knownRouterSchema = z.object({
  id: z.string(),
  version: z.string(),
  protocolMax: z.int().optional(),
  /** Milliseconds since 1970. */
  heardAt: z.number(),
  directed: z.boolean().optional(),
  keepaliveMs: z.number().optional(),
  offline: z.boolean().optional(),
  registered: z.boolean().optional(),
});
export type KnownRouter = z.infer<typeof knownRouterSchema>;
const knownRoutersSchema = z.object({ clusterId: z.string(), routers: z.array(knownRouterSchema) });

export interface KnownRouters {
  read(): readonly KnownRouter[];
  write(routers: readonly KnownRouter[]): void;
}

export const knownRoutersFile = 'known-routers.json';

export function knownRouters(path: string, clusterId: () => string | null): KnownRouters {
  return {
    read() {
      return tryOr(() => {
        const known = knownRoutersSchema.parse(JSON.parse(readFileSync(path, 'utf8')));
        return known.clusterId === clusterId() ? known.routers : [];
      }, []);
    },
    write(routers) {
      // Ignore an error. A full disk raises its own alarm, and the file is written again later.
      ignoringErrors(() =>
        replaceFileSync(path, JSON.stringify({ clusterId: clusterId() ?? '', routers }), { isDisposable: true }),
      );
    },
  };
}
