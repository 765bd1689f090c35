/** The config that delivers rules: its type, and the functions that extract and parse the rules in its data. */
import type { Blocks } from '../../../messaging/contents/read.js';
import { decodeText } from '../../../messaging/files/text-file.js';
import { plainWords } from '../../../messaging/util/schema-problem.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { rulesType } from '../../../messaging/wire/kinds/config.js';
import { isJsonMap } from '../../../messaging/wire/kinds/document.js';
import { configTypesReportedMax } from '../../../messaging/wire/schemas/rollout.js';
import { type ConfigFile, parseConfigFile } from '../../formats/yaml/config-file.js';
import { fileOfField } from './field.js';
import { type ApplyRules, typesOf } from './rule.js';
import { rulesSchema } from './rule-schema.js';
import { type SignedRules, signingCommand } from './signature.js';

/** `apply` creates this type when a config needs it. A schema cannot be changed, so this one must stay as it is. */
export const rulesConfigType = {
  kind: 'configType',
  name: rulesType,
  spec: {
    schema: {
      type: 'object',
      required: ['rules', 'signature'],
      properties: { rules: { type: 'string' }, signature: { type: 'string' } },
    },
  },
} as const;

const key = 'router.apply';
const rulesBytesMax = 1024 * 1024;
/** A signature with a certificate of RSA keys has about 4 KiB. */
const signaturePattern = /^-----BEGIN SSH SIGNATURE-----\n[\w+/=\n]{1,32768}-----END SSH SIGNATURE-----$/;

/** @throws QuorateError `check-failed`; StepError if there are no rules */
export function signedRulesIn(data: unknown, blocks: Blocks): SignedRules {
  const given = isJsonMap(data) && data['signature'] ? fileOfField(data, 'signature', blocks) : Buffer.alloc(0);
  const signature = decodeText(given, 'the signature').replaceAll('\r', '').trim();
  if (!signaturePattern.test(signature))
    throw new QuorateError(
      'check-failed',
      signature === '' ? 'the rules have no signature' : 'the signature of the rules is not one of OpenSSH',
      `Sign them: \`${signingCommand}\`.`,
    );
  return { rules: fileOfField(data, 'rules', blocks), signature: `${signature}\n` };
}

/** On a site, call this only for bytes whose signature is verified. @throws QuorateError `invalid-config` */
export function parseRules(bytes: Buffer): ApplyRules {
  const text = decodeText(bytes, 'the file of the rules', { bytesMax: rulesBytesMax });
  const file = parseWithRemedy(text);
  const section = file.get(key);
  if (section === undefined) throw invalid(`the rules have no section \`${key}\`; for no rules, write \`apply: {}\``);
  if (isJsonMap(section) && Object.keys(section).length === 0) return {};
  const { data: rules, error } = rulesSchema.safeParse(section, plainWords);
  if (rules === undefined) {
    const inside = error.issues[0]?.path.map(String) ?? [];
    throw invalid(`${file.where(key, inside)}: ${[key, ...inside].join('.')} ${error.issues[0]?.message}`);
  }
  refuseRelativePaths(file, rules);
  refuseTooManyTypes(rules);
  return rules;
}

/**
 * Checks the limit on a router's config types, of which the rules config itself uses one. @throws QuorateError `invalid-config`
 */
export function refuseTooManyTypes(rules: ApplyRules): void {
  const count = Object.values(rules).flatMap(typesOf).length;
  if (count >= configTypesReportedMax)
    throw invalid(`the rules have ${count} config types, and the limit is ${configTypesReportedMax - 1}`);
}

function parseWithRemedy(text: string): ConfigFile {
  const title = 'rules';
  try {
    return parseConfigFile(text, title, new Set([key]));
  } catch (error) {
    // If the text parses with all keys allowed, the error was caused by a setting other than the rules.
    parseConfigFile(text, title, null);
    throw invalid(`${error instanceof Error ? error.message : error} in delivered rules, which have only \`${key}\``);
  }
}

const invalid = (message: string): QuorateError =>
  new QuorateError(
    'invalid-config',
    message,
    'Correct the rules, and sign them again. docs/guides/agent.md describes them.',
  );

/** @throws QuorateError `invalid-config` */
export function refuseRelativePaths(file: ConfigFile, rules: ApplyRules): void {
  for (const name of Object.keys(rules)) {
    const { file: only, folder, files = {} } = Object(file.get(key))[name];
    const field = folder === undefined || folder.startsWith('/') ? 'file' : 'folder';
    if (![only ?? [], folder ?? [], Object.keys(files)].flat().every((path) => path.startsWith('/')))
      throw new QuorateError(
        'invalid-config',
        `${file.where(key, [name, field])}: ${key}.${name}.${field} is not an absolute path`,
        { remedy: 'Give the whole path, because the service runs in another working directory.' },
      );
  }
}
