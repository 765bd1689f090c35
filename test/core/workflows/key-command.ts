/**
 * Simulates, in virtual time, the reports that the leader receives from the command that revokes a controller's key.
 */
import type { KeyReport } from '../../../messaging/wire/schemas/operations.js';
import type { World } from './world.js';

export const refusedEverywhere: KeyReport = { state: 'refused', sentence: 'tested on 3 servers' };
const revokesInMs = 300;

export interface KeyCommand {
  /** The controller that was the leader when the command revoked the key. Undefined until the key is revoked. */
  revokedUnder?: string | null;
}

/**
 * Installs the simulated command, which begins when the leader first polls for its report. `cutOff` is the controller
 * that loses its connection, if any.
 */
export function startKeyCommand(world: World, cutOff: string | null, last = refusedEverywhere): KeyCommand {
  const command: KeyCommand = {};
  let beganAt: number | undefined;
  world.keyReport = () => {
    beganAt ??= world.clock.now();
    if (world.clock.now() - beganAt < revokesInMs) return { report: { state: 'working', sentence: '' }, ageMs: 50 };
    command.revokedUnder ??= world.leader;
    if (cutOff !== null) world.disconnect(cutOff);
    return { report: last, ageMs: 50 };
  };
  return command;
}
