/**
 * The advice for a cluster whose members cannot be started. It goes from the best surviving copy to the worst: a disk,
 * a backup, and the routers. No step deletes a copy.
 */

export const saveFromDisk = '`quorate snapshot save FILE --data-dir DIR`';

export const importFromRouter = '`quorate import model.json`';

/**
 * @param restore the command that begins a cluster from a snapshot, with its quotes
 * @param hasFounders whether blank controllers wait to form a cluster, which `quorate bootstrap` needs
 */
export function survivingCopiesAdvice(restore: string, hasFounders: boolean): string {
  const fromRouters = hasFounders
    ? `begin an empty cluster with \`quorate bootstrap\`, then ${importFromRouter}`
    : `${importFromRouter} into a new cluster`;
  return [
    `If none can start, save the newest disk (${saveFromDisk}), or else go back to a backup, without the changes made since.`,
    `Restore that file: ${restore}.`,
    `If only a router's model is left: ${fromRouters}.`,
  ].join(' ');
}
