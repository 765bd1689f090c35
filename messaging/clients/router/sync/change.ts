/** The one form in which a router applies changes, whichever message has brought them. */
import type { HistoryLink } from '../../../wire/history-mark.js';
import type { Position } from '../../../wire/position.js';
import type { PartChange, PartDelta } from '../../../wire/schemas/directed.js';
import type { ModelChange } from '../../../wire/schemas/model.js';
import type { EntityDifference } from '../../../wire/schemas/router.js';

interface Place extends HistoryLink {
  readonly position: Position;
  readonly previousIndex: number;
}

export interface Change extends Place {
  readonly differences: readonly EntityDifference[];
  /** The entities that leave the part of a directed router. */
  readonly removed: PartDelta['removed'];
  /** Whether so much has changed that the router has to fetch its part. */
  readonly fetch?: boolean | undefined;
  /** Marks a broadcast. */
  readonly isForAll?: true | undefined;
}

/** A change of the model or, with directed delivery, of the router's part. */
export type WireChange = ModelChange | (PartChange & Pick<Change, 'isForAll'>);

export function toChange(wire: WireChange | (Place & { readonly changes: readonly EntityDifference[] })): Change {
  const { position, previousIndex, history, previousHistory } = wire;
  if ('put' in wire) {
    const { put, removed, fetch, isForAll } = wire;
    const differences = put.map((entity) => ({ type: 'updated' as const, entity }));
    return { position, previousIndex, history, previousHistory, differences, removed, fetch, isForAll };
  }
  const differences = 'changes' in wire ? wire.changes : [{ type: wire.type, entity: wire.entity }];
  return { position, previousIndex, history, previousHistory, differences, removed: [] };
}
