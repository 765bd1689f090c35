/** The checks of a write that delivers rules. They find errors for which the sites would reject the rules. */

import { reasonOf } from '../../../messaging/files/text-file.js';
import { reportOf } from '../../../messaging/rules/rollout/programs.js';
import { namesText } from '../../../messaging/rules/rollout/reports.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { isJsonMap } from '../../../messaging/wire/kinds/document.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { parseRules, signedRulesIn } from '../../agent/rules/rules-config.js';
import { checkSignature } from '../../agent/rules/signature.js';
import { allRouters } from '../../client/read-routers.js';
import { loadFiles } from '../../contents/download.js';
import { knownBlocks } from '../../contents/known.js';
import { droppedCoverageWarnings, isRulesConfig, newRulesIn } from '../rollout/plan/delivered-rules.js';
import type { Facts, Findings, IntendedWrite } from './intent.js';

/**
 * Whether the write may store delivered rules. An update does not name the type of its config, so this guesses from the keys of
 * the data.
 */
export function mayWriteRules({ kind, type, patch: { spec = {} } }: IntendedWrite): boolean {
  const { data } = spec;
  if (type === 'created') return isRulesConfig({ kind, spec });
  return kind === 'config' && type === 'updated' && isJsonMap(data) && ('rules' in data || 'signature' in data);
}

/**
 * Validates the rules and their signature. It cannot check that the signer is trusted, because only each site knows its
 * signers.
 * @param written the entities after the write, whose files are known
 */
export async function rulesRefusals(written: readonly Entity[]): Promise<readonly QuorateError[]> {
  const refusals: QuorateError[] = [];
  for (const { name, spec } of written.filter(isRulesConfig)) {
    try {
      const signed = signedRulesIn(spec['data'], knownBlocks);
      // A mistake in the rules comes first, because correcting it needs a new signature anyway.
      parseRules(signed.rules);
      await checkSignature(signed);
    } catch (error) {
      const remedy =
        error instanceof QuorateError ? error.remedy : 'Give the config the fields `rules` and `signature`.';
      refusals.push(
        new QuorateError('check-failed', `the config ${name}: ${reasonOf(error)}`, `Nothing was changed. ${remedy}`),
      );
    }
  }
  return refusals;
}

export async function rulesOnSites(facts: Facts): Promise<Findings> {
  const { state, change } = facts;
  if (newRulesIn(change).size === 0) return [];
  await loadFiles(state.client, [...change.before, ...change.after].filter(isRulesConfig));
  return [...(await sitesWithoutSigners(facts)), ...droppedCoverageWarnings(change)];
}

/**
 * Finds the routers that cannot run delivered rules. They would be in the last stage, so a rollout would change all other
 * routers, and then be undone.
 */
async function sitesWithoutSigners({ state: { client }, intent, change, delivery }: Facts): Promise<Findings> {
  const configs = newRulesIn(change);
  const lacking = (await allRouters(client)).filter(
    (view) => configs.has(view.id) && view.applied !== undefined && reportOf(view)?.changedByRules === undefined,
  );
  if (lacking.length === 0) return [];
  const names = namesText(
    lacking.map(({ id }) => id),
    lacking.length,
  );
  const problem = `${names} will not run delivered rules, for which an agent needs 0.13.0 or later, and \`router.ruleSigners\``;
  const isStaged = delivery.staged !== undefined || delivery.refusal !== undefined;
  if (intent.isUndo || !isStaged || !lacking.some(({ online }) => online)) return [problem];
  const remedy =
    "Run `quorate deploy router --rule-signers FILE` there, or leave those routers out of the config's selector.";
  return [new QuorateError('check-failed', problem, `Nothing was changed. ${remedy}`)];
}
