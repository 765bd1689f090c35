/** Publishes the alerts of routers as events. Only the leader answers an alert, and a router retries until it does. */
import { parseJson } from '../../../../messaging/clients/api/client.js';
import type { Msg } from '../../../../messaging/nats/connection.js';
import { boundedCache } from '../../../../messaging/util/caches.js';
import { toQuorateError, validate } from '../../../../messaging/wire/errors.js';
import { protocolVersion } from '../../../../messaging/wire/protocol.js';
import { type RouterAlert, routerAlertSchema } from '../../../../messaging/wire/schemas/router.js';
import type { OwnCounters, RouterServiceOptions } from './contract.js';
import { refusalByModel } from './greeting/hello.js';
import { serviceLimits as limits } from './limits.js';
import type { RouterMessages } from './messages.js';

export interface RouterAlertsOptions extends Pick<RouterServiceOptions, 'isLeader' | 'model' | 'publishEvent'> {
  readonly messages: RouterMessages;
  readonly counters: OwnCounters;
}

export class RouterAlerts {
  readonly #options: RouterAlertsOptions;
  readonly #taken = boundedCache<string, true>(limits.alertsRememberedMax);

  constructor(options: RouterAlertsOptions) {
    this.#options = options;
  }

  receive(message: Msg): void {
    const { messages, counters } = this.#options;
    if (!this.#options.isLeader()) return;
    try {
      const alert = validate(routerAlertSchema, parseJson(message), 'invalid-request', 'the alert');
      messages.checkSender(message, alert.router);
      // Alerts of a refused router are dropped. They are still answered, so that the router does not retry.
      if (refusalByModel(alert.router, this.#options.model) === null) this.#publish(alert);
      else counters.refused += 1;
    } catch (error) {
      messages.respond(
        message,
        JSON.stringify({ v: protocolVersion, ok: false, error: toQuorateError(error).toWire() }),
      );
      throw error;
    }
    messages.respond(message, JSON.stringify({ v: protocolVersion, ok: true }));
  }

  #publish(alert: RouterAlert): void {
    const eventId = `${alert.router}-${alert.id}`;
    if (this.#taken.has(eventId)) return;
    this.#taken.set(eventId, true);
    this.#options.counters.alerts += 1;
    this.#options.publishEvent({
      namespace: 'alert',
      event_id: eventId,
      alert_source_type: 'router',
      alert_source_id: alert.router,
      severity: alert.severity,
      message: alert.message,
      details: [alert.code, ...alert.details],
      related_entities: { router: alert.router },
    });
  }
}
