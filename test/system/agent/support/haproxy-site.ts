/**
 * One site: an HAProxy, its agent, and a client that sends requests. Only paths, ports, the user, the probation and the
 * way to signal HAProxy differ from deploy/haproxy.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TLSSocket } from 'node:tls';
import { checkoutRoot, toolPath } from '../../../support/checkout.js';
import { endWithUs, hasEnded } from '../../../support/children.js';
import type { TestCluster } from '../../../support/cluster.js';
import { type RunningProcess, startProcess, startQuorate } from '../../../support/process.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { eventually } from '../../../support/wait.js';
import { guideFile } from '../../rollouts/nginx-edge.js';

export const waitMs = 50_000;
const requestEveryMs = 50;
const answersInRow = 5;
const exampleFolder = path.join(checkoutRoot, 'deploy', 'haproxy');
const env = { PATH: `${path.join(checkoutRoot, '.tools', 'bin')}:${process.env['PATH']}`, no_proxy: '127.0.0.1' };

export const exampleFile = (name: string, replacements: Readonly<Record<string, string>> = {}): string =>
  guideFile(name, replacements, exampleFolder);

interface SiteOptions {
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly healthPort: number;
  readonly cluster: TestCluster;
}

export class Site {
  readonly name: string;
  readonly #options: SiteOptions;
  readonly #folder = temporaryDirectory('site');
  readonly #answers: string[] = [];
  #haproxy: RunningProcess | undefined;
  #agent: RunningProcess | undefined;
  #isEnded = false;

  constructor(options: SiteOptions) {
    this.name = options.name;
    this.#options = options;
  }

  async start(): Promise<void> {
    const { host, port, healthPort } = this.#options;
    this.#shell(`age-keygen -o age.key; age-keygen -y age.key >recipients.txt
      for name in first second; do
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name -out $name.crt -keyout $name.key
      done
      cat first.crt first.key >combined.crt
      openssl x509 -in second.crt -signkey second.key -days -1 -out expired.crt`);
    const rules = exampleFile('agent.yaml', {
      8404: `${healthPort}`,
      '/etc/quorate/haproxy-': path.join(exampleFolder, 'haproxy-'),
      '/etc/quorate': this.#folder,
      '/etc/haproxy': this.#folder,
      'systemctl reload-or-restart haproxy': 'pid=$(cat pid) && kill -USR2 $pid && echo >>reloads\n      probation: 3s',
    });
    writeFileSync(this.#at('agent.yaml'), rules);
    writeFileSync(this.#at('haproxy.cfg'), `frontend by-hand\n  bind ${host}:${port}\n`);
    this.writeTemplate({});
    await this.startHaproxy();
    await this.restartAgent();
  }

  /** The site's config, with the certificate and the key of these names. */
  config(certificate: string, key = certificate): string {
    const { name, host } = this.#options;
    return this.#shell(`'${exampleFolder}/site-config' ${name} ${host} ${certificate}.crt ${key}.key recipients.txt`);
  }

  writeTemplate(changes: Readonly<Record<string, string>>): void {
    const local = { 8404: `${this.#options.healthPort}`, 'user haproxy\n  group haproxy': 'maxconn 100' };
    writeFileSync(this.#at('haproxy.jq'), exampleFile('haproxy.jq', { ...local, ...changes }));
  }

  /** Makes HAProxy run an edited config, and then puts the agent's file back. */
  async runEdited(from: string, to: string): Promise<void> {
    const file = this.#at('haproxy.cfg');
    const written = readFileSync(file, 'utf8');
    await this.stopAgent();
    await this.stopHaproxy();
    writeFileSync(file, written.replace(from, to));
    await this.startHaproxy();
    await this.#haproxy?.waitForLog('Loading success', waitMs);
    writeFileSync(file, written);
    await this.restartAgent();
  }

  reloads(): number {
    return readFileSync(this.#at('reloads')).length;
  }

  async startHaproxy(): Promise<void> {
    const words = ['-W', '-f', this.#at('haproxy.cfg'), '-p', this.#at('pid')];
    this.#haproxy = await startProcess(toolPath('haproxy'), words, { name: 'haproxy', detached: true });
    endWithUs(-this.#haproxy.pid);
    await this.#haproxy.waitForLog('New worker', waitMs);
  }

  async stopHaproxy(): Promise<void> {
    if (this.#haproxy === undefined) return;
    rmSync(this.#at('pid'), { force: true });
    await this.#haproxy.stop();
    hasEnded(-this.#haproxy.pid);
  }

  async stopAgent(): Promise<void> {
    await this.#agent?.stop();
  }

  async restartAgent(): Promise<void> {
    const { name, cluster } = this.#options;
    await this.stopAgent();
    const words = ['router', '--config', 'agent.yaml', '--data-dir', 'data', '--id', name];
    const connection = ['--cluster', cluster.name, '--nats', cluster.natsUrl];
    this.#agent = await startQuorate([...words, ...connection], { env, cwd: this.#folder });
    await this.#agent.waitForLog('the model has', waitMs);
  }

  async sendRequests(): Promise<void> {
    for (; !this.#isEnded; await sleep(requestEveryMs)) this.#answers.push(await this.#request());
  }

  /** Waits until the answer is steadily `CERTIFICATE BODY`, and returns the other answers since the previous call. */
  async answersUntil(expected: string): Promise<readonly string[]> {
    const countMin = this.#answers.length + answersInRow;
    await eventually(
      () => this.#answers.length >= countMin && this.#answers.slice(-answersInRow).every((each) => each === expected),
      {
        what: `${this.name} to answer "${expected}"`,
        timeoutMs: waitMs,
        show: () => [this.#answers.at(-1), this.#agent?.logs(), this.#haproxy?.logs()].join('\n'),
      },
    );
    return [...new Set(this.#answers.splice(0, Infinity, expected))].filter((each) => each !== expected);
  }

  async end(): Promise<void> {
    this.#isEnded = true;
    await this.stopAgent();
    await this.stopHaproxy();
  }

  #at(name: string): string {
    return path.join(this.#folder, name);
  }

  #shell(script: string): string {
    return execFileSync('sh', ['-ec', script], { cwd: this.#folder, env, encoding: 'utf8', stdio: 'pipe' });
  }

  #request(): Promise<string> {
    const { host, port } = this.#options;
    return new Promise((resolve) => {
      const fail = (error: Error): void => resolve(error.message);
      get({ host, port, agent: false, rejectUnauthorized: false }, (response) => {
        const { subject } = (response.socket as TLSSocket).getPeerCertificate();
        const { statusCode } = response;
        text(response).then((body) => resolve(statusCode === 200 ? `${subject.CN} ${body}` : `${statusCode}`), fail);
      }).on('error', fail);
    });
  }
}
