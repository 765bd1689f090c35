/** Decides which configs the selectors give to the routers of the files. Pure. */
import { termsOf } from '../../../messaging/rules/model/selector.js';
import { namesText } from '../../../messaging/rules/rollout/reports.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import type { QuorateError } from '../../../messaging/wire/errors.js';
import { typeOfConfig } from '../../../messaging/wire/kinds/config.js';
import { selectorTag } from '../../model-files/key-tags.js';
import type { Manifest } from '../input/apply/manifests.js';
import {
  type DescribedRouter,
  type Fleet,
  hasConfig,
  hasTypeOf,
  placeOfSelector,
  refusal,
  type Selection,
} from './selections.js';

/**
 * Why a matching selector would give its config to a router:
 * - `stated`: the selector is in the files.
 * - `kept`: the router has the config.
 * - `gained`: the router is new, or has not matched before.
 * - `inherited`: the router had another config of the type, and may be giving it up.
 * - `withheld`: the selector does not give the config. The router belongs to an unrelated set, or has matched all along without
 *   getting the config, so it is probably applied from another folder.
 */
type Claim = 'stated' | 'kept' | 'gained' | 'inherited' | 'withheld';

function claimOf(selection: Selection, { held, set }: DescribedRouter, fleet: Fleet): Claim {
  const { config, stored } = selection;
  if (selection.isStated) return 'stated';
  if (hasConfig(held, config)) return 'kept';
  if (!selection.reaches(set)) return 'withheld';
  if (held === undefined || stored?.selects(held) !== true) return 'gained';
  return hasTypeOf(held, config, fleet) ? 'inherited' : 'withheld';
}

/** Returns the selections of one config type that have the strongest claim to the router. More than one is a conflict. */
function winners(selections: readonly Selection[], router: DescribedRouter, fleet: Fleet): readonly Selection[] {
  const claims = Object.groupBy(selections, (each) => claimOf(each, router, fleet));
  const { stated, kept = [], gained = [], inherited = [] } = claims;
  const first = [...(stated ?? gained), ...kept];
  return first.length > 0 ? first : inherited;
}

/**
 * Returns the ids to add to the `configs` of each router.
 * @throws QuorateError `invalid-config` if two configs of one type select a router
 */
export function selectedConfigs(selections: readonly Selection[], fleet: Fleet) {
  const added = new Map<Manifest, readonly string[]>();
  const withheld = new Map<Selection, Manifest[]>();
  for (const router of fleet.routers) {
    const { manifest, held, named, set } = router;
    const matching = selections.filter(
      (each) =>
        (each.isStated || manifest.isExported !== true) &&
        each.selector?.selects(manifest) &&
        !named.some((own) => typeOfConfig(own) === typeOfConfig(each.config)),
    );
    const ids = [...Map.groupBy(matching, ({ config }) => typeOfConfig(config)).values()].flatMap((rivals) => {
      const [winner, other] = winners(rivals, router, fleet);
      if (winner !== undefined && other !== undefined) throw conflict(manifest, winner, other);
      if (winner !== undefined) return winner.config.id;
      for (const each of rivals)
        if (each.manifest === undefined && (each.reaches(set) || held === undefined || !each.stored?.selects(held)))
          withheld.getOrInsertComputed(each, () => []).push(manifest);
      return [];
    });
    added.set(
      manifest,
      matching.map(({ config }) => config.id).filter((id) => ids.includes(id)),
    );
  }
  return { added, notes: [...withheld].map(withheldNote) };
}

function withheldNote([{ config, selector }, routers]: readonly [Selection, readonly Manifest[]]): string {
  const names = routers.map(({ name }) => name);
  return `${routers[0]?.placeOf()}: the config ${config.name} is not given to ${namesText(names, names.length)}, although its selector ${selector?.text} matches. To assign it, apply the config's file too; to keep separate folders apart, give each its own --applyset`;
}

function conflict(router: Manifest, one: Selection, other: Selection): QuorateError {
  const termsIn = ({ selector }: Selection) => termsOf(selector?.text ?? '').filter((each) => each !== 'all');
  const tagTermOf = (selection: Selection) => termsIn(selection).find((term) => /^[^!=]+==?[^=]*$/.test(term));
  const [wide, narrow] = tagTermOf(other) === undefined ? [other, one] : [one, other];
  const term = tagTermOf(narrow) ?? Object.entries(router.tags)[0]?.join('=') ?? 'region=north';
  const selector = [...termsIn(wide), term.replace(/==?/, '!=')].join();
  const absent = [wide, narrow].find(({ manifest }) => manifest === undefined)?.config.name;
  const release =
    absent === undefined
      ? ''
      : ` The config ${absent} is not in these files. If it is no longer meant for any router, prune it, or remove its selector: quorate model update config ${shellOperands(absent, ` --tag ${selectorTag}-`)}`;
  const described = wide.manifest ?? narrow.manifest;
  return refusal(
    described === undefined ? router.placeOf() : placeOfSelector(described),
    `the configs ${one.config.name} and ${other.config.name} both select the router ${router.name}, which can have only one of the type ${typeOfConfig(one.config)}`,
    `Exclude it from one of them, as with \`routers: ${JSON.stringify(selector)}\` for ${wide.config.name}, or name its config in its own \`configs\`.${release}`,
  );
}
