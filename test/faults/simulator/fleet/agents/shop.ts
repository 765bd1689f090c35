/** A machine with the real agent and two programs, which belong to two teams. */
import { join } from 'node:path';
import type { Shell } from '../../../../../console/agent/commands/shell.js';
import { Agent } from '../../../../../console/agent/index.js';
import type { RouterClient } from '../../../../../messaging/clients/router/client.js';
import { RouterProcess } from '../router-process.js';
import type { Site } from '../site.js';
import { Program, types } from './program.js';

export type Team = (typeof types)[number];
export const probationMs = 15_000;

export class Shop extends RouterProcess {
  readonly programs: ReadonlyMap<Team, Program>;

  constructor(site: Site, id: string) {
    super(site, id, {});
    this.programs = new Map(
      types.map((type) => [type, new Program(site, join(site.directory, `${id}.${type}`), new Set())]),
    );
  }

  protected attach(client: RouterClient): void {
    const { id: routerId, dataDirectory, log, programs } = this;
    const rules = Array.from(programs, ([type, { path }]) => {
      const commands = { check: `${type} check`, reload: `${type} reload`, health: `${type} health` };
      const times = { timeout: 5_000, healthDelay: 200, healthInterval: 2_000, probation: probationMs };
      return [type, { types: [type], files: [{ path, render: `${type} render` }], ...commands, ...times }] as const;
    });
    const shell: Shell = (line, options) => {
      const [type, command = ''] = line.split(' ');
      return programs.get(type as Team)?.run(command, options) ?? Promise.reject(new Error(line));
    };
    new Agent(
      { local: Object.fromEntries(rules), ownPaths: [] },
      { routerId, dataDirectory, env: {}, log, shell },
    ).attach(client);
  }
}
