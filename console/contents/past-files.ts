/** Fetches what is needed to show the files in past changes, and in the plan of an undo. */
import type { ApiClient } from '../../messaging/clients/api/client.js';
import type { PastChange, UndoPlan } from '../../messaging/wire/schemas/changes.js';
import { loadChanges } from './download.js';

type Client = Pick<ApiClient, 'request'>;

/** The pairs of values to compare for a change of a config. Staged data is compared with the stable data. */
function sidesOf({ before, entity }: PastChange): readonly (readonly [unknown, unknown])[] {
  if (entity.kind !== 'config') return [];
  const [was, is] = [before?.spec ?? {}, entity.spec];
  return [
    [was['data'], is['data']],
    ...[was['next'], is['next']].flatMap((next) => (next ? [[is['data'], next] as const] : [])),
  ];
}

export const loadPastFiles = (client: Client, changes: readonly PastChange[], isWhole = false): Promise<void> =>
  loadChanges(client, changes.flatMap(sidesOf), isWhole);

export function loadUndoFiles(client: Client, { change, steps, obstacles }: UndoPlan): Promise<void> {
  const changes = [change, ...obstacles.flatMap(({ later }) => later ?? [])];
  const ofSteps = steps.filter(({ kind }) => kind === 'config').map(({ before, after }) => [before, after] as const);
  return loadChanges(client, [...changes.flatMap(sidesOf), ...ofSteps], true);
}
