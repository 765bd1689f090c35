/** A caller that gives up learns whether its change may have been carried out. */
import test from 'ava';
import { withRequestIds } from '../../../console/session/request-ids.js';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { type ErrorCode, QuorateError } from '../../../messaging/wire/errors.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { startNatsServer } from '../../support/nats.js';
import { once } from '../../support/shared-setup.js';

const server = once(() => startNatsServer());

/** The answers to the attempts, and whether the outcome is unknown after the last. */
const rows: readonly (readonly [readonly ErrorCode[], boolean])[] = [
  [['stopping'], true],
  [['transferring'], true],
  [['not-leader'], true],
  [['no-leader'], true],
  [['leadership-lost'], true],
  [['overloaded'], true],
  [['paused'], false],
  [['removed'], false],
  [['name-taken'], false],
  [['stopping', 'paused'], true],
  [['timeout', 'removed'], true],
  [['timeout', 'name-taken'], false],
];

for (const [codes, isUnknown] of rows)
  test(`after ${codes.join(' and ')}, a write ${isUnknown ? 'may have been' : 'was not'} carried out`, async (t) => {
    const connection = await openConnection({ servers: [(await server()).url], name: 'client' });
    t.teardown(() => connection.close());
    const [cluster, left, givingUp] = [codes.join('-'), [...codes], new AbortController()];
    connection.subscribe(subjectsOf(cluster).apiTo('leader'), {
      callback: (_error, message) => {
        const error = new QuorateError(left.shift() ?? 'internal').toWire();
        if (left.length === 0) givingUp.abort();
        message.respond(JSON.stringify({ v: 1, ok: false, node: 'n1', error }));
      },
    });
    const client = withRequestIds(createApiClient({ connection, cluster, from: 'test' }));
    const options = { signal: givingUp.signal, timeoutMs: 60_000, attemptMs: 30_000 };
    const writing = client.request('model.create', { kind: 'service', name: 'web' }, options);
    const error = await t.throwsAsync(writing, { instanceOf: QuorateError, code: codes.at(-1) });
    t.is(error.details?.['mayBeDone'] === true, isUnknown);
    t.is(error.message.includes('may still have been carried out'), isUnknown);
    t.is(error.remedy.includes('quorate model get service web'), isUnknown);
  });
