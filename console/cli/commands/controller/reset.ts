/** `quorate reset`: empties the data directory of a stopped controller. */

import { basename, resolve } from 'node:path';
import { beforeReset } from '../../../../messaging/rules/health/removed.js';
import { shellOperands, shellWord } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import {
  dataDirectorySetting,
  dryRunSetting,
  setting,
  switchSetting,
  understoodSetting,
  yesSetting,
} from '../../config/common.js';
import { confirm, namedInScript, refuseUnnamed } from '../../output/confirm.js';
import type { Output } from '../../output/output.js';
import { type CommandContext, defineCommand } from '../command.js';
import type { ConfirmFlags } from '../operations/confirm-flags.js';

/** Loaded on demand, so that `--help` does not wait for SQLite. */
const loadStorage = () => import('../../../../node/storage/index.js');
type Contents = ReturnType<Awaited<ReturnType<typeof loadStorage>>['contentsOf']>;

export const resetCommand = defineCommand({
  path: ['reset'],
  summary: 'Make the data directory of a stopped controller blank again',
  description:
    'Shows what the directory holds, and asks you to type `reset` and the id of its controller (if that is unknown: the name of the directory). The old contents are moved to backups/reset-TIME inside it, unless you give --no-backup; snapshots stay where they are. If interrupted, it leaves the directory either unchanged or blank. Remove a member from its cluster first: `quorate members remove ID`. Exit code 1 if nothing was reset, unless the directory was blank already.',
  settings: {
    dataDirectory: dataDirectorySetting,
    dryRun: dryRunSetting('Show what the directory holds, and change nothing'),
    noBackup: switchSetting({
      flag: 'no-backup',
      describe: 'Delete the old contents instead of keeping a backup',
    }),
    yes: setting({ ...yesSetting, describe: 'Do not ask for confirmation; needs --i-understand' }),
    understood: understoodSetting('NODE', 'Id of the controller whose directory it is, instead of typing it'),
  },
  examples: {
    'What is in it?': 'quorate reset --data-dir /var/lib/quorate --dry-run',
    'Make it blank, after a typed confirmation': 'quorate reset --data-dir /var/lib/quorate',
    'In a script': 'quorate reset --data-dir /var/lib/quorate --yes --i-understand ctrl1',
  },
  async run(context, given) {
    const { out } = context;
    const directory = resolve(given.dataDirectory);
    const storage = await loadStorage();
    // The first inspection must not create any file, not even the lock file.
    const first = storage.inspectDirectory(directory);
    if (!first.exists) throw noSuchDirectory(directory);
    if (first.locked) throw inUse(directory);
    const isPending = storage.pendingReset(directory) !== undefined;
    const found = storage.contentsOf(first);
    if (given.dryRun || (found.membership === 'blank' && !isPending)) {
      tell(out, directory, found, { reset: false, backup: null });
      return 0;
    }
    const lock = storage.lockDirectory(directory);
    try {
      if (isPending) {
        const backup = storage.finishReset(lock) ?? null;
        tell(out, directory, found, { reset: true, backup });
        return 0;
      }
      // Examine the directory again under the lock, so that the confirmation describes its present contents.
      const held = storage.contentsOf(storage.inspectDirectory(directory, { lockedByUs: true }));
      await confirmReset(context, given, directory, held);
      const backup = storage.resetDirectory(lock, { keep: !given.noBackup, now: Date.now() });
      tell(out, directory, held, { reset: true, backup });
      return 0;
    } finally {
      lock.release();
    }
  },
});

export function noSuchDirectory(directory: string): QuorateError {
  return new QuorateError('invalid-config', `there is no directory ${directory}`, {
    remedy: 'Name the data directory of a controller with --data-dir.',
  });
}

export function inUse(directory: string): QuorateError {
  return new QuorateError('data-dir-locked', `another process is using the data directory ${directory}`, {
    remedy: 'Stop that controller first.',
  });
}

type Given = ConfirmFlags & { readonly noBackup: boolean };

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

function tell(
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
    ...warningsOf(directory, found).map((warning) => `${out.style('warn', '▲')} ${warning}`),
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
