/** Adapts the commands in a remedy to the console. */

import { type Aim, aimedText, isForAnotherHost } from '../../presentation/aimed-commands.js';
import { suggestedCommands } from '../../presentation/suggested-commands.js';
import { commandHint } from '../key-bindings.js';

const ofPalette =
  /(?<=^|`|: )quorate (deploy (?:add|remove|plan|renew|upgrade|finalize|rollback)\b|auth push\b|import )/gu;

/** The commands that the palette spells differently. One with further flags, or a quoted name, needs a shell. */
const inPalette: readonly (readonly [shell: RegExp, palette: string])[] = [
  [/^members ((?:join|remove|replace|promote|demote|transfer)(?: \w[\w-]*)*)$/u, '$1'],
  [/^operations ((?:watch|cancel|resume)(?: \w[\w-]*)?)$/u, '$1'],
  [/^(members|routers|operations|migrate|recover|rollout (?:resume|promote|abort))$/u, '$1'],
  [/^(recover \w[\w-]*)$/u, '$1'],
  [/^model (undo [\w@]+)$/u, '$1'],
  [/^model history$/u, 'changes'],
  [/^status$/u, 'overview'],
  [/^rollout status$/u, 'rollout'],
  [/^routers ((?:retry|inspect) \w[\w-]*)$/u, '$1'],
  [/^model update router (\w[\w-]*) --set disabled=false$/u, 'enable $1'],
  [/^routers adopt$/u, 'adopt'],
  [/^routers --offline$/u, 'routers offline'],
  [/^snapshot create$/u, 'snapshot'],
  [/^snapshot list$/u, 'backups'],
  [/^(restore \w[\w.-]*\.snapshot)$/u, '$1'],
  [/^restore FILE$/u, 'restore ./FILE'],
];

/**
 * Names the palette for the commands that it has, and aims those that need a shell.
 * @param newest the id of the newest operation, which the palette offers without it
 */
export function consoleRemedy(remedy: string, paletteKey: string, aim: Aim | undefined, newest?: string): string {
  const respelled = suggestedCommands(remedy).reduceRight((text, { start, end, words: [program, ...words] }) => {
    const line = words.filter((word) => words[0] !== 'operations' || word !== newest).join(' ');
    const found = inPalette.find(([shell]) => shell.test(line));
    if (program !== 'quorate' || found === undefined || isForAnotherHost(text.slice(end))) return text;
    return text.slice(0, start) + commandHint(paletteKey, line.replace(...found)) + text.slice(end);
  }, remedy);
  return aimedText(
    respelled.replace(ofPalette, (_all, name: string) => commandHint(paletteKey, name)),
    aim,
  );
}

/** Adapts a reason, a finding or an error. The sentence of a finding may name a command too. */
export function withConsoleRemedy<Item extends { readonly remedy: string; readonly sentence?: string }>(
  item: Item,
  paletteKey: string,
  aim: Aim | undefined,
  newest?: string,
): Item {
  const sentence = item.sentence === undefined ? {} : { sentence: aimedText(item.sentence, aim) };
  return { ...item, ...sentence, remedy: consoleRemedy(item.remedy, paletteKey, aim, newest) };
}
