/** Derives from an agent's rules the facts that `quorate deploy router` needs to install them. */
import { join } from 'node:path';
import { RuleCommands, succeeds } from '../../agent/commands/commands.js';
import { findNamespace } from '../../agent/commands/real-paths.js';
import { leftBehind } from '../../agent/delivered/left-behind.js';
import { startingRules } from '../../agent/delivered/rules-record.js';
import { targetOf } from '../../agent/files/file-version.js';
import { checkFileRule, checkPaths } from '../../agent/machine-check.js';
import { readRecord } from '../../agent/record/record.js';
import {
  type ApplyRule,
  type ApplyRules,
  checkPathsOf,
  claimsOf,
  rulesNeedingRealPaths,
} from '../../agent/rules/rule.js';
import { configuredRouter } from '../../auth/enrolment/router-config.js';
import { hostConfigPaths, routerFolder, signersFile } from '../host/layout.js';
import type { AgentInstallation, AgentProgram } from './agent-unit.js';

/**
 * Describes the local rules together with the delivered rules that the agent runs. `problem` says why the agent would stop
 * running the delivered rules.
 * @throws QuorateError `invalid-config` if a local rule cannot work on this machine
 */
export async function describeInstallation(
  local: ApplyRules,
  signers: string | undefined,
): Promise<Omit<AgentInstallation, 'section'> & { readonly problem?: string | undefined }> {
  for (const [name, { files }] of Object.entries(local)) for (const each of files) checkFileRule(name, each);
  const ownPaths = [hostConfigPaths.router, routerFolder, signersFile, signers ?? []].flat();
  checkPaths(local, ownPaths);
  const {
    set: { rules },
    problem,
  } = await startingRules({ local, signers, ownPaths }, routerFolder);
  const { ruleFiles, ruleFolders } = claimsOf(rules);
  const left = await leftBehind(rules, routerFolder);
  return {
    files: ruleFiles.map(targetOf),
    folders: [...ruleFolders.map(targetOf), ...left.folders],
    problem,
    needsNamespace: signers !== undefined || Object.values(rules).some((rule) => checkPathsOf(rule) !== 'copies'),
    checkProblems(user) {
      const names = rulesNeedingRealPaths(rules);
      const problem = names.length > 0 ? findNamespace(process.env, user).problem : undefined;
      return problem === undefined ? [] : names.map((name) => `the rule ${name} will reject new data: ${problem}`);
    },
    programs: Object.entries(rules).map(([name, rule]) => programOf(name, rule)),
    leftBehind: left.sentences,
  };
}

function programOf(name: string, rule: ApplyRule): AgentProgram {
  const folder = join(routerFolder, 'agent', name);
  const isHealthy = async (): Promise<boolean> => {
    const { sets, loaded } = await readRecord(folder, []);
    const revision = sets[loaded ?? '']?.revision;
    const routerId = String(configuredRouter(hostConfigPaths.router).id);
    const commands = new RuleCommands(rule, { name, folder, routerId, env: process.env, log: () => undefined });
    return revision !== undefined && succeeds(commands.health({ revision }));
  };
  return { name, types: [rule.types].flat(), rule, isHealthy };
}
