/** The user's own folders, according to the XDG Base Directory Specification. */
import { homedir } from 'node:os';
import path from 'node:path';

const folders = {
  config: ['XDG_CONFIG_HOME', '.config'],
  state: ['XDG_STATE_HOME', '.local/state'],
  cache: ['XDG_CACHE_HOME', '.cache'],
} as const;

type Environment = Readonly<Record<string, string | undefined>>;

export function userFolder(kind: keyof typeof folders, env: Environment): string {
  const [variable, usual] = folders[kind];
  return path.join(env[variable] || path.join(homeFolder(), usual), 'quorate');
}

/**
 * Returns the user's home folder. A container may run under an unknown user without a home. The root folder is then a
 * safe fallback, because no other user can write there.
 */
export function homeFolder(): string {
  try {
    return homedir();
  } catch {
    return path.resolve('/');
  }
}
