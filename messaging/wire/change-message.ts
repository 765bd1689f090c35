/** The message that an operator gives a change. Clients and controllers cut it alike. */

export const messageBytesMax = 200;

/** The first line that is not blank, within the limit and with whole characters. Undefined if there is none. */
export function storedMessage(given: string | undefined): string | undefined {
  const line = given
    ?.split(/\r\n?|\n/)
    .find((each) => each.trim() !== '')
    ?.toWellFormed();
  if (line === undefined) return undefined;
  return line.slice(0, new TextEncoder().encodeInto(line, new Uint8Array(messageBytesMax)).read);
}
