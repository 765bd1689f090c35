/**
 * Joins the routers that the controllers report with their entities, which contain their tags and role attributes.
 * Pure.
 */

import type { Selector } from '../../messaging/rules/model/selector.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import type { RouterView } from '../../messaging/wire/schemas/router.js';

/** `entity` is absent if the model has no router with this id. */
export type LabelledRouter = RouterView & { readonly entity?: Entity };

export const nameOf = ({ id, entity }: LabelledRouter): string => entity?.name ?? id;

export function labelledRouters(views: readonly RouterView[], entities: readonly Entity[]): readonly LabelledRouter[] {
  if (entities.length === 0) return views;
  const byId = new Map(entities.map((entity) => [entity.id, entity]));
  return views.map((view) => Object.assign({ entity: byId.get(view.id) }, view));
}

/** A router without an entity matches no selector. */
export function selectedRouters(
  routers: readonly LabelledRouter[],
  selectors: readonly Selector[],
): readonly LabelledRouter[] {
  return routers.filter(({ entity }) => selectors.every((matches) => entity !== undefined && matches(entity)));
}

/** The router as the controllers describe it. */
export function withoutEntity({ entity: _entity, ...view }: LabelledRouter): RouterView {
  return view;
}
