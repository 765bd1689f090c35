/**
 * NATS permissions. There is one rule for each subject in `subjects.ts`, and a subject without a rule is a compile
 * error. `quorate auth` writes the rules into the configuration of nats-server, and docs/reference/protocol.md is generated from
 * them.
 */

import { deployPrefix, deployVerbs } from '../../wire/deploy-verbs.js';
import { type ApiVerb, apiVerbs, subjectVerbOf } from '../../wire/schemas/api.js';
import {
  anyControllerQueue,
  lanes,
  type Role,
  roles,
  routerVerbs,
  type Subjects,
  subjectPatternsOf,
} from '../../wire/subjects.js';

/** A client of NATS, with the names on which its permissions depend. */
export type Principal =
  | { readonly role: 'operator'; readonly name: string; readonly access: OperatorAccess }
  | { readonly role: Exclude<Role, 'operator'>; readonly name: string; readonly scope?: 'own' | undefined };

/** Access level of an operator. `read-only` allows only the API verbs that change nothing, and `deploy` adds `deployVerbs`. */
export type OperatorAccess = (typeof operatorAccesses)[number];
export const operatorAccesses = ['admin', 'deploy', 'read-only'] as const;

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

/** Roles, with operators split by their access. `own-router` is a router whose key has the scope `own`. */
export type Speaker = Exclude<Role, 'operator'> | OperatorAccess | 'own-router';

export type SubjectName = Exclude<keyof Subjects, 'cluster'>;

const anyone = '*';

/** API verbs that controllers send to each other. */
const verbsOfControllers: readonly ApiVerb[] = ['status.get', 'model.hash'];

/**
 * API verbs that the registrar (`quorate auth`) may send. It records the tokens and revocations of routers in the
 * model, because controllers also check routers against the model. It revokes or rotates a controller's key through an
 * operation, and cannot start any other workflow.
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
  'key.list',
  'key.record',
  'host.list',
  'host.record',
  'key.start',
  'key.report',
  'operation.plan',
];

/** The verbs that have a subject of their own. */
const allVerbs = (Object.keys(apiVerbs) as readonly ApiVerb[]).filter((verb) => subjectVerbOf(verb) === verb);
/** These change only a temporary file of the controller, and reveal nothing that other reads do not. */
const downloadVerbs: readonly ApiVerb[] = ['snapshot.open', 'snapshot.read'];
/** These verbs change nothing, but are not for read-only keys, because they reveal data that is otherwise only on the sites. */
const adminReads: readonly ApiVerb[] = ['routers.inspect'];
export const readOnlyVerbs: readonly ApiVerb[] = allVerbs.filter(
  (verb) => (!apiVerbs[verb].changes && !adminReads.includes(verb)) || downloadVerbs.includes(verb),
);

const asked =
  (verbs: readonly string[]): Side =>
  (subjects, name) =>
    verbs.map((verb) => subjects.api(anyone, name, verb));

const ownInbox =
  (role: Role): Side =>
  (subjects, name) => [`${subjects.inbox(role, name)}.>`];

const everyOperator = (side: Side): Rule['publish'] => Object.fromEntries(operatorAccesses.map((each) => [each, side]));

const watching = (pattern: (subjects: Subjects) => string) => everyOperator((subjects) => [pattern(subjects)]);

const everyRouter = (side: Side): Rule['publish'] => ({ router: side, 'own-router': side });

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
      deploy: asked([...readOnlyVerbs, ...deployVerbs.map((verb) => deployPrefix + verb)]),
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
      // Every API client subscribes to leader changes, so that it can retry its requests at once.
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
      // Controllers of every version answer `sync` with the whole model, so this role syncs only on `hello`.
      'own-router': (subjects, name) => [
        ...routerVerbs.filter((verb) => verb !== 'sync').map((verb) => subjects.routerRequest(name, verb)),
        subjects.routerRequest(name, 'hello', anyone),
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
    subscribe: everyRouter((subjects) => [subjects.endpoints()]),
  },
  routerDirect: {
    publish: { controller: (subjects) => [subjects.routerDirect(anyone)] },
    subscribe: everyRouter((subjects, name) => [subjects.routerDirect(name)]),
  },
  // Controllers may publish here by the rule for `routerDirect`. A broadcast may except a router that it does not
  // concern, so `own-router` must not read it.
  routerBroadcast: { publish: {}, subscribe: { router: (subjects) => [subjects.routerBroadcast()] } },
  enrolment: {
    publish: { enrolment: (subjects, name) => [subjects.enrolment(name)] },
    subscribe: { registrar: (subjects) => [subjects.enrolment(anyone)] },
  },
  inbox: {
    publish: {
      // Controllers and the registrar may publish on all private inboxes of their clients. Their own code checks that
      // an answer goes only to the sender of the request (see `isOwnInbox`).
      controller: (subjects) =>
        (['controller', 'router', 'operator', 'registrar'] as const).map((role) => `${subjects.inbox(role, anyone)}.>`),
      registrar: (subjects) => [`${subjects.inbox('enrolment', anyone)}.>`],
    },
    subscribe: {
      ...Object.fromEntries(roles.map((role) => [role, ownInbox(role)])),
      'own-router': ownInbox('router'),
      ...everyOperator(ownInbox('operator')),
    },
  },
  // No publish rule is needed, because this inbox matches the controllers' permission for all operator inboxes.
  serviceInbox: { publish: {}, subscribe: watching((subjects) => `${subjects.serviceInbox()}.>`) },
};

/** The subjects of the NATS service API, on which controllers answer `nats micro` and similar tools. */
const service: Rule = {
  publish: everyOperator(() => ['$SRV.>']),
  subscribe: { controller: () => ['$SRV.>'] },
};

/**
 * Additional permissions in NATS operator mode. There, the controllers answer enrolments, and a router also sends its
 * next key on the enrolment subject.
 */
const signing: Rule = {
  publish: {
    ...everyRouter((subjects, name) => [subjects.enrolment(name)]),
    controller: (subjects) => [`${subjects.inbox('enrolment', anyone)}.>`],
  },
  subscribe: { controller: (subjects) => [subjects.enrolment(anyone)] },
};

/** `static`: the keys are in the configuration of nats-server. `operator`: they are JWTs of NATS's operator mode. */
export type KeyMode = (typeof keyModes)[number];
export const keyModes = ['static', 'operator'] as const;

export function speakerOf(principal: Principal): Speaker {
  if (principal.role === 'router' && principal.scope === 'own') return 'own-router';
  return principal.role === 'operator' ? principal.access : principal.role;
}

/** The permissions that `principal` needs in `cluster`, and no others; sorted, each once. */
export function permissionsOf(cluster: string, principal: Principal, mode: KeyMode = 'static'): Permissions {
  return permissionsOfSpeaker(cluster, speakerOf(principal), principal.name, mode);
}

function permissionsOfSpeaker(cluster: string, speaker: Speaker, name: string, mode: KeyMode): Permissions {
  const subjects = subjectPatternsOf(cluster);
  const gather = (side: 'publish' | 'subscribe'): readonly string[] => {
    const found = [...Object.values(rules), service, ...(mode === 'operator' ? [signing] : [])].flatMap(
      (rule) => rule[side][speaker]?.(subjects, name) ?? [],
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
  // A placeholder name that occurs nowhere else in a subject, so it must differ from the name of the cluster.
  const name = cluster === 'NAME' ? 'NAME2' : 'NAME';
  const { publish, subscribe } = permissionsOfSpeaker(cluster, speaker, name, 'operator');
  const general = (permission: string): string =>
    (permission.split(' ')[0] ?? '')
      .split('.')
      .map((token) => (token === name ? '{{name()}}' : token))
      .join('.');
  return { publish: publish.map(general), subscribe: subscribe.map(general) };
}

/** The permissions for the connection of a leaf node: exactly those of its routers and of their enrolment tokens. */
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
