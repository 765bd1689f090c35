/** The connections of a nats-server, as it reports them. The server needs `http: "127.0.0.1:-1"` in its configuration. */
import type { NatsServer } from '../../support/nats.js';

/** The number of connections that each controller has to this server, by controller id. */
export async function connectionsOf(nats: NatsServer): Promise<Readonly<Record<string, number>>> {
  const answer = await fetch(`${nats.monitorUrl}/connz?limit=1000`);
  const { connections } = (await answer.json()) as { readonly connections: readonly { readonly name?: string }[] };
  const ids = connections.flatMap(
    ({ name = '' }) => /^quorate \S+ (\S+) (?:control|bulk|service)$/.exec(name)?.[1] ?? [],
  );
  return Object.fromEntries(ids.toSorted().map((id) => [id, ids.filter((each) => each === id).length]));
}
