/**
 * The client's side of the two operations that need no leader: a recovery, and a new cluster from a file on a blank
 * controller. No leader can plan them, so the plan is made here; the controller concerned repeats the checks.
 */

import { isDeepStrictEqual } from 'node:util';
import type { ApiClient } from '../../messaging/clients/api/client.js';
import { existingClusterRemedy } from '../../messaging/rules/health/advise/two-clusters.js';
import { planChanged } from '../../messaging/rules/operations/confirmed-plan.js';
import { fail, ok, warn } from '../../messaging/rules/operations/finding.js';
import { impactOf } from '../../messaging/rules/operations/impact.js';
import {
  type RecoveryView,
  recoveryRefusal,
  type Survivor,
  viewOfRecovery,
} from '../../messaging/rules/operations/recovery.js';
import { pollUntil } from '../../messaging/util/poll.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import type {
  Beginning,
  ConfirmedPlan,
  OperationPlan,
  OperationView,
} from '../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';
import { allRouters } from '../client/read-routers.js';
import { countsInWords, formatTime, listed, plural } from '../presentation/format.js';
import { mayBeLost } from '../presentation/recovery.js';
import { elsewhereFindings, lookElsewhere, refuseBesideLeader } from './elsewhere.js';
import { unseenFindings } from './founders.js';

/** How long to collect statuses. This is longer than a round trip needs, because an overlooked controller could have newer data. */
export const collectMs = 1_500;
/** Timeout for the operation, which takes about half a minute for a million entities. */
export const recoveryMaxMs = 300_000;
const leadMaxMs = 30_000;
const pollMs = 100;

export type BeginningPlan = Omit<OperationPlan, 'parameters'> & { readonly parameters: Beginning };
type Of<Name extends Beginning['workflow']> = Extract<Beginning, { workflow: Name }>;

export function planBeginning(client: ApiClient, parameters: Beginning): Promise<BeginningPlan> {
  return parameters.workflow === 'recover' ? planRecovery(client, parameters) : planSuccessor(client, parameters);
}

/**
 * Runs the operation, and returns its record, whose id is the request id.
 * @param confirmed what the operator was shown, unless that was just now
 * @throws QuorateError `plan-changed`, or the refusal of the controller
 */
export async function begin(
  client: ApiClient,
  parameters: Beginning,
  requestId: string,
  confirmed?: Pick<ConfirmedPlan, 'losses'>,
): Promise<OperationView> {
  const present = confirmed && (await planBeginning(client, parameters));
  if (present !== undefined && !(present.mayRun && isDeepStrictEqual(confirmed?.losses, present.losses)))
    throw planChanged(['other controllers answer, or they hold other data']);
  const options = { node: parameters.node, requestId, timeoutMs: recoveryMaxMs };
  // `fromRemoved` is always set, because the plan has already told the operator if the survivor was removed.
  if (parameters.workflow === 'recover')
    await client.request('recovery.begin', { leaveBehind: [], fromRemoved: true }, options);
  else await client.request('restore.begin', parameters, options);
  await untilItLeads(client, parameters.node, requestId);
  return client.request('operation.get', { id: requestId });
}

/** Asks the survivor what it has heard from the routers, which may hold changes that no survivor has. */
export async function lossesOf(client: ApiClient, view: RecoveryView, chosen: Survivor): Promise<readonly string[]> {
  const routers = await allRouters(client, {}, { node: chosen.node, timeoutMs: collectMs }).catch(() => null);
  return mayBeLost(view, chosen, Date.now(), routers);
}

function planOf(given: Omit<BeginningPlan, 'after' | 'mayRun' | 'steps'>, steps: readonly string[]): BeginningPlan {
  return {
    ...given,
    after: impactOf(1, 1),
    mayRun: given.findings.every(({ outcome }) => outcome !== 'fail'),
    steps: [...steps, `Begin a new timeline, with ${given.parameters.node} as the only voter`].map((title) => ({
      step: title,
      title,
    })),
  };
}

/** Plans for the named survivor. Only the command line can leave a newer log behind. */
async function planRecovery(client: ApiClient, asked: Of<'recover'>): Promise<BeginningPlan> {
  const statuses = await client.collectStatus(collectMs);
  const view = viewOfRecovery(statuses);
  const chosen = chooseSurvivor(view, asked.node);
  const refusal = view.obstacle === null ? recoveryRefusal(view, chosen, []) : null;
  if (refusal !== null) throw refusal;
  const { node } = chosen;
  const voters = view.survivors.filter(({ membership }) => membership === 'voter').length;
  const others = [
    ...view.missing,
    ...(view.missingLearners ?? []),
    ...view.survivors.flatMap((each) => (each === chosen || each.outOfService ? [] : each.node)),
  ];
  const lost = `Start ${listed(view.missing)} on the original data instead, if it exists: nothing is lost then.`;
  const findings = [
    ...elsewhereFindings(await lookElsewhere(client, statuses)),
    view.obstacle === null
      ? warn(
          'quorum-is-lost',
          `all other members are removed, and must be reset to join again: ${listed(others)}`,
          lost,
        )
      : fail('quorum-is-lost', view.obstacle.message, 'No recovery is needed, or one is running.'),
    ...view.survivors.map((each) =>
      ok(
        'what-is-lost',
        `Survivor ${each.node}: ${plural(each.entities ?? 0, 'entity')}, log up to ${each.lastIndex}${each === chosen ? ', the newest' : ''}`,
      ),
    ),
    ...(await lossesOf(client, view, chosen)).map((sentence) => warn('what-is-lost', sentence, '')),
  ];
  const losses = { survivors: view.survivors.map((each) => `${each.node} ${each.lastTerm} ${each.lastIndex}`).join() };
  const before = impactOf(voters + view.missing.length, voters);
  return planOf({ parameters: { ...asked, node }, findings, before, confirmation: node, losses }, [
    `Back up the model of ${node}`,
    'Apply its whole log',
  ]);
}

async function planSuccessor(client: ApiClient, parameters: Of<'new-cluster'>): Promise<BeginningPlan> {
  const { node, sha256, sizeBytes, name } = parameters;
  const heard = await client.collectStatus(collectMs);
  const cluster = blankAmong(heard).find((each) => each.node === node)?.cluster;
  const { contents } = await client.request('restore.stage', { sha256, sizeBytes }, { node });
  if (cluster === undefined || contents === undefined)
    throw new QuorateError('not-found', `${node} no longer has ${name}`, { remedy: 'Restore it again.' });
  const which = contents.changedAt === undefined ? 'that the file lacks' : `since ${formatTime(contents.changedAt)}`;
  const lost =
    contents.cluster === cluster
      ? `Every change ${which} is lost`
      : `The file is from the cluster ${contents.cluster}, so all data of ${cluster} is lost`;
  const elsewhere = await lookElsewhere(client, heard);
  refuseBesideLeader(elsewhere, 'cluster-exists');
  const findings = [
    ...elsewhereFindings(elsewhere),
    warn(
      'what-is-lost',
      `${lost}. If old controllers of ${cluster} return on other NATS servers, they still accept writes.`,
      'If one of them still has its data, start it instead. Otherwise keep the old hosts off, or stop their controllers.',
    ),
    (contents.cluster === cluster ? ok : warn)(
      'file-is-whole',
      `${name} is intact, is from the cluster ${contents.cluster}, and holds ${countsInWords(contents.entities)}`,
      `Check that it is meant for ${cluster}.`,
    ),
    ...unseenFindings(heard),
    ok('no-such-cluster', `no member of ${cluster} answers, and ${node} is blank`),
  ];
  const plan = { parameters, findings, before: impactOf(0, 0), confirmation: cluster, snapshotAt: contents.createdAt };
  return planOf({ ...plan, losses: {} }, [`Copy the entities of the file to ${node}, and verify them again`]);
}

/** The blank controllers, by id. @throws QuorateError `cluster-exists` if any controller belongs to a cluster */
export function blankAmong(heard: readonly NodeStatus[]): readonly NodeStatus[] {
  const member = heard.find(({ clusterId }) => clusterId !== null);
  if (member !== undefined)
    throw new QuorateError('cluster-exists', `${member.node} belongs to the cluster ${member.clusterId} of this name`, {
      remedy: existingClusterRemedy(member),
    });
  return heard.filter(({ state }) => state === 'blank').toSorted((a, b) => (a.node < b.node ? -1 : 1));
}

export function chooseSurvivor(view: RecoveryView, wanted: string | undefined): Survivor {
  if (view.survivors.length === 0) {
    throw new QuorateError('no-responders', 'no member of the cluster is reachable', {
      remedy:
        'Start a controller that survived and try again, or recover its data directory on its machine: `quorate recover --data-dir DIR`. In Kubernetes, see "Repair a pod" in docs/guides/kubernetes.md.',
    });
  }
  const node = wanted ?? view.recommended;
  const found = view.survivors.find((each) => each.node === node);
  if (node === null) {
    throw new QuorateError('not-a-member', 'no reachable controller is or was a member', {
      remedy: 'Create a new cluster from the newest snapshot: `quorate restore --from FILE --id ID --data-dir DIR`.',
    });
  }
  if (found === undefined) {
    throw new QuorateError('not-found', `${node} is not a reachable member`, {
      remedy: `Choose one of ${listed(view.survivors.map((each) => each.node))}.`,
    });
  }
  return found;
}

export async function untilItLeads(client: ApiClient, node: string, id: string): Promise<void> {
  const look = async (): Promise<'leads' | 'silent' | false> => {
    const status = await client.request('status.get', {}, { node }).catch(() => null);
    // Give up at once if there is no status, because that request has already waited for the whole --timeout.
    if (status === null) return 'silent';
    const leadsAlone = status.raft?.role === 'leader' && status.raft.configuration.voters.length === 1;
    return leadsAlone && (await isVerified(client, id)) && 'leads';
  };
  if ((await pollUntil(look, { timeoutMs: leadMaxMs, everyMs: pollMs })) !== 'leads')
    throw new QuorateError('operation-failed', `${node} has begun a new timeline, but does not lead yet`, {
      remedy: `See its log, and \`quorate status\`.`,
    });
}

/** Whether the recovery's operation record is finished, so that another operation may begin. */
function isVerified(client: ApiClient, id: string): Promise<boolean> {
  return client.request('operation.get', { id }).then(
    ({ finishedAt }) => finishedAt !== null,
    () => false,
  );
}
