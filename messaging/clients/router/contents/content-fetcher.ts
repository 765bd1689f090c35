/**
 * Fetches the files that the router's own configs refer to. It asks only for the blocks that it lacks, verifies each, and
 * gives every tree one request in turn, so that a large folder does not hold up a small one.
 */
import { decodeBlocksAnswer } from '../../../contents/blocks-answer.js';
import { rootsIn } from '../../../contents/references.js';
import { backoffMs } from '../../../util/backoff.js';
import { parseOrUndefined } from '../../../util/try-or.js';
import { toQuorateError } from '../../../wire/errors.js';
import { configIdsOf, dataOfConfig } from '../../../wire/kinds/config.js';
import { transferLimits } from '../../../wire/schemas/contents.js';
import { type BlocksQuestion, syncReplySchema } from '../../../wire/schemas/router.js';
import type { NewAlarm } from '../alerts.js';
import type { RouterClock } from '../clock.js';
import type { ModelView } from '../model-view.js';
import { LocalContents } from './local-contents.js';

export interface ContentFetcherOptions {
  readonly router: string;
  readonly directory: string;
  readonly model: ModelView;
  readonly clock: RouterClock;
  /** Resolves to null if no answer arrives. */
  readonly ask: (question: BlocksQuestion) => Promise<Uint8Array | null>;
  /** The data to which the program may still return. */
  readonly inUse: () => unknown;
  /** Called when a tree has become complete, or is no longer wanted. */
  readonly onProgress: () => void;
  readonly raise: (alarm: NewAlarm) => void;
}

type Tree = Pick<BlocksQuestion, 'config' | 'root'>;

const retryMinMs = 100;
const retryMaxMs = 15_000;
/** An alarm is raised after this many answers in a row without a usable block. */
const failuresBeforeAlarm = 5;

export class ContentFetcher {
  readonly local: LocalContents;
  readonly #options: ContentFetcherOptions;
  /** The incomplete trees. Undefined if the model has changed since they were listed. */
  #missing: readonly Tree[] | undefined;
  #turn = 0;
  #loadedBytes = 0;
  #failures = 0;
  #isRunning = false;
  #isClosed = false;
  #endPause: (() => void) | undefined;

  constructor(options: ContentFetcherOptions) {
    this.#options = options;
    this.local = new LocalContents(options.directory, () => queueMicrotask(() => this.follow()));
  }

  /** Whether the router has all files of its configs. */
  get isComplete(): boolean {
    return this.#missingTrees().length === 0;
  }

  /** Undefined unless files are being fetched. */
  get loadedBytes(): number | undefined {
    return this.#isRunning && this.#failures < failuresBeforeAlarm ? this.#loadedBytes : undefined;
  }

  /** Call this when a config or the router's entity has changed, and when the router has reconnected. */
  follow(): void {
    this.#missing = undefined;
    this.#endPause?.();
    if (this.#isRunning || this.#isClosed || this.isComplete) return;
    this.#isRunning = true;
    queueMicrotask(() => void this.#run());
  }

  close(): void {
    this.#isClosed = true;
    this.#endPause?.();
  }

  /** The stable data is fetched too, because the program returns to it if a rollout is undone. */
  #wanted(): readonly Tree[] {
    const { model, router } = this.#options;
    const own = model.get('router', router);
    return (own === undefined || own.spec['disabled'] === true ? [] : configIdsOf(own)).flatMap((id) => {
      const config = model.get('config', id);
      const data = config && [dataOfConfig(config, router), config.spec['data']];
      return rootsIn(data).map((root) => ({ config: id, root }));
    });
  }

  #missingTrees(): readonly Tree[] {
    this.#missing ??= this.#wanted().filter(({ root }) => !this.local.gapsIn(root).next().done);
    return this.#missing;
  }

  async #run(): Promise<void> {
    for (let trees = this.#missingTrees(); !this.#isClosed; trees = this.#missingTrees()) {
      const tree = trees[this.#turn++ % trees.length];
      if (tree === undefined) break;
      await this.#fetchSome(tree);
    }
    this.#isRunning = false;
    this.#loadedBytes = 0;
    if (this.#isClosed) return;
    this.#options.onProgress();
    try {
      this.local.compact([this.#options.inUse(), this.#wanted().map(({ root }) => ({ '/file': root }))]);
    } catch (error) {
      this.#unsaved(error);
    }
  }

  async #fetchSome(tree: Tree): Promise<void> {
    const gaps = [...this.local.gapsIn(tree.root).take(transferLimits.blocks)];
    if (gaps.length > 0) {
      const answer = await this.#options.ask({ ...tree, places: gaps.map(({ place }) => [...place]) });
      if (this.#isClosed) return;
      const blocks = (answer && decodeBlocksAnswer(answer)) ?? [];
      if (this.local.add(gaps, blocks, (error) => this.#unsaved(error)) === 0) return this.#pause(tree, answer);
      this.#failures = 0;
      this.#loadedBytes += answer?.length ?? 0;
      if (!this.local.gapsIn(tree.root).next().done) return;
      await this.local.sync().catch((error: unknown) => this.#unsaved(error));
    }
    this.#missing = undefined;
    if (!this.#isClosed) this.#options.onProgress();
  }

  async #pause({ config }: Tree, answer: Uint8Array | null): Promise<void> {
    const { clock, raise } = this.#options;
    const reply = syncReplySchema.safeParse(answer && parseOrUndefined(Buffer.from(answer).toString())).data;
    const refusal = reply?.what === 'refused' ? reply.error : undefined;
    const retryAfterMs = Number(refusal?.details?.['retryAfterMs'] ?? 0);
    if (refusal?.code !== 'overloaded') this.#failures += 1;
    if (answer !== null && refusal?.code !== 'overloaded' && this.#failures >= failuresBeforeAlarm) {
      const message = `the files of the config ${config} cannot be fetched`;
      const details = [refusal?.message ?? 'the answer does not match their hashes'];
      raise({ code: 'router.contents.unavailable', kind: config, severity: 'warning', message, details });
    }
    // Skip the pause if the model has changed meanwhile, because it may need other files.
    if (this.#missing === undefined) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const waitMs = Math.max(retryAfterMs, backoffMs(this.#failures, retryMinMs, retryMaxMs));
    const cancel = clock.after(waitMs * (1 + clock.random() / 2), resolve);
    this.#endPause = resolve;
    await promise;
    cancel();
    this.#endPause = undefined;
  }

  #unsaved(error: unknown): void {
    const message = 'the files of the configs could not be written to disk';
    const details = [toQuorateError(error).message];
    this.#options.raise({ code: 'router.configs.unsaved', kind: 'contents', severity: 'warning', message, details });
  }
}
