/**
 * One machine of a fleet: an nginx, its agent, a supervisor that restarts the agent, a proxy in front of NATS, and a
 * client that sends requests. A config with one of two special server names harms the machine.
 */
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { connect, createServer } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { checkoutRoot, toolPath } from '../../support/checkout.js';
import { endWithUs, hasEnded } from '../../support/children.js';
import type { TestCluster } from '../../support/cluster.js';
import { reservePort } from '../../support/ports.js';
import { type RunningProcess, startProcess, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

/** The reload of a file with this server name kills the agent. */
export const killsAgent = 'kills-agent';
/** While the file has this server name, new connections to NATS are refused, as by a firewall. Open ones stay. */
export const cutsOff = 'cuts-off';
export const guideFolder = path.join(checkoutRoot, 'deploy', 'nginx');

const requestEveryMs = 50;
const waitMs = 60_000;

export function guideFile(name: string, replacements: Readonly<Record<string, string>>, folder = guideFolder): string {
  return Object.entries(replacements).reduce(
    (result, [from, to]) => {
      if (!result.includes(from)) throw new Error(`${name} does not contain ${from}`);
      return result.replaceAll(from, () => to);
    },
    readFileSync(path.join(folder, name), 'utf8'),
  );
}

export class Edge {
  readonly id: string;
  readonly #folder = temporaryDirectory('edge');
  readonly #port: number;
  #nginx: RunningProcess | undefined;
  #agent: RunningProcess | undefined;
  #isEnded = false;
  #answers: string[] = [];
  #deaths = 0;
  #refusals = 0;

  private constructor(id: string, port: number) {
    this.id = id;
    this.#port = port;
  }

  static async start(id: string, cluster: TestCluster): Promise<Edge> {
    const edge = new Edge(id, await reservePort());
    await edge.#startNginx();
    edge.#writeRules();
    const nats = await edge.#startProxy(Number(new URL(cluster.natsUrl).port));
    const agent = await edge.#supervise(['--id', id, '--cluster', cluster.name, '--nats', nats]);
    await agent.waitForLog('the model has', waitMs);
    return edge;
  }

  site(): string {
    return this.#read('conf.d/site.conf');
  }

  /** What has happened since `forget`. `checked` holds every file that the agent has checked. */
  seen() {
    const answers = [...new Set(this.#answers)];
    const reloads = this.#read('reloads').length;
    return { answers, reloads, checked: this.#read('checked'), deaths: this.#deaths, refusals: this.#refusals };
  }

  forget(): void {
    this.#answers = [];
    this.#deaths = 0;
    this.#refusals = 0;
    for (const name of ['reloads', 'checked']) writeFileSync(this.#at(name), '');
  }

  sendRequests(): void {
    void (async () => {
      for (; !this.#isEnded; await sleep(requestEveryMs)) {
        const answer = await this.#request();
        this.#answers.push(answer);
      }
    })();
  }

  /** Waits for five new answers in a row from this backend. */
  async serves(backend: string): Promise<void> {
    const from = this.#answers.length;
    const isServing = (): boolean =>
      this.#answers
        .slice(from)
        .slice(-5)
        .filter((answer) => answer === `200 ${backend}`).length === 5;
    await eventually(isServing, {
      what: `${this.id} to serve ${backend}`,
      timeoutMs: waitMs,
      show: () => this.#agent?.logs() ?? '',
    });
  }

  async end(): Promise<void> {
    this.#isEnded = true;
    await this.#agent?.stop();
    if (this.#nginx === undefined) return;
    await this.#nginx.stop();
    hasEnded(-this.#nginx.pid);
  }

  #at(name: string): string {
    return path.join(this.#folder, name);
  }

  #read(name: string): string {
    return existsSync(this.#at(name)) ? readFileSync(this.#at(name), 'utf8') : '';
  }

  #request(): Promise<string> {
    return new Promise((resolve) => {
      const fail = (error: Error): void => resolve(error.message);
      get({ host: '127.0.0.1', port: this.#port, agent: false }, (response) => {
        text(response).then(
          (body) => resolve(response.statusCode === 200 ? `200 ${body}` : `${response.statusCode}`),
          fail,
        );
      }).on('error', fail);
    });
  }

  async #startNginx(): Promise<void> {
    mkdirSync(this.#at('conf.d'));
    const temporary = ['client_body', 'proxy', 'fastcgi', 'scgi', 'uwsgi'].map(
      (name) => `${name}_temp_path ${this.#at(name)};`,
    );
    const http = `access_log off; ${temporary.join(' ')} include ${this.#at('conf.d')}/*;`;
    const main = `daemon off; pid ${this.#at('nginx.pid')}; error_log stderr notice; events {} http { ${http} }`;
    writeFileSync(this.#at('nginx.conf'), main);
    this.#nginx = await startProcess(toolPath('nginx'), ['-c', this.#at('nginx.conf')], {
      name: 'nginx',
      detached: true,
    });
    // The workers would outlive a master that is killed.
    endWithUs(-this.#nginx.pid);
    await this.#nginx.waitForLog('start worker process', waitMs);
  }

  #writeRules(): void {
    const address = `127.0.0.1:${this.#port}`;
    const reload = [
      `nginx -c ${this.#at('nginx.conf')} -s reload || exit`,
      `echo >>${this.#at('reloads')}`,
      `if grep -qs ${killsAgent} "$QUORATE_FILE"; then kill -9 $PPID; fi`,
    ];
    const rules = guideFile('agent.yaml', {
      '/etc/nginx/conf.d': this.#at('conf.d'),
      '/etc/quorate/site.jq': this.#at('site.jq'),
      '/etc/quorate/check-site': `cat "$QUORATE_FILE" >>${this.#at('checked')}; ${path.join(guideFolder, 'check-site')}`,
      '/etc/quorate/site-health': path.join(guideFolder, 'site-health'),
      'systemctl reload-or-restart nginx': reload.join('; '),
      '127.0.0.1:8080': address,
    });
    writeFileSync(this.#at('agent.yaml'), rules);
    writeFileSync(this.#at('site.jq'), guideFile('site.jq', { 8080: address }));
  }

  async #startProxy(natsPort: number): Promise<string> {
    const port = await reservePort();
    const proxy = createServer((client) => {
      if (this.site().includes(cutsOff)) {
        this.#refusals += 1;
        client.resetAndDestroy();
        return;
      }
      const server = connect(natsPort, '127.0.0.1');
      for (const [from, to] of [
        [client, server],
        [server, client],
      ] as const)
        from
          .setNoDelay()
          .on('error', () => to.destroy())
          .pipe(to);
    });
    await once(proxy.listen(port, '127.0.0.1').unref(), 'listening');
    return `nats://127.0.0.1:${port}`;
  }

  async #supervise(flags: readonly string[]): Promise<RunningProcess> {
    const words = ['router', '--config', this.#at('agent.yaml'), '--data-dir', this.#at('data'), ...flags];
    const env = { PATH: `${path.dirname(toolPath('nginx'))}:${process.env['PATH']}`, no_proxy: '127.0.0.1' };
    const agent = await startQuorate(words, { env });
    this.#agent = agent;
    void agent.exited.then(async ({ signal }) => {
      if (this.#isEnded || signal !== 'SIGKILL') return;
      this.#deaths += 1;
      await this.#supervise(flags);
    });
    return agent;
  }
}
