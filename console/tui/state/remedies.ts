/** Adapts the commands in a remedy to the console. */
import { type Aim, aimedText } from '../../presentation/aimed-commands.js';
import { commandHint } from '../key-bindings.js';

const ofPalette =
  /(?<=^|`|: )quorate (deploy (?:add|remove|plan|renew|upgrade|finalize|rollback)\b|auth push\b|import )/gu;

/** Names the palette for the commands that it runs, and aims those that need a shell. */
export function consoleRemedy(remedy: string, paletteKey: string, aim: Aim | undefined): string {
  return aimedText(
    remedy.replace(ofPalette, (_all, name: string) => commandHint(paletteKey, name)),
    aim,
  );
}

/** Adapts a reason, a finding or an error. The sentence of a finding may name a command too. */
export function withConsoleRemedy<Item extends { readonly remedy: string; readonly sentence?: string }>(
  item: Item,
  paletteKey: string,
  aim: Aim | undefined,
): Item {
  const sentence = item.sentence === undefined ? {} : { sentence: aimedText(item.sentence, aim) };
  return { ...item, ...sentence, remedy: consoleRemedy(item.remedy, paletteKey, aim) };
}
