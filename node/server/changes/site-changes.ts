/** The history of a site: the changes of its router, and the changes of its configs that gave the router other data. */
import { isDeepStrictEqual } from 'node:util';
import { configIdsOf, dataOfConfig } from '../../../messaging/wire/kinds/config.js';
import { type ChangeRow, contentBefore } from '../../model/index.js';
import { changesOf, type Journal, matching } from './past-changes.js';

/** Newest first. `before` and `after` are row indexes. */
export async function* changesOfSite(
  journal: Journal,
  router: string,
  before?: number,
  after?: number,
): AsyncGenerator<ChangeRow> {
  // From the row `index` on, the router has these configs. Newest first.
  const assignments: { readonly index: number; readonly configs: readonly string[] }[] = [];
  let first = configIdsOf(journal.get('router', router) ?? { spec: {} });
  for await (const row of changesOf(journal, 'router', router, undefined, after)) {
    assignments.push({ index: row.index, configs: row.type === 'deleted' ? [] : configIdsOf(row.entity) });
    const earlier = contentBefore(row);
    first = earlier === null ? [] : configIdsOf(earlier ?? row.entity);
  }
  const configsAt = (row: number) => assignments.find(({ index }) => index < row)?.configs ?? first;
  const concerns = (row: ChangeRow): boolean => {
    const earlier = contentBefore(row);
    if (!configsAt(row.index).includes(row.entity.id)) return false;
    return (
      earlier == null ||
      row.type === 'deleted' ||
      !isDeepStrictEqual(dataOfConfig(earlier, router), dataOfConfig(row.entity, router))
    );
  };
  const configs = new Set([first, ...assignments.map((each) => each.configs)].flat());
  yield* merged([
    changesOf(journal, 'router', router, before, after),
    ...Array.from(configs, (id) => matching(changesOf(journal, 'config', id, before, after), concerns)),
  ]);
}

async function* merged(sources: readonly AsyncGenerator<ChangeRow>[]): AsyncGenerator<ChangeRow> {
  const heads = new Map<AsyncGenerator<ChangeRow>, ChangeRow>();
  const advance = async (source: AsyncGenerator<ChangeRow>): Promise<void> => {
    const { done, value } = await source.next();
    if (done) heads.delete(source);
    else heads.set(source, value);
  };
  for (const source of sources) await advance(source);
  while (heads.size > 0) {
    const [source, row] = heads.entries().reduce((newest, each) => (each[1].index > newest[1].index ? each : newest));
    yield row;
    await advance(source);
  }
}
