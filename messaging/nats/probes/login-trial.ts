/** Logs in to one NATS server to find out whether it accepts a key, and to learn the server's name. */
import { type ConnectionOptions, connect, toNatsOptions } from '../connection.js';
import { natsFailureOf } from '../failure.js';
import { isHangUp } from './hang-up.js';

export interface Login {
  /** `away` means that the server could not be reached, or ended the attempt for a reason unrelated to the key. */
  readonly outcome: 'accepted' | 'refused' | 'away';
  /**
   * The name that the server reports; null if the outcome is `away`. Behind a load balancer, each login may reach a
   * different server.
   */
  readonly name: string | null;
}

/**
 * Maximum number of attempts that end with a closed socket and no reason. A server closes the socket when it refuses a
 * login, and its error is sometimes lost.
 */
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
    // This callback, which runs before the next attempt, is the only place where the library exposes the greeting of a
    // server that refused the login.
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
