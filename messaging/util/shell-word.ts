/** Characters that a terminal would interpret or hide instead of showing them. */
const invisible = /[\p{Cc}\p{Cf}\u2028\u2029]/u;

/** Quotes a word for a shell, so that commands in messages can be pasted whatever a name or a path contains. */
export function shellWord(word: string): string {
  // zsh expands a word that begins with `=`. A final full stop or comma would be taken for the end of a clause.
  if (/^(?!=)[\w@%+=:,./-]+(?<![^./][.,])$/.test(word)) return word;
  if (!invisible.test(word)) return `'${word.replaceAll("'", "'\\''")}'`;
  const octal = (character: string): string =>
    [...new TextEncoder().encode(character)].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
  return `$'${[...word].map((each) => (invisible.test(each) || /['\\]/.test(each) ? octal(each) : each)).join('')}'`;
}

/**
 * Formats the end of a command: its operands, and then `options`, each of which begins with a space. An operand that
 * begins with a hyphen would be read as an option, so in that case the options come first, followed by `--`.
 */
export function shellOperands(operands: string | readonly string[], options = ''): string {
  const words = [operands].flat();
  const quoted = words.map(shellWord).join(' ');
  return words.some((word) => word.startsWith('-')) ? `${options} -- ${quoted}`.trimStart() : `${quoted}${options}`;
}

/** An option with its value. A value that begins with a hyphen is attached with `=`, or it would be read as an option. */
export function shellOption(flag: string, value: string): string {
  return `--${flag}${value.startsWith('-') ? '=' : ' '}${shellWord(value)}`;
}
