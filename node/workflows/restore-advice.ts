/** The commands that restore a backup, for a remedy. A restore needs the Raft log, which a standalone controller lacks. */
export function restoreAdvice(isStandalone: boolean, flags = ''): string {
  const restore = `\`${['quorate restore FILE', flags.trim()].join(' ').trim()}\``;
  return isStandalone ? `\`quorate migrate\`, and then ${restore}` : restore;
}
