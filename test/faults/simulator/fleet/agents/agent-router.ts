/** A machine with the real agent, and the model of a program that the agent configures. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Agent } from '../../../../../console/agent/index.js';
import type { ApplyRule } from '../../../../../console/agent/rule.js';
import type { RouterClient } from '../../../../../messaging/clients/router/client.js';
import { RouterProcess } from '../router-process.js';
import type { Site } from '../site.js';
import { Program, type ProgramFile, types } from './program.js';

interface Setup {
  readonly isMetered: boolean;
  readonly handWritten: ProgramFile | undefined;
  readonly deadBackends: ReadonlySet<string>;
}

const meteredKeepaliveMs = 20_000;

export class AgentRouter extends RouterProcess {
  readonly program: Program;
  readonly #rule: ApplyRule;

  constructor(site: Site, id: string, { isMetered, handWritten, deadBackends }: Setup) {
    super(site, id, isMetered ? { keepaliveMs: meteredKeepaliveMs } : {});
    const path = join(site.directory, `${id}.conf`);
    if (handWritten !== undefined) writeFileSync(path, JSON.stringify(handWritten));
    this.program = new Program(site, path, deadBackends);
    this.#rule = {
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
  }

  protected attach(client: RouterClient): void {
    const { id: routerId, dataDirectory, log, program } = this;
    const shell = program.run.bind(program);
    new Agent({ proxy: this.#rule }, { routerId, dataDirectory, env: {}, log, shell }).attach(client);
  }
}
