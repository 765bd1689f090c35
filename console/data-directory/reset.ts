/** Empties the data directory of a stopped controller. */

import { basename, resolve } from 'node:path';
import { beforeReset } from '../../messaging/rules/health/advise/removed.js';
import { shellOperands, shellWord } from '../../messaging/util/shell-word.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { formatPosition } from '../../messaging/wire/position.js';
import * as storage from '../../node/storage/index.js';
import { type ConfirmFlags, confirm, namedInScript, refuseUnnamed } from '../terminal/confirm.js';
import type { CommandContext } from '../terminal/context.js';
import { type Output, pending } from '../terminal/output.js';

type Contents = ReturnType<typeof storage.contentsOf>;

type Given = ConfirmFlags & { readonly dataDirectory: string; readonly noBackup: boolean };

export async function confirmAndReset(context: CommandContext, given: Given): Promise<void> {
  const { out } = context;
  const directory = resolve(given.dataDirectory);
  // The first inspection must not create any file, not even the lock file.
  const first = inspectStopped(directory);
  const isPending = storage.pendingReset(directory) !== undefined;
  const found = storage.contentsOf(first);
  if (given.dryRun || (found.membership === 'blank' && !isPending))
    return printResetResult(out, directory, found, { reset: false, backup: null });
  const lock = storage.lockDirectory(directory);
  try {
    if (isPending) {
      const backup = storage.finishReset(lock) ?? null;
      return printResetResult(out, directory, found, { reset: true, backup });
    }
    // Examine the directory again under the lock, so that the confirmation describes its present contents.
    const held = storage.contentsOf(storage.inspectDirectory(directory, { lockedByUs: true }));
    await confirmReset(context, given, directory, held);
    const backup = storage.resetDirectory(lock, { keep: !given.noBackup, now: Date.now() });
    return printResetResult(out, directory, held, { reset: true, backup });
  } finally {
    lock.release();
  }
}

export function noSuchDirectory(directory: string): QuorateError {
  return new QuorateError('invalid-config', `there is no directory ${directory}`, {
    remedy: 'Name the data directory of a controller with --data-dir.',
  });
}

/** @throws QuorateError unless the directory exists, and no process uses it */
export function inspectStopped(directory: string) {
  const found = storage.inspectDirectory(directory);
  if (!found.exists) throw noSuchDirectory(directory);
  if (!found.locked) return found;
  throw new QuorateError('data-dir-locked', `another process is using the data directory ${directory}`, {
    remedy: 'Stop that controller first.',
  });
}

async function confirmReset(context: CommandContext, given: Given, directory: string, held: Contents): Promise<void> {
  const { out } = context;
  const word = confirmationOf(directory, held);
  refuseUnnamed(given, 'reset a directory', word);
  if (!given.yes) out.note(`${contentLines(out, directory, held).join('\n')}\n`);
  const purpose = given.noBackup ? 'delete all of this' : 'make the directory blank';
  await confirm(context, { action: 'reset', word, purpose, yes: given.yes, inScript: namedInScript(word) });
}

function confirmationOf(directory: string, { node }: Contents): string {
  return node ?? basename(directory);
}

function printResetResult(
  out: Output,
  directory: string,
  found: Contents,
  { reset, backup }: { readonly reset: boolean; readonly backup: string | null },
): void {
  if (out.json) {
    out.printJson({
      directory,
      found,
      warnings: warningsOf(directory, found),
      confirmation: confirmationOf(directory, found),
      reset,
      backup,
    });
    return;
  }
  if (reset) {
    out.print(`${out.style('good', '✔')} ${directory} is blank`);
    if (backup !== null) out.print(`  ${out.style('dim', `the previous contents are in ${backup}`)}`);
    return;
  }
  out.print(contentLines(out, directory, found).join('\n'));
  out.note('Nothing was changed.');
}

function contentLines(out: Output, directory: string, found: Contents): readonly string[] {
  const lines: (readonly [string, string])[] = [['directory', directory]];
  if (found.cluster !== null) lines.push(['cluster', `${found.cluster} (${found.clusterId})`]);
  if (found.node !== null) lines.push(['controller', found.node]);
  lines.push(['holds', sentences[found.membership]]);
  if (found.position !== null) lines.push(['position', formatPosition(found.position)]);
  for (const sentence of found.damage) lines.push(['damage', sentence]);
  return [
    ...lines.map(([title, value]) => `${out.style('dim', title.padEnd(10))} ${value}`),
    ...warningsOf(directory, found).map((warning) => pending(out, warning)),
  ];
}

const sentences: Readonly<Record<Contents['membership'], string>> = {
  blank: 'nothing: it is blank',
  contacted: 'no history; a leader has begun to join it',
  joining: 'the identity of a member that has not received its model yet',
  voter: 'a voter, as far as this directory knows',
  learner: 'a learner, as far as this directory knows',
  removed: 'a member that was removed',
  standalone: 'the model of a standalone controller',
  unknown: 'something that cannot be read',
};

function warningsOf(directory: string, found: Contents): readonly string[] {
  const node = found.node ?? 'this controller';
  switch (found.membership) {
    case 'voter':
      return [
        found.voters === 1
          ? `${node} is the only voter. Without it, only snapshots and backups of the cluster remain.`
          : `${node} is one of ${found.voters} voters. If it was not removed since, it still counts for the quorum: \`quorate members remove ${shellOperands(node)}\`.`,
      ];
    case 'learner':
    case 'joining':
      return [
        `Unless ${node} was removed, remove it from its cluster: \`quorate members remove ${shellOperands(node)}\`.`,
      ];
    case 'standalone':
      return ['It holds the only copy of its model, unless there is a snapshot.'];
    case 'unknown':
      return [
        `It may hold a member: \`quorate doctor --data-dir ${shellWord(directory)}\` says what is wrong with it.`,
      ];
    case 'blank':
    case 'contacted':
      return [];
    case 'removed':
      return [beforeReset(node, found.leftBehind === true)];
  }
}
