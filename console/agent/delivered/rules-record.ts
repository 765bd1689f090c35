/** The agent's record of delivered rules, which lets it start with them before it has a model. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { replaceFile } from '../../../messaging/files/atomic-file.js';
import { reasonOf } from '../../../messaging/files/text-file.js';
import { parseOrUndefined, tryOr } from '../../../messaging/util/try-or.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { checkPaths } from '../machine-check.js';
import type { ApplyRules } from '../rules/rule.js';
import { conflictsIn } from '../rules/rule-schema.js';
import { parseRules, refuseTooManyTypes } from '../rules/rules-config.js';
import { type SignedRules, verifySignature } from '../rules/signature.js';
import { rulesTrialSchema } from './rules-probation.js';
import type { RuleSet } from './running-rules.js';

const recordSchema = z.object({
  /** The rules are stored in base64, because the signature covers their exact bytes. */
  running: z.object({ rules: z.base64(), signature: z.string() }).optional(),
  /** The most recent sets of rules, each with the time at which the site first accepted it. Oldest first. */
  accepted: z.array(z.object({ id: z.string(), at: z.number() })),
  trial: rulesTrialSchema.optional(),
  /** The rules that have written their first files in that trial. */
  added: z.array(z.string()).readonly().optional(),
});
export type RulesRecord = Readonly<z.infer<typeof recordSchema>>;

/** The settings that the owner of a site has made locally. */
export interface SiteRules {
  readonly local: ApplyRules;
  /** The file of the allowed signers. */
  readonly signers?: string | undefined;
  /** The agent's config file, signers, keys and data directory. */
  readonly ownPaths: readonly string[];
}

/** Verified rules. Without an id, they are only the local ones. */
export interface Verified {
  readonly id?: string | undefined;
  readonly set: RuleSet;
}

export const localSetOf = ({ local }: SiteRules): RuleSet => ({ rules: local, delivered: [] });

const acceptedMax = 16;
const fileIn = (dataDirectory: string): string => join(dataDirectory, 'quorate-rules.json');

/** A missing or damaged record counts as empty. The guard's own copy of the rules is then verified against the current time. */
export function readRulesRecord(dataDirectory: string): RulesRecord {
  const text = tryOr(() => readFileSync(fileIn(dataDirectory), 'utf8'), '');
  return recordSchema.safeParse(parseOrUndefined(text)).data ?? { accepted: [] };
}

export const writeRulesRecord = (dataDirectory: string, record: RulesRecord): Promise<void> =>
  replaceFile(fileIn(dataDirectory), JSON.stringify(record));

export const idOfRules = ({ rules, signature }: SignedRules): string =>
  createHash('sha256').update(signature).update(rules).digest('hex');

const runningIn = ({ running }: RulesRecord): SignedRules | undefined =>
  running && { ...running, rules: Buffer.from(running.rules, 'base64') };

export function withRunning(record: RulesRecord, signed: SignedRules | undefined, now: number): RulesRecord {
  if (signed === undefined) return { ...record, running: undefined };
  const id = idOfRules(signed);
  const own = record.accepted.find((each) => each.id === id) ?? { id, at: now };
  const accepted = [...record.accepted.filter((each) => each !== own), own].slice(-acceptedMax);
  return { ...record, accepted, running: { ...signed, rules: signed.rules.toString('base64') } };
}

/**
 * Verifies and parses delivered rules, and merges them with the local ones. No delivered rule runs without passing through here.
 * The signature of rules that the site has accepted before is verified as of that time.
 * @throws QuorateError
 */
export async function ruleSetOf(
  site: SiteRules,
  signed: SignedRules | undefined,
  record: RulesRecord,
): Promise<RuleSet> {
  if (signed === undefined) return localSetOf(site);
  if (site.signers === undefined) throw noSignersError();
  const id = idOfRules(signed);
  await verifySignature(signed, site.signers, record.accepted.find((each) => each.id === id)?.at);
  const delivered = parseRules(signed.rules);
  const rules = { ...site.local, ...delivered };
  const [conflict] = conflictsIn(rules);
  if (conflict !== undefined)
    throw new QuorateError(
      'invalid-config',
      `beside the site's local rules, router.apply.${conflict.path.join('.')} ${conflict.message}`,
      'Give the delivered rule the name of the local one, which it then replaces.',
    );
  refuseTooManyTypes(rules);
  checkPaths(rules, site.ownPaths);
  return { rules, delivered: Object.keys(delivered) };
}

/** The delivered rules that ran last. If they no longer pass verification, only the local rules run, and `problem` says why. */
export async function startingRules(
  site: SiteRules,
  dataDirectory: string,
): Promise<Verified & { readonly problem?: string }> {
  const record = readRulesRecord(dataDirectory);
  const signed = runningIn(record);
  return ruleSetOf(site, signed, record).then(
    (set) => ({ id: signed && idOfRules(signed), set }),
    (error: unknown) => ({ set: localSetOf(site), problem: reasonOf(error) }),
  );
}

export const noSignersError = (): QuorateError =>
  new QuorateError(
    'check-failed',
    'this site runs no delivered rules, because it has no `router.ruleSigners`',
    'On the site, run `quorate deploy router --rule-signers FILE`.',
  );
