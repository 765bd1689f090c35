/** Opens the console. The screens are loaded only then, so that other commands start fast. */

import { softwareVersion } from '../../messaging/version.js';
import type { StageFlags } from '../change/rollout/plan/stage-flags.js';
import type { Session } from '../session/session.js';
import type { CommandContext } from '../terminal/context.js';
import type { ConsoleOptions } from './screens/app.js';
import type { ThemeName } from './theme.js';

type ConsoleCluster = Session &
  Pick<ConsoleOptions, 'cluster' | 'operator' | 'origin' | 'own' | 'clusters' | 'processControl'>;

export interface ConsoleLook extends Pick<StageFlags, 'defaultStages' | 'defaultBakeMs'> {
  readonly readOnly: boolean;
  readonly theme?: ThemeName;
  readonly noMouse: boolean;
  readonly keys?: string;
}

/** Resolves when the operator leaves the console: with the cluster to switch to, or with null to quit. */
export async function showConsole(
  { env }: CommandContext,
  on: ConsoleCluster,
  look: ConsoleLook,
): Promise<string | null> {
  const [{ runConsole }, { historyPath, readKeys }, { detectTheme }] = await Promise.all([
    import('./screens/app.js'),
    import('./files.js'),
    import('./terminal-background.js'),
  ]);
  const keymap = await readKeys(look.keys, env);
  const theme = (env['NO_COLOR'] ?? '') === '' ? (look.theme ?? (await detectTheme(env, process))) : 'none';
  return runConsole({
    ...on,
    readOnly: look.readOnly,
    stageDefaults: { sizes: look.defaultStages, bakeMs: look.defaultBakeMs },
    theme,
    mouse: !look.noMouse,
    keymap,
    historyPath: historyPath(env),
    version: softwareVersion,
  });
}
