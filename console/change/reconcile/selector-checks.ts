/**
 * Refuses the selectors of `apply` that look like a mistake. A mistake that is already in the model causes only a warning.
 * Pure.
 */
import { attributesKey, type Labels } from '../../../messaging/rules/model/selector.js';
import { namesText } from '../../../messaging/rules/rollout/reports.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { applySetTag } from '../../model-files/key-tags.js';
import type { Manifest } from '../input/apply/manifests.js';
import { type NearMiss, nearMissesAmong } from './near-misses.js';
import {
  type Fleet,
  hasConfig,
  hasTypeOf,
  placeOfSelector,
  type RouterSelector,
  refusal,
  type Selection,
} from './selections.js';

interface Candidate extends Labels {
  /** Absent for a new router. */
  readonly id: string | undefined;
  readonly name: string;
  readonly set: string | undefined;
  readonly manifest?: Manifest;
}

const candidateOf = ({ id, name, tags, spec }: Entity): Candidate => ({ id, name, tags, spec, set: tags[applySetTag] });
const namesOf = (routers: readonly { readonly name: string }[]): string =>
  namesText(
    routers.map(({ name }) => name),
    routers.length,
  );

/** Returns the warnings. @throws QuorateError `invalid-config` */
export function checkSelectors(selections: readonly Selection[], fleet: Fleet): readonly string[] {
  const others = fleet.otherRouters.map(candidateOf);
  const missesBefore = nearMissesAmong([
    ...fleet.routers.flatMap(({ held }) => (held ? candidateOf(held) : [])),
    ...others,
  ]);
  const missesAfter = nearMissesAmong<Candidate>([
    ...fleet.routers.map(({ manifest, held, set }) => ({ ...manifest, id: held?.id, set, manifest })),
    ...others,
  ]);
  return selections.flatMap((selection) => {
    const { selector, stored, isStated, reaches } = selection;
    const previous = stored ?? (isInEffect(selection, fleet) ? selector : undefined);
    const known = new Set(missesBefore(previous?.terms ?? []).map(identityOf));
    const misses = missesAfter(selector?.terms ?? []).filter(({ router: { manifest, set } }) =>
      isStated
        ? manifest !== undefined || reaches(set)
        : manifest !== undefined && !manifest.isExported && reaches(set),
    );
    const miss = misses.find((each) => !known.has(identityOf(each))) ?? misses[0];
    const slip = miss && nearMissText(selection, miss);
    if (miss && slip && !known.has(identityOf(miss))) throw refusal(slip.place, slip.message, slip.remedy);
    return [...(slip ? [`${slip.place}: ${slip.message}`] : []), ...checkEffect(selection, previous, fleet)];
  });
}

/** Whether the routers' configs already match a selector that is not stored, as after an `apply` of release 0.12.0. */
function isInEffect({ config, selector, reaches }: Selection, fleet: Fleet): boolean {
  if (selector === undefined) return false;
  const routers =
    fleet.routers.length > 0
      ? fleet.routers.flatMap(({ held, named }) => (held && !named.some(({ id }) => id === config.id) ? held : []))
      : fleet.otherRouters.filter(({ tags }) => reaches(tags[applySetTag]));
  const agrees = (router: Entity): boolean =>
    selector.selects(router) ? hasTypeOf(router, config, fleet) : !hasConfig(router, config);
  return routers.some((router) => hasConfig(router, config)) && routers.every(agrees);
}

const identityOf = ({ key, written, found, router, isUnknown }: NearMiss<Candidate>): string =>
  JSON.stringify(isUnknown ? [key, written] : [key, written, found, router.id]);

function nearMissText({ config, manifest, selector, isChanged }: Selection, miss: NearMiss<Candidate>) {
  const { key, of, router, isUnknown } = miss;
  const [written, found] = [JSON.stringify(miss.written), JSON.stringify(miss.found)];
  const routerKey = of === 'key' ? miss.found : key;
  const routerPlace = router.manifest?.placeOf(
    routerKey.startsWith('spec.') ? routerKey.slice(5) : `tags.${routerKey}`,
  );
  const selectorPlace = manifest && placeOfSelector(manifest);
  const [place = '', second] = (isChanged ? [selectorPlace, routerPlace] : [routerPlace, selectorPlace]).filter(
    Boolean,
  );
  const what = of === 'key' ? 'the key' : key === attributesKey ? 'the role attribute' : `the ${key}`;
  const has = `the router ${router.name} has ${found}${second && second !== place ? ` (see also ${second})` : ''}`;
  const ifMeant = isUnknown
    ? `If ${written} is meant, add the term together with the first router that has it.`
    : of === 'key'
      ? 'If both keys are meant, give the router both.'
      : 'If they are meant to differ, name both in the selector, as in `region=south,region!=South`.';
  return {
    place,
    message: `the selector ${selector?.text} of the config ${config.name} names ${what} ${written}, ${isUnknown ? 'which no router has, ' : ''}but ${has}`,
    remedy: `Correct the selector or the router, so that both have the same spelling. ${ifMeant}`,
  };
}

/**
 * Checks that a selector has its intended effect. It acts only on the routers in the files, so it may miss routers that it was
 * meant for.
 */
function checkEffect(selection: Selection, previous: RouterSelector | undefined, fleet: Fleet): readonly string[] {
  const { config, manifest, selector, isStated, reaches } = selection;
  if (manifest === undefined || !isStated) return [];
  const place = placeOfSelector(manifest);
  const subject = `the selector ${(selector ?? previous)?.text} of the config ${config.name}`;
  const isChanged = selection.isChanged && previous !== selector;
  const others = fleet.otherRouters.filter(({ tags }) => reaches(tags[applySetTag]));
  const missed = others.filter((router) =>
    selector?.selects(router)
      ? isChanged && !hasTypeOf(router, config, fleet)
      : isChanged && hasConfig(router, config) && previous?.selects(router),
  );
  const change = selector === undefined ? 'removed' : previous === undefined ? 'new' : 'changed';
  if (isChanged && fleet.routers.length === 0 && (selector !== undefined || missed.length > 0))
    throw refusal(
      place,
      `${subject} is ${change}, but these files have no router, so no router would get or lose the config`,
      `Give the files of the routers too, as with \`quorate apply -f FOLDER\`${selector === undefined ? `, or keep \`routers: ${JSON.stringify(previous?.text)}\`` : ''}.`,
    );
  const notes =
    missed.length === 0
      ? []
      : [
          `${place}: ${subject} is ${change}, but that has no effect on ${namesOf(missed)}; apply this file together with those routers`,
        ];
  if (selector === undefined || fleet.routers.some((router) => selector.selects(router.manifest))) return notes;
  if (!isChanged && others.some(selector.selects)) return notes;
  const losing = fleet.routers.filter(
    ({ held, named }) => hasConfig(held, config) && !named.some(({ id }) => id === config.id),
  );
  const message = `${subject} matches no router of these files`;
  if (losing.length === 0) return [`${place}: ${message}`, ...notes];
  throw refusal(
    place,
    `${message}, so ${namesOf(losing.map((router) => router.manifest))} would lose it`,
    'Correct the selector, or the tags. To take the config from all routers, remove its key `routers`.',
  );
}
