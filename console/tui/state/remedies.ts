/** Adapts the commands in a remedy to the console. */
import { aimedText } from '../../presentation/aimed-commands.js';
import { commandHint } from '../key-bindings.js';

const ofPalette =
  /(?<=^|`|: )quorate (deploy (?:add|remove|plan|renew|upgrade|finalize|rollback)\b|auth push\b|import )/gu;

/** Names the palette for the commands that it runs, and adds the console's `flags` to those that need a shell. */
export function consoleRemedy(remedy: string, paletteKey: string, flags: string | undefined): string {
  return aimedText(
    remedy.replace(ofPalette, (_all, name: string) => commandHint(paletteKey, name)),
    flags,
  );
}
