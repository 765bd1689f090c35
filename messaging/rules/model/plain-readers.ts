/**
 * Keeps references to stored files away from readers that cannot fetch contents. Those readers are the routers of earlier
 * releases, and services, because any router may read a service's configs without having fetched their files. Pure.
 */
import { hasReferences, rootsIn } from '../../contents/references.js';
import { QuorateError } from '../../wire/errors.js';
import { configIdsOf } from '../../wire/kinds/config.js';
import type { Entity } from '../../wire/schemas/model.js';
import { namesText } from '../rollout/reports.js';

type Holder = Pick<Entity, 'kind' | 'id' | 'name' | 'spec'>;

export const needsPlainData = (
  { kind, id }: Pick<Entity, 'kind' | 'id'>,
  isPlainOnly: (router: string) => boolean,
): boolean => kind === 'service' || (kind === 'router' && isPlainOnly(id));

/** The first config of a router or service that has a reference, in its stable or its staged data. */
export function configWithReferences(
  holder: Pick<Entity, 'spec'>,
  configOf: (id: string) => Entity | undefined,
): Entity | undefined {
  return configIdsOf(holder)
    .values()
    .map(configOf)
    .find((config) => hasReferences(config?.spec));
}

/** Refuses a change that would give a new reference to a reader that cannot fetch contents. */
export function plainReaderRefusal(
  before: readonly Entity[],
  after: readonly Entity[],
  isPlainOnly: (router: string) => boolean,
): QuorateError | null {
  const [had, has] = [rootsByReader(before, isPlainOnly), rootsByReader(after, isPlainOnly)];
  const exposed = [...has].filter(([key, { roots }]) => roots.some((root) => !had.get(key)?.roots.includes(root)));
  return exposed.length === 0
    ? null
    : plainReaderError(
        exposed.map(([, { holder }]) => holder),
        'would get stored files',
      );
}

function rootsByReader(model: readonly Entity[], isPlainOnly: (router: string) => boolean) {
  const roots = new Map(model.filter(({ kind }) => kind === 'config').map(({ id, spec }) => [id, rootsIn(spec)]));
  return new Map(
    model
      .filter((holder) => needsPlainData(holder, isPlainOnly))
      .map((holder) => [
        `${holder.kind}/${holder.id}`,
        { holder, roots: configIdsOf(holder).flatMap((id) => roots.get(id) ?? []) },
      ]),
  );
}

export function readersText(readers: readonly Pick<Holder, 'kind' | 'name'>[]): string {
  return [...Map.groupBy(readers, ({ kind }) => kind)]
    .map(
      ([kind, all]) =>
        `the ${kind}${all.length > 1 ? 's' : ''} ${namesText(
          all.map(({ name }) => name),
          all.length,
        )}`,
    )
    .join(' and ');
}

export const plainReaderRemedy = (readers: readonly Pick<Holder, 'kind'>[]): string =>
  [
    readers.some(({ kind }) => kind === 'router') && 'Upgrade the routers to 0.13.0 or later.',
    readers.some(({ kind }) => kind === 'service') && 'Give the config to routers, and not to services.',
  ]
    .filter(Boolean)
    .join(' ');

function plainReaderError(readers: readonly Holder[], what: string): QuorateError {
  return new QuorateError(
    'unsupported-version',
    `${readersText(readers)} ${what}, but can use only plain data`,
    `${plainReaderRemedy(readers)} Or apply the config's files with \`quorate apply\`, which stores them as plain data for such readers.`,
  );
}
