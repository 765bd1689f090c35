/** The options of a connection to NATS. */
import type { QuorateError } from '../errors.js';

export interface ConnectionOptions {
  /** `nats://host:port`, `tls://host:port` or `host:port`; or only WebSockets, `wss://host:port/path` and `ws://…`. */
  readonly servers: readonly string[];
  /** Shown by the NATS server in its list of connections. */
  readonly name: string;
  readonly user?: string;
  readonly password?: string;
  readonly token?: string;
  /** Replaces `password`. Like all files below, it is read at each attempt to connect, so that a renewal needs no restart. */
  readonly passwordFile?: string;
  /** Replaces `token`. */
  readonly tokenFile?: string;
  /** File that holds an NKey seed. */
  readonly nkeySeedFile?: string;
  /** File made by `nsc`, holding a JWT and a seed. */
  readonly credsFile?: string;
  /** The text of such a file, for a key that is never stored. */
  readonly creds?: string;
  readonly tls?: {
    readonly caFile?: string;
    readonly certFile?: string;
    readonly keyFile?: string;
    /** For servers with `handshake_first`, which send their greeting only after the TLS handshake. */
    readonly handshakeFirst?: boolean;
  };
  readonly connectTimeoutMs?: number;
  /** Prefers servers on this machine, then the others in the order given, instead of a random order. */
  readonly inOrder?: boolean;
  /**
   * Keep trying until a server answers, instead of failing at the first attempt. Once connected, also keep trying when the
   * credentials are refused: the server may accept them again.
   */
  readonly waitForServer?: boolean;
  /** Like `waitForServer`, but gives up the first connection after this time. */
  readonly waitMs?: number;
  /**
   * Interval of the round trips that prove the connection. Without an answer within a second, the client reconnects. Default
   * 1,000.
   */
  readonly provenEveryMs?: number;
  /** A longer wait for these answers, up to 8 s, where the server may be busy. Asked whenever an answer is late. */
  readonly patienceMs?: () => number;
  /** The connection does not hear its own messages. Then the server also says when nobody else does. */
  readonly noEcho?: boolean;
  /** Prefix of the subjects on which answers arrive: see `Subjects.inbox`. Default: the shared inbox of NATS. */
  readonly inbox?: string;
  /**
   * Called when the connection has been down for a second, or its first attempt takes that long: once for each server with the
   * reason why it cannot be used, and again when that reason changes.
   */
  readonly onConnectFailure?: (failure: QuorateError) => void;
}
