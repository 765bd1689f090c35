/**
 * Evaluates the liveness and readiness of a controller as a list of named conditions. A controller is alive as long as
 * its event loop runs, because a hung event loop is the only fault that a restart can repair. It is ready when it can
 * currently do its work. Pure.
 */

import { shellOperands } from '../../../messaging/util/shell-word.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import type { ControllerFacts, Facts } from './facts.js';

export interface Condition {
  readonly name: string;
  /** The reason for a failed condition, and the remedy if a person must act; null if the condition is met. */
  readonly failure: string | null;
}

export type Probe = 'livez' | 'readyz';

/**
 * The meaning of each condition, for the docs. Failure messages are built by the functions that evaluate the
 * conditions.
 */
export const conditionMeanings: Readonly<Record<Probe, Readonly<Record<string, string>>>> = {
  livez: { 'event-loop': 'the process answers, so its event loop turns' },
  readyz: {
    nats: 'all three connections to NATS are up',
    state: 'the controller is a member of a cluster, or standalone',
    leader: 'a leader is known, so there is a quorum',
    model: 'the controller has applied every entry that was committed when it started, and serves routers',
    writes: 'the controller knows of no reason why the cluster would not accept writes',
    storage: 'it can store: its disk is not full',
  },
};

export function aliveness(_facts: Facts): readonly Condition[] {
  return [{ name: 'event-loop', failure: null }];
}

export function readiness({ nats, controller }: Facts): readonly Condition[] {
  const judged: readonly Condition[] = [
    { name: 'nats', failure: natsFailure(nats) },
    { name: 'state', failure: controller === null ? 'starting: waiting for a NATS server' : stateFailure(controller) },
  ];
  if (controller === null || !isServing(controller.status)) return judged;
  return [
    ...judged,
    { name: 'leader', failure: leaderFailure(controller.status) },
    { name: 'model', failure: modelFailure(controller) },
    { name: 'writes', failure: writesFailure(controller) },
    { name: 'storage', failure: storageFailure(controller.status) },
  ];
}

const isServing = ({ state }: NodeStatus): boolean => state === 'member' || state === 'standalone';

function natsFailure({ connections, servers }: Facts['nats']): string | null {
  const away = Object.entries(connections).flatMap(([name, isUp]) => (isUp ? [] : [name]));
  if (away.length === 0) return null;
  return `not connected to NATS at ${servers.join(', ')} (${away.join(', ')}); it keeps trying`;
}

function stateFailure({ status }: ControllerFacts): string | null {
  switch (status.state) {
    case 'member':
    case 'standalone':
      return null;
    case 'blank':
      return `blank: join it with \`quorate members join ${shellOperands(status.node)}\``;
    case 'removed':
      return 'removed from its cluster: it serves no requests until `quorate reset` makes it blank';
    case 'damaged':
      return (
        status.alarms.find(({ code }) => code === 'data-dir-lost')?.message ??
        'damaged and out of service: run `quorate doctor` on its directory'
      );
    default:
      return status.state;
  }
}

function leaderFailure({ raft }: NodeStatus): string | null {
  if (raft === null || raft.leader !== null) return null;
  return `no leader is known in term ${raft.term}: an election is under way, or the quorum is lost (\`quorate members\`)`;
}

function modelFailure({ status, servesRouters }: ControllerFacts): string | null {
  if (servesRouters) return null;
  const { raft } = status;
  return raft === null
    ? 'no model yet'
    : `catching up: has applied ${raft.applied} of ${raft.commit} entries that it knows to be committed`;
}

function storageFailure({ alarms }: NodeStatus): string | null {
  const full = alarms.find(({ code }) => code === 'storage-full');
  return full === undefined ? null : `${full.message}. ${full.remedy}`;
}

function writesFailure({ health }: ControllerFacts): string | null {
  if (health.takesWrites !== false) return null;
  const [worst] = health.reasons;
  return `${health.sentence}${worst === undefined ? '' : `. ${worst.remedy}`}`;
}

/** Formats the answer to a probe with one line for each condition, like the probes of Kubernetes' own components. */
export function healthText(probe: Probe, conditions: readonly Condition[], isVerbose: boolean): string {
  const failing = conditions.filter(({ failure }) => failure !== null);
  if (failing.length === 0 && !isVerbose) return 'ok\n';
  const lines = conditions.map(({ name, failure }) =>
    failure === null ? `[+]${name} ok` : `[-]${name} failed: ${failure}`,
  );
  return `${[...lines, `${probe} check ${failing.length === 0 ? 'passed' : 'failed'}`].join('\n')}\n`;
}
