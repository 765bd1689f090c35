/** Adds a host to a planned cluster. All checks that can do so run before a key is issued or the host is touched. */

import { setTimeout as sleep } from 'node:timers/promises';
import { fail, warn } from '../../../messaging/rules/operations/finding.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import type { Finding, WorkflowParameters } from '../../../messaging/wire/schemas/operations.js';
import { serversOf } from '../../auth/folder/deployment.js';
import { folderFlags } from '../../auth/folder/folder-flags.js';
import { bundleFileOf, type PlannedHost, readHostsPlan } from '../../auth/folder/plan-file.js';
import { AuthStore } from '../../auth/folder/store.js';
import { openKeys } from '../../auth/keys.js';
import { inScriptOf, refuseUnconfirmed } from '../../operations/run.js';
import { type Session, withSession } from '../../session/session.js';
import { type CommandContext, type ExitCode, usageError } from '../../terminal/context.js';
import { done } from '../../terminal/output.js';
import { bareReason, requireChecks } from '../../terminal/refusal.js';
import { aliasFindings, ipAddressesOf } from '../plan/addresses.js';
import { withHost } from '../plan/plan.js';
import { adoptPlan, ensureKey, writeBundle } from '../plan/write-bundles.js';
import { type ArchiveFile, putArchive } from '../remote/archive.js';
import { lacksQuorate, readHostState } from '../remote/host-state.js';
import { bareHostFindings, newHostFinding } from '../remote/new-host.js';
import { installThroughSsh } from '../remote/ssh.js';
import { staleFolderRemedy } from '../rolling/checks.js';
import {
  currentPlan,
  detourOf,
  folderAccess,
  installLines,
  keepContext,
  refuseOtherCluster,
  refuseUnreachable,
  refuseUnwritableFolder,
  warnOfAuthority,
} from './folder.js';
import { type HostOptions, memberIds, retire, runWorkflow } from './remove-hosts.js';

export interface AddOptions extends HostOptions {
  readonly address: string;
  readonly id?: string;
  readonly replaces?: string;
  readonly sshUser?: string;
  readonly archive: ArchiveFile | undefined;
  readonly hostTimeoutMs: number;
  readonly noWait: boolean;
}

export async function addHost(context: CommandContext, given: AddOptions): Promise<ExitCode> {
  const { out } = context;
  const store = new AuthStore(given.directory);
  refuseUnwritableFolder(context.out, store, given.dryRun);
  const { plan, host } = withHost(await currentPlan(given, store, out), given, store.read());
  refuseUnreachable(plan.hosts.map(({ address }) => address));
  if (given.noWait && given.sshUser !== undefined)
    throw usageError('--ssh and --no-wait contradict each other', 'Give one of them.');
  const waits = !given.noWait && !given.dryRun;
  if (waits) await refuseBeforeWaiting(context, given, store, host);
  const ofAddress = await addressFindings(host, store);
  const findings =
    ofAddress[0]?.outcome === 'fail'
      ? ofAddress
      : [...(await clusterFindings(context, given, store, host)), ...ofAddress];
  requireChecks(out, findings, given.verbose);
  warnOfAuthority(out, store);
  const bundle = bundleFileOf(store, host.id);
  // Merge with the register twice: the bundle needs all revocations, and its keys are recorded before it is installed.
  const folder = folderAccess(given, store);
  if (waits) await openKeys(folder, 'use', Date.now());
  const isMember = waits && (await memberIds(context, given)).includes(host.id);
  if (!given.dryRun) {
    await adoptPlan(store, plan, Date.now());
    if (!isMember) await ensureKey(store, host.id, Date.now());
    if ((await writeBundle(store, plan, host, Date.now())) === null)
      throw new QuorateError('not-found', `the key of ${host.id} was revoked`, {
        remedy: `Run \`quorate deploy remove ${shellOperands(host.id, folderFlags(store).dir)}\`, and add the host again.`,
      });
  }
  if (waits) await openKeys(folder, 'use', Date.now());
  const what = `the bundle of ${host.id}${host.replaces === undefined ? '' : `, which replaces ${host.replaces}`}`;
  const head = given.dryRun ? `Nothing was written (--dry-run). It would write ${what}` : done(out, `Wrote ${what}`);
  const byHand = [`${head}. Install it as root:`, ...installLines(host.address, bundle)];
  if (!out.json) out.print(given.sshUser === undefined ? byHand.join('\n') : head);
  const code = waits ? await join(context, given, store, host) : 0;
  if (given.noWait) out.note('Then run this command again without --no-wait, to make it a member.');
  if (out.json) out.printJson({ id: host.id, address: host.address, bundle, joined: waits && code === 0, findings });
  return code;
}

const lookEveryMs = 200;

/** Runs early the checks that would otherwise fail only after the operator has installed the host. */
async function refuseBeforeWaiting(context: CommandContext, given: HostOptions, store: AuthStore, host: PlannedHost) {
  refuseOtherCluster(context, given, store);
  const workflow = workflowOf(host);
  refuseUnconfirmed(given, workflow);
  if (!given.yes && !context.out.canAsk)
    throw new QuorateError('not-confirmed', 'cannot ask for confirmation: not a terminal', {
      remedy: `Run it in a terminal, give ${inScriptOf(workflow, host.replaces)} if you are sure, or give --no-wait.`,
    });
  const members = await memberIds(context, given);
  if (host.replaces !== undefined && !members.includes(host.replaces) && !members.includes(host.id))
    throw new QuorateError('not-a-member', `${host.replaces} is not a member of the cluster`, {
      remedy: `Run \`quorate deploy remove ${shellOperands(host.replaces, folderFlags(store).dir)}\`, and add the new host without --replaces.`,
    });
}

async function join(
  context: CommandContext,
  given: AddOptions,
  store: AuthStore,
  host: PlannedHost,
): Promise<ExitCode> {
  if (!(await memberIds(context, given)).includes(host.id)) {
    if (given.sshUser !== undefined) {
      const bundle = bundleFileOf(store, host.id);
      const options = { ...context, timeoutMs: given.hostTimeoutMs };
      const login = { user: given.sshUser, address: host.address };
      if (given.archive !== undefined) {
        const state = await readHostState(login, options);
        if ('outcome' in state) throw new QuorateError('operation-failed', state.sentence, state.remedy);
        if (lacksQuorate(state)) await putArchive(options, login, given.archive);
      }
      const installing = installThroughSsh({ ...login, bundle }, options);
      context.out.note(await context.out.during(`Installing ${host.id} on ${host.address}`, installing));
    }
    await withSession(context, given, (session) =>
      context.out.during(
        `Waiting for ${host.id} to start on ${host.address}`,
        untilHeard(session, host.id, context.signal),
      ),
    );
    const code = await runWorkflow(context, given, workflowOf(host)).catch((error: unknown) => {
      throw notJoined(toQuorateError(error), store, host);
    });
    if (code !== 0) return code;
  }
  if (host.replaces === undefined) {
    if (detourOf(given, store) === undefined) keepContext(context, store, serversOf(store.read()));
    return 0;
  }
  if ((await memberIds(context, given)).includes(host.replaces))
    throw new QuorateError('check-failed', `${host.id} is a member, but ${host.replaces} has not been removed yet`, {
      remedy: `Run \`quorate deploy remove ${shellOperands(host.replaces, folderFlags(store).dir)}\`.`,
    });
  return retire(context, given, store, host.replaces);
}

/** A workflow that refuses to start has changed nothing, but this command has by then issued a key and installed a host. */
function notJoined(error: QuorateError, store: AuthStore, { id, address }: PlannedHost): QuorateError {
  if (error.code !== 'check-failed' && error.code !== 'not-confirmed') return error;
  return QuorateError.fromWire({
    ...error.toWire(),
    message: `${bareReason(error)}; ${id} has a key and runs on ${address}, but has not joined`,
    remedy: `${error.remedy} To continue, run the same command again. To abandon the host: \`quorate deploy remove ${shellOperands(id, folderFlags(store).dir)}\`.`,
  });
}

async function untilHeard({ client }: Session, id: string, signal: AbortSignal): Promise<void> {
  let statuses = 0;
  const stop = client.watchStatus(({ node, state }) => {
    if (node === id && state !== 'starting') statuses += 1;
  });
  // Wait for a few statuses. By then, the new NATS server has routes to all other servers, and the leader has received
  // the controller's status too.
  while (statuses < 3) await sleep(lookEveryMs, undefined, { signal }).catch(() => Promise.reject(signal.reason));
  stop();
}

function workflowOf({ id, replaces }: PlannedHost): WorkflowParameters {
  return replaces === undefined
    ? { workflow: 'join', node: id, role: 'voter' }
    : { workflow: 'replace', node: replaces, with: id, role: 'voter' };
}

/** These checks need the new controller, so only the workflow can run them. `quorum-after` counts its vote. */
const needsCandidate = ({ check }: Finding): boolean => check.startsWith('candidate-') || check === 'quorum-after';

async function addressFindings(added: PlannedHost, store: AuthStore): Promise<readonly Finding[]> {
  const { hosts } = readHostsPlan(store);
  if (hosts.some(({ id }) => id === added.id)) return [];
  const resolved = async (host: PlannedHost) => ({ ...host, ips: await ipAddressesOf(host.address) });
  const [own, ...others] = await Promise.all([
    resolved(added),
    ...hosts.filter(({ id }) => id !== added.replaces).map(resolved),
  ]);
  return aliasFindings(own, others);
}

/** Asks the cluster. --dry-run and --no-wait also work without one, and then warn that nothing was checked. */
async function clusterFindings(
  context: CommandContext,
  given: AddOptions,
  store: AuthStore,
  host: PlannedHost,
): Promise<readonly Finding[]> {
  const { hosts } = readHostsPlan(store);
  const isPlanned = hosts.some(({ id }) => id === host.id);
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
      const { gates } = await client.request('status.get', {}, { node: 'leader' });
      const options = { ...context, timeoutMs: given.hostTimeoutMs };
      const { cluster, port, trust } = store.read();
      const ports = { port, clusterPort: trust?.clusterPort, leafPort: trust?.leafPort };
      const staying = members.map(({ id }) => id).filter((id) => id !== host.replaces);
      const present = { account: trust?.account ?? '', raised: gates, staying };
      const added = { ...host, ...ports, cluster, user: given.sshUser };
      const ofBare = given.archive && (await bareHostFindings(added, present, given.archive, options));
      return [...ofCluster, ...(ofBare ?? [await newHostFinding(added, present, options)])];
    });
  } catch (error) {
    const { code, message } = toQuorateError(error);
    const mayBeOffline = given.noWait || (given.dryRun && code !== 'no-leader');
    if (!mayBeOffline) throw error;
    const remedy = `If another copy of the folder has added hosts, the id ${host.id} or the address ${host.address} may be in use. In that case, repeat this command when the cluster answers, before you install the bundle. The other checks run before the host joins.`;
    return [warn('cluster', `the cluster was not checked: ${message}`, remedy)];
  }
}
