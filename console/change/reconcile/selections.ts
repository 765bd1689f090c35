/**
 * The selectors that one run of `apply` has to respect: those of its files, and those that are stored with other configs.
 * The cluster never evaluates them, because a change of tags would then bypass the stages. Pure.
 */
import { type Labels, parseTerm, selectorOf, type Term, termsOf } from '../../../messaging/rules/model/selector.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { byText } from '../../../messaging/util/words.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { configIdsOf, typeOfConfig } from '../../../messaging/wire/kinds/config.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { atPlace } from '../../model-files/entity-rules.js';
import { applySetTag, selectorTag, storedSelector } from '../../model-files/key-tags.js';
import type { Manifest } from '../input/apply/manifests.js';

export interface DescribedRouter {
  readonly manifest: Manifest;
  readonly held: Entity | undefined;
  /** The set to which the router will belong. */
  readonly set: string | undefined;
  /** The configs that its file names. */
  readonly named: readonly Entity[];
}

/** The configs and routers of a run, without those that it prunes. */
export interface Fleet {
  /** All configs before the run, by id. */
  readonly heldConfigs: ReadonlyMap<string, Entity>;
  /** The configs after the run. Those of the files have a manifest. */
  readonly configs: readonly { readonly config: Entity; readonly manifest: Manifest | undefined }[];
  readonly routers: readonly DescribedRouter[];
  /** The routers of the model that the files do not describe. */
  readonly otherRouters: readonly Entity[];
}

export interface RouterSelector {
  readonly text: string;
  readonly terms: readonly Term[];
  readonly selects: (router: Labels) => boolean;
}

export interface Selection {
  readonly config: Entity;
  readonly manifest: Manifest | undefined;
  /** `selector` is the selector after the run, and `stored` is the selector before it. */
  readonly selector: RouterSelector | undefined;
  readonly stored: RouterSelector | undefined;
  /**
   * Whether the files add, change or remove the selector. A selector that is only recorded in the tags of an export is no
   * change.
   */
  readonly isChanged: boolean;
  /** Whether the files state the selector explicitly, so that it applies to all routers in the files. */
  readonly isStated: boolean;
  /** Whether the stored selector applies to the routers of this set. */
  readonly reaches: (set: string | undefined) => boolean;
}

/** In the order of the configs' ids. @throws QuorateError `invalid-config` if a selector cannot be read */
export function selectionsOf(fleet: Fleet): readonly Selection[] {
  const usersBySet = setsThatUseSelectors(fleet);
  const hasOpenRouters = fleet.routers.some(({ manifest }) => manifest.isExported !== true);
  const selections = fleet.configs.flatMap(({ config, manifest }) => {
    const isWritten = manifest !== undefined && (manifest.routers !== undefined || manifest.isExported !== true);
    if (!isWritten && !hasOpenRouters) return [];
    const [text, was] = [storedSelector(config.tags), storedSelector(fleet.heldConfigs.get(config.id)?.tags)];
    if (text === undefined && was === undefined) return [];
    const selector = text === undefined ? undefined : selectorOfConfig(text, config, manifest);
    const stored = was === undefined ? undefined : tryOr(() => parse(was), undefined);
    const isChanged = isWritten && sortedTerms(selector) !== sortedTerms(stored);
    const isStated = isChanged || manifest?.routers !== undefined;
    const own = config.tags[applySetTag];
    const reaches = (set: string | undefined): boolean =>
      own === undefined || set === undefined || set === own || usersBySet.get(own)?.has(set) === true;
    return { config, manifest, selector, stored, isChanged, isStated, reaches };
  });
  return selections.sort((one, other) => byText(one.config.id, other.config.id));
}

const sortedTerms = (selector: RouterSelector | undefined): string | undefined =>
  selector?.terms
    .map(({ key, isNegated, values }) => JSON.stringify([key, isNegated, values?.toSorted()]))
    .sort()
    .join();

/** Maps each set to the sets whose routers already use one of its configs with a selector. All other sets count as unrelated. */
function setsThatUseSelectors({ heldConfigs, routers, otherRouters }: Fleet): ReadonlyMap<string, ReadonlySet<string>> {
  const users = new Map<string, Set<string>>();
  for (const router of [...routers.flatMap(({ held }) => held ?? []), ...otherRouters])
    for (const id of configIdsOf(router)) {
      const tags = heldConfigs.get(id)?.tags ?? {};
      const [owner, user] = [tags[applySetTag], router.tags[applySetTag]];
      if (selectorTag in tags && owner !== undefined && user !== undefined)
        users.getOrInsert(owner, new Set()).add(user);
    }
  return users;
}

function selectorOfConfig(text: string, { name }: Entity, manifest: Manifest | undefined): RouterSelector {
  try {
    return parse(text);
  } catch (error) {
    const { message, remedy } = toQuorateError(error);
    if (manifest !== undefined) throw refusal(placeOfSelector(manifest), `routers: ${message}`, remedy);
    throw refusal(`the tag ${selectorTag} of the config ${name}`, message, 'Apply the file of that config too.');
  }
}

function parse(text: string): RouterSelector {
  const written = termsOf(text).filter((term) => term !== 'all');
  if (written.some((term) => /^!\s*all$/.test(term)))
    throw new QuorateError('usage', '`all` is not a tag', 'To give the config to no router, remove the key.');
  const terms = written.map(parseTerm);
  return { text, terms, selects: selectorOf(terms) };
}

export const placeOfSelector = ({ placeOf, routers, recordedRouters }: Manifest): string =>
  placeOf(routers === undefined ? recordedRouters && `tags.${selectorTag}` : 'routers');

export const refusal = (place: string, message: string, remedy: string): QuorateError =>
  atPlace(place, new QuorateError('invalid-config', message, remedy));

export const hasConfig = (router: Entity | undefined, { id }: Entity): boolean =>
  router !== undefined && configIdsOf(router).includes(id);

/** Whether a router of the model has any config of this config's type. */
export const hasTypeOf = (router: Entity | undefined, config: Entity, { heldConfigs }: Fleet): boolean =>
  configIdsOf(router ?? { spec: {} })
    .flatMap((id) => heldConfigs.get(id) ?? [])
    .some((each) => typeOfConfig(each) === typeOfConfig(config));
