/** The targets of the fuzzer: each subscribed subject with a valid message for it. The keys are those of `Subjects`. */
import { QuorateError } from '../../../messaging/wire/errors.js';
import { apiVerbs } from '../../../messaging/wire/schemas/api.js';
import { keepaliveAddressee, lanes, routerVerbs, type Subjects } from '../../../messaging/wire/subjects.js';
import type { PeerVerb } from '../../../node/member/transport/index.js';
import type { Random } from '../../support/random.js';

export interface Target {
  readonly subject: string;
  /** A valid message that does no harm if its receiver accepts it. */
  readonly honest: Record<string, unknown>;
}

export interface World {
  readonly subjects: Subjects;
  readonly controllers: readonly string[];
  readonly routers: readonly string[];
}

const peerVerbs: readonly PeerVerb[] = [
  'snapshot.describe',
  'snapshot.chunk',
  'candidate.probe',
  'candidate.prepare',
  'candidate.release',
  'bootstrap.promise',
  'bootstrap.begin',
  'recovery.claim',
  'restore.ask',
  'restore.discard',
  'restore.backup',
  'routers.known',
  'membership.ask',
  'member.return',
  'history.read',
  'stop.reserve',
  'stop.release',
  'host.uninstalled',
];
const verbs = [...Object.keys(apiVerbs), 'no.such', 'model', '__proto__', 'toString'];
const events = [
  'cluster.leadership.lost',
  'entityChange.routers',
  'router.router-online',
  'alert.router',
  'no.such.event',
];
const strangers = ['stranger', 'edge-9', 'x'.repeat(64)];
/** A position on a foreign timeline, so that receivers must drop whatever the fuzzer claims about the model. */
const position = { timeline: { id: 'fuzz', epoch: 1 }, indexType: 'raft', index: 1 };

/** A request whose parameters no verb accepts. A request that succeeded would not be a hostile message. */
const refusedRequest = { v: 1, requestId: 'fuzz-request', params: [1] };

const someone = (random: Random, { controllers }: World): string => random.pick([...controllers, ...strangers]);
const someRouter = (random: Random, { routers }: World): string => random.pick([...routers, ...strangers]);

type Draw = (random: Random, world: World) => Target;

const targets: Readonly<Record<Exclude<keyof Subjects, 'cluster'>, Draw | null>> = {
  raft: (random, world) => ({
    subject: world.subjects.raft(random.pick(world.controllers), someone(random, world), random.pick(lanes)),
    honest: { v: 1, clusterId: 'fuzz', type: 'vote', term: 1 },
  }),
  raftTo: null,
  peer: (random, world) => ({
    subject: world.subjects.peer(random.pick(world.controllers), someone(random, world), random.pick(peerVerbs)),
    honest: { sha256: '0'.repeat(64), sizeBytes: 1, fetchFrom: null, clusterId: 'fuzz', offset: 0, length: 1 },
  }),
  peerTo: null,
  api: (random, world) => ({
    subject: world.subjects.api(
      random.pick([...world.controllers, 'leader', 'any', 'all']),
      random.pick(['fuzz', ...world.controllers, ...strangers]),
      random.pick(verbs),
    ),
    honest: random.chance(0.2) ? { v: 1, requests: [refusedRequest, refusedRequest] } : refusedRequest,
  }),
  apiTo: null,
  status: (random, world) => ({
    subject: world.subjects.status(someone(random, world)),
    honest: { v: 1, cluster: 'test', node: 'stranger', state: 'blank', incarnation: 1, sequence: 1 },
  }),
  event: (random, world) => ({
    subject: world.subjects.event(random.pick(events)),
    honest: { v: 1, namespace: 'entityChange', event_src_id: 'fuzz', position, previousIndex: 0 },
  }),
  operation: (random, world) => ({
    subject: world.subjects.operation(random.pick(['fuzz', 'x'])),
    honest: { v: 1, id: 'fuzz', workflow: 'join', state: 'running' },
  }),
  routerRequest: (random, world) => {
    const verb = random.pick(routerVerbs);
    const node = random.chance(0.3) ? random.pick([...world.controllers, keepaliveAddressee]) : undefined;
    const router = someRouter(random, world);
    return {
      subject: world.subjects.routerRequest(router, verb, verb === 'hello' || verb === 'sync' ? node : undefined),
      honest: {
        v: 1,
        router,
        incarnation: 0,
        serial: 1,
        position,
        endpoints: null,
        want: { what: 'changes', after: position },
      },
    };
  },
  routerRequests: null,
  endpoints: (_random, world) => ({
    subject: world.subjects.endpoints(),
    honest: { v: 1, cluster: 'test', clusterId: 'fuzz', position, controllers: [] },
  }),
  routerDirect: (random, world) => ({
    subject: world.subjects.routerDirect(someRouter(random, world)),
    honest: { v: 1, what: 'report' },
  }),
  routerBroadcast: (_random, world) => ({
    subject: world.subjects.routerBroadcast(),
    honest: { v: 1, position, except: [] },
  }),
  enrolment: (random, world) => ({
    subject: world.subjects.enrolment(someRouter(random, world)),
    honest: { v: 1, publicKey: `U${'A'.repeat(55)}` },
  }),
  inbox: (random, world) => ({
    subject: `${world.subjects.inbox(random.pick(['controller', 'router', 'operator']), someone(random, world))}.x.y`,
    honest: { v: 1, ok: true, node: 'stranger', result: {} },
  }),
  serviceInbox: null,
};

const drawn = Object.values(targets).filter((each) => each !== null);

export const targetNames: readonly string[] = Object.keys(targets);

export function drawTarget(random: Random, world: World): Target {
  if (drawn.length === 0) throw new QuorateError('internal', 'there is no target');
  return random.pick(drawn)(random, world);
}
