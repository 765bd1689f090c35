/**
 * A simulated command that uploads folders block by block, and then refers to them. Collections with a clock that is
 * hours ahead come in between, so that blocks are freed in the middle of an upload.
 */
import { type Command, encodeCommand, type ModelStore } from '../../../node/model/index.js';
import { contentProblems } from '../../support/memory-content-store.js';
import type { Random } from '../../support/random.js';
import { schemaSha256, storeTree } from '../../support/trees.js';
import type { World } from './world.js';

const pauseMsMax = 6;
const timeoutMs = 150;
const commandsMax = 120;
const hoursAheadMs = 3 * 3_600_000;

export class Uploader {
  readonly #world: World;
  readonly #random: Random;
  #open: Command[] = [];
  #sent = 0;
  #requests = 0;
  /** The term in which the first block of the present folder was stored. */
  #firstTerm: number | undefined;

  constructor(world: World, random: Random) {
    this.#world = world;
    this.#random = random;
    this.#later(this.#sent, pauseMsMax);
  }

  /** Goes on, unless another command has been sent by then. */
  #later(sent: number, delayMs: number): void {
    this.#world.queue.schedule(delayMs, () => {
      if (this.#sent === sent && sent < commandsMax && this.#world.isFaulty) this.#send();
    });
  }

  #send(): void {
    const world = this.#world;
    const sent = ++this.#sent;
    this.#later(sent, timeoutMs);
    const target = world.leader() ?? this.#random.pick(world.controllers);
    const { incarnation } = target;
    if (incarnation === undefined) return;
    if (this.#open.length === 0) this.#open = this.#draw(target.disk.model);
    const [command] = this.#open;
    if (command === undefined) return;
    const propose = (kept: () => void): void =>
      incarnation.member.propose(encodeCommand(command), (result) => {
        kept();
        if (target.incarnation !== incarnation || !result.ok || this.#sent !== sent) return;
        const [problem] = contentProblems(target.disk.model);
        if (problem !== undefined) world.violate('contents', `${target.id}: ${problem}`);
        const { outcome, term } = result.entry;
        this.#note(command, outcome.type === 'refused' ? outcome.code : undefined, term);
        this.#later(sent, this.#random.next() * pauseMsMax);
      });
    target.inProcess(incarnation.number, () => world.promise(target, propose));
  }

  #note({ type }: Command, refusal: string | undefined, term: number): void {
    const world = this.#world;
    this.#open = refusal === undefined ? this.#open.slice(1) : [];
    if (type === 'content.put') this.#firstTerm ??= term;
    if (refusal === 'contents-missing') world.cover('contents: freed during an upload');
    if (this.#open.length > 0) return;
    if (refusal === undefined && this.#firstTerm !== undefined)
      world.cover(`contents: stored ${term === this.#firstTerm ? 'by one leader' : 'across a change of leader'}`);
    this.#firstTerm = undefined;
  }

  #draw(model: ModelStore): Command[] {
    const random = this.#random;
    const at = 1_000_000 + Math.floor(this.#world.queue.now);
    const stamp = { requestId: `uploader.${++this.#requests}`, at, by: 'simulator', schemaSha256 };
    const create = (kind: string, id: string, spec: Record<string, unknown>): Command => ({
      ...stamp,
      type: 'create',
      kind,
      id,
      name: id,
      tags: {},
      spec,
    });
    if (model.record('gate', 'contents') === undefined)
      return [{ type: 'gate.raise', gate: 'contents', version: 15, at }];
    if (model.get('configType', 'web.v1') === undefined) return [create('configType', 'web.v1', { schema: {} })];
    const packed = new Map<string, Uint8Array>();
    const files = storeTree({ a: `a${random.between(1, 3)}`, b: `b${random.between(1, 9)}` }, packed);
    const collections = (): Command[] =>
      random.chance(0.1) ? [{ type: 'content.collect', at: at + hoursAheadMs }] : [];
    const uploads = packed
      .values()
      .flatMap((block): Command[] => [{ type: 'content.put', blocks: [block], at }, ...collections()]);
    const spec = { type: 'web.v1', data: { files } };
    const update: Command = { ...stamp, type: 'update', kind: 'config', id: 'web', version: null, patch: { spec } };
    return [...uploads, model.get('config', 'web') === undefined ? create('config', 'web', spec) : update];
  }
}
