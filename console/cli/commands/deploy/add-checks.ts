/** The checks that `quorate deploy add` runs before it issues a key or touches the new host. */
import { lookup } from 'node:dns/promises';
import { fail, warn } from '../../../../messaging/rules/operations/finding.js';
import { shellOption } from '../../../../messaging/util/shell-word.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import type { Finding, WorkflowParameters } from '../../../../messaging/wire/schemas/operations.js';
import { type PlannedHost, readHostsPlan } from '../../../admin/auth/plan-file.js';
import type { AuthStore } from '../../../admin/auth/store.js';
import { staleFolderRemedy } from '../../../deploy/rolling/checks.js';
import type { CommandContext } from '../command.js';
import { type ClientSettings, withSession } from '../session.js';
import { refuseOtherCluster } from './common.js';

export function workflowOf({ id, replaces }: PlannedHost): WorkflowParameters {
  return replaces === undefined
    ? { workflow: 'join', node: id, role: 'voter' }
    : { workflow: 'replace', node: replaces, with: id, role: 'voter' };
}

/** These checks need the new controller, so only the workflow can run them. `quorum-after` counts its vote. */
const needsCandidate = ({ check }: Finding): boolean => check.startsWith('candidate-') || check === 'quorum-after';

/** A name that this machine cannot resolve is left to the checks on the host. */
async function hostOnSameMachine(added: PlannedHost, hosts: readonly PlannedHost[]): Promise<PlannedHost | undefined> {
  const others = hosts.filter(({ id }) => id !== added.replaces);
  const resolving = [added, ...others].map(({ address }) => lookup(address, { all: true }).catch(() => []));
  const [own = [], ...theirs] = await Promise.all(resolving);
  return others.find((_, at) => theirs[at]?.some(({ address }) => own.some((each) => each.address === address)));
}

/** Asks the cluster. --dry-run and --no-wait also work without one, and then warn that nothing was checked. */
export async function clusterFindings(
  context: CommandContext,
  given: ClientSettings & {
    readonly dryRun: boolean;
    readonly noWait: boolean;
    readonly sshUser: string | undefined;
    readonly hostTimeoutMs: number;
  },
  store: AuthStore,
  host: PlannedHost,
): Promise<readonly Finding[]> {
  const { hosts } = readHostsPlan(store);
  const isPlanned = hosts.some(({ id }) => id === host.id);
  const twin = isPlanned ? undefined : await hostOnSameMachine(host, hosts);
  if (twin !== undefined) {
    const remedy = `If that machine was reinstalled, give ${shellOption('replaces', twin.id)}.`;
    return [fail('address', `${host.address} is another name of ${twin.address}, the host of ${twin.id}`, remedy)];
  }
  try {
    refuseOtherCluster(context, given, store);
    return await withSession(context, given, async ({ client }) => {
      const { members, removed } = await client.request('members.list', {});
      const isMember = members.some(({ id }) => id === host.id);
      if (!isPlanned && (isMember || removed.includes(host.id))) {
        const sentence = `${host.id} ${isMember ? 'is' : 'was'} a member of the cluster, but the plan does not know it`;
        return [fail('plan-current', sentence, `${staleFolderRemedy} Otherwise, choose another id with --id.`)];
      }
      if (isMember) return [];
      const { findings } = await client.request('operation.plan', workflowOf(host), { signal: context.signal });
      const ofCluster = findings.filter((finding) => !needsCandidate(finding));
      if (given.sshUser === undefined || ofCluster.some(({ outcome }) => outcome === 'fail')) return ofCluster;
      const { newHostFinding } = await import('../../../deploy/new-host.js');
      const { gates } = await client.request('status.get', {}, { node: 'leader' });
      const options = { ...context, timeoutMs: given.hostTimeoutMs };
      const { cluster, port, trust } = store.read();
      const ports = { port, clusterPort: trust?.clusterPort, leafPort: trust?.leafPort };
      return [...ofCluster, await newHostFinding({ ...host, ...ports, cluster, user: given.sshUser }, gates, options)];
    });
  } catch (error) {
    const { code, message } = toQuorateError(error);
    const mayBeOffline = given.noWait || (given.dryRun && code !== 'no-leader');
    if (!mayBeOffline) throw error;
    const remedy = `If another copy of the folder has added hosts, the id ${host.id} or the address ${host.address} may be in use. In that case, repeat this command when the cluster answers, before you install the bundle. The other checks run before the host joins.`;
    return [warn('cluster', `the cluster was not checked: ${message}`, remedy)];
  }
}
