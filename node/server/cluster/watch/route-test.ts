/**
 * Finds the NATS servers through which this controller does not answer. A route that drops bytes stays open for a minute
 * or more, and if it leads to a server without a controller, nothing else shows it.
 */
import type { Context } from '../../context/index.js';

/** Each test logs in at every server. */
const testAgainMs = 5_000;

type Sources = Pick<Context, 'viewOtherServers' | 'nodeId' | 'clock'>;

export class RouteTest {
  readonly #sources: Sources;
  #testedAtMs = Number.NEGATIVE_INFINITY;
  #lost: readonly string[] = [];

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Returns the result of the last test, and repeats the test while there is a suspicion. */
  lostServers(isSuspected: boolean): readonly string[] {
    const nowMs = this.#sources.clock.monotonicMs();
    if (!isSuspected) this.#lost = [];
    else if (nowMs - this.#testedAtMs >= testAgainMs) {
      this.#testedAtMs = nowMs;
      void this.#test();
    }
    return this.#lost;
  }

  async #test(): Promise<void> {
    const { viewOtherServers, nodeId } = this.#sources;
    const views = (await viewOtherServers?.()) ?? [];
    this.#lost = views.flatMap(({ server, statuses }) => (statuses.some(({ node }) => node === nodeId) ? [] : server));
  }
}
