/** Routers that predate configs store and hash them differently. They must not be reported as differing for that. */
import { createHash } from 'node:crypto';
import { featureGates } from '../../../../messaging/wire/feature-gates.js';
import { byKindAndId } from '../../../../messaging/wire/model/entity-hash.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { inSlices } from '../sync/slices.js';

/**
 * Whether the router may predate configs. A router that negotiated its version with an older controller may support
 * configs anyway, so callers accept both hashes.
 */
export function mayPredateConfigs({ protocolVersion }: Pick<RouterView, 'protocolVersion'>): boolean {
  return (protocolVersion ?? 0) < featureGates['typed-config'].since;
}

/**
 * Computes the hash as earlier manuals defined it for Python. It differs from RFC 8785 only within configs:
 * `json.dumps` writes 0.00001 as `1e-05`, and sorts keys by code point. Returns an empty string for a model without
 * configs.
 */
export async function pythonHashOf(entities: readonly Entity[]): Promise<string> {
  if (!entities.some(({ kind }) => kind === 'configType')) return '';
  const hash = createHash('sha256');
  await inSlices(entities.toSorted(byKindAndId), (entity) =>
    hash.update(`entity/${entity.kind}/${entity.id}\n${pythonJson(entity)}\n`),
  );
  return hash.digest('hex');
}

function pythonJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(pythonJson).join(',')}]`;
  if (typeof value === 'object' && value !== null) {
    const fields = Object.entries(value).sort(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
    return `{${fields.map(([key, each]) => `${JSON.stringify(key)}:${pythonJson(each)}`).join(',')}}`;
  }
  const isSmall = typeof value === 'number' && value !== 0 && Math.abs(value) < 1e-4;
  return isSmall ? value.toExponential().replace(/e-(\d)$/, 'e-0$1') : JSON.stringify(value);
}
