/**
 * Adds each config that has `routers` to the matching routers of the same files. The cluster never evaluates such a selector,
 * because a change of tags would then bypass the stages. Pure.
 */
import { parseSelector, type Selector, termsOf } from '../../messaging/rules/model/selector.js';
import { namesText } from '../../messaging/rules/rollout/reports.js';
import { byText } from '../../messaging/util/words.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { configIdsOf, typeOfConfig } from '../../messaging/wire/kinds/config.js';
import { entityKey, nameKey } from '../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import { atPlace } from '../entity-rules.js';
import type { Manifest } from '../model-files/apply/manifests.js';
import { idFromName } from '../model-files/formats/made-id.js';

interface Selection {
  readonly config: Manifest;
  readonly id: string;
  readonly selects: Selector;
}

const refusal = ({ placeOf }: Manifest, message: string, remedy: string): QuorateError =>
  atPlace(placeOf('routers'), new QuorateError('invalid-config', message, remedy));

/** @throws QuorateError `invalid-config` */
export function withSelectedConfigs(manifests: readonly Manifest[], held: readonly Entity[]) {
  if (manifests.every(({ routers }) => routers === undefined)) return { manifests, notes: [] };
  const [byId, byName] = [
    new Map(held.map((each) => [entityKey(each), each])),
    new Map(held.map((each) => [nameKey(each), each])),
  ];
  const idOf = ({ kind, id, name }: Manifest) =>
    id ?? byName.get(nameKey({ kind, name }))?.id ?? idFromName(kind, name);
  const configs = [
    ...held.filter(({ kind }) => kind === 'config'),
    ...manifests.flatMap((each) => (each.kind === 'config' ? { ...each, id: idOf(each) } : [])),
  ];
  // An id wins over a name, and the files over the model.
  const byReference = new Map(
    (['name', 'id'] as const).flatMap((key) => configs.map((each) => [each[key], each] as const)),
  );
  const selections = manifests
    .flatMap((config) =>
      config.routers === undefined ? [] : { config, id: idOf(config), selects: selectorOf(config) },
    )
    .sort((one, other) => byText(one.id, other.id));
  const matched = new Set<Selection>();
  const expanded = manifests.map((router) => {
    const matching = router.kind === 'router' ? selections.filter(({ selects }) => selects(router)) : [];
    for (const each of matching) matched.add(each);
    const ownTypes = configIdsOf(router)
      .flatMap((each) => byReference.get(each) ?? [])
      .map(typeOfConfig);
    const added = matching.filter(({ config }) => !ownTypes.includes(typeOfConfig(config)));
    refuseRivals(router, added);
    // The plan refuses a `configs` that is no list.
    if (added.length === 0 || !Array.isArray(router.spec['configs'] ?? [])) return router;
    return { ...router, spec: { ...router.spec, configs: [...configIdsOf(router), ...added.map(({ id }) => id)] } };
  });
  const notes = selections
    .filter((each) => !matched.has(each))
    .map(({ config, id }) => {
      const loses = (router: Manifest): boolean =>
        configIdsOf(byId.get(entityKey({ kind: 'router', id: idOf(router) })) ?? { spec: {} }).includes(id) &&
        !configIdsOf(router).some((each) => byReference.get(each)?.id === id);
      const losing = manifests.filter((each) => each.kind === 'router' && loses(each)).map(({ name }) => name);
      const message = `the selector ${config.routers} of the config ${config.name} matches no router of these files`;
      if (losing.length === 0) return `${config.placeOf('routers')}: ${message}`;
      throw refusal(
        config,
        `${message}, so ${namesText(losing, losing.length)} would lose it`,
        'Correct the selector, or the tags. To take the config from all routers, remove its key `routers`.',
      );
    });
  return { manifests: expanded, notes };
}

function selectorOf(config: Manifest): Selector {
  const terms = termsOf(config.routers ?? '').filter((term) => term !== 'all');
  if (terms.some((term) => /^!\s*all$/.test(term)))
    throw refusal(config, 'routers: `all` is not a tag', 'To give the config to no router, remove the key.');
  try {
    return terms.length === 0 ? () => true : parseSelector(terms.join());
  } catch (error) {
    const { message, remedy } = toQuorateError(error);
    throw refusal(config, `routers: ${message}`, remedy);
  }
}

function refuseRivals(router: Manifest, selections: readonly Selection[]): void {
  for (const [type, [one, other]] of Map.groupBy(selections, ({ config }) => typeOfConfig(config))) {
    if (one === undefined || other === undefined) continue;
    const tagTermOf = ({ config }: Selection) =>
      termsOf(config.routers ?? '').find((term) => /^[^!=]+==?[^=]*$/.test(term));
    const [wide, narrow] = tagTermOf(other) === undefined ? [other, one] : [one, other];
    const term = tagTermOf(narrow) ?? Object.entries(router.tags)[0]?.join('=') ?? 'region=north';
    const selector = [
      ...termsOf(wide.config.routers ?? '').filter((each) => each !== 'all'),
      term.replace(/==?/, '!='),
    ];
    throw refusal(
      wide.config,
      `the configs ${one.config.name} and ${other.config.name} both select the router ${router.name}, which can have only one of the type ${type}`,
      `Exclude it from one of them, as with \`routers: ${JSON.stringify(selector.join())}\` for ${wide.config.name}, or name its config in its own \`configs\`.`,
    );
  }
}
