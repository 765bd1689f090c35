/** Makes this machine a router of the cluster, or updates its service. */

import { existsSync, readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { proxyVariables } from '../../../messaging/nats/proxy/variables.js';
import { fail, warn } from '../../../messaging/rules/operations/finding.js';
import { softwareVersion } from '../../../messaging/version.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { enrol } from '../../auth/enrolment/enrol.js';
import { configuredRouter } from '../../auth/enrolment/router-config.js';
import { proxyFileIn, readProxyFile } from '../../auth/enrolment/router-proxy.js';
import type { EnrolmentToken } from '../../auth/enrolment/token.js';
import { packageRoot } from '../../package-paths.js';
import type { CheckFlags } from '../../terminal/confirm.js';
import type { CommandContext } from '../../terminal/context.js';
import { changesFor, userChanges } from '../host/changes.js';
import { handOverChanges } from '../host/hand-over.js';
import { systemFindings } from '../host/host-checks.js';
import * as at from '../host/layout.js';
import { hostConfigPaths } from '../host/layout.js';
import { otherRouterCopy, routerCopyFinding } from '../host/program-change.js';
import { programFindings } from '../host/programs.js';
import { routerService, routerUser, withProxyFile } from '../host/services.js';
import { awaitRouter, type Patience } from '../host/started.js';
import { nextUser, presentUser, runsAsOtherUser } from '../host/unit-user.js';
import { type AgentInstallation, agentFindings, agentFolders } from '../router/agent-unit.js';
import { awaitPrograms, healthyOf, successorsOf } from '../router/new-rules.js';
import { nextProxySetting } from '../router/proxy-setting.js';
import { Report } from './install-report.js';

export interface RouterInstallOptions extends CheckFlags {
  readonly servers?: readonly string[];
  readonly timeoutMs: number;
  /** The id of the installed router, if it is only updated. */
  readonly installed: unknown;
  readonly issued: EnrolmentToken | null;
  readonly readAgent: () => Promise<AgentInstallation | null>;
  /** Reads the rules that the config file has now. */
  readonly readInstalled: () => Promise<AgentInstallation | null>;
}

export async function installRouter({ out, env, signal }: CommandContext, given: RouterInstallOptions): Promise<void> {
  const { installed, issued } = given;
  const token = issued && { ...issued, servers: [...(given.servers ?? issued.servers)] };
  const id = token?.router ?? String(installed);
  const report = new Report(out, id, given);
  report.require([
    ...systemFindings(),
    ...programFindings(['journalctl']),
    ...(token === null ? [] : otherRouterFindings(token)),
  ]);
  const proxy = takeProxySetting(env, token?.servers ?? given.servers);
  const agent = await given.readAgent();
  const used = otherRouterCopy();
  const switched =
    used === undefined ? [] : [routerCopyFinding(used, { folder: packageRoot, version: softwareVersion })];
  report.check([
    ...(agent === null ? [] : [...agentFindings(agent), ...checkFindings(agent)]),
    ...switched,
    ...proxy.findings,
  ]);
  for (const { outcome, sentence } of switched) if (outcome === 'ok' && !given.verbose) out.note(`Note: ${sentence}.`);
  for (const sentence of agent?.leftBehind ?? []) out.warn(sentence);
  for (const sentence of proxy.notes) out.note(sentence);
  if (agent === null)
    out.note(
      'This router has no rule, so it will configure no program. --agent FILE installs rules, and --rule-signers FILE accepts delivered ones.',
    );
  report.apply(userChanges({ user: routerUser(agent), home: at.dataFolder }));
  if (token !== null) {
    if (!given.dryRun) await out.during('Enrolling', enrol(token, at.routerFolder, Date.now(), proxy.variables));
    else out.note('Whether the token is still unused shows only when the router enrols.');
    report.apply([{ key: 'enrolment', title: `enrol ${token.router} in ${at.routerFolder}`, apply: () => undefined }]);
  }
  // If the unit is new or gets another user, systemd hands the folder over at the start (`StateDirectory=`).
  const user = presentUser(at.units.router);
  if (user !== undefined && !runsAsOtherUser(at.units.router)) report.apply(handOverChanges(at.routerFolder, user));
  const patience = { timeoutMs: given.timeoutMs, signal };
  const changes = changesFor([withProxyFile(routerService(token, agent, given.servers), proxy.file, proxy.text)]);
  const hasNewRules = agent?.section !== undefined && !given.dryRun && changes.some(({ stops }) => stops);
  const earlier = hasNewRules ? await out.during('Checking the programs', earlierRules(given)) : undefined;
  const watched = earlier ? successorsOf(earlier.healthy, agent?.programs ?? []) : [];
  try {
    report.apply(changes);
    if (watched.length > 0) await out.during('Checking the new rules', awaitPrograms(watched, patience));
  } catch (error) {
    // A timeout or an interruption does not prove that the new rules have failed.
    const isKnown = !signal.aborted && toQuorateError(error).code !== 'timeout';
    if (earlier === undefined || watched.length === 0 || !isKnown) throw error;
    throw await out.during('Putting the earlier rules back', putBack(earlier, token, given, patience, error));
  }
  await report.end(() =>
    out.during(
      `Waiting for ${id}`,
      awaitRouter(id, patience, (text) => out.warn(text)),
    ),
  );
}

/**
 * Computes the router's proxy setting, and removes the proxy variables from this process, so that the rules' commands do not
 * inherit them.
 */
function takeProxySetting(env: NodeJS.ProcessEnv, servers: readonly string[] | undefined) {
  const config = hostConfigPaths.router;
  const { nats, dataDir } = configuredRouter(config);
  const folder = typeof dataDir === 'string' ? resolve(dirname(config), dataDir) : at.routerFolder;
  const setting = nextProxySetting(readProxyFile(folder), env, servers ?? String(nats).split(','));
  for (const name of proxyVariables.flatMap((each) => [each, each.toLowerCase()])) delete process.env[name];
  return { ...setting, file: proxyFileIn(folder) };
}

function checkFindings(agent: AgentInstallation): readonly Finding[] {
  const { account } = nextUser(at.units.router, routerUser(agent));
  const user = account?.uid ? { uid: account.uid, gid: account.gids[0] } : {};
  return (
    agent
      .checkProblems?.(user)
      .map((problem) => warn('agent-check', problem, 'The program keeps its present files.')) ?? []
  );
}

/** Undefined if no agent is installed, or if its rules cannot work on this machine. */
async function earlierRules({ readInstalled }: RouterInstallOptions) {
  const agent = await readInstalled().catch(() => null);
  if (agent === null) return undefined;
  return { agent, text: readFileSync(hostConfigPaths.router, 'utf8'), healthy: await healthyOf(agent.programs ?? []) };
}

/** Restores the earlier rules, and returns the error that the command reports. */
async function putBack(
  { agent, text, healthy }: NonNullable<Awaited<ReturnType<typeof earlierRules>>>,
  token: EnrolmentToken | null,
  { servers, readInstalled }: RouterInstallOptions,
  patience: Patience,
  cause: unknown,
): Promise<QuorateError> {
  const { message, remedy } = toQuorateError(cause);
  // The agent must still reach the files that the new rules have written, so that it can remove or restore them.
  const next = await readInstalled().catch(() => null);
  const folders = [...(agent.folders ?? []), ...(next === null ? [] : agentFolders(next))];
  for (const change of changesFor([routerService(token, { ...agent, folders }, servers, text)])) change.apply();
  const outcome = await awaitPrograms(successorsOf(healthy, healthy), patience).then(
    () => 'and the programs are healthy again',
    (error: unknown) => `but ${toQuorateError(error).message}`,
  );
  return new QuorateError(
    'operation-failed',
    `under the new rules, ${message}. The earlier rules are back, ${outcome}`,
    { remedy, cause },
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
