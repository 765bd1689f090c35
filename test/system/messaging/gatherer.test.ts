/** A controller gives up gathering its connections only on servers from which it has tried to move them. */
import test from 'ava';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import type { Log } from '../../../node/server/log/index.js';
import { ConnectionGatherer } from '../../../node/server/start/one-nats-server.js';

type Places = Record<'control' | 'bulk' | 'service', string>;

/** Each move gives the next of `outcomes`. After the last one, moves change nothing. */
const table: readonly (readonly [title: string, outcomes: readonly Partial<Places>[], givesUp: boolean])[] = [
  ['both arrive', [{ control: 'c' }, { control: 'a' }, { bulk: 'a' }], false],
  ['the balancer never leads to the wanted server', [], true],
  ['one arrives, and the other never does', [{ control: 'a' }], true],
  ['the first is lost again while the second moves', [{ control: 'a' }, { bulk: 'a', control: 'c' }], false],
  ['the wanted server stops', [{ control: 'a' }, { service: 'b', bulk: 'b', control: 'c' }], false],
];

for (const [title, outcomes, givesUp] of table)
  test(`gathering ${givesUp ? 'is given up' : 'is not given up'} if ${title}`, async (t) => {
    const places: Places = { control: 'b', bulk: 'c', service: 'a' };
    const remaining = [...outcomes];
    const connection = (name: keyof Places) =>
      ({
        get info() {
          return { server_id: places[name] };
        },
        getServer: () => 'balancer:4222',
        getServers: () => [{ listen: 'balancer:4222' }],
        isClosed: () => false,
        rtt: async () => 1,
        reconnect: async () => void Object.assign(places, remaining.shift()),
      }) as unknown as NatsConnection;
    const warnings: string[] = [];
    const log = { warn: (code: string) => warnings.push(code) } as unknown as Log;
    const connections = { control: connection('control'), bulk: connection('bulk'), service: connection('service') };
    await new ConnectionGatherer(connections, async () => null, log).gather();
    t.deepEqual([remaining, warnings], [[], givesUp ? ['nats-scattered'] : []]);
  });
