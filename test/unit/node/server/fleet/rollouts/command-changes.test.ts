/** Which routers ignore what a command has changed. */

import test from 'ava';
import { readReport } from '../../../../../../messaging/rules/rollout/programs.js';
import { CommandChanges } from '../../../../../../node/server/fleet/rollouts/command-changes.js';
import { FleetModel } from '../../../../../support/fleet-model.js';

test('an agent ignores a command only if that gives it new data of a type without a rule', async (t) => {
  const model = new FleetModel(['a', 'b']);
  const applied = { position: null, rejected: [], rejectedCount: 0, configTypes: ['web.v1'], ignoresOtherTypes: true };
  const ignoring = async () => {
    const command = await CommandChanges.at(model.store, model.position);
    return ['a', 'b'].filter((id) => command.isIgnoredBy({ id, applied: readReport(applied) }));
  };
  model.createConfig('dns', 'dns.v1');
  t.deepEqual(await ignoring(), []);
  const table = [
    ['router', 'a', { configs: ['web', 'dns'] }, ['a']],
    ['router', 'a', { cost: 2 }, []],
    ['config', 'dns', { data: { port: 53 } }, ['a']],
    ['config', 'web', { data: { port: 81 } }, []],
  ] as const;
  for (const [kind, id, spec, expected] of table) {
    model.setSpec(kind, id, spec);
    t.deepEqual(await ignoring(), [...expected], JSON.stringify(spec));
  }
});
