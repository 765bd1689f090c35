/** An operator's shell, which reaches only the Kubernetes cluster of the given kubeconfig, and works in a new namespace. */
import { randomUUID } from 'node:crypto';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { toolPath } from '../../support/checkout.js';
import { commandsIn } from '../../support/printed-commands.js';
import { isRefusedByCheck, type RunningProcess, runProcess, startProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const waitMs = 300_000;
const attemptsMax = 5;

export class Operator {
  readonly namespace = `quorate-test-${randomUUID().slice(0, 8)}`;
  readonly kubectl = `kubectl --namespace ${this.namespace}`;
  readonly #home = temporaryDirectory('operator');
  readonly #shell: readonly string[];
  #forward = '';
  #tunnel: RunningProcess | undefined;

  constructor(kubeconfig: string) {
    const bin = path.join(this.#home, 'bin');
    mkdirSync(bin);
    symlinkSync(toolPath('kubectl'), path.join(bin, 'kubectl'));
    this.#shell = [
      '-i',
      `HOME=${this.#home}`,
      `PATH=${bin}:/usr/bin:/bin`,
      `KUBECONFIG=${path.resolve(kubeconfig)}`,
      'sh',
      '-c',
    ];
  }

  /** Makes this file the program `quorate`. */
  use(main: string): void {
    writeFileSync(path.join(this.#home, 'bin/quorate'), `#!/bin/sh\nexec '${process.execPath}' '${main}' "$@"\n`, {
      mode: 0o755,
    });
  }

  /** Like a person, starts this port-forward again whenever it has ended. */
  keepForwarding(line: string): void {
    this.#forward = line.replace(/ &$/, '');
  }

  get tunnelPid(): number | undefined {
    return this.#tunnel?.isRunning() ? this.#tunnel.pid : undefined;
  }

  async startForward(line: string): Promise<RunningProcess> {
    const forward = await startProcess('env', [...this.#shell, `exec ${line}`], { name: 'port-forward' });
    await forward.waitForLog(/Forwarding|error/i, waitMs).catch(() => undefined);
    return forward;
  }

  async run(line: string): Promise<{ readonly code: number | null; readonly output: string }> {
    if (this.#forward !== '' && this.tunnelPid === undefined) this.#tunnel = await this.startForward(this.#forward);
    const { code, stdout, stderr } = await runProcess('env', [...this.#shell, line], {
      cwd: this.#home,
      timeoutMs: waitMs,
    });
    if (process.env['QUORATE_TEST_TRANSCRIPT'] !== undefined) console.log(`$ ${line}\n${stderr}${stdout}`);
    return { code, output: stderr + stdout };
  }

  async succeed(line: string, attempt = 1): Promise<string> {
    const { code, output } = await this.run(line);
    if (code === 0) return output;
    // On a busy machine, a check of latency may refuse a command.
    if (attempt < attemptsMax && isRefusedByCheck(output)) return this.succeed(line, attempt + 1);
    throw new Error(`\`${line}\` ended with ${code}:\n${output}`);
  }

  /** Repeats a command until its output matches, and returns that output. */
  async sees(line: string, expected: RegExp): Promise<string> {
    let last = '';
    const matches = async () => {
      last = (await this.run(line)).output;
      return expected.test(last);
    };
    await eventually(matches, {
      what: `${expected} from ${line}`,
      timeoutMs: waitMs,
      intervalMs: 2_000,
      show: () => last,
    });
    return last;
  }

  /** Runs the first matching command of the `advice`, with its placeholders filled, and with the flags that confirm it. */
  obey(
    advice: string,
    wanted: RegExp,
    { confirm = '', ...fill }: Readonly<Record<string, string>> = {},
  ): Promise<string> {
    const command = commandsIn(advice).find((each) => wanted.test(each));
    if (command === undefined) throw new Error(`no command like ${wanted} was printed:\n${advice}`);
    return this.succeed(`${command.replaceAll(/\b[A-Z]+\b/g, (word) => fill[word] ?? word)} ${confirm}`);
  }

  async obeyStatus(wanted: RegExp, typing?: Readonly<Record<string, string>>): Promise<string> {
    return this.obey(await this.sees('quorate status', wanted), wanted, typing);
  }

  /** Applies a plan, and waits until its pods have replaced the others. */
  async apply(plan: string, sets = ['quorate-nats', 'quorate']): Promise<void> {
    await this.obey(plan, /^kubectl apply/);
    for (const name of sets) await this.succeed(`${this.kubectl} rollout status statefulset ${name}`);
    await this.#tunnel?.kill();
  }

  /** Starts a pod that writes without a pause. Its log has the name of each service, or `failed`. */
  async startWriter(image: string): Promise<void> {
    const { kubectl, namespace } = this;
    const servers = [0, 1, 2].map((at) => `tls://quorate-nats-${at}.quorate-nats.${namespace}.svc:4222`);
    const write = `quorate model create service --cluster lab --nats ${servers.join(',')} --creds-file /keys/operator-admin.creds --tls-ca /keys/ca.pem --timeout 30s`;
    const container = {
      name: 'writer',
      image,
      command: ['sh', '-c', `for i in $(seq 9999); do ${write} --name w$i >/dev/null && echo w$i || echo failed; done`],
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
      volumeMounts: [{ name: 'keys', mountPath: '/keys' }],
    };
    const spec = {
      enableServiceLinks: false,
      terminationGracePeriodSeconds: 1,
      // The image must say by itself that it does not run as root.
      securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
      containers: [container],
      volumes: [{ name: 'keys', secret: { secretName: 'writer' } }],
    };
    writeFileSync(
      path.join(this.#home, 'writer.json'),
      JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'writer' }, spec }),
    );
    await this.succeed(
      `${kubectl} create secret generic writer --from-file quorate-auth/creds/operator-admin.creds,quorate-auth/nats/ca.pem`,
    );
    await this.succeed(`${kubectl} create -f writer.json`);
    await this.sees(`${kubectl} logs writer`, /^w1$/m);
  }

  async end(): Promise<void> {
    this.#forward = '';
    await this.#tunnel?.kill();
    await this.run(`kubectl delete namespace ${this.namespace} --wait=false`);
  }
}
