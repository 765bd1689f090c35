/** Finds the user under which a unit runs. */

import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import type { Account } from '../../../messaging/files/service-access.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { idOf, outputOf } from '../../local/programs.js';
import { agentDropInName } from './layout.js';

export interface UnitUser {
  readonly name: string;
  /** Null if the user does not exist yet. */
  readonly account: Account | null;
}

export const shown = (unit: string, property: string): string =>
  outputOf('systemctl', 'show', '--value', `--property=${property}`, unit) ?? '';

const groupsOf = (unit: string): string => `${shown(unit, 'Group')} ${shown(unit, 'SupplementaryGroups')}`;

/** The user of the unit as systemd has loaded it. Undefined if there is no such unit. */
export function presentUser(unit: string): UnitUser | undefined {
  if (shown(unit, 'LoadState') !== 'loaded') return undefined;
  return userNamed(shown(unit, 'User') || 'root', groupsOf(unit));
}

/** The user of the unit after an installation whose own files name `ours`. A drop-in of the operator overrides that. */
export function nextUser(unit: string, ours: string): UnitUser {
  const isOverridden = shown(unit, 'DropInPaths')
    .split(' ')
    .some(
      (file) => basename(file) !== agentDropInName && /^\s*User\s*=/m.test(tryOr(() => readFileSync(file, 'utf8'), '')),
    );
  return (isOverridden ? presentUser(unit) : undefined) ?? userNamed(ours, shown(unit, 'SupplementaryGroups'), ours);
}

function userNamed(name: string, groups: string, ownGroup = ''): UnitUser {
  const uid = idOf('passwd', name);
  const named = `${ownGroup} ${groups}`
    .split(' ')
    .flatMap((group) => (group === '' ? [] : (idOf('group', group) ?? [])));
  const held = outputOf('id', '-G', name)?.split(' ').map(Number) ?? [];
  return { name, account: uid === null ? null : { uid, gids: [...named, ...held] } };
}

/** Whether the unit's process began before the unit got its present user. */
export function runsAsOtherUser(unit: string): boolean {
  const status = tryOr(() => readFileSync(`/proc/${shown(unit, 'MainPID')}/status`, 'utf8'), '');
  const running = /^Uid:\s+(\d+)/m.exec(status)?.[1];
  const wanted = presentUser(unit)?.account?.uid;
  return running !== undefined && wanted !== undefined && Number(running) !== wanted;
}
