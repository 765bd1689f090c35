/** A leader compares routers with a large model in slices, because one long turn would cost it the leadership. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import test from 'ava';
import type { Entity } from '../../../../../../../messaging/index.js';
import { ModelGraph } from '../../../../../../../messaging/wire/model/graph.js';
import { serviceLimits } from '../../../../../../../node/server/fleet/routers/limits.js';
import { ExpectedContents } from '../../../../../../../node/server/fleet/routers/verification/expected-contents.js';

const services = 3 * serviceLimits.sliceSkipped;

const sliced = test.macro(async (t, attributesAt: (at: number) => readonly string[]) => {
  const reads = { inTurn: 0, inTurnMax: 0 };
  const entityOf = (kind: string, id: string, spec: Entity['spec']): Entity => ({
    kind,
    id,
    name: id,
    version: 1,
    createdAt: 1,
    updatedAt: 1,
    tags: {},
    get spec() {
      reads.inTurn += 1;
      reads.inTurnMax = Math.max(reads.inTurnMax, reads.inTurn);
      return spec;
    },
  });
  const policy = { type: 'Dial', semantic: 'AllOf', routerRoles: ['@r'], serviceRoles: ['#a', '#b'] };
  const entities = [
    entityOf('router', 'r', {}),
    entityOf('policy', 'p', policy),
    ...Array.from({ length: services }, (_, at) =>
      entityOf('service', `s${at}`, { roleAttributes: [...attributesAt(at)] }),
    ),
  ];
  const graph = new ModelGraph(entities);
  reads.inTurn = reads.inTurnMax = 0;
  const position = { timeline: { id: 't', epoch: 1 }, indexType: 'raft', index: 1 } as const;
  const matching = new ExpectedContents()
    .of(graph, { id: 'r', scope: 'own', protocolVersion: 6 })
    .then((matches) => matches({ position, entitiesSum: '0' }));
  while ((await Promise.race([matching, nextTurn()])) === undefined) reads.inTurn = 0;
  t.false(await matching);
  t.true(reads.inTurnMax > 0 && reads.inTurnMax < services / 2, `${reads.inTurnMax} reads in one turn`);
});

test('selecting and hashing the part of a router never reads the whole model in one turn', sliced, () => ['a', 'b']);

test('a search that matches no service is also spread over several turns', sliced, (at) => [at % 2 === 0 ? 'a' : 'b']);
