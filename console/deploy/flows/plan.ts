/** Plans a deployment, or the successor of a lost one: its keys, the files for its hosts, and the context. */

import { isDeepStrictEqual } from 'node:util';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { accessOf, type FolderOptions } from '../../auth/flows/outcome.js';
import { identityOf, inOperatorMode, serversOf, wasRevoked } from '../../auth/folder/deployment.js';
import { folderFlags } from '../../auth/folder/folder-flags.js';
import {
  bundleFileOf,
  type HostsPlan,
  type KubernetesPlan,
  kubectlApply,
  manifestsFileOf,
  outsideHostsOf,
  type Plan,
  readPlan,
  stayingHosts,
  votersMax,
  writePlan,
} from '../../auth/folder/plan-file.js';
import { AuthStore } from '../../auth/folder/store.js';
import { mergeIfReachable, operatorMode } from '../../auth/keys.js';
import { plural } from '../../presentation/format.js';
import { type ConfirmFlags, namedInScript } from '../../terminal/confirm.js';
import { type CommandContext, usageError } from '../../terminal/context.js';
import { done } from '../../terminal/output.js';
import { isReplacing } from '../plan/plan.js';
import { readArchive } from '../remote/archive.js';
import {
  admin,
  installLines,
  keepContext,
  refuseForeignContext,
  refuseUnreachable,
  refuseUnwritableFolder,
  shortPath,
  warnOfAuthority,
} from './folder.js';
import { heardStatuses, Installer } from './install-planned.js';
import { imageWarnings, releaseWarnings, restartWarnings, retirementLines } from './plan-pods.js';
import type { Procedure } from './relocate.js';

export interface PlanOptions extends FolderOptions, ConfirmFlags {
  readonly cluster?: string;
  readonly hosts?: readonly string[];
  readonly move: boolean;
  readonly sshUser?: string;
  readonly archivePath?: string;
  readonly hostTimeoutMs: number;
  /** Returns a new plan, or the stored plan with the changes that the operator has asked for. */
  readonly planOf: (stored: Plan | null) => Plan;
}

export async function planDeployment(context: CommandContext, given: PlanOptions): Promise<void> {
  const { out } = context;
  const store = new AuthStore(given.directory);
  refuseUnwritableFolder(context.out, store, given.dryRun);
  const cluster = clusterOf(store, given);
  const { stored, isReachable } = await latestPlan(context, store, given);
  const wanted = given.planOf(stored);
  if (!store.exists()) refuseForeignContext(context, store, cluster);
  // Ask at the address of the stored plan, because a new one is not in the certificate yet.
  const heard = stored?.platform === 'kubernetes' && store.exists() ? await heardStatuses(accessOf(given)) : null;
  const ofRestarts = heard === null ? [] : [...releaseWarnings(heard), ...restartWarnings(heard)];
  const installer = installerOf(context, store, cluster, given);
  const relocated = await relocate(context, stored, { ...given, isReachable, installer });
  const plan = relocated?.plan ?? wanted;
  const due = (relocated?.due ?? (plan.platform === 'systemd' ? stayingHosts(plan) : [])).filter(
    ({ id }) => !store.exists() || !wasRevoked(store.read(), { role: 'controller', name: id }),
  );
  if (relocated === null) await installer?.check(due);
  // This also completes an interrupted move.
  if (relocated === null && plan.platform === 'systemd' && due.some(({ movedAt }) => movedAt !== undefined)) {
    const { checkOldHosts } = await import('./relocate.js');
    await checkOldHosts(context, { stored: plan, plan, due }, { folder: accessOf(given), installer });
  }
  const made = await (plan.platform === 'systemd'
    ? forHosts(store, cluster, plan, given.dryRun)
    : forKubernetes(store, cluster, plan, given.dryRun));
  const flag = given.dryRun ? '' : keepContext(context, store, made.servers);
  if (installer !== null && plan.platform === 'systemd' && !given.dryRun) {
    await installer.install(accessOf(given), plan, due);
    // Other copies of the folder learn the new addresses from the cluster.
    if (given.move) await latestPlan(context, store, given);
  }
  const steps = [installer === null ? (relocated?.byHand ?? made.lines) : [], relocated?.next(flag) ?? []];
  const lines = steps.flatMap((step) => (step.length === 0 ? [] : [...step, '']));
  report(context, { ...made, lines, cluster, store, flag }, given.dryRun);
  for (const warning of [...ofRestarts, ...warningsOf(stored, plan), ...(await imageWarnings(store, plan))])
    out.warn(warning);
  const mayBeLost = stored !== null && given.hosts !== undefined && relocated === null && !isReachable;
  if (mayBeLost) out.warn(`these bundles have the old keys. If the hosts are lost, add ${namedInScript(cluster)}.`);
  if (store.exists()) warnOfAuthority(out, store);
}

function installerOf(context: CommandContext, store: AuthStore, cluster: string, given: PlanOptions) {
  const archive = readArchive(given);
  if (given.sshUser === undefined) return null;
  const account = store.exists() ? inOperatorMode(store.read(), 'a plan').trust.account : '';
  return new Installer(context, { user: given.sshUser, timeoutMs: given.hostTimeoutMs, cluster, account, archive });
}

/** Null if the hosts of the stored plan stay. */
async function relocate(
  context: CommandContext,
  stored: Plan | null,
  given: PlanOptions & { readonly isReachable: boolean; readonly installer: Installer | null },
): Promise<Procedure | null> {
  if (stored?.platform !== 'systemd' || !(given.move || replacesHosts(stored, given))) return null;
  const { moveHosts, replaceLostHosts } = await import('./relocate.js');
  const relocation = { ...given, hosts: checkedHosts(given.hosts), folder: accessOf(given) };
  return (given.move ? moveHosts : replaceLostHosts)(context, stored, relocation);
}

/** The stored plan, with the cluster's current hosts if it answers. */
async function latestPlan({ out }: CommandContext, store: AuthStore, given: PlanOptions) {
  const stored = readPlan(store);
  if (stored?.platform !== 'systemd') return { stored, isReachable: false };
  // An interrupted first plan has no keys yet, so its hosts may still change.
  if (!store.exists()) return { stored: replacesHosts(stored, given) ? null : stored, isReachable: false };
  const folder = { ...accessOf(given), warn: (sentence: string) => out.warn(sentence) };
  const access = await mergeIfReachable(folder, given.dryRun ? 'read' : 'revoke', Date.now());
  const latest = access !== null && given.dryRun ? await (await operatorMode()).previewPlan(access) : readPlan(store);
  return { stored: latest, isReachable: access !== null };
}

function warningsOf(stored: Plan | null, plan: Plan): readonly string[] {
  const sizeOf = (each: Plan): number => (each.platform === 'systemd' ? stayingHosts(each).length : each.replicas);
  const before = sizeOf(stored ?? plan);
  const size = sizeOf(plan);
  const leaving = Array.from({ length: Math.max(0, before - size) }, (_, index) => `quorate-${before - 1 - index}`);
  const replacing = plan.platform === 'systemd' ? plan.hosts.filter((host) => isReplacing(plan, host)) : [];
  return [
    ...replacing.map(({ id, replaces }) => `${replaces} gets no new bundle, because ${id} is to replace it`),
    ...(size < 3 ? [`a cluster of ${plural(size, 'controller')} survives no failure; three survive one`] : []),
    ...(size > 3 && size % 2 === 0 ? [`${size} controllers survive no more failures than ${size - 1}`] : []),
    ...leaving.map(
      (id) =>
        `before you apply it, run \`quorate members remove ${shellOperands(id)}\`, unless it is no member: a deleted pod keeps its vote`,
    ),
  ];
}

function clusterOf(store: AuthStore, given: PlanOptions): string {
  if (!store.exists()) {
    if (given.cluster !== undefined) return given.cluster;
    throw usageError(
      `${store.directory} holds no deployment, and --cluster is missing`,
      'Give --cluster NAME and --hosts for a new cluster, or --dir for the folder of an existing one.',
    );
  }
  const { cluster } = store.read();
  if (readPlan(store) !== null && (given.cluster ?? cluster) === cluster) return cluster;
  const made = readPlan(store) === null ? ', made by `quorate auth init`' : '';
  throw new QuorateError('already-exists', `${store.directory} holds the cluster ${cluster}${made}`, {
    remedy: 'Choose another folder with --dir.',
  });
}

/** With the name of the cluster, even hosts at the same addresses are new ones. */
export function replacesHosts(
  stored: HostsPlan,
  { hosts, understood }: Pick<PlanOptions, 'hosts' | 'understood'>,
): boolean {
  const addresses = stayingHosts(stored).map(({ address }) => address);
  if (hosts === undefined) return false;
  return understood !== undefined || !isDeepStrictEqual(hosts.toSorted(), addresses.toSorted());
}

export function checkedHosts(hosts: readonly string[] | undefined): readonly string[] {
  if (hosts === undefined)
    throw usageError('--hosts is missing', 'Give the addresses of three hosts, or --kubernetes.');
  const twice = hosts.find((host, place) => hosts.indexOf(host) < place);
  if (twice !== undefined) throw usageError(`--hosts names ${twice} twice`, 'Each controller needs a host of its own.');
  if (hosts.length > votersMax)
    throw usageError(
      `--hosts names ${hosts.length} hosts; a cluster has at most ${votersMax} voters`,
      'Three or five are usual.',
    );
  refuseUnreachable(hosts);
  return hosts;
}

interface Made {
  readonly hosts: readonly { readonly id: string; readonly address: string; readonly bundle: string | null }[];
  readonly manifests: string | null;
  /** The addresses at which the operator reaches NATS. */
  readonly servers: readonly string[];
  /** Instructions for the operator's next steps. */
  readonly lines: readonly string[];
}

const defaultPort = 4222;

/**
 * Stores the plan, and creates the deployment and the admin's key if they are missing. The plan is stored first, so
 * that an interrupted run can be repeated.
 */
async function createKeys(store: AuthStore, cluster: string, plan: Plan, hosts: readonly string[]): Promise<void> {
  const { addIdentity, createOperatorDeployment } = await import('../../auth/operator/index.js');
  const now = Date.now();
  writePlan(store, plan);
  if (!store.exists()) await createOperatorDeployment(store, { cluster, hosts, port: defaultPort, now });
  const deployment = store.read();
  if (identityOf(deployment, admin.role, admin.name) !== undefined || wasRevoked(deployment, admin)) return;
  // When all keys are replaced, the plan of a new deployment also has hosts that were added later.
  const { ensureKey } = await import('../plan/write-bundles.js');
  for (const { id } of plan.platform === 'systemd' ? stayingHosts(plan) : []) await ensureKey(store, id, now);
  await addIdentity(store, admin, now);
}

async function forHosts(store: AuthStore, cluster: string, plan: HostsPlan, dryRun: boolean): Promise<Made> {
  const { writeBundle } = await import('../plan/write-bundles.js');
  const addresses = stayingHosts(plan).map(({ address }) => address);
  if (!dryRun) await createKeys(store, cluster, plan, addresses);
  const hosts: Made['hosts'][number][] = [];
  for (const host of stayingHosts(plan)) {
    const bundle = dryRun ? bundleFileOf(store, host.id) : await writeBundle(store, plan, host, Date.now());
    hosts.push({ id: host.id, address: host.address, bundle });
  }
  const lines = hosts.flatMap(({ id, address, bundle }) =>
    bundle === null
      ? [`  # The key of ${id} is revoked: quorate deploy remove ${shellOperands(id, folderFlags(store).dir)}`]
      : installLines(address, bundle),
  );
  const servers = serversOf({ hosts: addresses, port: defaultPort });
  return {
    hosts,
    manifests: null,
    servers,
    lines: ['Copy each bundle to its host, and install it as root:', ...lines],
  };
}

async function forKubernetes(store: AuthStore, cluster: string, plan: KubernetesPlan, dryRun: boolean): Promise<Made> {
  const { natsHostsOf, writeManifests } = await import('../kubernetes/manifests.js');
  if (!dryRun) await createKeys(store, cluster, plan, natsHostsOf(plan));
  const manifests = dryRun ? manifestsFileOf(store) : await writeManifests(store, plan, Date.now());
  const isExposed = plan.externalHosts.length > 0;
  const forward = `  kubectl --namespace ${plan.namespace} port-forward service/quorate-nats ${defaultPort} &`;
  return {
    hosts: [],
    manifests,
    servers: serversOf({ hosts: outsideHostsOf(plan), port: defaultPort }),
    lines: [
      'Apply the manifests:',
      `  ${kubectlApply(shortPath(manifests))}`,
      ...(isExposed ? [] : [forward]),
      ...retirementLines(store, plan),
    ],
  };
}

function report(
  { out }: CommandContext,
  { store, cluster, hosts, manifests, lines, flag }: Made & { store: AuthStore; cluster: string; flag: string },
  dryRun: boolean,
): void {
  const folder = shortPath(store.directory);
  const held = `the keys of the cluster ${cluster}, and ${manifests === null ? plural(hosts.length, 'bundle') : 'its manifests'}`;
  out.result({ directory: store.directory, cluster, hosts, manifests, dryRun }, () => [
    dryRun ? `Nothing was written (--dry-run). ${folder} would hold ${held}.` : done(out, `${folder} holds ${held}`),
    out.style('dim', '  Back it up, and keep it private: it gives full access.'),
    '',
    ...lines,
    'Then, on this machine:',
    `  quorate status${flag}`,
    '',
    `The backups are lost with the ${manifests === null ? 'hosts' : 'volumes'} that hold them. Save a copy elsewhere, regularly:`,
    `  quorate snapshot save ${cluster}.snapshot${flag}`,
  ]);
}
