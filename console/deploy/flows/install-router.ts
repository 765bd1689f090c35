/** Makes this machine a router of the cluster, or updates its service. */

import { existsSync } from 'node:fs';
import { fail } from '../../../messaging/rules/operations/finding.js';
import { softwareVersion } from '../../../messaging/version.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { enrol } from '../../auth/enrol.js';
import { configuredRouter } from '../../auth/router-config.js';
import type { EnrolmentToken } from '../../auth/token.js';
import { packageRoot } from '../../package-paths.js';
import type { CheckFlags } from '../../terminal/confirm.js';
import type { CommandContext } from '../../terminal/context.js';
import { type AgentInstallation, agentFindings } from '../agent-unit.js';
import { changesFor, userChanges } from '../changes.js';
import { handOverChanges } from '../hand-over.js';
import { systemFindings } from '../host-checks.js';
import * as at from '../layout.js';
import { hostConfigPaths } from '../layout.js';
import { otherRouterCopy, routerCopyFinding } from '../program-change.js';
import { programFindings } from '../programs.js';
import { routerService, routerUser } from '../services.js';
import { awaitRouter } from '../started.js';
import { presentUser, runsAsOtherUser } from '../unit-user.js';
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
    ...programFindings(['journalctl']),
    ...(token === null ? [] : otherRouterFindings(token)),
  ]);
  const agent = await given.readAgent();
  const used = otherRouterCopy();
  const switched =
    used === undefined ? [] : [routerCopyFinding(used, { folder: packageRoot, version: softwareVersion })];
  report.check([...(agent === null ? [] : agentFindings(agent)), ...switched]);
  for (const { outcome, sentence } of switched) if (outcome === 'ok' && !given.verbose) out.note(`Note: ${sentence}.`);
  for (const sentence of agent?.leftBehind ?? []) out.warn(sentence);
  if (agent === null)
    out.note('This router has no rule, so it will configure no program. --agent FILE installs rules.');
  report.apply(userChanges({ user: routerUser(agent), home: at.dataFolder }));
  if (token !== null) {
    if (!given.dryRun) await out.during('Enrolling', enrol(token, at.routerFolder, Date.now()));
    else out.note('Whether the token is still unused shows only when the router enrols.');
    report.apply([{ key: 'enrolment', title: `enrol ${token.router} in ${at.routerFolder}`, apply: () => undefined }]);
  }
  // If the unit is new or gets another user, systemd hands the folder over at the start (`StateDirectory=`).
  const user = presentUser(at.units.router);
  if (user !== undefined && !runsAsOtherUser(at.units.router)) report.apply(handOverChanges(at.routerFolder, user));
  report.apply(changesFor([routerService(token, agent, given.servers)]));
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
