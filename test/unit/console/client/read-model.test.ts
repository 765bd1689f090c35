/**
 * An export is consistent at one position, although its pages are read at different positions. The model here changes
 * at every request.
 */
import test from 'ava';
import { readModel } from '../../../../console/client/read-model.js';
import type { ApiClient, Entity, Position } from '../../../../messaging/index.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { entitiesSha256 } from '../../../../messaging/wire/model/entity-hash.js';
import { everyEntity, type ModelStore } from '../../../../node/model/index.js';
import { Model, stamp } from '../../../core/model/support.js';
import { nodeStatus } from '../../../core/workflows/world.js';
import { seededRandom } from '../../../support/random.js';

const kinds = ['service', 'identity'];
const contents = (store: ModelStore): Entity[] => kinds.flatMap((kind) => [...everyEntity(store, kind)]);

/** A leader that changes its model a few times before each answer, and remembers what it was at each index. */
class Busy {
  readonly model = new Model();
  readonly hashes = new Map<number, string>();
  timeline = this.position().timeline;
  /** The number of `model.changes` requests to answer without any changes, as a deposed leader would. */
  behindFor = 0;
  journalStart = 0;
  requests = 0;
  readonly #random;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    for (let at = 0; at < 60; at += 1) this.change();
  }

  hashAt(index: number): string {
    return this.hashes.get(index) ?? 'none';
  }

  position(): Position {
    const meta = this.model.store.meta();
    if (meta === undefined) throw new Error('no meta');
    return { ...meta.position, timeline: this.timeline ?? meta.position.timeline };
  }

  change(): void {
    const kind = this.#random.next() < 0.5 ? 'service' : 'identity';
    const id = `e${Math.floor(this.#random.next() * 80)}`;
    const chance = this.#random.next();
    if (this.model.store.get(kind, id) === undefined) this.model.create(kind, id);
    else if (chance < 0.3) this.model.delete(kind, id);
    else this.model.update(kind, id, { tags: { at: String(this.model.index) } }, stamp());
    this.hashes.set(this.model.index, entitiesSha256(contents(this.model.store)));
  }

  readonly client = {
    request: async (verb: string, params: { kind: string; after: never; limit: number }) => {
      this.requests += 1;
      const { store } = this.model;
      for (let changes = Math.floor(this.#random.next() * 4); changes > 0; changes -= 1) this.change();
      if (verb === 'status.get') return { ...nodeStatus('n1', 'member', null), position: this.position() };
      if (verb === 'model.list') {
        const { kind, after, limit } = params;
        const entities = store.list(kind, { after, limit: limit + 1 });
        return { entities: entities.slice(0, limit), position: this.position(), more: entities.length > limit };
      }
      const after: Position = params.after;
      if (after.index < this.journalStart) throw new QuorateError('snapshot-required');
      const stale = this.behindFor > 0;
      this.behindFor -= 1;
      const rows = stale ? [] : store.changesAfter(after.index, params.limit + 1);
      const changes = rows.slice(0, params.limit).map(({ index, previousIndex, type, entity }) => ({
        position: { ...this.position(), index },
        previousIndex,
        type,
        entity,
      }));
      return { changes, position: stale ? after : this.position(), more: rows.length > params.limit };
    },
  } as unknown as ApiClient;

  async read() {
    return await readModel({ client: this.client, kinds, pageSize: 7 });
  }
}

test('a model that is read during writes equals the model at the returned position', async (t) => {
  for (let seed = 1; seed <= 40; seed += 1) {
    const busy = new Busy(seed);
    const { entities, position } = await busy.read();
    t.true(busy.requests > 8, 'many pages');
    t.is(entitiesSha256(entities), busy.hashAt(position.index), `seed ${seed}`);
  }
});

test('the model is read correctly despite stale answers that are older than the pages already read', async (t) => {
  const busy = new Busy(7);
  busy.behindFor = 2;
  const { entities, position } = await busy.read();
  t.is(entitiesSha256(entities), busy.hashAt(position.index));
});

test('reading the model restarts on a new timeline, and fails if the journal never reaches back far enough', async (t) => {
  const busy = new Busy(8);
  busy.journalStart = Number.MAX_SAFE_INTEGER;
  const error = await t.throwsAsync(busy.read(), { instanceOf: QuorateError });
  t.is(error?.code, 'snapshot-required');
  const restored = new Busy(9);
  const before = restored.change.bind(restored);
  restored.change = () => {
    before();
    if (restored.requests >= 5) restored.timeline = { id: 'another', epoch: 2 };
  };
  const { entities, position } = await restored.read();
  t.is(position.timeline.epoch, 2);
  t.is(entitiesSha256(entities), restored.hashAt(position.index));
});

test('two leaders that answer in turn are named as the cause, and a repeat is not advised', async (t) => {
  const split = new Busy(10);
  split.change = () => {
    split.timeline = { id: `recovery-${split.requests % 2}`, epoch: 2 };
  };
  const error = await t.throwsAsync(split.read(), { instanceOf: QuorateError, message: /two different timelines/ });
  t.is(error?.code, 'snapshot-required');
  t.regex(error?.remedy ?? '', /^Run `quorate status`/);
});
