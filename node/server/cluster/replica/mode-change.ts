/**
 * Replaces the replica of a running controller when a migration turns a standalone controller into a cluster, or the
 * reverse.
 */
import { pollUntil } from '../../../../messaging/util/poll.js';
import type { ModeChange } from '../../../storage/index.js';
import type { Context } from '../../context/index.js';
import type { LocalReplica } from './local-replica.js';

/**
 * How long to wait for leadership after the change. A single voter elects itself immediately unless something is wrong.
 */
const modeChangeLeadMaxMs = 10_000;
const modeChangePollMs = 5;

/**
 * Changes the mode of the storage, and starts the replica for the new mode.
 * @throws QuorateError if the change failed before it was committed. The controller then serves as before.
 */
export async function changeMode(
  context: Context,
  replica: LocalReplica,
  services: { setLeading(leading: boolean): void; refresh(): void },
  change: ModeChange,
): Promise<void> {
  const { storage, log, clock, config, state, events, signals } = context;
  const { onModeStep } = config;
  const prepared = await storage.prepareModeChange(change, onModeStep);
  const was = storage.raft.standalone();
  replica.current?.stop();
  try {
    prepared.commit(onModeStep);
  } catch (error) {
    // Once the change is committed, only a restart can finish it.
    if (storage.raft.standalone() !== was) context.onFatal(error);
    else await serveAs(was);
    throw error;
  }
  log.info('switched between standalone and cluster mode', {
    indexType: change.indexType,
    epoch: change.timeline.epoch,
  });
  services.setLeading(false);
  events.restart(change.index);
  await serveAs(!was, modeChangeLeadMaxMs);

  /** Resolves when the controller leads, or after the timeout. A standalone controller leads at once. */
  async function serveAs(standalone: boolean, timeoutMs = Number.POSITIVE_INFINITY): Promise<void> {
    if (state.now === 'stopping') return;
    if (standalone) {
      state.now = 'standalone';
      replica.createStandalone().start();
    } else {
      state.now = 'member';
      const member = replica.createMember();
      member.start();
      // A single voter need not wait for an election timeout.
      member.campaign();
    }
    services.refresh();
    signals.emit('statusDue');
    const leads = (): boolean => replica.current?.leadership().role === 'leader';
    await pollUntil(leads, { timeoutMs, everyMs: modeChangePollMs, clock });
  }
}
