/**
 * Errors for an invalid schema or invalid config data. The leader and the command line's local check share them, so
 * that both use the same words.
 */

import { shellOperands } from '../../util/shell-word.js';
import { QuorateError } from '../../wire/errors.js';
import type { SchemaProblem } from './json-schema.js';

export function invalidSchema({ field, message }: SchemaProblem): QuorateError {
  return new QuorateError('invalid-entity', `configType: ${field}: ${message}`, {
    details: { kind: 'configType', field },
  });
}

export function invalidData(type: string, { field, message, rule }: SchemaProblem): QuorateError {
  const source = rule === undefined ? `type ${type}` : `rule \`${rule}\` of ${type}`;
  const hint =
    rule === 'format'
      ? ' Look also for surrounding spaces, tabs and line breaks. In a URL, percent-encode spaces and quotes; `quorate import` takes an export as it is.'
      : '';
  return new QuorateError('invalid-entity', `config: ${field}: ${message} (${source})`, {
    remedy: `Correct the named field.${hint} To see the schema: quorate model get configType ${shellOperands(type)}`,
    details: { kind: 'config', field, rule },
  });
}
