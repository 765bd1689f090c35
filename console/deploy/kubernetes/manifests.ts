/** Fills in the manifests of `deploy/kubernetes`, and adds the namespace, the configuration and a secret for each role. */

import { hash } from 'node:crypto';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { maintenancePod } from '../../../messaging/rules/health/word/pods.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { serversOf } from '../../auth/folder/deployment.js';
import { folderFlags } from '../../auth/folder/folder-flags.js';
import type { KubernetesPlan } from '../../auth/folder/plan-file.js';
import { manifestsFileOf } from '../../auth/folder/plan-file.js';
import type { AuthStore } from '../../auth/folder/store.js';
import { controllerFiles, type FileText, natsHostFiles } from '../../auth/operator/index.js';
import { toYaml } from '../../formats/yaml/serialize.js';
import { packageRoot } from '../../package-paths.js';
import * as at from '../host/layout.js';
import { ensureKey } from '../plan/write-bundles.js';

const natsReplicas = 3;
const natsName = 'quorate-nats';
const controllersName = 'quorate';

export function natsHostsOf({ namespace }: KubernetesPlan): readonly string[] {
  return Array.from({ length: natsReplicas }, (_, index) => `${natsName}-${index}.${natsName}.${namespace}.svc`);
}

/** A controller's id is the name of its pod. */
export function controllerIdsOf({ replicas }: KubernetesPlan): readonly string[] {
  return Array.from({ length: replicas }, (_, index) => `${controllersName}-${index}`);
}

/**
 * Writes the manifests to one file, and returns its path.
 * @throws QuorateError `not-found` if the key of a controller was revoked.
 */
export async function writeManifests(store: AuthStore, plan: KubernetesPlan, now: number): Promise<string> {
  for (const id of controllerIdsOf(plan))
    if (!(await ensureKey(store, id, now)))
      throw new QuorateError('not-found', `the key of controller ${id} was revoked`, {
        remedy: `Give it a new one with \`quorate auth add controller ${shellOperands(id, folderFlags(store).dir)}\`, and repeat this command. Or lower --replicas.`,
      });
  const nats = natsFilesOf(store, plan, now);
  const controllers = controllerFilesOf(store, plan);
  const documents = [
    namespaceOf(plan),
    ...holdersOf(natsName, plan, nats),
    ...filledIn('nats.yaml', plan, { image: plan.natsImage, replicas: natsReplicas, files: nats }),
    ...holdersOf(controllersName, plan, controllers),
    ...filledIn('controllers.yaml', plan, { image: plan.image, replicas: plan.replicas, files: controllers }),
    maintenanceOf(plan),
  ];
  const head =
    '# Made by `quorate deploy plan`, which overwrites it. It holds private keys: keep it out of version control.\n';
  store.write(manifestsFileOf(store), head + documents.join('---\n'));
  return manifestsFileOf(store);
}

function natsFilesOf(store: AuthStore, plan: KubernetesPlan, now: number): readonly FileText[] {
  const service = `${natsName}.${plan.namespace}.svc`;
  const alsoNamed = [...natsHostsOf(plan), ...plan.externalHosts, natsName];
  const server = {
    host: service,
    name: '$POD_NAME',
    advertise: '$ROUTE_ADDRESS',
    // A leaf node dials every announced address in turn, and by default those are the addresses of the pods.
    hostForLeaves: plan.externalHosts[0],
    folder: at.natsFolder,
    stateFolder: at.natsStateFolder,
    pidFile: null,
    preloadAccount: true,
    alsoNamed,
    extra: ['', '# For the probes.', 'http_port: 8222'],
  };
  return natsHostFiles(store, server, now).files;
}

function controllerFilesOf(store: AuthStore, plan: KubernetesPlan): readonly FileText[] {
  const deployment = store.read();
  const config = {
    cluster: deployment.cluster,
    nats: serversOf(deployment),
    tls: { caFile: at.authorityFile },
    node: {
      dataDir: at.dataFolder,
      bootstrapExpect: plan.replicas,
      routerSigningKeyFile: join(at.configFolder, 'router-signing.seed'),
      backup: { every: '6h', keep: 28 },
    },
  };
  const files = controllerIdsOf(plan).flatMap((id) =>
    controllerFiles(store, id).map((file) => (file.name.endsWith('.creds') ? { ...file, name: `${id}.creds` } : file)),
  );
  return [{ name: 'quorate.yaml', text: toYaml(config), secret: false }, ...files];
}

function namespaceOf({ namespace }: KubernetesPlan): string {
  const labels = {
    'pod-security.kubernetes.io/enforce': 'restricted',
    'pod-security.kubernetes.io/warn': 'restricted',
  };
  return toYaml({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace, labels } });
}

/** A ConfigMap and a Secret, which a pod mounts as one folder. */
function holdersOf(name: string, { namespace }: KubernetesPlan, files: readonly FileText[]): readonly string[] {
  const metadata = { name, namespace };
  const dataOf = (secret: boolean, encoding: BufferEncoding) =>
    Object.fromEntries(
      files
        .filter((file) => file.secret === secret)
        .map((file) => [file.name, Buffer.from(file.text).toString(encoding)]),
    );
  return [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: dataOf(false, 'utf8') },
    { apiVersion: 'v1', kind: 'Secret', metadata, data: dataOf(true, 'base64') },
  ].map(toYaml);
}

function maintenanceOf(plan: KubernetesPlan): string {
  const [pod] = filledIn('maintenance.yaml', plan, { image: plan.image, replicas: 1, files: [] });
  const metadata = { name: maintenancePod, namespace: plan.namespace };
  return toYaml({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { pod } });
}

interface Filling {
  readonly image: string;
  readonly replicas: number;
  readonly files: readonly FileText[];
}

function filledIn(name: string, { namespace }: KubernetesPlan, { image, replicas, files }: Filling): readonly string[] {
  // The checksum makes a configuration change trigger a rolling restart. Secrets are left out, because keys are
  // reloaded without a restart.
  const settings = JSON.stringify(files.filter(({ secret }) => !secret));
  const checksum = hash('sha256', settings);
  const shipped = readTextFile(join(packageRoot, 'deploy', 'kubernetes', name));
  // Kubernetes reads YAML 1.1, in which a namespace such as `no` needs quotes.
  return parseAllDocuments(shipped, { version: '1.1' }).map((document) => {
    document.setIn(['metadata', 'namespace'], namespace);
    if (document.get('kind') === 'Pod') document.setIn(['spec', 'containers', 0, 'image'], image);
    if (document.get('kind') === 'StatefulSet') {
      document.setIn(['spec', 'replicas'], replicas);
      document.setIn(['spec', 'template', 'metadata', 'annotations'], { 'checksum/configuration': checksum });
      document.setIn(['spec', 'template', 'spec', 'containers', 0, 'image'], image);
    }
    return document.toString({ directives: false, lineWidth: 0 });
  });
}
