/** Finds a misspelt `format` in a schema. JSON Schema ignores an unknown format, and a stored schema cannot be corrected. */

import { QuorateError } from '../../../messaging/wire/errors.js';
import { isJsonMap } from '../../../messaging/wire/kinds/document.js';
import { nearest } from '../../formats/suggest.js';
import type { IntendedWrite } from './intent.js';

/** Keywords whose values are data, in which `format` is an ordinary key. */
const dataKeywords = ['const', 'enum', 'default', 'examples', 'example'];
/** Keywords whose values map names to schemas, so that `default` can be the name of a property. */
const namingKeywords = ['properties', 'patternProperties', 'definitions', '$defs', 'dependencies', 'dependentSchemas'];

function formatsIn(schema: unknown): readonly string[] {
  if (Array.isArray(schema)) return schema.flatMap(formatsIn);
  if (!isJsonMap(schema)) return [];
  return Object.entries(schema).flatMap(([keyword, value]) => {
    if (keyword === 'format' && typeof value === 'string') return value;
    if (dataKeywords.includes(keyword) || keyword.startsWith('x-')) return [];
    return formatsIn(namingKeywords.includes(keyword) && isJsonMap(value) ? Object.values(value) : value);
  });
}

const newFormats = ({ type, kind, patch }: IntendedWrite): readonly string[] =>
  type === 'created' && kind === 'configType' ? formatsIn(patch.spec?.['schema']) : [];

export const hasNewFormat = (write: IntendedWrite): boolean => newFormats(write).length > 0;

/** Refuses each new config type with a format that is not checked, but resembles one that is. */
export async function formatRefusals(writes: readonly IntendedWrite[]): Promise<readonly QuorateError[]> {
  const types = writes.filter(hasNewFormat);
  if (types.length === 0) return [];
  const { checkedFormats } = await import('../../../messaging/rules/model/schema-formats.js');
  // `iri` is another format of the standard, one letter from `uri`.
  const isMeant = (format: string): boolean => checkedFormats.includes(format) || /^(iri$|x-)/.test(format);
  return types.flatMap((write) =>
    newFormats(write).flatMap((format) => {
      const meant = isMeant(format) ? undefined : nearest(format, checkedFormats);
      if (meant === undefined) return [];
      return new QuorateError(
        'invalid-entity',
        `the schema of ${write.patch.name ?? write.id} has the unknown format ${JSON.stringify(format)}, which would accept any text`,
        { remedy: `Write \`format: ${meant}\`. If no check is meant, remove the format, or begin its name with x-.` },
      );
    }),
  );
}
