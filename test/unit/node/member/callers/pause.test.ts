import test from 'ava';
import { unlessPaused } from '../../../../../node/member/callers/pause.js';
import type { ModelMeta } from '../../../../../node/model/index.js';

for (const [writesPausedBy, expected] of [
  [undefined, 'proposed'],
  ['migration', 'paused'],
] as const)
  test(`with writes paused by ${writesPausedBy ?? 'nothing'}, a command is ${expected}`, (t) => {
    const seen: string[] = [];
    const model = { meta: () => ({ writesPausedBy }) as ModelMeta };
    const proposer = unlessPaused({ propose: () => void seen.push('proposed') }, model);
    proposer.propose(new Uint8Array(), (outcome) => void seen.push(outcome.ok ? 'ok' : outcome.error.code));
    t.deepEqual(seen, [expected]);
  });
