/** Property tests for writes and their undo, with seeded random changes that use arbitrary valid keys and values. */
import test from 'ava';
import { changeOf } from '../../../../../messaging/clients/router/connection/subscriptions.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { type Entity, entitySchema } from '../../../../../messaging/wire/schemas/model.js';
import {
  applyBatch,
  type ChangeRow,
  contentOf,
  type EntityCommand,
  encodeCommand,
  everyEntity,
  type Outcome,
  prepareCreate,
  prepareDelete,
  prepareImport,
  prepareUpdate,
} from '../../../../../node/model/index.js';
import { type ApiHandlers, dispatch } from '../../../../../node/server/api/dispatch.js';
import { planUndo } from '../../../../../node/server/changes/undo.js';
import { changeEvent } from '../../../../../node/server/publish/events.js';
import { Model, stamp, timeline } from '../../../../core/model/support.js';
import { type Random, seededRandom } from '../../../../support/random.js';

const seeds = 60;
const writesPerSeed = 40;

const keys = [
  'site',
  'constructor',
  'toString',
  'valueOf',
  'hasOwnProperty',
  '__proto__',
  'toJSON',
  '0',
  '10',
  'a/b:c',
];
const texts = ['', 'x', 'null', ' ', '\uFEFFmark', '😀', 'e\u0301', '"\\', '\u2028', '\uD800', 'ß'.repeat(1_024)];
const ids = ['a', 'b', 'constructor', '__proto__', '.', 'x'.repeat(128)];
const numbers = [0, 1, 2 ** 31, 2 ** 52, Number.MAX_SAFE_INTEGER, 1e21, 0.5, -1];

/**
 * Returns random tags. They are built with `Object.fromEntries`, not by assignment, so that `__proto__` becomes an
 * ordinary key.
 */
function tagsOf(random: Random, mayDelete: boolean): Record<string, string | null> {
  const value = () => (mayDelete && random.chance(0.3) ? null : random.pick(texts));
  return Object.fromEntries(Array.from({ length: random.between(0, 3) }, () => [random.pick(keys), value()]));
}

function specOf(random: Random, mayDelete: boolean): Record<string, unknown> {
  const fields = [
    ['externalId', random.pick(texts)],
    ['disabled', random.chance(0.5)],
    ['roleAttributes', random.shuffle(['b', 'a', 'constructor']).slice(random.between(0, 3))],
  ].filter(() => random.chance(0.4));
  return Object.fromEntries(fields.map(([name, value]) => [name, mayDelete && random.chance(0.3) ? null : value]));
}

interface Write {
  readonly command: EntityCommand;
  /** The tags as the client sent them. */
  readonly tags: Readonly<Record<string, string | null>>;
}

/** Stand-ins for the API handlers, which return the command instead of proposing it. */
const preparing = {
  'model.create': (draft: Parameters<typeof prepareCreate>[0]) => prepareCreate(draft, stamp()),
  'model.update': (params: Parameters<typeof prepareUpdate>[0]) => prepareUpdate(params, stamp()),
  'model.delete': (params: Parameters<typeof prepareDelete>[0]) => prepareDelete(params, stamp()),
  'model.import': ({ entity }: { entity: Entity }) => prepareImport(entity, stamp()),
} as unknown as ApiHandlers;

/** Returns a random write that the API has accepted, or null if the API rejects the request. */
function writeOf(random: Random): Write | null {
  const verb = random.pick(['create', 'update', 'update', 'update', 'delete', 'import'] as const);
  const isPatch = verb === 'update';
  const [kind, id, tags] = ['identity', random.pick(ids), verb === 'delete' ? {} : tagsOf(random, isPatch)] as const;
  const content = {
    name: `${random.pick(texts).slice(0, 20)}${random.pick(ids)}`,
    tags,
    spec: specOf(random, isPatch),
  };
  const times = { version: random.pick(numbers), createdAt: random.pick(numbers), updatedAt: random.pick(numbers) };
  const target = { kind, id };
  const params = {
    create: { ...target, ...content },
    update: { ...target, patch: content },
    delete: target,
    import: { entity: { ...target, ...content, ...times } },
  }[verb];
  const body: unknown = JSON.parse(JSON.stringify({ v: 2, requestId: 'any-request', params }));
  try {
    const command = dispatch(body, { to: 'leader', from: 'olga', verb: `model.${verb}` }, { handlers: preparing });
    return { command: command as EntityCommand, tags };
  } catch (error) {
    if (error instanceof QuorateError) return null;
    throw error;
  }
}

function apply({ store, index }: Model, command: EntityCommand): Outcome | undefined {
  return applyBatch(store, [{ type: 'normal', term: 1, index: index + 1, data: encodeCommand(command) }])[0];
}

const contentsOf = ({ store }: Model) =>
  [...everyEntity(store, 'identity')].map((entity: Entity) => ({ id: entity.id, ...contentOf(entity) }));

interface Accepted extends Write {
  readonly model: Model;
  readonly change: ChangeRow;
  readonly before: ReturnType<typeof contentsOf>;
  readonly where: string;
}

function* acceptedWrites(): Generator<Accepted> {
  for (let seed = 1; seed <= seeds; seed++) {
    const [random, model] = [seededRandom(seed), new Model()];
    model.store.putRecord('gate', 'model-undo', { version: 3, index: 1, at: 1 });
    for (let step = 1; step <= writesPerSeed; step++) {
      const [write, before] = [writeOf(random), contentsOf(model)];
      const outcome = write === null ? undefined : apply(model, write.command);
      if (write !== null && outcome?.type === 'changed')
        yield { ...write, model, change: outcome.change, before, where: `seed ${seed}, write ${step}` };
    }
  }
}

test('any change followed by its undo restores the entity, and undoing the undo restores the change', async (t) => {
  let count = 0;
  for (const { model, change, before, where } of acceptedWrites()) {
    let name = change.requestId;
    for (const expected of [before, contentsOf(model)]) {
      const undo = stamp();
      const { plan, commands } = await planUndo(model.store, { change: name, only: false, overwrite: 0 }, undo);
      t.deepEqual(plan.obstacles, [], where);
      for (const command of commands) apply(model, command);
      t.deepEqual(contentsOf(model), expected, where);
      if (commands.length > 0) name = undo.requestId;
    }
    count += 1;
  }
  t.true(count > 300, `only ${count} writes were accepted`);
});

test('an accepted write stores all of its tags, and a router decodes the entity unchanged', (t) => {
  for (const { change, tags, where } of acceptedWrites()) {
    const stored = new Map(Object.entries(change.entity.tags));
    for (const [key, value] of Object.entries(tags)) t.is(stored.get(key) ?? null, value, `${where}: ${key}`);
    const event = changeEvent(change, { timeline, indexType: 'raft', index: change.index }, 'n1');
    t.deepEqual(changeOf(JSON.parse(JSON.stringify(event)))?.entity, change.entity, `${where}: as an event`);
    t.deepEqual(entitySchema.safeParse(JSON.parse(JSON.stringify(change.entity))).data, change.entity, where);
  }
});
