/**
 * A subscription as the nats-server lists it. Querying the server finds subscriptions that a fixed list could miss, and
 * counts only the messages that were actually delivered.
 */

export interface Listener {
  /** Name of the connection, for example `quorate test n1 control`. */
  readonly who: string;
  readonly pattern: string;
  /** Number of messages that the server has delivered to this subscription. */
  readonly delivered: number;
}

interface Connections {
  readonly connections: readonly {
    readonly name?: string;
    readonly subscriptions_list_detail?: readonly { readonly subject: string; readonly msgs: number }[];
  }[];
}

/** The subscriptions of all connections except the test's own. */
export async function listenersOf(monitorUrl: string, ownNames: readonly string[]): Promise<readonly Listener[]> {
  const answer = await fetch(`${monitorUrl}/connz?subs=detail&limit=1000`);
  const { connections } = (await answer.json()) as Connections;
  return connections
    .filter(({ name }) => !ownNames.includes(name ?? ''))
    .flatMap(({ name = '(no name)', subscriptions_list_detail: subscriptions = [] }) =>
      subscriptions.map(({ subject, msgs }) => ({ who: name, pattern: subject, delivered: msgs })),
    );
}

/** Whether `subject` matches the subscription `pattern`. */
export function reaches(subject: string, pattern: string): boolean {
  const [said, heard] = [subject.split('.'), pattern.split('.')];
  const rest = heard.indexOf('>');
  if (rest === -1 ? said.length !== heard.length : said.length <= rest) return false;
  return heard.slice(0, rest === -1 ? undefined : rest).every((token, place) => token === '*' || token === said[place]);
}

/** Returns an arbitrary subject that matches `pattern`, by filling in its wildcards. */
export function anySubjectOf(pattern: string): string {
  return pattern
    .split('.')
    .map((token) => (token === '*' ? 'x' : token === '>' ? 'x.y' : token))
    .join('.');
}

/** The subscribed patterns, each once. */
export function patternsOf(listeners: readonly Listener[]): readonly string[] {
  return [...new Set(listeners.map(({ pattern }) => pattern))].sort((a, b) => (a < b ? -1 : 1));
}
