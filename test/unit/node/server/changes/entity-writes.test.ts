/** While writes are paused, no change of an entity reaches the log. */

import test from 'ava';
import type { Replica } from '../../../../../node/member/replica.js';
import { type ModelStore, prepareCreate, prepareImport } from '../../../../../node/model/index.js';
import { EntityWrites } from '../../../../../node/server/changes/entity-writes.js';
import { metaAt } from '../../../../core/storage/model-store-contract.js';
import { MemoryModelStore } from '../../../../support/memory-model-store.js';

test('a create and an import are refused during a pause without a proposal', async (t) => {
  const meta = Object.assign({}, metaAt(1), { writesPausedBy: 'migration' });
  const model: Pick<ModelStore, 'meta' | 'get' | 'outcomeOf'> = {
    meta: () => meta,
    get: () => undefined,
    outcomeOf: () => undefined,
  };
  const replica: Pick<Replica, 'propose' | 'leadership'> = {
    leadership: () => ({ role: 'leader', term: 1, leader: 'a' }),
    propose: () => {
      throw new Error('proposed');
    },
  };
  const writes = new EntityWrites({ ...model, contents: new MemoryModelStore().contents }, String);
  const stamp = { requestId: 'request-1', at: 1, by: 'olga' };
  const draft = { kind: 'service', id: 'web', name: 'web', tags: {}, spec: {} };
  const entity = Object.assign({ version: 1, createdAt: 1, updatedAt: 1 }, draft);
  for (const command of [prepareCreate(draft, stamp), prepareImport(entity, stamp)])
    t.like(await writes.propose(replica as Replica, command), { ok: false, error: { code: 'paused' } });
});
