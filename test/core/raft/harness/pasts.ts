/**
 * Injects data loss by rolling back or wiping disks, as long as a majority of the voters keeps its data. A member
 * counts as *lost* until its disk shows that it has reached its required log end.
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

/** Number of disk copies that are kept. Older ones are dropped. */
const imagesMax = 4;

export class Pasts {
  readonly #members: ReadonlyMap<NodeId, Member>;
  readonly #random: Random;
  readonly #images = new Map<NodeId, Image[]>();
  /** For each lost member, whether it has detected the loss. */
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
   * Replaces the disk of a member that is down with its newest copy, or with any copy. Returns a description. Returns
   * undefined, and changes nothing, if the loss could not be detected or too many members would be lost.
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
    // Copy the replaced disk too, because it may return, as when two processes take turns running from one directory.
    this.copy(member);
    member.disk = image.disk.copy();
    if (isCopy) member.disk.requiredLogEnd = unknownLogEnd;
    member.machine = image.machine;
    member.durableMachine = image.machine;
    this.#lost.set(id, false);
    return isEmptied ? 'disk emptied' : isCopy ? 'disk replaced by a copy' : 'disk set back';
  }

  /** Checks which lost members have reached their required log end, and returns their number. */
  look(): number {
    let settled = 0;
    for (const [id, hasNoticed] of this.#lost) {
      const member = this.#members.get(id);
      if (member === undefined) continue;
      const { raft, disk, pending, up } = member;
      // A crash may make the member forget that it has detected the loss.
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

  /**
   * Whether all other members have recorded a promise or an incarnation that this disk image lacks. Only then can a
   * rollback of the whole device be detected.
   */
  #allKnowBetter(id: NodeId, image: Disk): boolean {
    // The image already accounts for promises up to its own required log end, so those would not reveal the rollback.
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
