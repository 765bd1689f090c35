/** Asks an agent for an inspection. The request and the answer use subjects that only that router and the controllers can read. */
import { parseJson } from '../../../../messaging/clients/api/client.js';
import type { Msg } from '../../../../messaging/nats/connection.js';
import { reportOf } from '../../../../messaging/rules/rollout/programs.js';
import { validate } from '../../../../messaging/wire/errors.js';
import { protocolVersion } from '../../../../messaging/wire/protocol.js';
import { type Inspection, inspectionTimes, type Unanswered } from '../../../../messaging/wire/schemas/inspection.js';
import {
  type RouterDirect,
  type RouterView,
  routerInspectionSchema,
} from '../../../../messaging/wire/schemas/router.js';
import type { RouterMessages } from './messages.js';

interface Waiting {
  readonly router: string;
  readonly resolve: (inspection: Inspection | undefined) => void;
}

/** Recognises an inspection without parsing it. Quotes within JSON strings are escaped, so only a key can match. */
export const isInspection = (message: Msg): boolean => /"inspection"\s*:/.test(message.string());

/** Why this router cannot be asked; undefined if it can. */
export function whyNotInspectable(view: RouterView): Unanswered | undefined {
  const report = reportOf(view);
  if (!view.online) return 'offline';
  if (report?.rules !== undefined) return undefined;
  return report?.isAgent ? 'older' : 'no-agent';
}

export class RouterInspections {
  readonly #messages: RouterMessages;
  readonly #tell: (router: string, direct: RouterDirect) => void;
  readonly #waiting = new Map<number, Waiting>();
  #requests = 0;

  constructor(messages: RouterMessages, tell: (router: string, direct: RouterDirect) => void) {
    this.#messages = messages;
    this.#tell = tell;
  }

  /**
   * Requests an inspection. Returns undefined if no answer arrives in time.
   * @param by the operator, for the agent's log
   */
  async ask(router: string, by: string): Promise<Inspection | undefined> {
    const request = ++this.#requests;
    const { promise, resolve } = Promise.withResolvers<Inspection | undefined>();
    const timer = setTimeout(resolve, inspectionTimes.timeoutMs, undefined).unref();
    this.#waiting.set(request, { router, resolve });
    this.#tell(router, { v: protocolVersion, what: 'inspect', request, by });
    return promise.finally(() => {
      clearTimeout(timer);
      this.#waiting.delete(request);
    });
  }

  /** Resolves the request that the message answers, and all earlier requests to the same router. */
  receive(message: Msg): void {
    if (this.#waiting.size === 0) return;
    const answer = validate(routerInspectionSchema, parseJson(message), 'invalid-request', 'the inspection');
    this.#messages.checkSender(message, answer.router);
    for (const [request, { router, resolve }] of this.#waiting)
      if (router === answer.router && request <= answer.request) resolve(answer.inspection);
  }
}
