/**
 * NATS permissions: one rule for each subject of `subjects.ts`, so that a subject without a rule does not compile. `quorate auth`
 * writes them into the configuration of nats-server, and docs/protocol.md is made from them.
 */
import { type ApiVerb, apiVerbs } from '../schemas/api.js';
import {
  anyControllerQueue,
  lanes,
  type Role,
  roles,
  routerVerbs,
  type Subjects,
  subjectPatternsOf,
} from '../subjects.js';

/** A client of NATS, with the names on which its permissions depend. */
export type Principal =
  | { readonly role: 'operator'; readonly name: string; readonly access: OperatorAccess }
  | { readonly role: Exclude<Role, 'operator'>; readonly name: string };

/** `read-only`: every verb of the API that changes nothing. */
export type OperatorAccess = (typeof operatorAccesses)[number];
export const operatorAccesses = ['admin', 'read-only'] as const;

export interface Permissions {
  readonly publish: readonly string[];
  /** A space separates a subject from its queue group, as in the configuration of nats-server. */
  readonly subscribe: readonly string[];
}

type Side = (subjects: Subjects, name: string) => readonly string[];

interface Rule {
  /** Roles that may publish on the subject; no other role may. */
  readonly publish: Partial<Readonly<Record<Speaker, Side>>>;
  readonly subscribe: Partial<Readonly<Record<Speaker, Side>>>;
}

/** Roles, with operators split by their access. */
type Speaker = Exclude<Role, 'operator'> | OperatorAccess;

export type SubjectName = Exclude<keyof Subjects, 'cluster'>;

const anyone = '*';

/** API verbs that controllers send to each other. */
const verbsOfControllers: readonly ApiVerb[] = ['status.get', 'model.hash'];

/** The registrar records new and revoked keys in the model, because controllers check routers there too. */
const verbsOfRegistrar: readonly ApiVerb[] = ['model.get', 'model.create', 'model.update'];

const allVerbs = Object.keys(apiVerbs) as readonly ApiVerb[];
export const readOnlyVerbs: readonly ApiVerb[] = allVerbs.filter((verb) => !apiVerbs[verb].changes);

const asked =
  (verbs: readonly string[]): Side =>
  (subjects, name) =>
    verbs.map((verb) => subjects.api(anyone, name, verb));

const ownInbox =
  (role: Role): Side =>
  (subjects, name) => [`${subjects.inbox(role, name)}.>`];

const watching = (pattern: (subjects: Subjects) => string): Rule['subscribe'] => ({
  admin: (subjects) => [pattern(subjects)],
  'read-only': (subjects) => [pattern(subjects)],
});

export const rules: Readonly<Record<SubjectName, Rule>> = {
  raft: {
    publish: { controller: (subjects, name) => lanes.map((lane) => subjects.raft(anyone, name, lane)) },
    subscribe: {},
  },
  raftTo: {
    publish: {},
    subscribe: { controller: (subjects, name) => lanes.map((lane) => subjects.raftTo(name, lane)) },
  },
  peer: { publish: { controller: (subjects, name) => [subjects.peer(anyone, name, '>')] }, subscribe: {} },
  peerTo: { publish: {}, subscribe: { controller: (subjects, name) => [subjects.peerTo(name)] } },
  api: {
    publish: {
      controller: asked(verbsOfControllers),
      admin: asked(['>']),
      'read-only': asked(readOnlyVerbs),
      registrar: asked(verbsOfRegistrar),
    },
    subscribe: {},
  },
  apiTo: {
    publish: {},
    subscribe: {
      controller: (subjects, name) => [
        ...[name, 'leader', 'all'].map((to) => subjects.apiTo(to)),
        `${subjects.apiTo('any')} ${anyControllerQueue}`,
      ],
    },
  },
  status: {
    publish: { controller: (subjects, name) => [subjects.status(name)] },
    subscribe: {
      controller: (subjects) => [subjects.status(anyone)],
      ...watching((subjects) => subjects.status(anyone)),
    },
  },
  event: {
    publish: { controller: (subjects) => [subjects.event('>')] },
    subscribe: {
      controller: (subjects) => [subjects.event('>')],
      router: (subjects) => [subjects.event('entityChange.>')],
      // Every API client hears of a new leader, so that it can repeat its request at once.
      registrar: (subjects) => [subjects.event('cluster.leadership.gained')],
      ...watching((subjects) => subjects.event('>')),
    },
  },
  operation: {
    publish: { controller: (subjects) => [subjects.operation(anyone)] },
    subscribe: watching((subjects) => subjects.operation(anyone)),
  },
  routerRequest: {
    publish: {
      router: (subjects, name) => [
        ...routerVerbs.map((verb) => subjects.routerRequest(name, verb)),
        subjects.routerRequest(name, 'hello', anyone),
        subjects.routerRequest(name, 'sync', anyone),
      ],
    },
    subscribe: {},
  },
  routerRequests: {
    publish: {},
    subscribe: {
      controller: (subjects, name) => [
        ...routerVerbs.map((verb) => subjects.routerRequests(verb)),
        subjects.routerRequests('hello', anyone),
        subjects.routerRequests('sync', name),
      ],
    },
  },
  endpoints: {
    publish: { controller: (subjects) => [subjects.endpoints()] },
    subscribe: { router: (subjects) => [subjects.endpoints()] },
  },
  routerDirect: {
    publish: { controller: (subjects) => [subjects.routerDirect(anyone)] },
    subscribe: { router: (subjects, name) => [subjects.routerDirect(name)] },
  },
  enrolment: {
    publish: { enrolment: (subjects, name) => [subjects.enrolment(name)] },
    subscribe: { registrar: (subjects) => [subjects.enrolment(anyone)] },
  },
  inbox: {
    publish: {
      // Controllers and the registrar may publish on all private inboxes. They check themselves that an answer goes to the asker:
      // see `isOwnInbox`.
      controller: (subjects) =>
        (['controller', 'router', 'operator', 'registrar'] as const).map((role) => `${subjects.inbox(role, anyone)}.>`),
      registrar: (subjects) => [`${subjects.inbox('enrolment', anyone)}.>`],
    },
    subscribe: {
      ...Object.fromEntries(roles.map((role) => [role, ownInbox(role)])),
      admin: ownInbox('operator'),
      'read-only': ownInbox('operator'),
    },
  },
  // Controllers may publish there because they may on the inbox of every operator.
  serviceInbox: { publish: {}, subscribe: watching((subjects) => `${subjects.serviceInbox()}.>`) },
};

/** Subjects that are NATS's own: controllers answer `nats micro` and other tools of operators. */
const service: Rule = {
  publish: { admin: () => ['$SRV.>'], 'read-only': () => ['$SRV.>'] },
  subscribe: { controller: () => ['$SRV.>'] },
};

export function speakerOf(principal: Principal): Speaker {
  return principal.role === 'operator' ? principal.access : principal.role;
}

/** The permissions that `principal` needs in `cluster`, and no others; sorted, each once. */
export function permissionsOf(cluster: string, principal: Principal): Permissions {
  const subjects = subjectPatternsOf(cluster);
  const speaker = speakerOf(principal);
  const gather = (side: 'publish' | 'subscribe'): readonly string[] => {
    const found = [...Object.values(rules), service].flatMap(
      (rule) => rule[side][speaker]?.(subjects, principal.name) ?? [],
    );
    return [...new Set(found)].sort((a, b) => (a < b ? -1 : 1));
  };
  return { publish: gather('publish'), subscribe: gather('subscribe') };
}
