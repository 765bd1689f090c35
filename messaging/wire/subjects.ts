/**
 * Every NATS subject that Quorate uses; no other module builds one. All begin with `quorate.<cluster>.`. Where the sender
 * matters, its name is a token of the subject, so that NATS permissions alone prevent impersonation.
 */
import { identifierPattern } from './identifiers.js';

export type Lane = (typeof lanes)[number];

export interface Subjects {
  readonly cluster: string;
  /**
   * Raft messages from the controller `from` to the controller `to`. The control lane carries votes, heartbeats and
   * reads, and the bulk lane carries entries and snapshots.
   */
  raft(to: string, from: string, lane: Lane): string;
  /** All Raft messages to one controller on one lane. */
  raftTo(to: string, lane: Lane): string;
  /** Requests between controllers: snapshot chunks, probes of a candidate. */
  peer(to: string, from: string, verb: string): string;
  peerTo(to: string): string;
  /** A request of an operator or client. `to` is a controller's id, `any`, `all` or `leader`. */
  api(to: string, from: string, verb: string): string;
  apiTo(to: string): string;
  /** A controller's status, published on change and once a second. */
  status(node: string): string;
  /** An event. `type` may contain dots, as in `cluster.leadership.gained` or `entityChange.routers`. */
  event(type: string): string;
  /** The record of one operation, published at each change. */
  operation(id: string): string;
  /** Requests of a router to any controller, or to one of them. */
  routerRequest(router: string, verb: RouterVerb, node?: string): string;
  /** Requests of all routers with one verb, to any controller or to one of them. */
  routerRequests(verb: RouterVerb, node?: string): string;
  /** The list of controllers, for all routers. */
  endpoints(): string;
  /** Messages from the controllers to a single router, such as `hello-again` (see `routerDirectSchema`). */
  routerDirect(router: string): string;
  /** Changes that concern all directed routers. */
  routerBroadcast(): string;
  /**
   * Enrolment requests: a router with a one-time token sends the public key that it created, and the registrar answers.
   */
  enrolment(router: string): string;
  /**
   * Prefix of the subjects on which one client receives answers. Only that client may subscribe to them. Controllers
   * answer nowhere else, so that a request cannot make a controller publish on an arbitrary subject with the
   * controller's permissions.
   */
  inbox(role: Role, name: string): string;
  /**
   * Prefix of the subjects on which controllers answer `$SRV` requests. These requests do not name the sender, so all
   * operators share this inbox. Only operators may send them. The prefix cannot collide with an operator's own inbox,
   * because `$SRV` is not a valid name.
   */
  serviceInbox(): string;
}

export type RouterVerb = (typeof routerVerbs)[number];
export const routerVerbs = ['hello', 'heartbeat', 'sync', 'alert'] as const;

/**
 * A keepalive is published as a hello to the controller of this name, which no controller can have. The keys of all
 * releases permit that subject, and readers of the subject `heartbeat` see only whole heartbeats.
 */
export const keepaliveAddressee = '$alive';

export const lanes = ['control', 'bulk'] as const;

/** Roles of clients of NATS. `registrar` accepts enrolments; `enrolment` is a router that has only its one-time token. */
export type Role = (typeof roles)[number];
export const roles = ['controller', 'router', 'operator', 'registrar', 'enrolment'] as const;

/**
 * Prefix of the default NATS inbox, for clients without a private one. It works only on NATS servers without
 * permissions.
 */
const publicInbox = '_INBOX.';

/** The queue group that delivers a request for `any` controller to exactly one of them. */
export const anyControllerQueue = 'controllers';

/**
 * Returns the subjects of a cluster.
 * @throws RangeError if a name is not a valid subject token
 */
export function subjectsOf(cluster: string): Subjects {
  return makeSubjects(cluster, token);
}

/** The same subjects as patterns for permissions: each token may be `*`. */
export function subjectPatternsOf(cluster: string): Subjects {
  return makeSubjects(cluster, wildcardOr);
}

function makeSubjects(cluster: string, token: (text: string) => string): Subjects {
  const root = `quorate.${token(cluster)}`;
  return {
    cluster,
    raft: (to, from, lane) => `${root}.raft.${token(to)}.${token(from)}.${lane}`,
    raftTo: (to, lane) => `${root}.raft.${token(to)}.*.${lane}`,
    peer: (to, from, verb) => `${root}.peer.${token(to)}.${token(from)}.${verb}`,
    peerTo: (to) => `${root}.peer.${token(to)}.*.>`,
    api: (to, from, verb) => `${root}.api.${token(to)}.${token(from)}.${verb}`,
    apiTo: (to) => `${root}.api.${token(to)}.*.>`,
    status: (node) => `${root}.status.${wildcardOr(node)}`,
    event: (type) => `${root}.events.${type}`,
    operation: (id) => `${root}.operations.${wildcardOr(id)}`,
    routerRequest: (router, verb, node) =>
      `${root}.router.${token(router)}.${verb}${node === undefined ? '' : `.${addresseeOr(node, token)}`}`,
    routerRequests: (verb, node) =>
      `${root}.router.*.${verb}${node === undefined ? '' : `.${addresseeOr(node, wildcardOr)}`}`,
    endpoints: () => `${root}.endpoints`,
    routerDirect: (router) => `${root}.to-router.${token(router)}`,
    routerBroadcast: () => `${root}.to-router.$all`,
    enrolment: (router) => `${root}.enrolment.${token(router)}`,
    inbox: (role, name) => `${root}.inbox.${role}.${token(name)}`,
    serviceInbox: () => `${root}.inbox.operator.$SRV`,
  };
}

/**
 * Whether the reply subject is the sender's own inbox. Without this check, a client could name a subject on which it may not
 * publish, and the controller would publish there for it.
 */
export function isOwnInbox(
  subjects: Subjects,
  reply: string | undefined,
  senders: readonly Role[],
  name: string,
): reply is string {
  if (reply === undefined || reply === '') return false;
  // A server gives a request from another account a reply subject below `_R_`. It refuses a client that names one itself.
  if (reply.startsWith(publicInbox) || reply.startsWith('_R_.')) return true;
  return senders.some((role) => reply.startsWith(`${subjects.inbox(role, name)}.`));
}

/**
 * Whether the reply subject of a `$SRV` request is an inbox that is shared by all clients that may send such requests.
 */
export function isServiceInbox(subjects: Subjects, reply: string | undefined): reply is string {
  return reply !== undefined && [publicInbox, `${subjects.serviceInbox()}.`].some((inbox) => reply.startsWith(inbox));
}

/** The token at `position` of a subject, counted from the cluster's root (0 is the first after `quorate.<cluster>.`). */
export function subjectToken(subject: string, position: number): string {
  const rest = subjectRest(subject, position);
  const end = rest.indexOf('.');
  return end === -1 ? rest : rest.slice(0, end);
}

/** The rest of a subject from `position` on, counted as in {@link subjectToken}. */
export function subjectRest(subject: string, position: number): string {
  let start = 0;
  for (let skipped = 0; skipped < position + 2; skipped += 1) {
    start = subject.indexOf('.', start) + 1;
    if (start === 0) return '';
  }
  return subject.slice(start);
}

function token(text: string): string {
  if (!identifierPattern.test(text)) throw new RangeError(`not a subject token: ${JSON.stringify(text)}`);
  return text;
}

function wildcardOr(text: string): string {
  return text === '*' ? text : token(text);
}

function addresseeOr(text: string, checked: (text: string) => string): string {
  return text === keepaliveAddressee ? text : checked(text);
}
