/** The two values of `nats-2` that release 0.1.0 exports. Their types are in index.d.ts, and the build copies this folder. */
export { natsHeaders } from '../legacy-v2-headers.js';

export const NatsEvents = {
  Disconnect: 'disconnect',
  Reconnect: 'reconnect',
  Update: 'update',
  LDM: 'ldm',
  Error: 'error',
};
