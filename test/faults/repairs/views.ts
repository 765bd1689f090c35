/** Turns a state into the statuses that an operator sees, and into the facts on which the leader runs its checks. */
import { factsOf } from '../../../console/session/cluster-view.js';
import { membersChangedBy } from '../../../messaging/rules/health/advise/operator-wait.js';
import type { WorkflowStep } from '../../../messaging/rules/health/advise/workflow-step.js';
import type { ClusterFacts } from '../../../messaging/rules/health/judge/members.js';
import { featureGateNames, featureGates } from '../../../messaging/wire/feature-gates.js';
import { supportedVersions } from '../../../messaging/wire/protocol.js';
import type { Operation, WorkflowParameters } from '../../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { initialConfiguration } from '../../../node/raft/index.js';
import { lostFilesRemedy } from '../../../node/server/cluster/watch/data-directory.js';
import type { Facts, Probe } from '../../../node/workflows/index.js';
import { healthy, join } from '../../core/workflows/check-cases.js';
import { healthyProbe } from '../../core/workflows/world.js';
import { blankStatus, progressOf, runningJoin, statusOf } from '../../ui/console/fixtures.js';
import { type Controller, isReached, runningStepOf, type State, withRole } from './states.js';

const base = healthy(join);
const sample = statusOf('n1');
const idsOf = (controllers: readonly Controller[]) => controllers.map(({ id }) => id);
const releaseOf = ({ fault }: Controller) =>
  fault === 'older'
    ? { version: '0.12.0', protocol: { min: 1, max: 14 } }
    : { version: '0.13.0', protocol: supportedVersions };

export function alarmOf(id: string, fault: 'full' | 'lost files'): NodeStatus['alarms'][number] {
  return fault === 'full'
    ? {
        code: 'no-free-space',
        severity: 'warning',
        message: 'the disk is full',
        since: 0,
        remedy: `Free space on the data disk of ${id}.`,
      }
    : {
        code: 'data-dir-lost',
        severity: 'error',
        message: `${id} is out of service`,
        since: 0,
        remedy: lostFilesRemedy(id, 'DIR', false),
      };
}

export function parametersOf(step: WorkflowStep): WorkflowParameters {
  if (step.kind === 'replace') return { workflow: 'replace', node: step.node, with: step.spare, role: 'voter' };
  return step.kind === 'join'
    ? { workflow: 'join', node: step.node, role: 'voter' }
    : { workflow: step.kind, node: step.node };
}

export class Views {
  readonly cluster: ClusterFacts;
  readonly statuses: readonly NodeStatus[];
  readonly #state: State;
  readonly #members: readonly Controller[];
  readonly #configuration: Facts['configuration'];

  constructor(state: State) {
    const { controllers, operation } = state;
    const joiner = operation?.state === 'failed' ? Object.values(operation.step).at(-1) : undefined;
    this.#state = state;
    this.#members = controllers.filter(({ role }) => role !== 'spare');
    this.#configuration = {
      ...initialConfiguration(idsOf(withRole(state, 'voter'))),
      learners: idsOf(withRole(state, 'learner')),
      removed: idsOf(withRole(state, 'spare')).filter((id) => id === joiner),
    };
    this.statuses = controllers.flatMap((each) => (each.fault === 'dead' ? [] : this.#statusOf(each)));
    this.cluster = factsOf(this.statuses, 'demo');
  }

  get running(): Operation | null {
    const step = runningStepOf(this.#state);
    return step === undefined ? null : { ...runningJoin, parameters: parametersOf(step) };
  }

  factsFor(step: WorkflowStep): Facts {
    const [leader = sample] = this.statuses;
    const { controllers } = this.#state;
    const heard = this.statuses.filter(({ node }) => controllers.find(({ id }) => id === node)?.fault !== 'cut off');
    return {
      ...base,
      cluster: 'demo',
      clusterId: leader.clusterId ?? '',
      leader: { ...base.leader, id: leader.node, version: leader.version, protocol: leader.protocol, commit: 18_204 },
      configuration: this.#configuration,
      members: leader.members,
      gates: featureGateNames.flatMap((gate) =>
        leader.gates.includes(gate) ? { gate, version: featureGates[gate].since, index: 1, at: 0 } : [],
      ),
      progress: leader.raft?.progress ?? [],
      heard: heard.map((status) => ({ status, ageMs: 0, twice: false })),
      running: this.running,
      probe: probeOf(heard.find(({ node }) => node === (step.kind === 'replace' ? step.spare : step.node))),
    };
  }

  #statusOf(controller: Controller): NodeStatus {
    const { id, role, fault } = controller;
    const alarms = fault === 'full' || fault === 'lost files' ? [alarmOf(id, fault)] : [];
    const common = { ...releaseOf(controller), alarms, nats: { server: id, name: id, servers: 3 } };
    if (fault === 'foreign') {
      const configuration = {
        ...initialConfiguration([id]),
        voters: [id],
        votersOutgoing: [],
        learners: [],
        learnersNext: [],
        removed: [],
      };
      const raft = {
        role: 'leader',
        leader: id,
        term: 1,
        configuration,
        progress: [],
        applied: 1,
        lastIndex: 1,
      } as const;
      const writesRefused = { code: 'standing-aside', message: 'another cluster has this name', remedy: '' };
      const storage = { raftBytes: 0, modelBytes: 0, entities: {} };
      return statusOf(id, {
        ...common,
        clusterId: 'other',
        raft: { ...raft, progress: [] },
        writesRefused,
        storage,
        members: [this.#memberOf(controller)],
      });
    }
    if (fault === 'left behind')
      return statusOf(id, { ...common, state: 'removed', raft: null, logTimeline: { id: 'recovered', epoch: 1_001 } });
    if (fault === 'lost files') return statusOf(id, { ...common, state: 'damaged', raft: null });
    if (role === 'spare' || fault === 'wiped') return { ...blankStatus(id), ...common };
    return this.#statusOfMember(controller, common);
  }

  #statusOfMember({ id, fault }: Controller, common: Partial<NodeStatus>): NodeStatus {
    const { controllers } = this.#state;
    const leads = id === controllers[0]?.id;
    const others = this.#members.filter((each) => each.id !== id);
    const protocol = Math.min(...this.#members.map((each) => releaseOf(each).protocol.max));
    const running = leads ? this.running : null;
    const { voters, learners, removed } = this.#configuration;
    const away = { active: false, lastContactMs: 60_000 };
    return statusOf(id, {
      ...common,
      raft: {
        role: leads ? 'leader' : 'follower',
        leader: fault === 'cut off' ? null : (controllers[0]?.id ?? null),
        configuration: {
          voters: [...voters],
          votersOutgoing: [],
          learners: [...learners],
          learnersNext: [],
          removed: [...removed],
        },
        progress: leads ? others.map((each) => progressOf(each.id, isReached(each) ? {} : away)) : [],
      },
      members: this.#members.map((each) => this.#memberOf(each)),
      gates: featureGateNames.filter((gate) => featureGates[gate].since <= protocol),
      peers: others.map((each) => ({
        node: each.id,
        server: each.id,
        heard: fault !== 'cut off' && (isReached(each) || each.fault === 'wiped' || each.fault === 'lost files'),
      })),
      natsServers: controllers.flatMap((each) =>
        leads && each.role === 'spare' && each.fault === 'cut off'
          ? { name: each.id, address: `${each.id}:4222`, state: 'isolated' as const }
          : [],
      ),
      operation: running?.id ?? null,
      operationNodes: running ? membersChangedBy(running.parameters) : undefined,
    });
  }

  #memberOf(controller: Controller): NodeStatus['members'][number] {
    return {
      id: controller.id,
      name: `controller ${controller.id}`,
      ...releaseOf(controller),
      addresses: [],
      addedAt: 0,
    };
  }
}

function probeOf(status: NodeStatus | undefined): Probe {
  if (status === undefined) return { type: 'unreachable', reason: 'no answer' };
  const { node, name, state, cluster, clusterId, version, protocol, alarms } = status;
  const answer = { ...healthyProbe(node), name, state: state as 'blank', cluster, clusterId, version, protocol };
  return alarms.length > 0 ? { ...answer, diskFreeBytes: 0 } : answer;
}
