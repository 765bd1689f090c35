/**
 * A directed router stays at the position of the last change that concerned it. Before its report is compared with the
 * model, its positions are lifted over the later changes that did not concern it.
 */
import type { Position } from '../../../../../messaging/wire/position.js';
import type { Report } from '../presence/sessions.js';

/** @param reach returns the furthest position at which the router's part is the same as at the given one */
export function lifted({ position, applied }: Report, reach: (held: Position) => Position): Report {
  return {
    position: position && reach(position),
    applied: applied && {
      ...applied,
      position: applied.position && reach(applied.position),
      rejected: applied.rejected.map((each) => (each.retriedAt ? { ...each, retriedAt: reach(each.retriedAt) } : each)),
    },
  };
}
