/** Checks every write on the leader against the rules for stored files and windows that the state machine cannot check. */

import { referencesOf } from '../../../messaging/contents/references.js';
import { needsPlainData, plainReaderRefusal } from '../../../messaging/rules/model/plain-readers.js';
import { ignoredWindowError } from '../../../messaging/rules/rollout/windows.js';
import { afterWrites, type PendingWrite } from '../../../messaging/rules/rollout-policy/pending-writes.js';
import type { QuorateError } from '../../../messaging/wire/errors.js';
import { configIdsOf } from '../../../messaging/wire/kinds/config.js';
import { windowsOf } from '../../../messaging/wire/kinds/window.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import { type EntityCommand, type ModelStore, pendingWriteOf, subjectOf } from '../../model/index.js';

export interface RouterAbilities {
  /** Whether the router has connected with a version that cannot fetch contents. */
  isPlainOnly(router: string): boolean;
  isRefused(router: string): boolean;
  ignoresWindow(router: string): boolean;
}

const hasReferences = ({ kind, patch }: PendingWrite): boolean => referencesOf({ kind, spec: patch.spec }).length > 0;

export class ReferenceGuard {
  readonly #model: ModelStore;
  readonly #routers: () => RouterAbilities;
  /** The writes in flight count too, because two writes that are valid separately can together give a router a stored file. */
  readonly #inFlight = new Set<PendingWrite>();

  constructor(model: ModelStore, routers: () => RouterAbilities) {
    this.#model = model;
    this.#routers = routers;
  }

  /**
   * Checks several writes together, so that a command is not refused after some of its writes.
   * @param sparesRefused whether to ignore refused routers. They receive no data, and must not keep a rollout from ending.
   */
  refusalOf(given: readonly PendingWrite[], sparesRefused = false): QuorateError | null {
    const model = this.#model;
    const routers = this.#routers();
    const windowed = given.filter(({ kind, patch }) => kind === 'router' && patch.spec?.['window'] != null);
    const ignoring = windowed.filter(({ id }) => routers.ignoresWindow(id) && !windowsOf(model.get('router', id)));
    if (ignoring.length > 0 && !sparesRefused) return ignoredWindowError(ignoring.map(({ id }) => id));
    const isPlainOnly = (id: string) => routers.isPlainOnly(id) && !(sparesRefused && routers.isRefused(id));
    const usersOf = (write: PendingWrite) => {
      if (hasReferences(write)) return model.referrers('config', write.id, Number.MAX_SAFE_INTEGER);
      return write.patch.spec?.['configs'] === undefined ? [] : [write];
    };
    const readersOf = (writes: readonly PendingWrite[]) =>
      writes.flatMap(usersOf).filter((each) => needsPlainData(each, isPlainOnly));
    const assigning = this.#inFlight.values().filter((write) => write.kind !== 'config');
    const readers = [...readersOf(given), ...(given.some(hasReferences) ? readersOf([...assigning]) : [])];
    if (readers.length === 0) return null;
    const writes = [...this.#inFlight, ...given];
    const held = [...new Map(readers.map((each) => [entityKey(each), each])).values()].flatMap(
      ({ kind, id }) => model.get(kind, id) ?? [],
    );
    const ids = [...held, ...writes.map(({ patch: { spec = {} } }) => ({ spec }))].flatMap((each) => configIdsOf(each));
    const before = [...held, ...[...new Set(ids)].flatMap((id) => model.get('config', id) ?? [])];
    return plainReaderRefusal(before, afterWrites(before, writes), isPlainOnly);
  }

  /** Proposes a command unless it is refused. A retry gets the outcome of the first request. */
  guarded<Result>(command: EntityCommand, propose: () => Promise<Result>): Promise<Result> {
    const subject = subjectOf(command);
    if (
      subject.spec?.['configs'] === undefined &&
      subject.spec?.['window'] == null &&
      referencesOf(subject).length === 0
    )
      return propose();
    const write = pendingWriteOf(command);
    const refusal = this.refusalOf([write], command.rollout !== undefined);
    if (refusal !== null && this.#model.outcomeOf(command.requestId) === undefined) return Promise.reject(refusal);
    this.#inFlight.add(write);
    return propose().finally(() => this.#inFlight.delete(write));
  }
}
