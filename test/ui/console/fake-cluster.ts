/** A fake API client whose messages and answers the caller supplies. Used to test the shell, and to preview screens. */

import type { ApiClient } from '../../../messaging/index.js';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import type { QuorateEvent } from '../../../messaging/wire/schemas/events.js';
import type { Operation } from '../../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';

export interface FakeCluster {
  readonly client: ApiClient;
  readonly connection: NatsConnection;
  readonly status: (status: NodeStatus) => void;
  readonly event: (event: QuorateEvent) => void;
  readonly operation: (operation: Operation) => void;
  /** Reports a status of the NATS connection: `disconnect`, `reconnect`. */
  readonly connectionStatus: (type: string) => void;
}

export type Answerer = (verb: string, params: unknown, requestId: string | undefined) => unknown;

/** `answer` handles each request. It returns a value or a promise, or throws a QuorateError. */
export function fakeCluster(answer: Answerer, collected: () => readonly NodeStatus[] = () => []): FakeCluster {
  const handlers = {
    status: new Set<(value: NodeStatus) => void>(),
    event: new Set<(value: QuorateEvent) => void>(),
    operation: new Set<(value: Operation) => void>(),
  };
  const watch = <Value>(set: Set<(value: Value) => void>, handler: (value: Value) => void): (() => void) => {
    set.add(handler);
    return () => set.delete(handler);
  };
  const waiting: ((type: string) => void)[] = [];
  async function* statuses() {
    for (;;) yield { type: await new Promise<string>((resolve) => waiting.push(resolve)), data: '' };
  }
  const client = {
    request: async (verb: string, params: unknown, options?: { requestId?: string }) =>
      answer(verb, params, options?.requestId),
    watchStatus: (handler: (value: NodeStatus) => void) => watch(handlers.status, handler),
    watchEvents: (handler: (value: QuorateEvent) => void) => watch(handlers.event, handler),
    watchOperations: (handler: (value: Operation) => void) => watch(handlers.operation, handler),
    collectStatus: async (_waitMs: number, heard?: (value: NodeStatus) => void) => {
      const all = [...collected()];
      for (const status of all) heard?.(status);
      return all;
    },
    undecodable: () => 0,
  } as unknown as ApiClient;
  return {
    client,
    connection: { status: statuses } as unknown as NatsConnection,
    status: (status) => tellAll(handlers.status, status),
    event: (event) => tellAll(handlers.event, event),
    operation: (operation) => tellAll(handlers.operation, operation),
    connectionStatus: (type) => waiting.shift()?.(type),
  };
}

function tellAll<Value>(handlers: ReadonlySet<(value: Value) => void>, value: Value): void {
  for (const handler of handlers) handler(value);
}
