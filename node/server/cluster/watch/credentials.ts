/**
 * Tests whether this controller's credentials allow everything that a member needs. A test is necessary because a client
 * cannot read its permissions from NATS.
 */
import type { Context } from '../../context/index.js';

/** Maximum number of denied subjects to remember. */
const deniedMax = 32;

export class CredentialTrial {
  readonly #context: Context;
  /** Subjects that NATS refused since they were last tried. */
  readonly #denied = new Set<string>();

  constructor(context: Context) {
    this.#context = context;
  }

  /** Records a denied subject. NATS reports denials in the connection's status events. */
  denied(subject: string): void {
    if (this.#denied.size < deniedMax) this.#denied.add(subject);
  }

  /**
   * Tries the subjects that a member needs, and returns those that NATS denies. NATS reports a denial before it answers
   * the next ping.
   */
  async run(peer: string): Promise<string[]> {
    const { connections, subjects, nodeId: own } = this.#context;
    const { control, bulk, service } = connections;
    this.#denied.clear();
    // Empty messages are harmless: the peer only counts and drops them.
    control.publish(subjects.raft(peer, own, 'control'), new Uint8Array());
    bulk.publish(subjects.raft(peer, own, 'bulk'), new Uint8Array());
    const ignore = (): void => undefined;
    const heard = [
      control.subscribe(subjects.raftTo(own, 'control'), { callback: ignore }),
      bulk.subscribe(subjects.raftTo(own, 'bulk'), { callback: ignore }),
      service.subscribe(subjects.apiTo('leader'), { queue: 'credential-trial', max: 1, callback: ignore }),
    ];
    await Promise.all([control.flush(), bulk.flush(), service.flush()]);
    // Denials arrive before the answers to the flushes, but are delivered one turn of the event loop later.
    await new Promise((resolve) => setImmediate(resolve));
    for (const subscription of heard) subscription.unsubscribe();
    return [...this.#denied];
  }
}
