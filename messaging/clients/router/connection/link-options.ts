import { type ConnectionOptions, openPinned } from '../../../nats/connection.js';
import { type Lookup, systemLookup } from '../../../nats/search/trials.js';
import type { Position } from '../../../wire/position.js';
import type { RouterDirect } from '../../../wire/schemas/router.js';
import type { RouterClock } from '../clock.js';
import type { WireChange } from '../sync/change.js';
import type { Origin } from '../sync/endpoints.js';

/** Opens connections. Without `lookup`, a name counts as one address. */
export type Opener = typeof openPinned & { readonly lookup?: Lookup };

export const systemOpener: Opener = Object.assign(openPinned.bind(null), { lookup: systemLookup });

export interface LinkOptions {
  readonly cluster: string;
  readonly router: string;
  readonly connection: Omit<ConnectionOptions, 'servers' | 'name' | 'waitForServer'>;
  /** Default: `systemOpener`. */
  readonly open?: Opener;
  /** The servers to try now: see `serverListsOf`. */
  readonly servers: (random?: () => number) => readonly (readonly string[])[];
  /** The interval of keepalives that the router asks for. */
  readonly keepaliveMs?: number;
  /** The cluster and the timeline that the router follows. */
  readonly origin?: () => Origin | undefined;
  /** The ids in the router's list of controllers. */
  readonly controllers?: () => readonly string[];
  readonly clock: RouterClock;
  readonly handlers: LinkHandlers;
}

export interface LinkHandlers {
  /** Called once the subscriptions are active, so that messages published from now on are received. */
  connected(server: string): void;
  disconnected(): void;
  /** Called when the link has become congested. */
  congested?(): void;
  /** Called once when controllers answer through the router's server, but no leader does. */
  leaderless?(): void;
  /** An attempt to connect failed; the link tries again. */
  unreachable(error: Error): void;
  change(change: WireChange): void;
  /** Called for the first broadcast on a connection, with the leader's position. */
  broadcastsHeard?(position: Position): void;
  /** Called with a list of controllers that is not validated yet. `endpoints.ts` validates it. */
  endpoints(list: unknown): void;
  direct(direct: RouterDirect): void;
  undecodable(subject: string): void;
  /** An internal error: a message could not be handled. */
  failed(error: Error): void;
}
