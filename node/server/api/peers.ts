/** Handlers for the requests between controllers other than Raft messages. */

import { decode, encode } from '@msgpack/msgpack';
import type * as z from 'zod';
import { QuorateError, validate } from '../../../messaging/wire/errors.js';
import { reservationRequestSchema } from '../../../messaging/wire/schemas/reservation.js';
import type { SnapshotServer } from '../../member/snapshot-transfer.js';
import type { PeerVerb } from '../../member/transport/index.js';
import {
  backupAskSchema,
  prepareSchema,
  restoreAskSchema,
  restoreDiscardSchema,
} from '../../member/transport/peer-messages.js';
import type { OperationService } from '../cluster/operations/index.js';
import type { RestoreFiles } from '../cluster/operations/restore-files.js';
import { type Bootstrapper, promiseAskSchema } from '../cluster/start/bootstrap-expect.js';
import type { Candidate } from '../cluster/start/candidate.js';
import { clusterPlanSchema } from '../cluster/start/cluster-plan.js';
import type { Recovery } from '../cluster/start/recovery.js';
import type { Watches } from '../cluster/watch/index.js';
import { missedRoutersSchema } from '../fleet/missed-routers.js';
import type { RouterService } from '../fleet/routers/index.js';
import type { History } from '../history/index.js';

/** The parts of a controller that answer other controllers. */
export interface PeerDeps {
  readonly candidate: Pick<Candidate, 'probe' | 'membership' | 'prepare' | 'comeBack' | 'release'>;
  readonly bootstrapper: Bootstrapper;
  readonly recovery: Recovery;
  readonly snapshotServer: SnapshotServer;
  readonly restoreFiles: RestoreFiles;
  readonly history: History;
  readonly watches: Pick<Watches, 'uninstalled'>;
  readonly services: { readonly operations: OperationService | undefined; readonly routers: RouterService | undefined };
}

interface PeerRequest {
  readonly from: string;
  readonly body: Uint8Array;
  /** The decoded body. @throws QuorateError `invalid-request` */
  read<Schema extends z.ZodType>(schema: Schema): z.output<Schema>;
}

/** If a handler returns nothing, the request is answered with this controller's membership. */
type PeerHandler = (deps: PeerDeps, request: PeerRequest) => unknown;

const peerHandlers: Readonly<Record<PeerVerb, PeerHandler>> = {
  'snapshot.describe': ({ snapshotServer }, { body }) => snapshotServer.describe(body),
  'snapshot.chunk': ({ snapshotServer }, { from, body }) => snapshotServer.chunk(from, body),
  'candidate.probe': ({ candidate }, { from }) => candidate.probe(from),
  'candidate.prepare': ({ candidate }, { from, read }) => {
    candidate.prepare(read(prepareSchema), from);
    return candidate.probe(from);
  },
  'candidate.release': ({ candidate }, { read }) => candidate.release(read(prepareSchema).clusterId),
  'member.return': ({ candidate }, { from, read }) => candidate.comeBack(read(prepareSchema), from),
  'membership.ask': ({ candidate }) => candidate.membership(),
  'bootstrap.promise': ({ bootstrapper }, { from, read }) => bootstrapper.promise(from, read(promiseAskSchema)),
  'bootstrap.begin': ({ bootstrapper }, { from, read }) => bootstrapper.begin(from, read(clusterPlanSchema)),
  'recovery.claim': ({ recovery }, { from }) => {
    recovery.promise(from);
    return new Uint8Array();
  },
  'restore.ask': ({ restoreFiles }, { read }) => restoreFiles.ask(read(restoreAskSchema)),
  'restore.discard': ({ restoreFiles }, { read }) => restoreFiles.discard(read(restoreDiscardSchema).sha256),
  'restore.backup': ({ restoreFiles }, { read }) => restoreFiles.backups.answer(read(backupAskSchema)),
  'routers.known': ({ services }, { read }) =>
    services.routers?.roster.lastHeard(read(missedRoutersSchema).routers) ?? [],
  'history.read': ({ history }, { body }) => history.answerPeer(body),
  'host.uninstalled': ({ watches }, { from }) => watches.uninstalled.add(from),
  'stop.reserve': (deps, { from, read }) => operationsOf(deps).reserveStop(read(reservationRequestSchema).id, from),
  'stop.release': (deps, { from, read }) => operationsOf(deps).releaseStop(read(reservationRequestSchema).id, from),
};

function operationsOf({ services }: PeerDeps): OperationService {
  if (services.operations === undefined) throw new QuorateError('not-leader');
  return services.operations;
}

/** Answers one request of another controller. An unknown verb comes from a newer version. */
export async function answerPeer(deps: PeerDeps, from: string, verb: string, body: Uint8Array): Promise<Uint8Array> {
  if (!Object.hasOwn(peerHandlers, verb))
    throw new QuorateError('unknown-verb', `this controller does not answer ${verb}`);
  const read: PeerRequest['read'] = (schema) => validate(schema, decode(body), 'invalid-request', verb);
  const result = await peerHandlers[verb as PeerVerb](deps, { from, body, read });
  return result instanceof Uint8Array ? result : encode(result ?? deps.candidate.membership());
}
