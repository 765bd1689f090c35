/** Remembers the members that `quorate deploy uninstall` has stopped, so that the status does not advise starting them. */
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { Context } from '../../context/index.js';

export class UninstalledMembers {
  readonly #storage: Context['storage'];

  constructor({ storage }: Pick<Context, 'storage'>) {
    this.#storage = storage;
  }

  get ids(): string[] | undefined {
    return this.#storage.raft.notes().uninstalled;
  }

  add(id: string): void {
    const members = [...new Set([...(this.ids ?? []), id])].filter((each) =>
      this.#storage.model.record('member', each),
    );
    this.#save(members);
  }

  heard({ node, state }: Pick<NodeStatus, 'node' | 'state'>): void {
    if (state !== 'stopping' && this.ids?.includes(node)) this.#save(this.ids.filter((id) => id !== node));
  }

  #save(ids: string[]): void {
    this.#storage.raft.note({ uninstalled: ids.length === 0 ? undefined : ids });
  }
}
