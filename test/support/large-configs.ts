/** Configs of 60 KB, and their changes. Each has its own copy of the text, as if it had come from the network. */
import type { Entity, RouterChange } from '../../messaging/index.js';
import type { EntityChangeEvent } from '../../messaging/wire/schemas/events.js';
import type { ModelChange } from '../../messaging/wire/schemas/model.js';
import { changeEvent } from '../../node/server/publish/events.js';

export function largeConfig(id: string, version: number): Entity {
  const spec = { type: 'any', data: { text: Buffer.alloc(60_000, `${version} `).toString() } };
  return { kind: 'config', id, name: id, version, createdAt: 1, updatedAt: 1, tags: {}, spec };
}

export function largeChange(index: number, id = 'list'): ModelChange & RouterChange {
  const position = { timeline: { id: 'A', epoch: 1 }, indexType: 'raft', index } as const;
  return { type: 'updated', entity: largeConfig(id, index), position, previousIndex: index - 1, source: 'event' };
}

/** The event of a change to a config of its own. */
export function largeEvent(index: number): EntityChangeEvent {
  const change = largeChange(index, `config-${index}`);
  return changeEvent({ ...change, index, requestId: `request-${index}`, by: 'olga', at: index }, change.position, 'n1');
}
