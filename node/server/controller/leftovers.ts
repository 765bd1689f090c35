/** Reads from the model what is left to do after a recovery or a restore. Only the leader reports it. */

import { absentHosts, isPushedAfter, noHosts } from '../../../messaging/rules/registers/host-register.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { descendsFrom, endOf } from '../../model/history.js';
import { storedOperations } from '../../model/operations.js';
import { scheduledCheck } from '../cluster/start/initialize-from-snapshot.js';
import type { Context } from '../context/index.js';
import type { KeyRegister } from '../fleet/enrolment/register.js';

export class Leftovers {
  readonly #context: Context;
  readonly #register: KeyRegister;
  #account: string | undefined;
  #hadBackups: boolean | undefined;
  /** Each recovery begins a timeline, so the operations are searched once for each. */
  #recovery: { readonly timeline: string | undefined; readonly id: string | undefined } | undefined;

  constructor(context: Context, register: KeyRegister) {
    this.#context = context;
    this.#register = register;
  }

  of(status: NodeStatus): NodeStatus['leftovers'] {
    const { clusterId, succeeds, members, raft, position } = status;
    const { state, storage, config } = this.#context;
    if (!state.isLeading || !state.hasModel || raft === null) return undefined;
    const { model } = storage;
    const isSuccessor = succeeds !== undefined;
    this.#hadBackups ??=
      isSuccessor &&
      storedOperations(model).some(({ findings }) => findings.some(({ check }) => check === scheduledCheck));
    const hasRegister = config.routerSigningKeyFile !== undefined;
    const hosts = hasRegister ? (model.record('hosts', this.#readAccount()) ?? noHosts) : undefined;
    const ids = members.map(({ id }) => id);
    const isDeployed = hosts !== undefined && config.place?.platform === 'systemd';
    const disaster = this.#recoveryId(position?.timeline.id) ?? (isSuccessor ? (clusterId ?? undefined) : undefined);
    const found = {
      disaster,
      absentHosts: isDeployed ? absentHosts(hosts, ids, raft.configuration.removed ?? []) : [],
      isPushDue: hosts !== undefined && disaster !== undefined && !isPushedAfter(hosts, disaster),
      hadBackups: this.#hadBackups,
    };
    return found.absentHosts.length > 0 || found.isPushDue || found.hadBackups ? found : undefined;
  }

  /** What lets the status tell whether a controller that a recovery has left behind holds anything that was lost. */
  ofSurvivors(heard: () => readonly NodeStatus[]): Pick<NodeStatus, 'lastChange' | 'superseded'> {
    const { state, storage } = this.#context;
    if (state.isLeftBehind && state.now === 'removed') {
      const meta = storage.model.meta();
      const hasWholeLog = meta !== undefined && meta.position.index >= storage.raft.lastIndex();
      return hasWholeLog && meta.history ? { lastChange: endOf(meta.history) } : {};
    }
    if (!state.isLeading || !state.hasModel) return {};
    const superseded = heard().flatMap(({ node, lastChange }) =>
      lastChange && descendsFrom(storage.model, lastChange) ? node : [],
    );
    return superseded.length > 0 ? { superseded } : {};
  }

  #recoveryId(timeline: string | undefined): string | undefined {
    if (this.#recovery === undefined || this.#recovery.timeline !== timeline) {
      const operations = storedOperations(this.#context.storage.model);
      const recoveries = operations.filter(({ parameters }) => parameters.workflow === 'recover');
      this.#recovery = { timeline, id: recoveries.toSorted((a, b) => b.startedAt - a.startedAt)[0]?.id };
    }
    return this.#recovery.id;
  }

  #readAccount(): string {
    // The key file may be in the middle of being replaced. The next status tries again.
    this.#account ??= tryOr(() => this.#register.account(), undefined);
    return this.#account ?? '';
  }
}
