/** Decides how a controller starts, from its settings and the contents of its data directory. */
import { QuorateError } from '../../../messaging/errors.js';
import { decideStart, type StartAction } from '../../member/start/decide-start.js';
import { inspectDirectory } from '../../storage/index.js';
import type { ControllerConfig } from '../config.js';

export type StartMode =
  | 'blank'
  | 'bootstrap'
  | 'restore'
  | 'begin-standalone'
  | 'start-standalone'
  | 'member'
  | 'removed';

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
  return { how: startModeOf(outcome.outcome), ignored: outcome.ignored };
}

function startModeOf(action: StartAction): StartMode {
  switch (action) {
    case 'start-blank':
      return 'blank';
    case 'start-member':
      return 'member';
    case 'serve-as-removed':
      return 'removed';
    case 'bootstrap':
    case 'begin-standalone':
    case 'start-standalone':
    case 'restore':
      return action;
    case 'recover':
      throw new QuorateError('ambiguous-state', 'starting a controller cannot begin a recovery; use `quorate recover`');
  }
}
