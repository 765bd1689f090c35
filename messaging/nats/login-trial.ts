/** Logs in to one NATS server to find out whether it accepts a key, and which server that was. */
import { type ConnectionOptions, connect, toNatsOptions } from './connection.js';
import { natsFailureOf } from './failure.js';
import { isHangUp } from './hang-up.js';

export interface Login {
  /** `away`: the server could not be reached, or ended the attempt for another reason than the key. */
  readonly outcome: 'accepted' | 'refused' | 'away';
  /** The server's own name; null if it is away. Behind a load balancer, each login may reach another server. */
  readonly name: string | null;
}

/** A server that refuses a login closes the socket, and its reason is sometimes lost. */
const hangUpsMax = 12;

/** @throws QuorateError `invalid-config` if a file of the options is unusable. */
export async function tryLogin(server: string, options: Omit<ConnectionOptions, 'servers'>): Promise<Login> {
  const failures: Error[] = [];
  let greetedBy: string | null = null;
  const connection = await connect({
    ...toNatsOptions({ ...options, servers: [server] }),
    reconnect: false,
    resolve: false,
    ignoreClusterUpdates: true,
    reconnectDelayHandler: () => 0,
    waitOnFirstConnect: ({ error }) => failures.push(error) > 0,
    // The library reveals the greeting of a server that has refused it only here, before its next attempt.
    reconnectToServer: (_pool, greeting) => {
      const failure = failures.at(-1);
      if (failure === undefined || (isHangUp(failure) && failures.length < hangUpsMax)) return null;
      greetedBy = greeting?.server_name ?? null;
      throw failure;
    },
  }).catch(() => null);
  if (connection === null)
    return natsFailureOf(failures.at(-1)) === 'unknown-credentials'
      ? { outcome: 'refused', name: greetedBy }
      : { outcome: 'away', name: null };
  const name = connection.info?.server_name ?? null;
  await connection.close();
  return { outcome: 'accepted', name };
}
