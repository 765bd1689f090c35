/**
 * Facts for the checks of a workflow: plain data, gathered once, so that every check is a pure function and a finding can be
 * explained afterwards. A `FactGatherer` collects them; this file makes no requests.
 */

import type * as z from 'zod';
import { remedyAmong } from '../../messaging/rules/health/advise/two-clusters.js';
import { placeAmong } from '../../messaging/rules/health/judge/places.js';
import { type Inability, inabilitiesInWords, inabilityForChange } from '../../messaging/rules/health/judge/voters.js';
import type { AffectedRouters } from '../../messaging/rules/rollout-policy/allowance.js';
import type { IndexType, Position } from '../../messaging/wire/position.js';
import type { VersionRange } from '../../messaging/wire/protocol.js';
import type { Place } from '../../messaging/wire/schemas/hosts.js';
import type { OperationPlan, OperationView, WorkflowParameters } from '../../messaging/wire/schemas/operations.js';
import type { Member, NodeState, NodeStatus, ProgressView } from '../../messaging/wire/schemas/status.js';
import type { restoreAnswerSchema } from '../member/transport/peer-messages.js';
import type { RaisedGate } from '../model/index.js';
import { type Configuration, isVoter, membersOf, votersOf } from '../raft/index.js';
import type { KindDifference } from '../storage/types.js';

/**
 * Gathers the facts that the checks of a workflow need. It queries the candidate or target directly, and takes at most
 * a few seconds.
 */
export interface FactGatherer {
  /** `quick` leaves unknown the facts that take long to gather, because a recheck may run while writes are paused. */
  gather(parameters: WorkflowParameters, depth?: 'quick'): Promise<Facts>;
}

export interface Facts {
  /** Milliseconds since 1970, by the leader's clock. */
  readonly now: number;
  readonly cluster: string;
  readonly clusterId: string;
  readonly leader: LeaderFacts;
  /** The configuration that is committed and applied on the leader. */
  readonly configuration: Configuration;
  readonly members: readonly Member[];
  /** Feature gates that are raised. */
  readonly gates: readonly RaisedGate[];
  /** Why the cluster accepts no changes. Absent once the baseline of gates is raised. */
  readonly baselineRefusal?: { readonly message: string; readonly remedy: string };
  /** The leader's view of replication to each other member. */
  readonly progress: readonly ProgressView[];
  /** The last status received from each controller, whether or not it is a member. */
  readonly heard: readonly Heard[];
  /** The operation under way, if any. Unlike its record, the view says whether it can be cancelled. */
  readonly running: OperationView | null;
  /** Answers of the controller that the workflow is about. */
  readonly probe: Probe;
  /** Facts for a restore; null for every other workflow, and in a recheck. */
  readonly restore: RestoreFacts | null;
  /** Facts for a change between cluster and standalone; null for every other workflow. */
  readonly mode?: ModeFacts | null;
  /** Facts for an adoption of routers; null for every other workflow. */
  readonly adoption?: AdoptionFacts | null;
  readonly offlineRouters?: readonly string[];
  /**
   * The routers that are online. `endpointsIndex` is the index of the list of controllers that the router holds, or
   * null if it holds none yet.
   */
  readonly routers: readonly {
    readonly id: string;
    readonly endpointsIndex: number | null;
    /** The index types that the router understands, or null if it has not reported them. */
    readonly indexTypes?: readonly IndexType[] | null;
  }[];
  /** Index of the present list of controllers. */
  readonly endpointsIndex: number;
}

/** Facts about the controller that changes its mode, which is also the one that gathers them. */
export interface ModeFacts {
  readonly standalone: boolean;
  /** One sentence for each fault found by reading the whole model. */
  readonly problems: readonly string[] | 'unknown';
  readonly modelBytes: number;
  readonly diskFreeBytes: number;
  /**
   * Time of the newest change in milliseconds since 1970, by the clock of the controller that accepted it; null if there is
   * none.
   */
  readonly newestChangeAt: number | null;
  /** Subjects that a member uses and that NATS denies to this controller. */
  readonly deniedSubjects: readonly string[] | 'unknown';
  /** The `max_payload` of the NATS server that the controller is connected to. */
  readonly maxPayloadBytes: number;
}

export interface AdoptionFacts {
  /** Number of entities in this cluster's model. */
  readonly entities: number;
  /** Describes the other data that the adoption gives up: lost changes, and models that differ. */
  readonly diverged?: string | undefined;
  /** Routers that keep a model which this cluster does not have. */
  readonly routers: readonly {
    readonly id: string;
    /** The id of the other cluster that the router follows. Null if it follows this cluster, or reports no id. */
    readonly otherClusterId: string | null;
    /** The clusters that the router's cluster had replaced. Offline routers may still belong to them. */
    readonly predecessors?: readonly string[];
    readonly epoch: number;
    readonly index?: number;
    /** Number of entities in the router's model. Null if the router does not report it. */
    readonly entities: number | null;
  }[];
}

export interface RestoreFacts {
  /** The file on the leader. */
  readonly file:
    | { readonly type: 'missing'; readonly reason: string }
    | {
        readonly type: 'whole';
        readonly cluster: string;
        readonly clusterId: string;
        readonly position: Position;
        /** Milliseconds since 1970. */
        readonly createdAt: number;
        readonly countByKind: Readonly<Record<string, number>>;
        /** The changes that a restore would make, for each kind that differs. */
        readonly differences: readonly KindDifference[];
        readonly diffs?: OperationPlan['diffs'];
        /** Identifies the state of the model that was compared. Every write of an entity changes it. */
        readonly comparedAt: string;
        /** The online routers that would run something else. */
        /** `waiting` are those of the changed routers whose windows are closed. */
        readonly routers?: AffectedRouters & { readonly waiting?: readonly string[] };
        /** Present if the file has stored files: whether the gate is raised, and the routers that could not fetch theirs. */
        readonly contents?: { readonly plainOnly: readonly string[] };
      };
  readonly members: readonly RestoreMember[];
}

/** A member that the leader asked, including itself; `answer` is null if it did not answer. */
export interface RestoreMember {
  readonly id: string;
  readonly answer: RestoreAnswer | null;
  /** Reason for a missing answer. */
  readonly reason: string;
}

/** A member's progress in receiving the file for a restore, and its free disk space. */
export type RestoreAnswer = Readonly<z.infer<typeof restoreAnswerSchema>>;

export interface LeaderFacts {
  readonly id: string;
  readonly term: number;
  /** Whether the leader has committed an entry in its term: only then does it know the commit index. */
  readonly committedInTerm: boolean;
  readonly lastIndex: number;
  readonly commit: number;
  readonly version: string;
  readonly protocol: VersionRange;
  /** Whether a membership change is not applied yet, or the configuration is joint. */
  readonly changePending: boolean;
  readonly transferringTo: string | null;
  /** Bytes of model and log on the leader's disk. */
  readonly dataBytes: number;
  readonly electionTimeoutMs: number;
}

export interface Heard {
  readonly status: NodeStatus;
  /** Time since the status was received, by the leader's monotonic clock. */
  readonly ageMs: number;
  /** Whether statuses of two incarnations alternate, which means that more than one process uses this id. */
  readonly twice: boolean;
}

/** The answer of the target or candidate to a probe, with the measurements of that request. */
export type Probe =
  | { readonly type: 'none' }
  | { readonly type: 'unreachable'; readonly reason: string }
  | {
      readonly type: 'answered';
      readonly node: string;
      readonly name: string;
      readonly state: NodeState;
      readonly cluster: string;
      readonly clusterId: string | null;
      readonly version: string;
      readonly protocol: VersionRange;
      readonly addresses?: readonly string[];
      readonly notAdvertised?: readonly string[] | undefined;
      /** The probed controller's clock minus the leader's, corrected by half the round trip. */
      readonly clockOffsetMs: number;
      readonly diskFreeBytes: number;
      /** Median duration of several synced writes in the controller's data directory, measured for this probe. */
      readonly syncLatencyMs: number;
      /** Median duration of several NATS round trips, measured for this probe. */
      readonly natsRoundTripMs: number;
      /** The `max_payload` of the NATS server that the controller is connected to. */
      readonly maxPayloadBytes: number;
      /** Subjects that NATS denied when the controller tested them. Null if it did not test them. */
      readonly deniedSubjects: readonly string[] | null;
    };

/** The healthy voter with the longest log, apart from the leader. */
export function bestSuccessor(facts: Facts): string | null {
  const able = facts.progress.filter(({ id }) => isVoter(facts.configuration, id) && isHealthy(facts, id));
  const [best] = able.toSorted((a, b) => b.match - a.match);
  return best?.id ?? null;
}

/** A member that was silent for this long does not count as healthy. */
export const contactHealthyMs = 2_000;
/** A status older than this is stale, and is not used as evidence of the current state. */
export const statusFreshMs = 5_000;

/** Whether the member counts as healthy for the quorum, by the same rule as in the cluster's status. */
export function isHealthy(facts: Facts, id: string): boolean {
  return inabilityIn(facts, id) === null;
}

export function inabilityIn(facts: Facts, id: string): Inability | null {
  const heard = heardOf(facts, id);
  const leads = id === facts.leader.id;
  const status = heard !== undefined && heard.ageMs <= statusFreshMs ? heard.status : null;
  const progress = leads ? status?.raft?.progress.find((each) => each.id === id) : progressOf(facts, id);
  if (!leads && (progress?.lastContactMs ?? Number.POSITIVE_INFINITY) > contactHealthyMs) return 'away';
  return inabilityForChange({ progress, status, leads });
}

/** The same facts, in which the members that have not answered are unreachable. */
export function withAnswersOnly(facts: Facts, hasAnswered: (id: string) => boolean): Facts {
  return {
    ...facts,
    progress: facts.progress.map((each) => (hasAnswered(each.id) ? each : { ...each, active: false })),
  };
}

/** Reasons why some voters do not count as healthy, as text that follows a number of voters; empty if all are healthy. */
export function unableVoters(facts: Facts, except?: string): string {
  const voters = votersOf(facts.configuration).filter((id) => id !== except);
  const words = inabilitiesInWords(new Map(voters.map((id) => [id, inabilityIn(facts, id)])));
  return words === '' ? '' : ` (${words})`;
}

export function progressOf(facts: Facts, id: string): ProgressView | undefined {
  return facts.progress.find((each) => each.id === id);
}

export function placeIn({ heard }: Facts, id: string): Place | null {
  return placeAmong(
    heard.map(({ status }) => status),
    id,
  );
}

export function heardOf(facts: Facts, id: string): Heard | undefined {
  return facts.heard.find(({ status }) => status.node === id);
}

/** Controllers with a fresh status. The last status of a silent controller may be outdated. */
export function heardNow({ heard }: Facts): readonly Heard[] {
  return heard.filter(({ ageMs }) => ageMs <= statusFreshMs);
}

export const statusesNow = (facts: Facts): readonly NodeStatus[] => heardNow(facts).map(({ status }) => status);

export function isMemberNow(facts: Facts, id: string): boolean {
  return membersOf(facts.configuration).includes(id);
}

/** The remedy for this cluster and another of the same name. Undefined if no controller of such a cluster is heard. */
export function rivalRemedy(facts: Facts, rivalId: string | null = null): string | undefined {
  const statuses = statusesNow(facts);
  const isRival = rivalId !== facts.clusterId && statuses.some(({ clusterId }) => clusterId === rivalId);
  return isRival ? remedyAmong(statuses, facts.clusterId, rivalId) : undefined;
}

export function unhealthyVoters(facts: Facts, except?: string): readonly string[] {
  return votersOf(facts.configuration).filter((id) => id !== except && !isHealthy(facts, id));
}
