import { QuorateError, validate } from '../../wire/errors.js';
import { identifierSchema } from '../../wire/identifiers.js';
import { supportedVersions, versionRangeSchema } from '../../wire/protocol.js';
import { keepaliveMaxMs } from '../../wire/schemas/router.js';
import type { RouterOptions } from './client-api.js';

export function checkOptions(options: RouterOptions): void {
  validate(identifierSchema, options.id, 'invalid-config', 'the id of the router');
  validate(identifierSchema, options.cluster, 'invalid-config', 'the name of the cluster');
  validate(
    versionRangeSchema,
    options.protocol ?? supportedVersions,
    'invalid-config',
    'the range of protocol versions',
  );
  if (options.servers.length === 0) throw new QuorateError('invalid-config', 'no NATS server is given');
  if (options.modelAgeMaxMs !== undefined && !(options.modelAgeMaxMs > 0))
    throw new QuorateError('invalid-config', 'modelAgeMaxMs must be a number above 0');
  if (options.keepaliveMs !== undefined && !(options.keepaliveMs > 0 && options.keepaliveMs <= keepaliveMaxMs))
    throw new QuorateError('invalid-config', `keepaliveMs must be a number above 0, and at most ${keepaliveMaxMs}`);
  if ((options.version ?? '').length > 64)
    throw new QuorateError('invalid-config', 'the version has more than 64 characters');
}
