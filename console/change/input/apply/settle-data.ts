/**
 * The last step of reading a config: converts unquoted booleans and checks suspect files. This needs the config's type and its
 * stored data. Every command and dialog that reads YAML does this before it plans a write. Pure.
 */

import { nextOfConfig } from '../../../../messaging/wire/kinds/config.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { withFiles } from '../../../contents/views.js';
import { valueAt } from '../../../model-files/data-paths.js';
import type { EntityRules } from '../../../model-files/entity-rules.js';
import { readBooleans } from './booleans.js';
import { checkSuspects } from './broken-checkout.js';
import type { PlacedDocument } from './entity-files.js';

export type Unsettled = Pick<PlacedDocument, 'spec' | 'unquoted' | 'suspects'>;

export interface ConfigContext {
  /** The config as the model holds it; undefined for a new one. */
  readonly held: Pick<Entity, 'spec'> | undefined;
  /** Undefined if the type does not exist, which the write reports. */
  readonly type: Pick<Entity, 'name' | 'spec'> | undefined;
  readonly rules: EntityRules;
}

export const isUnsettled = ({ unquoted = [], suspects = [] }: Unsettled): boolean =>
  unquoted.length + suspects.length > 0;

/**
 * Converts unquoted booleans, and refuses suspect files. If nothing is converted, the same `document` object is returned.
 * @throws QuorateError `invalid-config` | `invalid-entity`, with the place in the file
 */
export function settleData<Document extends Unsettled>(
  document: Document,
  { held, type, rules }: ConfigContext,
): { readonly document: Document; readonly warnings: readonly string[] } {
  const { spec, unquoted = [], suspects = [] } = document;
  const stored = held === undefined ? [] : [held.spec['data'], nextOfConfig(held)?.data];
  const ofFiles = suspects.length === 0 ? [] : checkSuspects(withFiles(spec?.['data']), suspects, withFiles(stored));
  if (type === undefined) return { document, warnings: ofFiles };
  const { data, warnings } = readBooleans(spec?.['data'], unquoted, stored, (tried) =>
    rules.checkData(type, tried, stored[0]),
  );
  const texts = unquoted.filter(({ path }) => valueAt(data, path) === valueAt(spec?.['data'], path));
  return {
    document: texts.length === unquoted.length ? document : { ...document, spec: { ...spec, data }, unquoted: texts },
    warnings: [...ofFiles, ...warnings],
  };
}
