import test from 'ava';
import { subjectsOf } from '../../../../../../../messaging/wire/subjects.js';
import { StepEncoder } from '../../../../../../../node/server/fleet/routers/directed/encoder.js';
import { PartLog } from '../../../../../../../node/server/fleet/routers/directed/part-log.js';
import { PartSender, type SenderOptions } from '../../../../../../../node/server/fleet/routers/directed/sender.js';
import type { Tracked } from '../../../../../../../node/server/fleet/routers/directed/tracker.js';
import { at, entityOf } from '../../../../../../ui/console/fixtures.js';

test('a push that exceeds max_payload costs the other routers of its batch nothing', async (t) => {
  const [subjects, payloadBytesMax, published] = [subjectsOf('test'), 2_000, [] as string[]];
  const connection = {
    info: { ['max_payload' as const]: payloadBytesMax },
    isClosed: () => false,
    isDraining: () => false,
    publish(subject: string, bytes: Buffer) {
      if (bytes.length > payloadBytesMax) throw new Error('MAX_PAYLOAD_EXCEEDED');
      published.push(subject);
    },
  };
  const sender = new PartSender({
    connection,
    subjects,
    isLeader: () => true,
    presence: { recipient: () => ({ directed: true, refused: null, online: true }) },
    encoder: new StepEncoder(),
    now: () => 0,
  } as unknown as SenderOptions);
  // The text of `large` fits in characters, but not in bytes.
  const steps = Object.entries({ first: 'x', large: 'é'.repeat(1_000), last: 'x' }).map(([router, text]) => {
    const delta = { put: [entityOf('config', router, { spec: { data: text } })], removed: [] };
    return { step: { position: at(11), modelPreviousIndex: 10, routers: 1, delta }, routers: [router] };
  });
  const tracked = { log: new PartLog(at(10)) } as Tracked;
  sender.add(tracked, steps, null);
  await sender.flush(tracked);
  t.deepEqual(published, [subjects.routerDirect('first'), subjects.routerDirect('last')]);
});
