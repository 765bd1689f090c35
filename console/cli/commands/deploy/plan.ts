/**
 * `quorate deploy plan`: generates the keys of a cluster, the files for its hosts or for Kubernetes, and the operator's
 * context.
 */
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { refuseUnwritable } from '../../../../messaging/files/new-folder.js';
import {
  natsServerVersionShipped,
  serverVersionFindings,
} from '../../../../messaging/rules/operations/server-versions.js';
import { shellOperands, shellWord } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { identifierSchema } from '../../../../messaging/wire/identifiers.js';
import { identityOf, inOperatorMode, serversOf, wasRevoked } from '../../../admin/auth/deployment.js';
import { folderFlags } from '../../../admin/auth/folder-flags.js';
import { hostSchema } from '../../../admin/auth/host.js';
import { mergeIfReachable, operatorMode } from '../../../admin/auth/keys.js';
import {
  bundleFileOf,
  type HostsPlan,
  type KubernetesPlan,
  type Plan,
  readPlan,
  stayingHosts,
  votersMax,
  writePlan,
} from '../../../admin/auth/plan-file.js';
import type { AuthStore } from '../../../admin/auth/store.js';
import { firstPlan, isReplacing } from '../../../deploy/plan.js';
import { plural } from '../../../presentation/format.js';
import { dryRunSetting, setting, switchSetting, understoodSetting, yesSetting } from '../../config/common.js';
import { integer, list, type SettingValues, text } from '../../config/setting.js';
import { namedInScript } from '../../output/confirm.js';
import { accessOf, done, folderSetting, openStore, reachSettings } from '../auth/common.js';
import { defineFolderCommand } from '../auth/folder-command.js';
import { type CommandContext, defineGroup, usageError } from '../command.js';
import {
  admin,
  installLines,
  keepContext,
  refuseForeignContext,
  refuseUnreachable,
  shortPath,
  warnOfAuthority,
} from './common.js';
import { relocate, successorLines } from './lost-hosts.js';

export const deployGroup = defineGroup({
  path: ['deploy'],
  summary: 'Set up a secure cluster: one command to plan it, and one on each host',
  description: 'docs/guides/deployment.md describes each step.',
  examples: {
    'On your machine': 'quorate deploy plan --cluster production --hosts 10.0.0.1,10.0.0.2,10.0.0.3',
    'On each host, as root': 'quorate deploy install ctrl1.bundle',
  },
});

const defaultNatsImage = `docker.io/library/nats:${natsServerVersionShipped}`;
const imageSchema = text(z.string().regex(/^[A-Za-z0-9][\w.:/@-]*$/, 'is not the name of a container image'));
const namespaceSchema = text(
  z
    .string()
    .regex(
      /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/,
      'must be 1 to 63 of the characters a-z 0-9 -, without - at either end',
    ),
);
const hostsSchema = z.union([z.undefined(), list(text(hostSchema))]);

const settings = {
  cluster: setting({
    flag: 'cluster',
    placeholder: 'NAME',
    describe: 'Name of the new cluster, and of its context',
    schema: text(identifierSchema.regex(/^[A-Za-z0-9]/, 'must begin with a letter or a digit')).optional(),
  }),
  hosts: setting({
    flag: 'hosts',
    placeholder: 'HOST,...',
    repeatable: true,
    describe: 'Names or addresses of the hosts, as routers, operators and the hosts themselves reach them',
    schema: hostsSchema,
  }),
  standalone: switchSetting({
    flag: 'standalone',
    describe: 'Plan one host with a standalone controller, which `quorate migrate` can turn into a cluster later',
  }),
  kubernetes: switchSetting({
    flag: 'kubernetes',
    describe: 'Create manifests for Kubernetes instead of bundles for hosts',
  }),
  image: setting({
    flag: 'image',
    placeholder: 'IMAGE',
    describe: 'Kubernetes: the image that you have built from deploy/container/Containerfile',
    schema: imageSchema.optional(),
  }),
  natsImage: setting({
    flag: 'nats-image',
    placeholder: 'IMAGE',
    describe: 'Kubernetes: the image of nats-server',
    defaultText: defaultNatsImage,
    schema: imageSchema.optional(),
  }),
  namespace: setting({
    flag: 'kube-namespace',
    placeholder: 'NAME',
    describe: 'Kubernetes: a namespace for this cluster alone',
    defaultText: 'quorate',
    schema: namespaceSchema.optional(),
  }),
  replicas: setting({
    flag: 'replicas',
    placeholder: 'N',
    describe: 'Kubernetes: number of controllers',
    defaultText: '3',
    schema: integer(1, votersMax).optional(),
  }),
  externalHosts: setting({
    flag: 'external-hosts',
    placeholder: 'HOST,...',
    repeatable: true,
    describe: 'Kubernetes: names under which you expose NATS, for its certificate and your context',
    defaultText: '127.0.0.1, through kubectl port-forward',
    schema: hostsSchema,
  }),
  directory: folderSetting,
  ...reachSettings,
  dryRun: dryRunSetting(),
  yes: yesSetting,
  understood: understoodSetting('NAME', "With --hosts: the cluster's name, to give up all of its present hosts"),
} as const;
type Given = SettingValues<typeof settings>;

export const deployPlanCommand = defineFolderCommand({
  path: ['deploy', 'plan'],
  summary: 'Plan a cluster: its keys, a bundle for each host, and your context',
  description:
    'Creates the folder of `quorate auth` with a certificate authority and all keys, writes one bundle for each host, and adds a context for the operator admin. A first plan contacts no host. With --kubernetes it writes one file of manifests instead. Run it again, without options, to make new bundles or manifests with renewed certificates; the keys stay. If the cluster answers, the bundles are those of its current hosts.\nIf all hosts are lost, give --hosts with new addresses. After a confirmation, it revokes the keys of the old hosts, keeps a copy of the old plan, and writes bundles with the same authority, whose controllers wait for `quorate bootstrap --recover-from FILE`.',
  settings,
  examples: {
    'Three hosts': 'quorate deploy plan --cluster production --hosts 10.0.0.1,10.0.0.2,10.0.0.3',
    'In Kubernetes': 'quorate deploy plan --cluster production --kubernetes --image registry.example.com/quorate:0.7.0',
    'New bundles, before the certificates expire': 'quorate deploy plan',
  },
  async run(context, given) {
    const { out } = context;
    const store = openStore(given.directory);
    refuseUnwritable(store.directory, '--dir');
    const cluster = clusterOf(store, given);
    const { stored, isReachable } = await latestPlan(context, store, given);
    const wanted = planOf(stored, given);
    const moved =
      stored?.platform === 'systemd' && replacesHosts(stored, given)
        ? await relocate(context, accessOf(given), stored, { ...given, hosts: checkedHosts(given.hosts), isReachable })
        : null;
    const plan = moved ?? wanted;
    if (!store.exists()) refuseForeignContext(context, store, cluster);
    const made = await (plan.platform === 'systemd'
      ? forHosts(store, cluster, plan, given.dryRun)
      : forKubernetes(store, cluster, plan, given.dryRun));
    const flag = given.dryRun ? '' : keepContext(context, store, made.servers);
    const lines = moved === null ? made.lines : successorLines(store, moved, made.servers, flag);
    report(context, { ...made, lines, cluster, store, status: `quorate status${flag}` }, given.dryRun);
    for (const warning of [...warningsOf(stored, plan), ...(await imageWarnings(store, plan))]) out.warn(warning);
    const mayBeLost = stored !== null && given.hosts !== undefined && moved === null && !isReachable;
    if (mayBeLost) out.warn(`these bundles have the old keys. If the hosts are lost, add ${namedInScript(cluster)}.`);
    if (store.exists()) warnOfAuthority(out, store);
  },
});

/** The stored plan, with the cluster's current hosts if it answers. */
async function latestPlan({ out }: CommandContext, store: AuthStore, given: Given) {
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
  const [before, size] = [sizeOf(stored ?? plan), sizeOf(plan)];
  const leaving = Array.from({ length: Math.max(0, before - size) }, (_, index) => `quorate-${before - 1 - index}`);
  const replacing = plan.platform === 'systemd' ? plan.hosts.filter((host) => isReplacing(plan, host)) : [];
  return [
    ...replacing.map(({ id, replaces }) => `${replaces} gets no new bundle, because ${id} is to replace it`),
    ...(size < 3 ? [`a cluster of ${plural(size, 'controller')} survives no failure; three survive one`] : []),
    ...(size > 3 && size % 2 === 0 ? [`${size} controllers survive no more failures than ${size - 1}`] : []),
    ...leaving.map(
      (id) => `before you apply it, run \`quorate members remove ${shellOperands(id)}\`: a deleted pod keeps its vote`,
    ),
  ];
}

/** Judges the image of nats-server, if its tag names a version. A tag such as `2.11` stands for its latest patch. */
async function imageWarnings(store: AuthStore, plan: Plan): Promise<readonly string[]> {
  if (plan.platform !== 'kubernetes') return [];
  const [, series, patch] = /:v?(\d+\.\d+)(\.\d+)?[^:/]*(?:@.*)?$/.exec(plan.natsImage) ?? [];
  if (series === undefined) return [];
  const isOpen = store.exists() && (await operatorMode()).opensLeafPort(inOperatorMode(store.read(), 'a plan'));
  const change = `quorate deploy plan --nats-image ${defaultNatsImage}${folderFlags(store).dir}`;
  return serverVersionFindings(`the image ${plan.natsImage}`, series + (patch ?? '.999'), isOpen)
    .filter(({ outcome }) => outcome !== 'ok')
    .map(({ sentence }) => `${sentence.replace('.999', '')}. Run \`${change}\`.`);
}

function clusterOf(store: AuthStore, given: Given): string {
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

/** Returns a new plan, or the stored plan updated with those options that are allowed to change. */
function planOf(stored: Plan | null, given: Given): Plan {
  const isKubernetes = given.kubernetes || stored?.platform === 'kubernetes';
  if (isKubernetes && (given.hosts !== undefined || given.standalone || stored?.platform === 'systemd'))
    throw usageError('a plan is either for hosts or for Kubernetes', 'Leave out one of them, or choose another --dir.');
  if (isKubernetes) return kubernetesPlanOf(stored?.platform === 'kubernetes' ? stored : null, given);
  const only = (['image', 'natsImage', 'namespace', 'replicas', 'externalHosts'] as const).find(
    (name) => given[name] !== undefined,
  );
  if (only !== undefined) throw usageError(`--${settings[only].flag} is for Kubernetes`, 'Give --kubernetes too.');
  if (stored?.platform === 'systemd') {
    if (!given.standalone || (stored.standalone === true && !replacesHosts(stored, given))) return stored;
    const remedy = 'Leave it out. `quorate migrate --rollback` makes the controller of a running cluster standalone.';
    throw usageError('--standalone is only for the first plan of a deployment', remedy);
  }
  const plan = firstPlan(checkedHosts(given.hosts));
  if (given.standalone && plan.founders > 1)
    throw usageError('a standalone controller has one host', 'Add the others after `quorate migrate`.');
  return given.standalone ? { ...plan, standalone: true } : plan;
}

/** With the name of the cluster, even hosts at the same addresses are new ones. */
function replacesHosts(stored: HostsPlan, { hosts, understood }: Given): boolean {
  const addresses = stayingHosts(stored).map(({ address }) => address);
  if (hosts === undefined) return false;
  return understood !== undefined || !isDeepStrictEqual(hosts.toSorted(), addresses.toSorted());
}

function checkedHosts(hosts: readonly string[] | undefined): readonly string[] {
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

function kubernetesPlanOf(stored: KubernetesPlan | null, given: Given): KubernetesPlan {
  const image = given.image ?? stored?.image;
  if (image === undefined)
    throw usageError(
      '--image is missing',
      'Build deploy/container/Containerfile, push it to your registry, and name it.',
    );
  for (const host of given.externalHosts ?? []) refuseUnreachable([host]);
  if (stored !== null && (given.namespace ?? stored.namespace) !== stored.namespace)
    throw new QuorateError('already-exists', `the cluster is planned for the namespace ${stored.namespace}`, {
      remedy: 'Its volumes cannot move to another one. For a second cluster, choose another folder with --dir.',
    });
  return {
    platform: 'kubernetes',
    namespace: given.namespace ?? stored?.namespace ?? 'quorate',
    image,
    natsImage: given.natsImage ?? stored?.natsImage ?? defaultNatsImage,
    replicas: given.replicas ?? stored?.replicas ?? 3,
    externalHosts: given.externalHosts ?? stored?.externalHosts ?? [],
  };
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
  const { addIdentity, createOperatorDeployment } = await import('../../../admin/auth/operator/index.js');
  const now = Date.now();
  writePlan(store, plan);
  if (!store.exists()) await createOperatorDeployment(store, { cluster, hosts, port: defaultPort, now });
  const deployment = store.read();
  if (identityOf(deployment, admin.role, admin.name) !== undefined || wasRevoked(deployment, admin)) return;
  // When all keys are replaced, the plan of a new deployment also has hosts that were added later.
  const { ensureKey } = await import('../../../deploy/write-bundles.js');
  for (const { id } of plan.platform === 'systemd' ? stayingHosts(plan) : []) await ensureKey(store, id, now);
  await addIdentity(store, admin, now);
}

async function forHosts(store: AuthStore, cluster: string, plan: HostsPlan, dryRun: boolean): Promise<Made> {
  const { writeBundle } = await import('../../../deploy/write-bundles.js');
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
  const { manifestsFileOf, natsHostsOf, writeManifests } = await import('../../../deploy/kubernetes.js');
  if (!dryRun) await createKeys(store, cluster, plan, natsHostsOf(plan));
  const manifests = dryRun ? manifestsFileOf(store) : await writeManifests(store, plan, Date.now());
  const isExposed = plan.externalHosts.length > 0;
  const forward = `  kubectl --namespace ${plan.namespace} port-forward service/quorate-nats ${defaultPort} &`;
  return {
    hosts: [],
    manifests,
    servers: serversOf({ hosts: isExposed ? plan.externalHosts : ['127.0.0.1'], port: defaultPort }),
    lines: [
      'Apply the manifests:',
      `  kubectl apply -f ${shellWord(shortPath(manifests))}`,
      ...(isExposed ? [] : [forward]),
    ],
  };
}

function report(
  { out }: CommandContext,
  { store, cluster, hosts, manifests, lines, status }: Made & { store: AuthStore; cluster: string; status: string },
  dryRun: boolean,
): void {
  if (out.json) {
    out.printJson({ directory: store.directory, cluster, hosts, manifests, dryRun });
    return;
  }
  const folder = shortPath(store.directory);
  const held = `the keys of the cluster ${cluster}, and ${manifests === null ? plural(hosts.length, 'bundle') : 'its manifests'}`;
  out.print(
    [
      dryRun ? `Nothing was written (--dry-run). ${folder} would hold ${held}.` : done(out, `${folder} holds ${held}`),
      out.style('dim', '  Back it up, and keep it private: it gives full access.'),
      '',
      ...lines,
      '',
      'Then, on this machine:',
      `  ${status}`,
    ].join('\n'),
  );
}
