/** Finds out whether the machine at an old address still serves the cluster: yes, no, or unknown. */

import * as z from 'zod';
import { probeServer } from '../../../messaging/nats/probes/server-probe.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { serversOf } from '../../auth/folder/deployment.js';

/** The statuses of the controllers, or `unknown` if NATS could not be asked. */
export type Heard = readonly NodeStatus[] | 'unknown';

/** The greeting of a NATS server, or the code of the error that came instead. */
export const greetingSchema = z.object({ cluster: z.string().default(''), server_name: z.string() }).or(z.string());
type Greeting = z.infer<typeof greetingSchema>;
/** What one machine has found at each address. */
export type Greetings = ReadonlyMap<string, Greeting>;

export interface NatsPort {
  readonly port: number;
  readonly tlsFirst?: boolean | undefined;
}

/** Linux reports a missing neighbour after 3 s. */
const answerMaxMs = 4_000;

/** Reads only the greetings, because the certificate of a moved server is not valid at its new address. */
export async function greetingsAt(addresses: readonly string[], { port, tlsFirst }: NatsPort): Promise<Greetings> {
  const probes = [...new Set(addresses)].map(async (address) => {
    const [url = ''] = serversOf({ hosts: [address], port });
    const greeting = await probeServer(url, { handshakeFirst: tlsFirst }, answerMaxMs).then(
      ({ info }) => info,
      (error: NodeJS.ErrnoException) => error.code ?? 'ETIMEDOUT',
    );
    return [address, greeting] as const;
  });
  return new Map(await Promise.all(probes));
}

/** For each address at which a NATS server of the cluster answers, the address for which that server was installed. */
export type Answers = ReadonlyMap<string, string>;

export function answersIn(greetings: Greetings, natsCluster: string): Answers {
  return new Map(
    [...greetings].flatMap(([address, each]) =>
      typeof each !== 'string' && each.cluster === natsCluster ? [[address, each.server_name] as const] : [],
    ),
  );
}

export interface Sightings {
  readonly natsCluster: string;
  readonly fromOperator: Greetings;
  readonly fromHosts: readonly Greetings[];
}

const isAnswer = (greeting: Greeting | undefined): boolean =>
  typeof greeting === 'object' || greeting === 'ECONNREFUSED';

/** Whether the server that was installed for this address answers there. This function is pure. */
export function servesAt(
  address: string,
  { natsCluster, fromOperator, fromHosts }: Sightings,
): 'yes' | 'no' | 'unknown' {
  if ([fromOperator, ...fromHosts].some((each) => answersIn(each, natsCluster).get(address) === address)) return 'yes';
  // A new host may be in another network, so it proves nothing if it finds no machine.
  if (fromHosts.some((each) => isAnswer(each.get(address)))) return 'no';
  // A firewall may reject all connections of the operator's machine, so it counts only if it reaches some server.
  if (answersIn(fromOperator, natsCluster).size === 0) return 'unknown';
  return isAnswer(fromOperator.get(address)) || fromOperator.get(address) === 'EHOSTUNREACH' ? 'no' : 'unknown';
}
