/** Opens the console. The screens are loaded only then, so that other commands start fast. */

import { softwareVersion } from '../../messaging/version.js';
import type { StageFlags } from '../rollout/flows/plan.js';
import type { Session } from '../session/session.js';
import type { CommandContext } from '../terminal/context.js';
import type { Clusters, Origin } from './state/clusters.js';
import type { ProcessControl } from './state/processes.js';

export const themes = ['dark', 'light', 'colour-blind', 'none'] as const;

export interface ConsoleCluster extends Session {
  readonly cluster: string;
  readonly operator: string;
  readonly origin?: Origin;
  readonly clusters?: Clusters;
  readonly processControl?: ProcessControl;
}

export interface ConsoleLook extends Pick<StageFlags, 'defaultStages' | 'defaultBakeMs'> {
  readonly readOnly: boolean;
  readonly theme?: (typeof themes)[number];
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
