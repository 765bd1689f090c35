/**
 * Sets disks back or empties them, while a majority of the voters keeps its past. A member counts as lost until its disk
 * shows that its required log end is reached.
 */

import { isLater, lastPromising } from '../../../../node/raft/data-loss.js';
import { type NodeId, unknownLogEnd } from '../../../../node/raft/index.js';
import type { Disk } from './disk.js';
import { blankMachine, type Machine } from './machine.js';
import type { Member } from './member.js';
import type { Random } from './random.js';

interface Image {
  readonly disk: Disk;
  readonly machine: Machine;
}

/** Older ones are forgotten. */
const imagesMax = 4;

export class Pasts {
  readonly #members: ReadonlyMap<NodeId, Member>;
  readonly #random: Random;
  readonly #images = new Map<NodeId, Image[]>();
  /** Whether each lost member has noticed it. */
  readonly #lost = new Map<NodeId, boolean>();

  constructor(members: ReadonlyMap<NodeId, Member>, random: Random) {
    this.#members = members;
    this.#random = random;
  }

  get isAnyLost(): boolean {
    return this.#lost.size > 0;
  }

  copy({ id, disk, durableMachine }: Member): void {
    const images = this.#images.get(id) ?? [];
    images.push({ disk: disk.copy(), machine: durableMachine });
    this.#images.set(id, images.slice(-imagesMax));
  }

  /**
   * Exchanges the disk of a member that is down, for its newest copy or any. Returns how; undefined if its loss could not be
   * noticed, or is one too many.
   */
  lose(member: Member, which: 'newest' | 'any'): string | undefined {
    const { id } = member;
    const lostMax = Math.floor((this.#members.size - 1) / 2);
    if (this.#lost.size - Number(this.#lost.has(id)) >= lostMax) return undefined;
    const isEmptied = which === 'any' && this.#random.chance(0.15);
    const images = this.#images.get(id)?.slice(which === 'newest' ? -1 : 0) ?? [];
    const image = isEmptied ? { disk: member.disk.emptied(), machine: blankMachine } : this.#random.pick(images);
    if (image === undefined) return undefined;
    const isCopy = isEmptied || this.#random.chance(0.5);
    if (!isCopy && !this.#allKnowBetter(id, image.disk)) return undefined;
    // The disk that is exchanged may come back too, as when two processes run from one directory in turns.
    this.copy(member);
    member.disk = image.disk.copy();
    if (isCopy) member.disk.requiredLogEnd = unknownLogEnd;
    member.machine = image.machine;
    member.durableMachine = image.machine;
    this.#lost.set(id, false);
    return isEmptied ? 'disk emptied' : isCopy ? 'disk replaced by a copy' : 'disk set back';
  }

  /** Looks who has settled what it owed. Returns how many. */
  look(): number {
    let settled = 0;
    for (const [id, hasNoticed] of this.#lost) {
      const member = this.#members.get(id);
      if (member === undefined) continue;
      const { raft, disk, pending, up } = member;
      // A crash may take back that it has noticed.
      if (!up || raft.isRecovering) this.#lost.set(id, up);
      else if (
        hasNoticed &&
        raft.requiredLogEnd === undefined &&
        disk.requiredLogEnd === undefined &&
        pending.length === 0
      )
        if (!raft.hasReady() && this.#lost.delete(id)) settled += 1;
    }
    return settled;
  }

  /** A whole device that went back can only be noticed if the others remember more than it holds. */
  #allKnowBetter(id: NodeId, image: Disk): boolean {
    // A known required log end is no news to the member.
    const owed =
      image.requiredLogEnd === undefined || image.requiredLogEnd === unknownLogEnd ? 0 : image.requiredLogEnd.index;
    const end = { term: image.hard.term, index: Math.max(image.lastIndex(), owed) };
    const continues = image.pasts.find((each) => each.id === id)?.life ?? image.incarnation;
    return [...this.#members.values()].every((other) => {
      const past = other.disk.pasts.find((each) => each.id === id);
      return other.id === id || (past !== undefined && (lastPromising(past) > continues || isLater(past, end)));
    });
  }
}
