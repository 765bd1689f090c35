/** Actions of workflows on a running leader: see `node/workflows/actions.ts`. */

import { decode, encode } from '@msgpack/msgpack';
import { isUnheard } from '../../../../messaging/rules/health/judge/voters.js';
import { softwareVersion } from '../../../../messaging/version.js';
import { QuorateError, toQuorateError, validate } from '../../../../messaging/wire/errors.js';
import type { WorkflowParameters } from '../../../../messaging/wire/schemas/operations.js';
import type { Member as MemberRecord, ProgressView } from '../../../../messaging/wire/schemas/status.js';
import { propose, refusalOf, requireMeta } from '../../../member/callers/requests.js';
import { sleep } from '../../../member/clock.js';
import type { Replica } from '../../../member/replica.js';
import { defaultTiming } from '../../../member/timing.js';
import {
  invitationOf,
  type MembershipAnswer,
  membershipSchema,
  probeSchema,
} from '../../../member/transport/peer-messages.js';
import { encodeMembershipContext, isUnderWay, type OperationRecord, raisedGates } from '../../../model/index.js';
import { storedOperations } from '../../../model/operations.js';
import type { RaftStatus } from '../../../raft/index.js';
import type { Actions } from '../../../workflows/actions.js';
import { inWords, workflowOf } from '../../../workflows/all.js';
import type { Facts, Probe } from '../../../workflows/facts.js';
import { endpointsOf } from '../../fleet/routers/index.js';
import { progressViews } from '../../publish/status.js';
import { adoptRouters, gatherAdoption } from './adoption-actions.js';
import { settleDivergences } from './divergence-actions.js';
import { OperationLog } from './log.js';
import { createModeActions } from './mode-actions.js';
import { createRestoreActions } from './restore-actions.js';
import type { WorkflowSources } from './sources.js';

/** Code of the alarm. */
const unknownOperation = 'unknown-operation';
const askTimeoutMinMs = 1_000;
const roundTrips = 3;
/**
 * A controller whose status arrived within this time is probed again if NATS reports no responders. A new subscription
 * takes a moment to reach all servers of a NATS cluster, and the controller's status may arrive earlier.
 */
const heardJustNowMs = 2_000;
const probeAttemptsMax = 4;
const probeAgainMs = 250;
/** Interval for polling whether all members have answered a new leader. */
const firstAnswerMs = 20;

export function createActions(sources: WorkflowSources, keyReport: Actions['keyReport']): Actions {
  const { replica, storage, board, transport, clock, nodeId } = sources;
  const electionTimeoutMs = (sources.config.timing ?? defaultTiming).electionTimeoutTicks * sources.tickMs;
  // A network that needs a long election timeout also delays these answers.
  const askTimeoutMs = Math.max(askTimeoutMinMs, electionTimeoutMs);
  const probeTimeoutMs = 3 * askTimeoutMs;

  const restores = createRestoreActions(sources);

  const modes = createModeActions(sources);

  const operationLog = new OperationLog(sources.log);
  function publishRecord({ operation, revision }: OperationRecord): void {
    operationLog.note(operation);
    const described = inWords(operation);
    sources.connection.publish(sources.subjects.operation(operation.id), JSON.stringify(described));
    const what = described.title ?? operation.parameters.workflow;
    if (revision === 0)
      sources.events.cluster('operation.started', {
        operation: { id: operation.id, state: operation.state },
        message: `${operation.requestedBy} started: ${what}`,
      });
    if (!isUnderWay(operation))
      sources.events.cluster('operation.finished', {
        operation: { id: operation.id, state: operation.state },
        message: `${operation.state}: ${what}${operation.error === null ? '' : `: ${operation.error.message}`}`,
      });
    sources.signals.emit('statusChanged');
  }

  const meta = () => requireMeta(storage.model);

  async function askMembership(node: string): Promise<MembershipAnswer> {
    const answer = await transport.request(node, 'membership.ask', encode(null), askTimeoutMs);
    return validate(membershipSchema, decode(answer), 'internal', `the answer of ${node}`);
  }

  async function askCandidate(node: string): Promise<Uint8Array> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await transport.request(node, 'candidate.probe', encode(null), probeTimeoutMs);
      } catch (error) {
        const ageMs = clock.monotonicMs() - (board.get(node)?.heardAtMs ?? Number.NEGATIVE_INFINITY);
        const isAbsent = error instanceof QuorateError && error.code === 'no-responders';
        if (!isAbsent || ageMs > heardJustNowMs || attempt === probeAttemptsMax) throw error;
        await sleep(clock, probeAgainMs);
      }
    }
  }

  async function probe(node: string): Promise<Probe> {
    try {
      const answer = probeIn(await askCandidate(node), node);
      const trips: { readonly durationMs: number; readonly offsetMs: number }[] = [];
      for (let trip = 0; trip < roundTrips; trip += 1) {
        const began = clock.monotonicMs();
        const beganAt = clock.now();
        const { now } = await askMembership(node);
        const durationMs = clock.monotonicMs() - began;
        trips.push({ durationMs, offsetMs: now - (beganAt + durationMs / 2) });
      }
      trips.sort((a, b) => a.durationMs - b.durationMs);
      return {
        type: 'answered',
        ...answer,
        // The fastest round trip gives the most exact clock offset.
        clockOffsetMs: trips[0]?.offsetMs ?? 0,
        natsRoundTripMs: trips[Math.floor(trips.length / 2)]?.durationMs ?? 0,
      };
    } catch (error) {
      return { type: 'unreachable', reason: toQuorateError(error).message };
    }
  }

  function progressOf(status: RaftStatus | null): readonly ProgressView[] {
    return status?.role === 'leader' ? progressViews(status, sources.tickMs) : [];
  }

  function leaderOf(status: RaftStatus) {
    return {
      term: status.term,
      committedInTerm: storage.raft.term(status.commit) === status.term,
      lastIndex: status.lastIndex,
      commit: status.commit,
      changePending: status.pendingChangeIndex > status.applied || meta().configuration.votersOutgoing.length > 0,
      transferringTo: status.transferTarget ?? null,
    };
  }

  async function gather(parameters: WorkflowParameters, depth?: 'quick'): Promise<Facts> {
    const workflow = workflowOf(parameters);
    const asked = workflow.candidate?.(parameters) ?? workflow.controller(parameters);
    const answer: Probe = asked === null || asked === nodeId ? { type: 'none' } : await probe(asked);
    // Wait until all members have had time to answer a new leader. Before that, it is unknown whether they are alive.
    let status = replica.status();
    while (progressOf(status).some(isUnheard)) {
      await sleep(clock, firstAnswerMs);
      status = replica.status();
    }
    const { clusterId, configuration } = meta();
    const now = clock.monotonicMs();
    const routers = sources.routers();
    return {
      now: clock.now(),
      cluster: sources.cluster,
      clusterId,
      leader: {
        id: nodeId,
        version: softwareVersion,
        protocol: sources.protocol,
        electionTimeoutMs,
        dataBytes: storage.raft.sizeBytes() + storage.model.sizeBytes(),
        ...(status === null ? leaderAlone(replica) : leaderOf(status)),
      },
      configuration,
      members: storage.model.records('member').map(({ value }) => value),
      gates: raisedGates(storage.model),
      baselineRefusal: sources.baselineRefusal(),
      progress: progressOf(status).filter(({ id }) => id !== nodeId),
      heard: board
        .all()
        .map((heard) => ({ status: heard.status, ageMs: now - heard.heardAtMs, twice: heard.strays > 1 })),
      running: storedOperations(storage.model).filter(isUnderWay).map(inWords)[0] ?? null,
      probe: answer,
      mode: workflow.needs === 'mode' ? await modes.gather(depth) : null,
      adoption: workflow.needs === 'adoption' ? gatherAdoption(sources) : null,
      restore: parameters.workflow === 'restore' && depth !== 'quick' ? await restores.gather(parameters) : null,
      routers: (routers?.routers() ?? [])
        .filter(({ online }) => online)
        .map(({ id, endpointsIndex, indexTypes }) => ({ id, endpointsIndex, indexTypes })),
      offlineRouters:
        workflow.needs === 'mode' ? routers?.routers().flatMap(({ id, online }) => (online ? [] : id)) : undefined,
      endpointsIndex: endpointsOf(storage.model, sources.cluster, nodeId)()?.position.index ?? 0,
    };
  }

  return {
    gather,
    keyReport,
    ...restores.actions,
    ...modes.actions,
    adoptRouters: (given) => settleDivergences(sources).then(() => adoptRouters(sources, given)),
    now: () => clock.now(),
    sleep: (durationMs, signal) => sleep(clock, durationMs, signal),
    leadership: () => {
      const { role, leader = null, term } = replica.leadership();
      return { leading: role === 'leader', leader, term };
    },
    configuration: () => meta().configuration,
    log: () => {
      const applied = replica.appliedIndex;
      const { lastIndex, commit } = replica.status() ?? { lastIndex: applied, commit: applied };
      return { lastIndex, commit, applied };
    },
    progress: (node) => progressOf(replica.status()).find(({ id }) => id === node),
    snapshotProgress: (node) => sources.snapshotServer.progressOf(node),
    status: (node) => {
      const heard = board.get(node);
      return heard === undefined ? undefined : { status: heard.status, ageMs: clock.monotonicMs() - heard.heardAtMs };
    },
    raisedGates: () => raisedGates(storage.model),
    prepareCandidate: async (node) => {
      const invitation = encode(invitationOf(meta(), node));
      const answer = await transport.request(node, 'candidate.prepare', invitation, probeTimeoutMs);
      const { name, version, protocol, addresses } = probeIn(answer, node);
      return { id: node, name, version, protocol, addresses, addedAt: clock.now() } satisfies MemberRecord;
    },
    releaseCandidate: async (node) => {
      await transport
        .request(node, 'candidate.release', encode({ clusterId: meta().clusterId }), askTimeoutMs)
        .catch(() => undefined);
    },
    proposeConfChange: (change, members) =>
      new Promise((resolve, reject) => {
        const context = members.length === 0 ? undefined : encodeMembershipContext({ members });
        replica.proposeConfChange({ ...change, context }, (result) => {
          if (!result.ok) reject(result.error);
          else if (result.entry.outcome.type === 'configured') resolve();
          else reject(refusalOf(result.entry.outcome));
        });
      }),
    transferLeadership: async (to) => {
      const refusal = replica.transferLeadership(to);
      if (refusal !== null) throw refusal;
    },
    knowsRemoved: async (node) => {
      try {
        const { state } = await askMembership(node);
        if (state === 'damaged' || state === 'blank') return state;
        return state === 'removed' ? 'knows' : 'not-yet';
      } catch {
        return 'away';
      }
    },
    operationRecord: (id) => storage.model.record('operation', id),
    operationRecords: () => storage.model.records('operation').map(({ value }) => value),
    putOperation: async (record: OperationRecord) => {
      const { outcome } = await propose(replica, { type: 'operation.put', ...record });
      if (outcome.type !== 'operation') throw refusalOf(outcome);
      publishRecord(record);
      return outcome.revision;
    },
    protocol: () => sources.protocol,
    tellUnknown: (operation) => {
      if (operation === null) return sources.alarms.clear(unknownOperation);
      const { id, parameters, runner } = operation;
      sources.alarms.raise(unknownOperation, {
        code: 'unknown-operation',
        severity: 'warning',
        message: `the operation ${id} (${parameters.workflow}) is waiting: it was started by a newer version and last run by ${runner}; the leader ${nodeId} does not support it, and has found no voter that does`,
        remedy: `Start ${runner} again, or upgrade the voters. The operation continues automatically when a voter with the newer version can lead.`,
      });
    },
    reportError: (error, operationId) =>
      sources.log.warn('operation-trouble', 'an operation has hit an error, and will retry', {
        operationId,
        error: toQuorateError(error).message,
      }),
  };
}

/** The leader's facts for a standalone controller, which applies every entry immediately. */
function leaderAlone(replica: Replica) {
  const index = replica.appliedIndex;
  const { term } = replica.leadership();
  return { term, committedInTerm: true, lastIndex: index, commit: index, changePending: false, transferringTo: null };
}

function probeIn(answer: Uint8Array, node: string) {
  return validate(probeSchema, decode(answer), 'internal', `the answer of ${node}`);
}
