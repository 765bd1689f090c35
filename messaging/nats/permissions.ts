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
export type Speaker = Exclude<Role, 'operator'> | OperatorAccess;

export type SubjectName = Exclude<keyof Subjects, 'cluster'>;

const anyone = '*';

/** API verbs that controllers send to each other. */
const verbsOfControllers: readonly ApiVerb[] = ['status.get', 'model.hash'];

/**
 * The registrar is `quorate auth`. It records the tokens and revocations of routers in the model, because controllers check
 * routers there too. It takes a key from a controller in an operation, and can start no other workflow.
 */
const verbsOfRegistrar: readonly ApiVerb[] = [
  'model.get',
  'model.list',
  'model.create',
  'model.update',
  'status.get',
  'key.get',
  'key.create',
  'key.switch',
  'key.try',
  'key.start',
  'key.report',
  'operation.plan',
];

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

/** Only in operator mode, where the controllers answer enrolments, and a router sends its next key in the same way. */
const signing: Rule = {
  publish: {
    router: (subjects, name) => [subjects.enrolment(name)],
    controller: (subjects) => [`${subjects.inbox('enrolment', anyone)}.>`],
  },
  subscribe: { controller: (subjects) => [subjects.enrolment(anyone)] },
};

/** `static`: the keys are in the configuration of nats-server. `operator`: they are JWTs of NATS's operator mode. */
export type KeyMode = (typeof keyModes)[number];
export const keyModes = ['static', 'operator'] as const;

export function speakerOf(principal: Principal): Speaker {
  return principal.role === 'operator' ? principal.access : principal.role;
}

/** The permissions that `principal` needs in `cluster`, and no others; sorted, each once. */
export function permissionsOf(cluster: string, principal: Principal, mode: KeyMode = 'static'): Permissions {
  const subjects = subjectPatternsOf(cluster);
  const speaker = speakerOf(principal);
  const gather = (side: 'publish' | 'subscribe'): readonly string[] => {
    const found = [...Object.values(rules), service, ...(mode === 'operator' ? [signing] : [])].flatMap(
      (rule) => rule[side][speaker]?.(subjects, principal.name) ?? [],
    );
    return [...new Set(found)].sort((a, b) => (a < b ? -1 : 1));
  };
  return { publish: gather('publish'), subscribe: gather('subscribe') };
}

/**
 * The permissions of a whole role, for a scoped signing key: NATS replaces `{{name()}}` by the name of each user. A template
 * cannot name a queue group, so the subject is allowed with any group.
 */
export function templateOf(cluster: string, speaker: Speaker): Permissions {
  // A valid name that no subject contains otherwise, whatever the cluster is called.
  const name = cluster === 'NAME' ? 'NAME2' : 'NAME';
  const isOperator = speaker === 'admin' || speaker === 'read-only';
  const { publish, subscribe } = permissionsOf(
    cluster,
    isOperator ? { role: 'operator', name, access: speaker } : { role: speaker, name },
    'operator',
  );
  const general = (permission: string): string =>
    (permission.split(' ')[0] ?? '')
      .split('.')
      .map((token) => (token === name ? '{{name()}}' : token))
      .join('.');
  return { publish: publish.map(general), subscribe: subscribe.map(general) };
}

/** The permissions of the link of a leaf node: those of its routers and their tokens, and no others. */
export function linkPermissionsOf(cluster: string, routers: readonly string[]): Permissions {
  const all = routers.flatMap((name) => [
    permissionsOf(cluster, { role: 'router', name }, 'operator'),
    permissionsOf(cluster, { role: 'enrolment', name }),
  ]);
  return {
    publish: [...new Set(all.flatMap(({ publish }) => publish))],
    subscribe: [...new Set(all.flatMap(({ subscribe }) => subscribe))],
  };
}
