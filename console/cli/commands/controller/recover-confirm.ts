/** Confirms `quorate recover`: the operator types or passes the id of the controller that continues. */

import { confirm, namedInScript, refuseUnnamed } from '../../output/confirm.js';
import type { CommandContext } from '../command.js';
import type { ConfirmFlags } from '../operations/confirm-flags.js';

export interface Given extends ConfirmFlags {
  readonly node: string | undefined;
  readonly leaveBehind: readonly string[] | undefined;
  readonly fromRemoved: boolean;
  readonly requestId: string | undefined;
}

export async function confirmNode({ out, signal }: CommandContext, given: Given, word: string): Promise<void> {
  refuseUnnamed(given, 'recover a cluster', word);
  const purpose = `continue with ${word} alone and remove all other members`;
  await confirm({ out, signal }, { action: 'recover', word, purpose, yes: given.yes, inScript: namedInScript(word) });
}
