import type { Entity } from '../../messaging/wire/schemas/model.js';
import type { ModelStore } from './store.js';

const pageSize = 500;

/** All entities of a kind, page by page, in the order of their ids. */
export function* everyEntity(store: Pick<ModelStore, 'list'>, kind: string): Generator<Entity> {
  for (let after: string | undefined; ;) {
    const page = store.list(kind, { after, limit: pageSize });
    yield* page;
    after = page.at(-1)?.id;
    if (page.length < pageSize) return;
  }
}
