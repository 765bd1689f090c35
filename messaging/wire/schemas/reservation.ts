/**
 * A reservation is the right to stop one voter. It is an `upgrade` operation, so it excludes every other operation. It
 * is marked only by its id, which is part of the stored format.
 */
import * as z from 'zod';
import { requestIdSchema, reservationPrefixes } from '../identifiers.js';

/** The leader cancels a reservation that has not been renewed for this long. */
export const reservationLeaseMs = 30_000;
export const reservationRenewalMs = 2_000;

export const reservationRequestSchema = z.object({ id: requestIdSchema.startsWith(reservationPrefixes.host) });

/** `shared` means that an operator's operation already waits for the restart of this voter. */
export const reservationStateSchema = z.enum(['preparing', 'held', 'shared', 'ended']);
export type ReservationState = z.infer<typeof reservationStateSchema>;
