/**
 * Checks whether a history is linearizable, that is, whether its operations could have happened one at a time, each at
 * some moment between its call and its return. The search is Wing and Gong's (1993), with Lowe's memoisation (2017):
 * the same set of placed operations with the same resulting state is never explored twice. The history is partitioned
 * by key first, which is sound because linearizability is local (Herlihy and Wing 1990).
 *
 * An operation with an unknown outcome may have happened at any time after its call, or not at all. It need not be
 * placed, and any output is accepted for it.
 *
 * The number of search steps is limited. At the limit, the verdict is `inconclusive`.
 */

export interface Operation<Input, Output> {
  readonly key: string;
  /** The client that made the call. Used only in reports. */
  readonly client: string;
  readonly input: Input;
  /** Undefined if the outcome is unknown. */
  readonly output: Output | undefined;
  /**
   * The time of the call, on a clock that all clients share. A call counts as earlier than a return at the same time,
   * which is the weaker assumption.
   */
  readonly calledAt: number;
  /** Undefined if `output` is undefined. */
  readonly returnedAt: number | undefined;
  /**
   * Operations of unknown outcome that have the same value here are interchangeable. The search places them in the
   * order of their calls. This misses no solution, because an earlier one fits wherever a later one does.
   */
  readonly likeOthers?: string;
}

/** The behaviour of one key when operations come one at a time. */
export interface SequentialModel<State, Input, Output> {
  readonly initial: State;
  /**
   * Returns the next state, which is the same object if nothing changes, or `impossible` if this output cannot occur.
   */
  step(state: State, input: Input, output: Output | undefined): State | typeof impossible;
  /** Returns a key that two states share only if they are equal. */
  stateKey(state: State): string;
}

export const impossible = Symbol('impossible');

export type Verdict<Input, Output> =
  | { readonly verdict: 'linearizable' }
  | { readonly verdict: 'inconclusive'; readonly key: string; readonly steps: number }
  | {
      readonly verdict: 'not-linearizable';
      readonly key: string;
      /** The longest order that was found, and the operations that fit nowhere after it. */
      readonly placed: readonly Operation<Input, Output>[];
      readonly stuck: readonly Operation<Input, Output>[];
    };

/** The limit on search steps for one key. A history without faults needs about one step per operation. */
export const searchStepsMax = 2_000_000;

export function checkLinearizable<State, Input, Output>(
  operations: readonly Operation<Input, Output>[],
  model: SequentialModel<State, Input, Output>,
  stepsMax = searchStepsMax,
): Verdict<Input, Output> {
  const byKey = new Map<string, Operation<Input, Output>[]>();
  for (const operation of operations) {
    const sameKey = byKey.get(operation.key);
    if (sameKey === undefined) byKey.set(operation.key, [operation]);
    else sameKey.push(operation);
  }
  let inconclusive: Verdict<Input, Output> | undefined;
  for (const [key, sameKey] of byKey) {
    const verdict = new Search(key, sameKey, model, stepsMax).run();
    if (verdict.verdict === 'not-linearizable') return verdict;
    if (verdict.verdict === 'inconclusive') inconclusive ??= verdict;
  }
  return inconclusive ?? { verdict: 'linearizable' };
}

/** A call or a return, as a node of a doubly linked list. The nodes of placed operations are unlinked. */
interface Moment {
  readonly operation: number;
  readonly isCall: boolean;
  previous: Moment | undefined;
  next: Moment | undefined;
  /** For a call: its return, if it has one. */
  returns: Moment | undefined;
}

/**
 * The kinds of operations, in the order in which the search tries them at each position:
 * - `settled`: the operation returned and changes nothing, like a read or a refusal. It rules out no later operation,
 *   so it is placed as soon as it fits, and backtracking tries no alternative to it.
 * - `changing`: the operation returned and changes the state.
 * - `unknown`: the operation never returned. Most of these are not needed, and trying them first would explore all
 *   their subsets.
 */
type Kind = 'settled' | 'changing' | 'unknown';

interface Placed<State> {
  readonly call: Moment;
  readonly before: State;
  readonly kind: Kind;
}

class Search<State, Input, Output> {
  readonly #key: string;
  readonly #operations: readonly Operation<Input, Output>[];
  readonly #model: SequentialModel<State, Input, Output>;
  readonly #stepsMax: number;
  readonly #head: Moment;
  readonly #seen = new Set<string>();
  /** One bit for each operation that is placed. */
  readonly #bits: Uint32Array;
  readonly #stack: Placed<State>[] = [];
  /** For each interchangeable operation, the index of the previous call with the same `likeOthers`. */
  readonly #earlierAlike: readonly (number | undefined)[];
  #unplaced: number;
  #longest: readonly number[] = [];

  constructor(
    key: string,
    operations: readonly Operation<Input, Output>[],
    model: SequentialModel<State, Input, Output>,
    stepsMax: number,
  ) {
    this.#key = key;
    this.#operations = operations;
    this.#model = model;
    this.#stepsMax = stepsMax;
    this.#head = momentsOf(operations);
    this.#bits = new Uint32Array(Math.ceil(operations.length / 32));
    this.#earlierAlike = earlierAlike(operations);
    this.#unplaced = operations.filter((each) => each.returnedAt !== undefined).length;
  }

  run(): Verdict<Input, Output> {
    let state = this.#model.initial;
    let moment = this.#head.next;
    let kind: Kind = 'settled';
    for (let steps = 0; this.#unplaced > 0; steps += 1) {
      if (steps > this.#stepsMax) return { verdict: 'inconclusive', key: this.#key, steps };
      if (moment?.isCall) {
        const after = this.#place(moment, state, kind);
        if (after === impossible) moment = moment.next;
        else {
          state = after;
          moment = this.#head.next;
          kind = 'settled';
        }
        continue;
      }
      // The scan has reached the end, or the return of an unplaced operation, which no later call may precede. Scan
      // again for the next kind.
      if (kind !== 'unknown') {
        kind = kind === 'settled' ? 'changing' : 'unknown';
        moment = this.#head.next;
        continue;
      }
      // No operation fits here, so backtrack.
      if (this.#stack.length > this.#longest.length) this.#longest = this.#stack.map(({ call }) => call.operation);
      const last = this.#takeBack();
      if (last === undefined) return this.#refuted();
      state = last.before;
      moment = last.call.next;
      kind = last.kind;
    }
    return { verdict: 'linearizable' };
  }

  /** Unplaces operations up to the last one that has alternatives, and returns it. Undefined if there is none. */
  #takeBack(): Placed<State> | undefined {
    for (let last = this.#stack.pop(); last !== undefined; last = this.#stack.pop()) {
      this.#putBack(last.call);
      if (last.kind !== 'settled') return last;
    }
    return undefined;
  }

  #place(call: Moment, before: State, kind: Kind): State | typeof impossible {
    if ((call.returns === undefined) !== (kind === 'unknown')) return impossible;
    const operation = this.#operations[call.operation];
    if (operation === undefined) return impossible;
    const earlier = this.#earlierAlike[call.operation];
    if (earlier !== undefined && !this.#isPlaced(earlier)) return impossible;
    const after = this.#model.step(before, operation.input, operation.output);
    // Only a `settled` operation may leave the state unchanged. An `unknown` one that changes nothing is never needed.
    if (after === impossible || Object.is(after, before) !== (kind === 'settled')) return impossible;
    this.#flip(call.operation);
    const configuration = `${this.#placedKey()}|${this.#model.stateKey(after)}`;
    if (this.#seen.has(configuration)) {
      this.#flip(call.operation);
      return impossible;
    }
    this.#seen.add(configuration);
    this.#stack.push({ call, before, kind });
    lift(call);
    if (call.returns !== undefined) {
      lift(call.returns);
      this.#unplaced -= 1;
    }
    return after;
  }

  #putBack(call: Moment): void {
    this.#flip(call.operation);
    if (call.returns !== undefined) {
      unlift(call.returns);
      this.#unplaced += 1;
    }
    unlift(call);
  }

  #isPlaced(operation: number): boolean {
    return ((this.#bits[operation >>> 5] ?? 0) & (1 << (operation & 31))) !== 0;
  }

  #flip(operation: number): void {
    this.#bits[operation >>> 5] = (this.#bits[operation >>> 5] ?? 0) ^ (1 << (operation & 31));
  }

  #placedKey(): string {
    const bits = this.#bits;
    return bits.length <= 2 ? `${bits[0]},${bits[1]}` : bits.join();
  }

  #refuted(): Verdict<Input, Output> {
    const placed = new Set(this.#longest);
    const stuck = this.#operations.filter((each, at) => !placed.has(at) && each.returnedAt !== undefined);
    const order = this.#longest.map((at) => this.#operations[at]).filter((each) => each !== undefined);
    return { verdict: 'not-linearizable', key: this.#key, placed: order, stuck };
  }
}

function earlierAlike(operations: readonly Operation<unknown, unknown>[]): readonly (number | undefined)[] {
  const found: (number | undefined)[] = operations.map(() => undefined);
  const last = new Map<string, number>();
  const byCall = [...operations.keys()].sort((a, b) => (operations[a]?.calledAt ?? 0) - (operations[b]?.calledAt ?? 0));
  for (const at of byCall) {
    const operation = operations[at];
    if (operation?.likeOthers === undefined || operation.returnedAt !== undefined) continue;
    found[at] = last.get(operation.likeOthers);
    last.set(operation.likeOthers, at);
  }
  return found;
}

/** Builds the list of calls and returns in time order, and returns its sentinel head. */
function momentsOf(operations: readonly Operation<unknown, unknown>[]): Moment {
  const moments: { readonly at: number; readonly moment: Moment }[] = [];
  for (const [operation, { calledAt, returnedAt }] of operations.entries()) {
    const call: Moment = { operation, isCall: true, previous: undefined, next: undefined, returns: undefined };
    moments.push({ at: calledAt, moment: call });
    if (returnedAt === undefined) continue;
    call.returns = { operation, isCall: false, previous: undefined, next: undefined, returns: undefined };
    moments.push({ at: returnedAt, moment: call.returns });
  }
  moments.sort((a, b) => a.at - b.at || Number(b.moment.isCall) - Number(a.moment.isCall));
  const head: Moment = { operation: -1, isCall: false, previous: undefined, next: undefined, returns: undefined };
  let last = head;
  for (const { moment } of moments) {
    moment.previous = last;
    last.next = moment;
    last = moment;
  }
  return head;
}

function lift(moment: Moment): void {
  if (moment.previous !== undefined) moment.previous.next = moment.next;
  if (moment.next !== undefined) moment.next.previous = moment.previous;
}

function unlift(moment: Moment): void {
  if (moment.previous !== undefined) moment.previous.next = moment;
  if (moment.next !== undefined) moment.next.previous = moment;
}
