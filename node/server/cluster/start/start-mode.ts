/** Decides how a controller starts, from its settings and the contents of its data directory. */
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { decideStart, type StartAction } from '../../../member/start/decide-start.js';
import { inspectDirectory } from '../../../storage/index.js';
import type { ControllerConfig } from '../../config.js';

const modeOfAction = {
  'start-blank': 'blank',
  'start-member': 'member',
  'serve-as-removed': 'removed',
  bootstrap: 'bootstrap',
  restore: 'restore',
  'begin-standalone': 'begin-standalone',
  'start-standalone': 'start-standalone',
} as const satisfies Record<Exclude<StartAction, 'recover'>, string>;

export type StartMode = (typeof modeOfAction)[keyof typeof modeOfAction];

/**
 * Returns the start mode, and the settings that have no effect on this directory (`ignored`). The caller must hold the
 * lock of the directory.
 * @throws QuorateError if the start-up table refuses the start
 */
export function decideStartMode(config: ControllerConfig): { how: StartMode; ignored: readonly string[] } {
  const outcome = decideStart(inspectDirectory(config.dataDirectory, { lockedByUs: true }), {
    clusterName: config.cluster,
    nodeId: config.nodeId,
    bootstrap: config.bootstrap,
    standalone: config.standalone,
    restoreFrom: config.restoreFrom,
    recover: false,
  });
  if (outcome.outcome === 'refuse') throw new QuorateError(outcome.code, outcome.found, { remedy: outcome.remedy });
  if (outcome.outcome === 'recover')
    throw new QuorateError('ambiguous-state', 'starting a controller cannot begin a recovery; use `quorate recover`');
  return { how: modeOfAction[outcome.outcome], ignored: outcome.ignored };
}
