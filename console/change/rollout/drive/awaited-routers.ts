/** Selects the routers to wait for, if the wait must not cover all routers that the change concerns. */
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { reportOf } from '../../../../messaging/rules/rollout/programs.js';
import { applyStateOf } from '../../../../messaging/rules/rollout/reports.js';
import { entityKey } from '../../../../messaging/wire/model/entity-key.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { isCurrent } from '../../../../messaging/wire/schemas/running-configs.js';
import { allRouters } from '../../../client/read-routers.js';
import { type Described, readConfigs } from './own-configs.js';

export class AwaitedRouters {
  /** The routers that the last `read` has left out, because they reject only entities that are not in the files. */
  foreign: readonly string[] = [];
  /** The online routers that the last `read` has left out, because they are on the other timeline. */
  unadopted: ReadonlySet<string> = new Set();
  readonly client: ApiClient;
  readonly files: Described | undefined;
  readonly otherTimeline: string | undefined;

  /** @param files the contents of the command's files; given only if the command has written nothing */
  constructor(client: ApiClient, files: Described | undefined, otherTimeline: string | undefined) {
    this.client = client;
    this.files = files;
    this.otherTimeline = otherTimeline;
  }

  get isPartial(): boolean {
    return this.files !== undefined || this.otherTimeline !== undefined;
  }

  async read(): Promise<readonly string[]> {
    const { client, files, otherTimeline } = this;
    const all = await allRouters(client, { missing: true });
    const others = all.filter(({ online, position }) => online && position && position.timeline.id === otherTimeline);
    this.unadopted = new Set(others.map(({ id }) => id));
    const fleet = all.filter(({ id }) => !this.unadopted.has(id));
    if (files === undefined) return fleet.map(({ id }) => id);
    const { routers, foreign } = await routersOfFiles(client, fleet, files);
    this.foreign = foreign;
    return routers;
  }
}

/**
 * Selects the routers that a run without changes waits for. A router that is still applying or rejecting something outside the
 * files is left out, and is judged only by its configs. `foreign` lists the routers that reject something outside the files.
 */
async function routersOfFiles(client: ApiClient, fleet: readonly RouterView[], described: Described) {
  const keys = new Set(described.entities.map(entityKey));
  const isOpen = described.entities.some(({ kind }) => !['router', 'config', 'configType'].includes(kind));
  const usesOthers = (view: RouterView): boolean => isOpen && reportOf(view)?.isAgent !== true;
  const views = fleet.filter((view) => described.configs.has(view.id) || usesOthers(view));
  const isForeign = (view: RouterView): boolean => {
    const rejected = reportOf(view)?.rejected ?? [];
    const isOwn = ({ kind, id }: (typeof rejected)[number]): boolean =>
      keys.has(entityKey({ kind, id })) || (kind === 'config' && described.configs.get(view.id)?.isWhole === true);
    return view.online && rejected.length > 0 && !rejected.some(isOwn);
  };
  const behind = views.filter((view) => view.online && !usesOthers(view) && applyStateOf(view) === 'pending');
  const configs = behind.length === 0 ? [] : await readConfigs(client, undefined, described);
  const lacking = new Set(configs.flatMap(({ router, row, isOwn }) => (isOwn && !isCurrent(row) ? router : [])));
  const foreign = fleet.filter(isForeign).map(({ id }) => id);
  const leftOut = new Set([...foreign, ...behind.flatMap(({ id }) => (lacking.has(id) ? [] : id))]);
  return { routers: views.flatMap(({ id }) => (leftOut.has(id) ? [] : id)), foreign };
}
