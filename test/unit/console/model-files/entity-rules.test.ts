/** The command line refuses before its first write what a controller would refuse. */
import test from 'ava';
import { entityRules } from '../../../../console/model-files/entity-rules.js';
import { softwareVersion } from '../../../../messaging/version.js';
import { prepareImport } from '../../../../node/model/index.js';
import { stamp } from '../../../core/model/support.js';

test('a version that leaves no room for updates is refused by the plan as by the controller', async (t) => {
  const rules = await entityRules({ version: softwareVersion }, ['service']);
  const entity = { kind: 'service', id: 'a', name: 'a', createdAt: 1, updatedAt: 1, tags: {}, spec: {} };
  const refusal = { code: 'invalid-entity', message: /^service: version: is greater than/ };
  t.notThrows(() => rules.checkNew({ ...entity, version: 2 ** 52 }));
  t.throws(() => rules.checkNew({ ...entity, version: 2 ** 52 + 1 }), refusal);
  t.throws(() => prepareImport({ ...entity, version: 2 ** 52 + 1 }, stamp()), refusal);
});
