import test from 'ava';
import { statusLines } from '../../../../../../console/change/rollout/flows/control.js';
import type { CommandContext } from '../../../../../../console/terminal/context.js';
import { Output } from '../../../../../../console/terminal/output.js';
import type { StagedRollout } from '../../../../../../messaging/wire/schemas/stages.js';
import { stagedRollout, stagedView } from '../../../../../ui/console/fleet-fixtures.js';

function statusText(change: Partial<StagedRollout>): string {
  const { stdin, stdout, stderr } = process;
  const out = new Output({ stdin, stdout, stderr, env: {} }, { json: false, quiet: false, noColor: true });
  const view = { ...stagedView, rollout: { ...stagedRollout, ...change }, progress: null };
  return statusLines({ out } as CommandContext, view).join('\n');
}

test('`rollout status` names the routers that return to the stable data, until the first stage begins', (t) => {
  t.regex(statusText({ stage: 0, returning: ['edge-2'] }), /returning to the stable data.*: edge-2/);
  t.notRegex(statusText({ stage: 0 }), /returning/);
  // A stored rollout may still list these routers in its first stage.
  t.notRegex(statusText({ stage: 1, returning: ['edge-2'] }), /returning/);
});
