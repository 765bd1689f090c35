const printed =
  /`((?:quorate|ssh|scp|systemctl|kubectl) [^`]+)`|(?:^ +|: )((?:quorate|ssh|scp|systemctl|kubectl) [^`\n]+)$/gm;

/** The commands in backticks, and those that end a line after an indentation or a colon. */
export function commandsIn(output: string): readonly string[] {
  return [...output.matchAll(printed)].map(([, quoted, bare = '']) => quoted ?? bare);
}
