/** Nothing but an operation proposes while writes are paused. */
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { unlessPaused } from '../../../node/member/callers/pause.js';
import type { ModelMeta } from '../../../node/model/index.js';
import { checkoutRoot } from '../../support/checkout.js';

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

test('in the server, only operations propose without regard to a pause', (t) => {
  const server = path.join(checkoutRoot, 'node/server');
  const direct = globSync('**/*.ts', { cwd: server }).filter((file) =>
    /replica(\(\))?\.propose\(|await propose\(replica/.test(readFileSync(path.join(server, file), 'utf8')),
  );
  t.deepEqual([...new Set(direct.map(path.dirname))], ['operations']);
});
