/** A machine with the real agent, and the model of a program that the agent configures. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Shell } from '../../../../../console/agent/commands/shell.js';
import { Agent } from '../../../../../console/agent/index.js';
import type { ApplyRule } from '../../../../../console/agent/rules/rule.js';
import type { RouterClient } from '../../../../../messaging/clients/router/client.js';
import { RouterProcess } from '../router-process.js';
import type { Site } from '../site.js';
import { exporterType, failure, Program, type ProgramFile, success, types } from './program.js';

interface Setup {
  readonly isMetered: boolean;
  readonly hasExporter: boolean;
  readonly handWritten: ProgramFile | undefined;
  readonly deadBackends: ReadonlySet<string>;
}

const meteredKeepaliveMs = 20_000;

export class AgentRouter extends RouterProcess {
  readonly program: Program;
  /** The second program, which no change concerns. */
  isExporterDown = false;
  readonly #rules: Record<string, ApplyRule>;

  constructor(site: Site, id: string, { isMetered, hasExporter, handWritten, deadBackends }: Setup) {
    super(site, id, isMetered ? { keepaliveMs: meteredKeepaliveMs } : {});
    const path = join(site.directory, `${id}.conf`);
    if (handWritten !== undefined) writeFileSync(path, JSON.stringify(handWritten));
    this.program = new Program(site, path, deadBackends);
    const proxy = {
      types,
      files: [{ path, render: 'render' }],
      check: 'check',
      reload: 'reload',
      health: 'health',
      timeout: 5_000,
      healthDelay: 200,
      healthInterval: 1_000,
      // The probation ends before the bake time on some routers, and after it on others.
      probation: site.random.pick([6_000, 15_000]),
    };
    const files = [{ path: join(site.directory, `${id}.exporter`) }];
    const exporter = { ...proxy, types: exporterType, files, check: undefined, reload: 'exporter', health: 'exporter' };
    this.#rules = { proxy, ...(hasExporter && { exporter }) };
  }

  protected attach(client: RouterClient): void {
    const { id: routerId, dataDirectory, log, program } = this;
    const shell: Shell = async (line, options) =>
      line === 'exporter'
        ? this.isExporterDown
          ? failure('the exporter is down')
          : success()
        : program.run(line, options);
    new Agent({ local: this.#rules, ownPaths: [] }, { routerId, dataDirectory, env: {}, log, shell }).attach(client);
  }
}
