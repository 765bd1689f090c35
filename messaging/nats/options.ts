/** The options of a connection to NATS. */
import type { QuorateError } from '../wire/errors.js';

export interface ConnectionOptions {
  /**
   * Addresses as `nats://host:port`, `tls://host:port` or `host:port`. WebSocket addresses (`wss://host:port/path` or
   * `ws://…`) are also accepted, but cannot be mixed with the others.
   */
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
  /** The contents of a creds file, for a key that is never written to disk. */
  readonly creds?: string;
  readonly tls?: {
    readonly caFile?: string;
    readonly certFile?: string;
    readonly keyFile?: string;
    /** For servers with `handshake_first`, which send their greeting only after the TLS handshake. */
    readonly handshakeFirst?: boolean;
  };
  /** The variables `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, for WebSocket addresses. Default: `process.env`. */
  readonly proxyEnv?: Readonly<Record<string, string | undefined>>;
  readonly connectTimeoutMs?: number;
  /** Further names under which the certificate of a host is accepted. Default: none. */
  readonly tlsNamesOf?: (host: string) => readonly string[];
  /** Prefers servers on this machine, then the others in the order given, instead of a random order. */
  readonly inOrder?: boolean;
  /** With `inOrder`, returns a further pause before an attempt to connect. `servers` is the number of known servers. */
  readonly pauseMs?: (servers: number) => number;
  /**
   * Keep trying until a server answers, instead of failing at the first attempt. Once connected, also keep trying when the
   * credentials are refused: the server may accept them again.
   */
  readonly waitForServer?: boolean;
  /** Like `waitForServer`, but the initial connection fails after this time. */
  readonly waitMs?: number;
  /**
   * Interval between the round trips that check the connection. If one gets no answer within a second, the client
   * reconnects. Default: 1,000.
   */
  readonly provenEveryMs?: number;
  /** Replaces that interval: the next round trip begins when the returned promise resolves. */
  readonly untilNextCheck?: () => Promise<void>;
  /**
   * Returns a longer timeout for these round trips, up to 8 s, for a server that may be busy. It is called whenever an
   * answer is late.
   */
  readonly patienceMs?: () => number;
  /** Makes arriving bytes prove the connection. */
  readonly slowLink?: {
    /** How long a round trip may take while bytes keep arriving ahead of its answer. */
    readonly receivingMaxMs: number;
    /** Called repeatedly while a round trip is late for that reason. */
    readonly onCongested?: () => void;
    readonly onRoundTrip?: (tookMs: number) => void;
    /** Returns how long lost packets may delay a round trip. */
    readonly lossDelayMs?: () => number;
  };
  /**
   * If true, the connection does not receive its own messages. The server then reports "no responders" if no other
   * connection is subscribed.
   */
  readonly noEcho?: boolean;
  /**
   * Prefix of the subjects on which answers arrive: see `Subjects.inbox`. Default: the shared inbox of NATS, except that
   * the API client uses the private inbox of a key that Quorate has issued.
   */
  readonly inbox?: string;
  /**
   * Called when the connection has been down for a second, or the initial connection takes that long. It is called once
   * for each server with the reason why that server cannot be used, and again whenever the reason changes.
   */
  readonly onConnectFailure?: (failure: QuorateError) => void;
  /** While this returns false, no trial connections are made to find those reasons. */
  readonly explainsFailures?: () => boolean;
}
