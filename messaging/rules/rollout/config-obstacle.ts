/** Finds the fact in a router's report that keeps the router from running a config, whatever position it has reached. Pure. */
import { rulesType } from '../../wire/kinds/config.js';
import type { ConfigCause } from '../../wire/schemas/running-configs.js';
import { type AppliedReport, programOf } from './programs.js';

export interface Obstacle {
  readonly cause: ConfigCause;
  readonly reason: string;
}

/** @param config the id of the config that the router should run; if undefined, any config counts */
export function obstacleOf(report: AppliedReport | undefined, type: string, config?: string): Obstacle | undefined {
  if (report === undefined) return { cause: 'no-handler', reason: 'no rule or handler' };
  const program = programOf(report, type);
  if (program === undefined && programOf(report, rulesType)?.waiting)
    return { cause: 'pending', reason: 'new rules wait for the window' };
  if (program === undefined && report.isAgent) return { cause: 'no-rule', reason: 'no rule or handler' };
  const hasDrifted = report.programs.length === 0 ? report.drift !== undefined : program?.hasDrifted;
  if (hasDrifted) return { cause: 'edited', reason: 'a file was changed by hand' };
  const unproven = (config === undefined ? (program?.rejected ?? []) : report.rejected).find(
    ({ kind, id, unverified }) => unverified && kind === 'config' && id === (config ?? id),
  );
  if (unproven !== undefined) return { cause: 'unverified', reason: unproven.reason };
  if (program?.runs?.get(type) === 'unknown') return { cause: 'rejected', reason: 'no config could be loaded' };
  return undefined;
}
