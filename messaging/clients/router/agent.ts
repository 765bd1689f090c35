/** The reference router: follows the model and logs what happens, without routing any traffic. */
import { once } from 'node:events';
import { connectRouter } from './client.js';
import type { RouterClient } from './client-api.js';
import type { RouterLog, RouterOptions } from './options.js';

export interface RouterAgentConfig extends Omit<RouterOptions, 'log'> {
  readonly log: RouterLog;
  /** Aborting stops the agent cleanly. */
  readonly signal: AbortSignal;
  /** Called once with the new client, for example to show its state. */
  readonly onClient?: (client: RouterClient) => void;
}

/**
 * Runs until `signal` is aborted. The agent survives outages of controllers and NATS servers.
 * @throws QuorateError `invalid-config`
 */
export async function runRouterAgent(config: RouterAgentConfig): Promise<void> {
  const { log, signal, onClient, ...options } = config;
  const client = await connectRouter({ ...options, log });
  client.on('change', ({ type, entity, position, source }) =>
    log('info', `${entity.kind} ${entity.name} ${type}`, {
      id: entity.id,
      version: entity.version,
      index: position.index,
      epoch: position.timeline.epoch,
      source,
    }),
  );
  client.on('phase', (phase) => {
    if (phase === 'live')
      log('info', `the model has ${client.model.size} ${client.model.size === 1 ? 'entity' : 'entities'}`, {
        phase,
        index: client.model.position?.index,
      });
  });
  onClient?.(client);
  if (!signal.aborted) await once(signal, 'abort');
  await client.close();
}
