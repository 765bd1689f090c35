/**
 * Tests the manifests that the commands in docs/guides/kubernetes.md generate. A real kube-apiserver must admit them under Pod
 * Security "restricted", and their pods, run as a kubelet would run them, must form a healthy cluster.
 */
import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { parseAllDocuments } from 'yaml';
import * as z from 'zod';
import { findTool, toolPath } from '../../support/checkout.js';
import { reservePort } from '../../support/ports.js';
import { quorateMain, type RunningProcess, runProcess, startProcess, tailOf } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { type Machine, Machines, machinesRefused } from '../hosts/machines.js';
import { blocksOf } from '../hosts/manual.js';

const home = temporaryDirectory('operator');
const at = (name: string): string => path.join(home, name);
const env = {
  PATH: `${at('bin')}:${process.env['PATH']}`,
  HOME: home,
  XDG_CONFIG_HOME: home,
  KUBECONFIG: at('kubeconfig'),
};
const shell = (line: string, input?: string) =>
  runProcess('sh', ['-c', line], { cwd: home, env, input, timeoutMs: 120_000 });
const [plan, apply] = blocksOf('kubernetes.md').find(({ heading }) => heading === 'Kubernetes')?.lines ?? [];

const named = z.object({ name: z.string() });
const podSchema = z.looseObject({
  securityContext: z.looseObject({ runAsUser: z.int(), fsGroup: z.int() }),
  containers: z.tuple([
    z.looseObject({
      args: z.array(z.string()),
      env: z.array(z.looseObject({ name: z.string(), value: z.string().optional(), valueFrom: z.any().optional() })),
      ports: z.array(z.looseObject({ name: z.string(), containerPort: z.int() })),
      readinessProbe: z.looseObject({ httpGet: z.object({ path: z.string(), port: z.string() }) }),
      volumeMounts: z.array(
        z.looseObject({ name: z.string(), mountPath: z.string(), readOnly: z.boolean().optional() }),
      ),
    }),
  ]),
  volumes: z.array(
    z.looseObject({
      name: z.string(),
      projected: z
        .object({
          defaultMode: z.int(),
          sources: z.array(z.object({ configMap: named.optional(), secret: named.optional() })),
        })
        .optional(),
    }),
  ),
});
const objectSchema = z.object({
  kind: z.string(),
  metadata: z.object({ name: z.string(), namespace: z.string().optional() }),
  data: z.record(z.string(), z.string()).optional(),
  spec: z
    .object({
      replicas: z.int().optional(),
      serviceName: z.string().optional(),
      template: z.object({ spec: podSchema }).optional(),
    })
    .optional(),
});
let objects: readonly z.infer<typeof objectSchema>[] = [];

const dataOf = (kind: string, name: string | undefined): Readonly<Record<string, string>> =>
  objects.find((each) => each.kind === kind && each.metadata.name === name)?.data ?? {};

function podsOf() {
  return objects.flatMap(({ metadata: { name, namespace = '' }, spec }) =>
    Array.from({ length: spec?.replicas ?? 0 }, (_, index) => ({
      name: `${name}-${index}`,
      namespace,
      host: `${name}-${index}.${spec?.serviceName}.${namespace}.svc`,
      program: name === 'quorate' ? 'quorate' : 'nats-server',
      spec: podSchema.parse(spec?.template?.spec),
    })),
  );
}
type Pod = ReturnType<typeof podsOf>[number];

test.before(async (t) => {
  mkdirSync(at('bin'));
  symlinkSync(quorateMain, at('bin/quorate'));
  const { code, stderr } = await shell(plan?.command ?? 'false');
  t.is(code, 0, stderr);
  const text = readFileSync(at('quorate-auth/kubernetes.yaml'), 'utf8');
  objects = parseAllDocuments(text, { version: '1.1' }).map((document) => objectSchema.parse(document.toJS()));
});

test('each role has a secret with only its own keys, and no other object holds a key', (t) => {
  t.deepEqual(Object.keys(dataOf('Secret', 'quorate-nats')), ['server.key']);
  t.deepEqual(Object.keys(dataOf('Secret', 'quorate')), [
    'quorate-0.creds',
    'router-signing.seed',
    'quorate-1.creds',
    'quorate-2.creds',
  ]);
  t.notRegex(JSON.stringify(objects.filter(({ kind }) => kind !== 'Secret')), /PRIVATE KEY|(\\n|")S[UAO][A-Z2-7]{56}/);
});

/** Starts etcd and a kube-apiserver on loopback, and writes the kubeconfig of its administrator. */
async function startApiServer(): Promise<readonly RunningProcess[]> {
  const [clients, peers] = [`http://127.0.0.1:${await reservePort()}`, `http://127.0.0.1:${await reservePort()}`];
  const etcd = await startProcess(toolPath('etcd'), [
    ...[`--data-dir=${at('etcd')}`, `--listen-client-urls=${clients}`, `--advertise-client-urls=${clients}`],
    `--listen-peer-urls=${peers}`,
  ]);
  const key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'sec1', format: 'pem' });
  const [token, port] = [crypto.randomUUID(), await reservePort()];
  writeFileSync(at('accounts.key'), key);
  writeFileSync(at('tokens.csv'), `${token},admin,1,system:masters\n`);
  const server = await startProcess(toolPath('kube-apiserver'), [
    ...[`--etcd-servers=${clients}`, `--cert-dir=${at('certificates')}`, `--token-auth-file=${at('tokens.csv')}`],
    ...['--bind-address=127.0.0.1', '--advertise-address=127.0.0.1', `--secure-port=${port}`],
    ...['--endpoint-reconciler-type=none', '--service-cluster-ip-range=10.96.0.0/24', '--authorization-mode=RBAC'],
    ...['key-file', 'signing-key-file'].map((flag) => `--service-account-${flag}=${at('accounts.key')}`),
    '--service-account-issuer=test',
  ]);
  const cluster = { server: `https://127.0.0.1:${port}`, 'certificate-authority': at('certificates/apiserver.crt') };
  const config = {
    'current-context': 'test',
    clusters: [{ name: 'test', cluster }],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
  };
  writeFileSync(env.KUBECONFIG, JSON.stringify(config));
  symlinkSync(toolPath('kubectl'), at('bin/kubectl'));
  await eventually(async () => (await shell('kubectl get --raw /readyz')).code === 0, {
    what: 'the kube-apiserver',
    timeoutMs: 180_000,
    intervalMs: 1_000,
    show: () => tailOf(server.logs()),
  });
  return [server, etcd];
}

const hasApiServer = (['etcd', 'kube-apiserver', 'kubectl'] as const).every((tool) => findTool(tool) !== undefined);
const missing = hasApiServer ? '' : ' (needs `npm run setup -- --with etcd --with kube-apiserver --with kubectl`)';

(hasApiServer ? test.serial : test.serial.skip)(`a kube-apiserver admits every object and pod${missing}`, async (t) => {
  t.timeout(400_000);
  const processes = await startApiServer();
  const applied = await shell(apply?.command ?? 'false');
  t.deepEqual([applied.code, applied.stderr], [0, '']);
  t.is(applied.stdout.trim().split('\n').length, objects.length);

  // No controller manager runs, so the test creates what the StatefulSets would.
  await shell('kubectl --namespace quorate create serviceaccount default');
  const create = ({ name, namespace, spec }: Pod, change: object = {}) => {
    const claims = spec.containers[0].volumeMounts
      .filter((mount) => !spec.volumes.some((volume) => volume.name === mount.name))
      .map((mount) => ({ name: mount.name, persistentVolumeClaim: { claimName: `${mount.name}-${name}` } }));
    const whole = { ...spec, volumes: [...spec.volumes, ...claims], ...change };
    return shell(
      'kubectl create -f -',
      JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name, namespace }, spec: whole }),
    );
  };
  for (const pod of podsOf().filter(({ name }) => name.endsWith('-0'))) {
    t.regex((await create(pod, { securityContext: {} })).stderr, /violates PodSecurity "restricted/);
    t.like(await create(pod), { code: 0, stderr: '' });
  }

  await shell('quorate deploy plan --replicas 5');
  t.like(await shell(apply?.command ?? 'false'), { code: 0, stderr: '' });
  t.is((await shell('kubectl --namespace quorate get statefulset quorate -o jsonpath={.spec.replicas}')).stdout, '5');
  for (const each of processes) await each.kill();
});

/**
 * Runs a pod as a kubelet does: mounts the volumes with their modes, makes the root read-only, switches to the pod's
 * user, and expands variables in the arguments.
 */
async function runPod(machine: Machine, { name, namespace, program, spec }: Pod): Promise<RunningProcess> {
  const [{ volumeMounts, env: variables, args }] = spec.containers;
  const { runAsUser, fsGroup } = spec.securityContext;
  for (const mount of volumeMounts) {
    const folder = mount.mountPath;
    await machine.succeed(`mkdir -p ${folder} && mount -t tmpfs -o gid=${fsGroup},mode=2775 tmpfs ${folder}`);
    const { projected } = spec.volumes.find((volume) => volume.name === mount.name) ?? {};
    for (const { configMap, secret } of projected?.sources ?? []) {
      const files = secret === undefined ? dataOf('ConfigMap', configMap?.name) : dataOf('Secret', secret.name);
      for (const [file, text] of Object.entries(files))
        writeFileSync(machine.pathOf(`${folder}/${file}`), text, {
          mode: projected?.defaultMode,
          encoding: secret === undefined ? 'utf8' : 'base64',
        });
    }
    await machine.succeed(
      mount.readOnly === true ? `mount -o remount,ro ${folder}` : `mkdir -m 700 ${folder}/lost+found`,
    );
  }
  await machine.succeed('mount -o remount,bind,ro /');
  const values = new Map<string, string>();
  const expand = (text: string): string => text.replaceAll(/\$\((\w+)\)/g, (whole, key) => values.get(key) ?? whole);
  for (const variable of variables)
    values.set(
      variable.name,
      expand(variable.value ?? (variable.valueFrom.fieldRef.fieldPath === 'metadata.name' ? name : namespace)),
    );
  const user = `setpriv --reuid ${runAsUser} --regid ${fsGroup} --clear-groups --no-new-privs`;
  return machine.start(
    `cd / && ${[...values].map((pair) => pair.join('=')).join(' ')} ${user} ${program} ${args.map(expand).join(' ')}`,
  );
}

/** Forwards a loopback port of one machine to the NATS server of another, and returns the URL of that port. */
async function forward(from: Machine, port: number, to: Machine): Promise<string> {
  const relay = `(client) => stream.pipeline(client, net.connect(4222, "${to.address}"), client, () => {})`;
  const started = await from.start(
    `node -e 'net.createServer(${relay}).listen(${port}, "127.0.0.1", () => console.log("listening"))'`,
  );
  await started.waitForLog(/listening/);
  return `tls://127.0.0.1:${port}`;
}

const refused = machinesRefused('none');

(refused === null ? test.serial : test.serial.skip)(
  `the pods become ready, form a healthy cluster, and revoke a key while no controller runs${refused === null ? '' : ` (${refused})`}`,
  async (t) => {
    t.timeout(400_000);
    const machines = await Machines.create();
    t.teardown(() => machines.end());
    const pods = podsOf().map((pod, index) => ({ pod, address: `10.0.0.${index + 1}` }));
    const names = pods.map(({ pod, address }) => `${address} ${pod.host}\n`).join('');
    const running: { pod: Pod; machine: Machine; started: RunningProcess }[] = [];
    for (const { pod, address } of pods) {
      const machine = await machines.at(address, 'none');
      writeFileSync(machine.pathOf('/etc/hosts'), names, { flag: 'a' });
      running.push({ pod, machine, started: await runPod(machine, pod) });
    }
    const anyServer = await machines.at('10.0.0.1');
    for (const { pod, machine, started } of running) {
      const [{ ports, readinessProbe }] = pod.spec.containers;
      const port = ports.find(({ name }) => name === readinessProbe.httpGet.port)?.containerPort;
      const probe = `fetch("http://${machine.address}:${port}${readinessProbe.httpGet.path}").then((a) => process.exit(+!a.ok))`;
      await eventually(async () => (await anyServer.run(`node -e '${probe}'`)).code === 0, {
        what: `${pod.name} to be ready`,
        timeoutMs: 120_000,
        intervalMs: 1_000,
        show: () => tailOf(started.logs()),
      });
    }
    // Like `kubectl port-forward`, this reaches one NATS server on its loopback address.
    const status = `nsenter ${anyServer.network.join(' ')} quorate status`;
    await eventually(async () => (await shell(status)).stdout.includes('Healthy: 3 of 3'), {
      what: 'health',
      timeoutMs: 60_000,
      intervalMs: 1_000,
    });

    const quorate = (line: string) => shell(`nsenter ${anyServer.network.join(' ')} quorate ${line}`);
    t.like(await quorate('auth add operator leaver'), { code: 0 });
    const forwards: string[] = [];
    for (const { pod, machine } of running) {
      if (pod.program === 'quorate') await machine.powerOff();
      else forwards.push(await forward(anyServer, 5_000 + forwards.length, machine));
    }
    const throughOne = await quorate('auth revoke operator leaver --yes');
    t.is(throughOne.code, 1);
    t.regex(throughOne.stdout, /--accept-untested/);
    const throughAll = await quorate(`auth revoke operator leaver --yes --nats ${forwards.join()}`);
    t.is(throughAll.code, 0, throughAll.stderr);
    t.regex(throughAll.stdout, /tested on 3 servers/);
  },
);
