/**
 * `quorate deploy plan`: generates the keys of a cluster, the files for its hosts or for Kubernetes, and the operator's
 * context.
 */

import * as z from 'zod';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { identifierSchema } from '../../../../messaging/wire/identifiers.js';
import { type KubernetesPlan, type Plan, votersMax } from '../../../auth/folder/plan-file.js';
import { refuseUnreachable } from '../../../deploy/flows/folder.js';
import { checkedHosts, planDeployment, replacesHosts } from '../../../deploy/flows/plan.js';
import { defaultNatsImage } from '../../../deploy/flows/plan-pods.js';
import { firstPlan } from '../../../deploy/plan/plan.js';
import { integer, text } from '../../../formats/value-schemas.js';
import { usageError } from '../../../terminal/context.js';
import { dryRunSetting, setting, switchSetting, understoodSetting, yesSetting } from '../../config/common.js';
import type { SettingValues } from '../../config/setting.js';
import {
  archiveSetting,
  folderSettings,
  hostsValue,
  hostTimeoutSetting,
  sshUserSchema,
} from '../../flags/deployment.js';
import { defineFolderCommand, defineGroup } from '../../framework/command.js';

export const deployGroup = defineGroup({
  path: ['deploy'],
  summary: 'Set up a secure cluster: one command to plan it, and one on each host',
  description: 'docs/guides/deployment.md describes each step.',
  examples: {
    'On your machine': 'quorate deploy plan --cluster production --hosts 10.0.0.1,10.0.0.2,10.0.0.3',
    'On each host, as root': 'quorate deploy install ctrl1.bundle',
  },
});

const imageSchema = text(z.string().regex(/^[A-Za-z0-9][\w.:/@-]*$/, 'is not the name of a container image'));
const namespaceSchema = text(
  z
    .string()
    .regex(
      /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/,
      'must be 1 to 63 of the characters a-z 0-9 -, without - at either end',
    ),
);

const settings = {
  cluster: setting({
    flag: 'cluster',
    placeholder: 'NAME',
    describe: 'Name of the new cluster, and of its context',
    schema: text(identifierSchema.regex(/^[A-Za-z0-9]/, 'must begin with a letter or a digit')).optional(),
  }),
  hosts: setting({
    flag: 'hosts',
    describe: 'Names or addresses of the hosts, as routers, operators and the hosts themselves reach them',
    ...hostsValue,
  }),
  move: switchSetting({
    flag: 'move',
    describe:
      'With --hosts: the same hosts have these addresses now, in the order of the plan, and keep their ids, keys and data',
  }),
  sshUser: setting({
    flag: 'ssh',
    placeholder: 'USER',
    describe: 'Also install the hosts through ssh, as root or as a user who may use sudo without a password',
    defaultText: 'you install them',
    schema: sshUserSchema.optional(),
  }),
  archivePath: archiveSetting,
  hostTimeoutMs: hostTimeoutSetting,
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
    describe: 'Kubernetes: names under which you expose NATS, for its certificate and your context',
    defaultText: '127.0.0.1, through kubectl port-forward',
    ...hostsValue,
  }),
  ...folderSettings,
  dryRun: dryRunSetting(),
  yes: yesSetting,
  understood: understoodSetting('NAME', "With --hosts: the cluster's name, to give up all of its present hosts"),
} as const;
type Given = SettingValues<typeof settings>;

export const deployPlanCommand = defineFolderCommand({
  path: ['deploy', 'plan'],
  summary: 'Plan a cluster: its keys, a bundle for each host, and your context',
  description:
    'Creates the folder of `quorate auth` with a certificate authority and all keys, writes one bundle for each host, and adds a context for the operator admin. With --ssh it also installs the hosts, except those that run already, so you can repeat it after a failure. Otherwise, a first plan contacts no host. With --kubernetes it writes one file of manifests instead. Run it again, without options, to make new bundles or manifests with renewed certificates; the keys stay. If the cluster answers, the bundles are those of its current hosts.\nIf hosts have new addresses and still have their disks, give --move and --hosts. This is refused while such a host answers at its old address.\nIf all hosts are lost, give only --hosts. After a confirmation, it revokes the keys of the old hosts, keeps a copy of the old plan, and writes bundles with the same authority, whose controllers wait for `quorate bootstrap`.',
  settings,
  examples: {
    'Three hosts': 'quorate deploy plan --cluster production --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --ssh root',
    'The third host has a new address': 'quorate deploy plan --move --hosts 10.0.0.1,10.0.0.2,10.0.1.3 --ssh root',
    'In Kubernetes':
      'quorate deploy plan --cluster production --kubernetes --image registry.example.com/quorate:0.14.0',
    'New bundles, before the certificates expire': 'quorate deploy plan',
  },
  run: (context, given) => planDeployment(context, { ...given, planOf: (stored) => planOf(stored, given) }),
});

/** Returns a new plan, or the stored plan updated with those options that are allowed to change. */
function planOf(stored: Plan | null, given: Given): Plan {
  const isKubernetes = given.kubernetes || stored?.platform === 'kubernetes';
  if (
    isKubernetes &&
    ((given.hosts ?? given.sshUser) !== undefined || given.move || given.standalone || stored?.platform === 'systemd')
  )
    throw usageError('a plan is either for hosts or for Kubernetes', 'Leave out one of them, or choose another --dir.');
  if (isKubernetes) return wantedKubernetesPlan(stored?.platform === 'kubernetes' ? stored : null, given);
  const only = (['image', 'natsImage', 'namespace', 'replicas', 'externalHosts'] as const).find(
    (name) => given[name] !== undefined,
  );
  if (only !== undefined) throw usageError(`--${settings[only].flag} is for Kubernetes`, 'Give --kubernetes too.');
  if (given.move && stored === null)
    throw usageError('--move needs the folder of an existing cluster', 'Name it with --dir, or leave out --move.');
  if (given.move && given.hosts === undefined)
    throw usageError('--move needs --hosts', 'Give the addresses of all hosts, also of those that stay.');
  if (stored?.platform === 'systemd') {
    if (!given.standalone || (stored.standalone === true && (given.move || !replacesHosts(stored, given))))
      return stored;
    const remedy = 'Leave it out. `quorate migrate --rollback` makes the controller of a running cluster standalone.';
    throw usageError('--standalone is only for the first plan of a deployment', remedy);
  }
  const plan = firstPlan(checkedHosts(given.hosts));
  if (given.standalone && plan.founders > 1)
    throw usageError('a standalone controller has one host', 'Add the others after `quorate migrate`.');
  return given.standalone ? { ...plan, standalone: true } : plan;
}

function wantedKubernetesPlan(stored: KubernetesPlan | null, given: Given): KubernetesPlan {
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
