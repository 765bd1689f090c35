import type { ConnectionOptions } from '../../nats/connection.js';
import { QuorateError, validate } from '../../wire/errors.js';
import { identifierSchema } from '../../wire/identifiers.js';
import type { IndexType } from '../../wire/position.js';
import { supportedVersions, type VersionRange, versionRangeSchema } from '../../wire/protocol.js';
import type { Inspection } from '../../wire/schemas/inspection.js';
import { keepaliveMaxMs } from '../../wire/schemas/router.js';
import type { RouterClock } from './clock.js';

export interface RouterOptions {
  /** Name of the cluster whose controllers the router belongs to. */
  readonly cluster: string;
  /** Id of the router: 1 to 64 of the characters A-Z a-z 0-9 _ -. No two routers of one cluster may share an id. */
  readonly id: string;
  /** Addresses of NATS servers for the first connection, and as a fallback: `nats://host:port`. At least one. */
  readonly servers: readonly string[];
  /** User, token, NKey, creds file and TLS settings, as for every connection. */
  readonly credentials?: Omit<ConnectionOptions, 'servers' | 'name' | 'waitForServer'>;
  /** Directory for the model and the last good list of controllers; created if missing. Each router needs its own. */
  readonly dataDirectory: string;
  /** If false, the router keeps the model only in memory, and fetches all of it at each start. Default: true. */
  readonly saveModel?: boolean;
  /** At the start, a saved model that is older than this is ignored, with an alarm. Default: no limit. */
  readonly modelAgeMaxMs?: number;
  /**
   * For a metered link: the interval at which the router reports that it is alive while nothing changes, up to 5 minutes.
   * It counts as offline after three such intervals. Default: the controllers' interval of 5 s.
   */
  readonly keepaliveMs?: number;
  /** Version of the router's software, shown to operators. At most 64 characters. */
  readonly version?: string;
  /** Range of protocol versions to offer. Default: all that this client understands. */
  readonly protocol?: VersionRange;
  /**
   * How much of the model the router holds. `whole` (the default) is everything. `own` is the part that the controllers
   * select for this router: its own entity, the policies that select it, the services and identities that those
   * policies select, and the configs that the router and those services refer to.
   */
  readonly scope?: 'whole' | 'own';
  /** Types of index that this router understands. Default: both. */
  readonly indexTypes?: readonly IndexType[];
  /** Set only by the agent. Provides the answer to `quorate routers inspect`. */
  readonly inspect?: () => Inspection;
  readonly log?: RouterLog;
  readonly clock?: RouterClock;
}

export type RouterLog = (
  level: 'info' | 'warn' | 'error',
  message: string,
  fields?: Readonly<Record<string, unknown>>,
) => void;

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
