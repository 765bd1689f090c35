/** Makes this machine a router of the cluster, or updates its service. */

import { existsSync } from 'node:fs';
import { fail } from '../../../messaging/rules/operations/finding.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { enrol } from '../../auth/enrol.js';
import { configuredRouter } from '../../auth/router-config.js';
import type { EnrolmentToken } from '../../auth/token.js';
import type { CheckFlags } from '../../terminal/confirm.js';
import type { CommandContext } from '../../terminal/context.js';
import { type AgentInstallation, agentFindings } from '../agent-unit.js';
import { changesFor, userChanges } from '../changes.js';
import { systemFindings } from '../host-checks.js';
import * as at from '../layout.js';
import { hostConfigPaths } from '../layout.js';
import { programFindings } from '../programs.js';
import { routerService } from '../services.js';
import { awaitRouter } from '../started.js';
import { run } from '../system.js';
import { Report } from './install-report.js';

export interface RouterInstallOptions extends CheckFlags {
  readonly servers?: readonly string[];
  readonly timeoutMs: number;
  /** The id of the installed router, if it is only updated. */
  readonly installed: unknown;
  readonly issued: EnrolmentToken | null;
  readonly readAgent: () => Promise<AgentInstallation | null>;
}

export async function installRouter({ out, signal }: CommandContext, given: RouterInstallOptions): Promise<void> {
  const { installed, issued } = given;
  const token = issued && { ...issued, servers: [...(given.servers ?? issued.servers)] };
  const id = token?.router ?? String(installed);
  const report = new Report(out, id, given);
  report.require([
    ...systemFindings(),
    ...programFindings(['chown', 'journalctl']),
    ...(token === null ? [] : otherRouterFindings(token)),
  ]);
  const agent = await given.readAgent();
  report.check(agent === null ? [] : agentFindings(agent));
  const service = routerService(token, agent, given.servers);
  const { user } = service;
  report.apply(userChanges(service));
  // Gives the folder to the service user. This also runs after a failure, because a router that is already running
  // must be able to read the files that were written.
  const handOver = (): void => {
    if (existsSync(at.routerFolder))
      run('chown', '--recursive', '--no-dereference', `${user}:${user}`, at.routerFolder);
  };
  if (token !== null) {
    if (!given.dryRun) await out.during('Enrolling', enrol(token, at.routerFolder, Date.now())).finally(handOver);
    else out.note('Whether the token is still unused shows only when the router enrols.');
    report.apply([{ key: 'enrolment', title: `enrol ${token.router} in ${at.routerFolder}`, apply: () => undefined }]);
  } else if (!given.dryRun) handOver();
  report.apply(changesFor([service]));
  const patience = { timeoutMs: given.timeoutMs, signal };
  await report.end(() =>
    out.during(
      `Waiting for ${id}`,
      awaitRouter(id, patience, (text) => out.warn(text)),
    ),
  );
}

function otherRouterFindings(token: { readonly cluster: string; readonly router: string }): readonly Finding[] {
  const file = hostConfigPaths.router;
  if (!existsSync(file)) return [];
  const { cluster, id } = configuredRouter(file);
  if (cluster === token.cluster && id === token.router) return [];
  return [
    fail(
      'installed',
      `${file} belongs to another router`,
      `To reuse this machine, run \`systemctl disable --now quorate-router\`, and move ${file} and ${at.routerFolder} away.`,
    ),
  ];
}
