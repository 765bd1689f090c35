/** The parts of a controller's status that describe its machine and the NATS servers. */
import * as z from 'zod';
import { identifierSchema } from '../identifiers.js';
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
export type Place = Omit<HostStatus, 'freeBytes'> & { readonly isUninstalled?: true };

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
  /** True if the server counts as `down` because it is at its limit of connections. */
  full: z.boolean().optional(),
  /** True if the server is `untrusted` because its certificate is for another address. */
  misnamed: z.boolean().optional(),
  /** The server's `max_payload`, if it is less than controllers need. */
  maxPayloadBytes: z.number().optional(),
  /** Expiry of the server's certificate, in milliseconds since 1970. */
  certificateExpiresAt: z.number().optional(),
  /** Earliest expiry of the authorities behind that certificate, as the server or the controller holds them. */
  authorityExpiresAt: z.number().optional(),
});
export type NatsServerStatus = z.infer<typeof natsServerStatusSchema>;

const hostNameSchema = z.string().regex(/^[\w:][\w.:-]{0,252}$/);

/** An entry of the register of hosts. */
export const hostEntrySchema = z.object({
  /** A `host` of `quorate deploy` is named by its controller's id, and a NATS `server` that was set up by hand by its address. */
  kind: z.enum(['host', 'server', 'leaf']),
  name: z.union([identifierSchema, hostNameSchema]),
  /** An entry replaces one with a lower revision. */
  revision: z.int().min(0),
  /** Absent after a removal. A leaf node is removed by revoking its link instead. */
  address: hostNameSchema.optional(),
  /** Id of the controller that the controller of this host is to replace. */
  replaces: identifierSchema.optional(),
  leaf: z
    .object({
      port: z.int().min(1).max(65_535),
      routers: z.array(identifierSchema),
      folder: z.string().optional(),
      stateFolder: z.string().optional(),
    })
    .optional(),
  /** The latest expiry of a certificate that is known to be installed, in milliseconds since 1970. */
  certificateExpiresAt: z.int().min(0).max(8.64e15).optional(),
});
export type HostEntry = z.infer<typeof hostEntrySchema>;

export const hostRegisterSchema = z.object({
  entries: z.array(hostEntrySchema),
  /** The highest revocation level that a key folder has pushed; 0 before the first. */
  revocationLevel: z.int().min(0),
});
export type HostRegister = z.infer<typeof hostRegisterSchema>;

export const leafServerName = (leaf: string): string => `leaf-${leaf}`;
