/** The attempts of an operation that was resumed, and their backups. */
import type { OperationView } from '../../wire/schemas/operations.js';

/** How many times the operation has started from its first step, including the original start. */
export function attemptOf({ resumptions = [] }: Pick<OperationView, 'resumptions'>): number {
  return 1 + resumptions.filter(({ how }) => how === 'anew').length;
}

/** Each attempt has its own backup, because writes continue between attempts and the newest backup must contain them. */
export const safetyBackupName = (workflow: string, id: string, attempt: number): string =>
  `before-${workflow}-${id}${attempt === 1 ? '' : `-${attempt}`}.snapshot`;
