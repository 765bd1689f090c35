/** Plans `apply` for configs with selectors, from a file that has one entity on each line. */

import { readEntityFile } from '../../../../../console/change/input/apply/entity-files.js';
import { manifestOf } from '../../../../../console/change/input/apply/manifests.js';
import { type ApplyOptions, planApply } from '../../../../../console/change/reconcile/apply-plan.js';
import { entityRules } from '../../../../../console/model-files/entity-rules.js';
import { withSelector } from '../../../../../console/model-files/key-tags.js';
import { softwareVersion } from '../../../../../messaging/version.js';
import { toQuorateError } from '../../../../../messaging/wire/errors.js';
import { configIdsOf } from '../../../../../messaging/wire/kinds/config.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';

export const rules = await entityRules({ version: softwareVersion }, ['config']);
export const options = { set: undefined, prune: false, overwrite: false };
export const config = (name: string, routers?: string, type = 'dns.v1') => ({
  kind: 'config',
  name,
  routers,
  spec: { type },
});
export const router = (name: string, tags: object, configs?: string[]) => ({
  kind: 'router',
  name,
  tags,
  spec: { configs },
});
export const [north, south] = [router('a', { region: 'north' }), router('b', { region: 'south' })];

const types = ['dns.v1', 'web.v1'].map((name): Entity => {
  return { kind: 'configType', id: name, name, version: 1, createdAt: 0, updatedAt: 0, tags: {}, spec: { schema: {} } };
});

export function planOf(
  entities: readonly object[],
  held: readonly Entity[] = [],
  { isExported, ...given }: Partial<ApplyOptions> & { readonly isExported?: boolean } = {},
) {
  const text = `[${entities.map((each) => JSON.stringify(each)).join(',\n')}]`;
  const manifests = readEntityFile(text, 'f.json', undefined).documents.map((each) =>
    manifestOf({ ...each, isExported }),
  );
  const { after, steps, notes } = planApply(manifests, held.length > 0 ? held : types, rules, { ...options, ...given });
  const routers = after.filter(({ kind }) => kind === 'router');
  return {
    after,
    steps,
    notes,
    configs: Object.fromEntries(routers.map((each) => [each.name, configIdsOf(each).join()])),
  };
}

/** The message and the remedy, or `passes`. */
export function refusalOf(...given: Parameters<typeof planOf>): string {
  try {
    planOf(...given);
    return 'passes';
  } catch (error) {
    const { code, message, remedy } = toQuorateError(error);
    return `${code} ${message} ${remedy}`;
  }
}

export const asPrinted = ({ kind, id, name, tags, spec }: Entity) => ({ kind, id, name, tags, spec });

/** The model as 0.12.0 would have written it. */
export const withoutSelectors = (model: readonly Entity[]): readonly Entity[] =>
  model.map((each) => ({ ...each, tags: withSelector(each.tags, undefined) }));
