import type { NodeStatus } from '../../../wire/schemas/status.js';
import { newerThan, recoveryLine, saveModelLine, viewOfRecovery } from '../../operations/recovery.js';
import type { RemedyCommands } from '../word/commands.js';

export interface RecoveryAdvice {
  /** The advice that must be followed before any other step; empty if there is none. */
  readonly first: string;
  /** Completes "If they are permanently lost,". Undefined if no running controller has a log. */
  readonly ifLost: string | undefined;
}

export function recoveryAdvice(running: readonly NodeStatus[], commands: RemedyCommands): RecoveryAdvice {
  const view = viewOfRecovery(running);
  const chosen = view.survivors.find(({ node }) => node === view.recommended);
  if (chosen === undefined) return { first: '', ifLost: undefined };
  const newer = newerThan(view, chosen);
  const [holder] = newer;
  const first =
    holder &&
    `${holder.node} holds writes that ${chosen.node} lacks, so first save its model: ${saveModelLine(holder)}. `;
  const leaving = newer.map(({ node }) => node);
  const recover = holder || chosen.removed ? `\`${recoveryLine(chosen, leaving)}\`` : commands.recover;
  const steps = [
    chosen.isFull ? `free space on the data disk of ${chosen.node}, and then ` : '',
    `run ${recover}`,
    holder ? ', and then `quorate restore FILE`' : '',
  ];
  return { first: first ?? '', ifLost: `${steps.join('')}.` };
}
