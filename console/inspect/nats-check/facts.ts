/** The facts that `quorate check nats` gathers. Its findings are derived from these facts alone. */
import type { Certificate, ServerProbe } from '../../../messaging/nats/probes/server-probe.js';

export type Role = (typeof checkedRoles)[number];
export const checkedRoles = ['controller', 'router', 'operator', 'deploy', 'read-only'] as const;

/** The limits that were measured after login. Counting stops at the number that a deployment needs. */
export interface Limits {
  readonly payloadBytes: number;
  readonly subscriptions: number;
  /** Number of connections that could be opened, in addition to those of other clients. */
  readonly connections: number;
}

/** Denied verbs that a user without a `deploy` key may send with the prefix of that access. */
export interface OpenTwins {
  /** The name with which the user logs in, if it has one. */
  readonly user: string | undefined;
  readonly verbs: readonly string[];
  /** The subjects to deny. */
  readonly rule: string;
  /** The denied verbs that write one entity, and the allowed verbs that can make the same writes. */
  readonly writes: readonly string[];
  readonly detours: readonly string[];
}

export interface ServerFacts {
  readonly url: string;
  readonly isLoopback: boolean;
  /** The server's answer before any login. */
  readonly probe:
    | { readonly ok: true; readonly value: ServerProbe }
    | { readonly ok: false; readonly reason: string; readonly remedy?: string | undefined };
  /** True if the server answered on a port for leaf nodes. It may also have one that was not tried. */
  readonly isLeafPortOpen?: boolean;
  /** The result of connecting with the given credentials. */
  readonly connection:
    | {
        readonly ok: true;
        readonly roundTripMs: number;
        /** Subjects that the role needs and the server refused. */
        readonly denied: readonly string[];
        /** Subjects that were not tested, because another client listens there. */
        readonly notTried: readonly string[];
        /** True if anyone in the network can use the server without a login. */
        readonly isOpen?: boolean | 'unknown';
        readonly openTwins?: OpenTwins | undefined;
        /** JetStream streams that record the requests of the role. */
        readonly streams?: readonly string[];
        readonly limits: Limits;
      }
    | {
        readonly ok: false;
        readonly code: string;
        readonly reason: string;
        readonly remedy: string;
        readonly isTimeout?: boolean;
      }
    | null;
}

/** Whether a message sent to one server was delivered by another. */
export interface RouteFacts {
  readonly from: string;
  readonly to: string;
  /** The delivery time, or null if the message did not arrive. */
  readonly ms: number | null;
}

export interface NatsFacts {
  readonly now: number;
  readonly role: Role;
  readonly name: string;
  readonly servers: readonly ServerFacts[];
  /** The number of servers that accepted a login, including those behind a name or a balancer. */
  readonly serversReached?: number;
  /** The results of the route test, or null if the credentials allow no subject for that test. */
  readonly routes: readonly RouteFacts[] | null;
  /** True if NATS has a receiver for a request to the leader, but no answer has returned. */
  readonly isUnanswered?: boolean;
  /** Certificates and credentials that the operator gave, with their expiry. */
  readonly ownCertificates: readonly Certificate[];
  /** The certificates in --tls-ca. */
  readonly authorities?: readonly Certificate[];
}
