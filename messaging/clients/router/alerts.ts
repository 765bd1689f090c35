/**
 * The router's queue of alerts for the operator. An alert is retried until a leader accepts it. The queue is bounded,
 * sends one alert at a time, and accepts only one alert of each kind per time window. Pure.
 */

import { backoffMs } from '../../util/backoff.js';
import { protocolVersion } from '../../wire/protocol.js';
import type { RouterAlert } from '../../wire/schemas/router.js';
import { routerLimits as limits } from './limits.js';
import type { RouterLogCodeName } from './log-codes.js';

/** An alert for the application. The controllers receive the same alert. */
export type RouterAlarm = Omit<RouterAlert, 'v' | 'router'>;

export interface NewAlarm extends Omit<RouterAlarm, 'id' | 'code'> {
  readonly code: RouterLogCodeName;
  /** Alerts with the same code and kind are raised only once per time window. */
  readonly kind: string;
}

export interface Alerts {
  /** Alerts that no leader has accepted yet, oldest first. */
  readonly pending: readonly RouterAlert[];
  /** When an alert of each kind was last raised, by the monotonic clock of the caller. */
  readonly raisedAt: Readonly<Record<string, number>>;
  readonly raised: number;
  /** True while an alert has been sent and not answered. */
  readonly outstanding: boolean;
  /** Number of failed attempts in a row. */
  readonly attempt: number;
}

export const noAlerts: Alerts = { pending: [], raisedAt: {}, raised: 0, outstanding: false, attempt: 0 };

export interface Raised {
  readonly alerts: Alerts;
  readonly alarm: RouterAlarm;
  /** Whether the oldest alert was dropped to make room. */
  readonly dropped: boolean;
}

/** Adds an alert to the queue. Returns null if an alert of the same kind was already raised within the time window. */
export function raiseAlarm(
  alerts: Alerts,
  { kind, ...given }: NewAlarm,
  by: { readonly router: string; readonly incarnation: number; readonly nowMs: number },
): Raised | null {
  const key = `${given.code}:${kind}`;
  const last = alerts.raisedAt[key];
  if (last !== undefined && by.nowMs - last < limits.alertWindowMs) return null;
  const raised = alerts.raised + 1;
  const alarm: RouterAlarm = {
    ...given,
    id: `${by.incarnation.toString(36)}-${raised.toString().padStart(4, '0')}`.padStart(8, '0'),
    message: given.message.slice(0, 1024),
    details: given.details.slice(0, 16).map((detail) => detail.slice(0, 1024)),
  };
  const dropped = alerts.pending.length >= limits.alertsPendingMax;
  const kept = dropped ? alerts.pending.slice(1) : alerts.pending;
  const pending = [...kept, { v: protocolVersion, router: by.router, ...alarm }];
  return { alerts: { ...alerts, raised, raisedAt: { ...alerts.raisedAt, [key]: by.nowMs }, pending }, alarm, dropped };
}

/** The alert to send now; null if there is none or one is still unanswered. */
export function nextToSend(alerts: Alerts): RouterAlert | null {
  return alerts.outstanding ? null : (alerts.pending[0] ?? null);
}

/**
 * Records the outcome of sending an alert. `retryMs` is the delay before it is sent again, or null if a leader accepted
 * it.
 */
export function answered(
  alerts: Alerts,
  id: string,
  taken: boolean,
): { readonly alerts: Alerts; readonly retryMs: number | null } {
  if (taken) {
    const pending = alerts.pending.filter((each) => each.id !== id);
    return { alerts: { ...alerts, outstanding: false, attempt: 0, pending }, retryMs: null };
  }
  const retryMs = backoffMs(alerts.attempt, limits.retryWaitMinMs, limits.retryWaitMaxMs);
  return { alerts: { ...alerts, outstanding: false, attempt: Math.min(alerts.attempt + 1, 32) }, retryMs };
}
