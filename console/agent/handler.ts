/** Presents the files of one rule as a handler of `onConfig`. */
import type { RenderingHandler } from '../../messaging/clients/router/config/config-handler.js';
import type { ManagedFiles } from './managed-files.js';

/** One attempt reloads at most the previous files, the new ones twice, and the previous ones again. */
const reloadsMax = 4;
/**
 * One attempt renders the new data up to three times and the previous data twice. Comparing with earlier data counts as one more.
 */
const rendersMax = 6;
/** Besides the renders and the reloads, one attempt runs `check` at most twice and `health` at most twice. */
const otherCommandsMax = 4;
/** Time for writing the files of one attempt, and for ending a command that has exceeded its limit. */
const overheadMs = 15_000;

export function handlerFor(managed: ManagedFiles): RenderingHandler {
  const { files, health, timeout, healthDelay, healthInterval, probation, contactTimeout, onRemove } = managed.rule;
  return {
    apply: (data, call) => managed.apply(data, call),
    health: health === undefined ? undefined : ({ signal }) => managed.checkHealth(signal),
    rendering: managed,
    onRemove,
    applyTimeoutMs:
      (rendersMax * files.length + otherCommandsMax) * timeout + reloadsMax * (timeout + healthDelay) + overheadMs,
    healthTimeoutMs: (files.length + otherCommandsMax) * timeout + healthDelay + overheadMs,
    contactTimeoutMs: contactTimeout,
    healthIntervalMs: healthInterval,
    probationMs: probation,
  };
}
