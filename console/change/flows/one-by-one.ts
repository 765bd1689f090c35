/** Writes entities in turn, prints the outcome of each, and waits for the routers after the last. */

import { formatPosition } from '../../../messaging/wire/position.js';
import type { Written } from '../../client/read-entities.js';
import { withFiles } from '../../contents/views.js';
import { type CommandContext, inTarget } from '../../terminal/context.js';
import type { Write } from '../index.js';

export function oneByOne<Item>(
  context: CommandContext,
  verb: string,
  items: readonly Item[],
  send: (item: Item, place: number) => Promise<Written>,
): Write['writeAtOnce'] {
  const { out, signal } = context;
  return async ({ lostServices }, awaitRouters) => {
    for (const [place, item] of items.entries()) {
      signal.throwIfAborted();
      const { entity, position } = await send(item, place);
      const details = `id ${entity.id}, version ${entity.version}, position ${formatPosition(position)}`;
      if (!out.json)
        out.print(`${entity.kind} ${entity.name} ${verb}${inTarget(context)}  ${out.style('dim', details)}`);
      const routers = place === items.length - 1 ? await awaitRouters(position) : undefined;
      if (out.json && items.length === 1) out.printJson({ entity: withFiles(entity), position, routers, lostServices });
      else if (out.json) out.printJsonLine({ entity: withFiles(entity), position, routers, lostServices });
    }
  };
}
