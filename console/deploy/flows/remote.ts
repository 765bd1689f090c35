/** What the commands that change hosts through ssh have in common. */

import { shellOption } from '../../../messaging/util/shell-word.js';
import { type QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { folderFlags } from '../../auth/folder/folder-flags.js';
import type { PlannedHost } from '../../auth/folder/plan-file.js';
import type { AuthStore } from '../../auth/folder/store.js';
import { originOf } from '../../local/user.js';
import type { ClientSettings } from '../../session/session.js';
import type { CheckFlags } from '../../terminal/confirm.js';
import { type CommandContext, followUp } from '../../terminal/context.js';
import { done } from '../../terminal/output.js';
import { RemoteHost } from '../remote/remote-host.js';
import { type Progress, StoppedWithAdvice } from '../rolling/run.js';

export interface RemoteOptions extends ClientSettings, CheckFlags {
  readonly noFinalize?: boolean;
  readonly probationMs?: number;
  readonly sshUser: string;
  readonly only: string | undefined;
  readonly hostTimeoutMs: number;
  readonly directory: string;
}

export function progressOn({ out }: CommandContext): Progress {
  return {
    note: (line) => out.note(line),
    warn: (line) => out.warn(line),
    done: (step, detail) => out.note(`  ${done(out, step)}${detail === undefined ? '' : `. ${detail}`}`),
    during: (activity, work) => out.during(activity, work),
  };
}

export async function lockHost(
  { out, env, signal }: CommandContext,
  given: RemoteOptions,
  host: PlannedHost,
): Promise<RemoteHost> {
  const locking = RemoteHost.lock({ ...host, user: given.sshUser }, originOf(), {
    onWarning: (sentence) => out.warn(sentence),
    env,
    signal,
    timeoutMs: given.hostTimeoutMs,
  });
  const locked = await out.during(`Logging in to ${host.address}`, locking);
  if (locked.changedKey !== null) out.warn(`${locked.changedKey.cause}. ${locked.changedKey.remedy}`);
  return locked;
}

export function commandTo(
  verb: 'finalize' | 'rollback',
  context: CommandContext,
  given: RemoteOptions,
  store: AuthStore,
): string {
  return followUp(context, `deploy ${verb} ${shellOption('ssh', given.sshUser)}${folderFlags(store).dir}`);
}

export function withAdvice(error: unknown, prefix: string, advice: string): QuorateError {
  const { code, message, remedy } = toQuorateError(error);
  return new StoppedWithAdvice(code === 'check-failed' ? 'check-failed' : 'operation-failed', `${prefix}${message}`, {
    remedy: `${remedy}\n${advice}`.trim(),
    cause: error,
  });
}
