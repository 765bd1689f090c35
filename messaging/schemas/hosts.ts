/** The parts of a controller's status that describe its machine and the NATS servers. */
import * as z from 'zod';
import { orNewer } from './newer.js';

export const hostStatusSchema = z.object({
  /** The address of the host in the plan of `quorate deploy`, the name of the pod, or else the machine's host name. */
  name: z.string(),
  /** Present if `quorate deploy` has set the controller up. */
  platform: orNewer(z.enum(['systemd', 'kubernetes'])).optional(),
  /** The Kubernetes namespace of the pod. */
  namespace: z.string().optional(),
  /** Free space on the file system of the data directory. */
  freeBytes: z.number().optional(),
});
export type HostStatus = z.infer<typeof hostStatusSchema>;
/** Where a controller or a NATS server runs. */
export type Place = Omit<HostStatus, 'freeBytes'>;

export const natsServerStatusSchema = z.object({
  /** `HOST:PORT` */
  address: z.string(),
  /** The server's name, or its id if it has no name. Absent if it has not answered since the controller started. */
  name: z.string().optional(),
  /** Name of the server's NATS cluster, if it belongs to one. */
  cluster: z.string().optional(),
  /** An `isolated` server has no route to the controller's server. The certificate of an `untrusted` one is not valid. */
  state: orNewer(z.enum(['up', 'down', 'isolated', 'untrusted'])),
  /** True if the controller knows the server only because other servers have announced it. */
  discovered: z.boolean().optional(),
  /** Expiry of the server's certificate, in milliseconds since 1970. */
  certificateExpiresAt: z.number().optional(),
  /** Earliest expiry of the authorities behind that certificate, as the server or the controller holds them. */
  authorityExpiresAt: z.number().optional(),
});
export type NatsServerStatus = z.infer<typeof natsServerStatusSchema>;
