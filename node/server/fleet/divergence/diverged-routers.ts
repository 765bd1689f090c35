/** Acts on the findings of `lost-history.ts`: tells routers to reload, and raises the alarms. */

import { formatCount } from '../../../../messaging/util/words.js';
import type { HistoryMark } from '../../../../messaging/wire/history-mark.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { Divergence } from '../../../model/index.js';
import { divergencesInWords } from '../../cluster/operations/divergence-actions.js';
import type { Context } from '../../context/index.js';
import type { Objection, ReportedModel, RouterService } from '../routers/index.js';

export interface DivergedRoutersDeps {
  readonly routers: () => Pick<RouterService, 'reload'> | undefined;
}

/** `lost` is the router's mark if it proves a loss. Otherwise, only the router's hash differs. */
type Reload = Pick<ReportedModel, 'id' | 'generation'> & { readonly lost: HistoryMark | undefined };

/** A router that has not begun to reload after this time is stuck, and is told again. */
const reloadTakesMs = 15_000;

const remedies = {
  'history-lost': `Routers of 0.13.0 or later keep running their lost configs, unless an adoption, a restore or a recovery has come since. To take their data, copy the file from the router's data directory, and run \`quorate apply -f FILE --overwrite\`, or apply your own files again. Then end this alarm: \`quorate routers adopt\`. To discard their data, run only that command; all routers then load this cluster's configs at once. To see first what differs: \`quorate diff -f FILE\`. To add only the missing entities: \`quorate import FILE\`. Or restore a backup that contains the changes, which discards all later ones: \`quorate restore FILE\`. Routers with the scope \`own\` hold only their parts, so start those that are offline, and give the files of all in one command, each with -f: \`quorate routers --json\` lists them.`,
  'router-differs':
    "The router may have changes that this cluster has lost. Copy the named file, or else model.json, from its data directory, and see what differs: `quorate diff -f FILE`. `quorate import FILE` adds what is missing. Then make all routers load this cluster's model, which ends this alarm: `quorate routers adopt`.",
  'routers-not-following': `If that data still exists, start its controllers, or replace the whole model of this cluster with its newest backup (\`quorate restore FILE\`). Otherwise the routers may hold the only copy, so first keep it: copy model.json from the data directory of a router, and run \`quorate apply -f model.json --overwrite --stages none --no-wait\`. For routers with the scope \`own\`, give the files of all, each with -f. Only then make the routers discard their model and follow this cluster, which also ends this alarm: \`quorate routers adopt\`.`,
};

export class DivergedRouters {
  readonly #context: Context;
  readonly #deps: DivergedRoutersDeps;
  readonly #told = new Map<string, { readonly generation: number; readonly atMs: number; readonly isStuck: boolean }>();

  constructor(context: Context, deps: DivergedRoutersDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  /** @param reloads all routers that need a reload */
  reload(reloads: readonly Reload[]): void {
    const { log, clock } = this.#context;
    const atMs = clock.monotonicMs();
    const needed = new Map(reloads.map(({ id, generation }) => [id, generation]));
    for (const [id, { generation }] of this.#told) if (needed.get(id) !== generation) this.#told.delete(id);
    for (const { id, generation, lost } of reloads) {
      const before = this.#told.get(id);
      if (before !== undefined && atMs - before.atMs < reloadTakesMs) continue;
      if (before === undefined && lost === undefined)
        log.warn('router-differs', 'the entities of a router differ from the model; it was told to reload', {
          router: id,
        });
      this.#told.set(id, { generation, atMs, isStuck: before !== undefined });
      this.#deps.routers()?.reload(id, lost);
    }
  }

  isStuck(router: string): boolean {
    return this.#told.get(router)?.isStuck === true;
  }

  report(open: readonly Divergence[], objections: readonly Objection[]): void {
    const { lost = [], reloaded = [], differs = [], ahead = [] } = Object.groupBy(open, ({ kind }) => kind);
    this.#reportLost(lost);
    this.#warn('router-differs', divergencesInWords([...differs, ...reloaded]));
    this.#warn('routers-not-following', objectionsInWords(objections) ?? divergencesInWords(ahead));
  }

  /** Clears the alarms. The next leader raises its own. */
  stop(): void {
    this.#told.clear();
    this.report([], []);
  }

  #reportLost(lost: readonly Divergence[]): void {
    const { alarms } = this.#context;
    const message = divergencesInWords(lost);
    if (message === undefined) return alarms.clear('history-lost');
    alarms.raise('history-lost', {
      code: 'history-lost',
      severity: 'error',
      message,
      remedy: remedies['history-lost'],
      summary: 'routers had changes that this cluster does not have',
      fields: { found: message, routers: lost[0]?.routers },
    });
  }

  #warn(code: keyof typeof remedies, message: string | undefined): void {
    if (message === undefined) this.#context.alarms.clear(code);
    else this.#context.alarms.raise(code, { code, severity: 'warning', message, remedy: remedies[code] });
  }
}

function objectionsInWords([first, ...others]: readonly Objection[]): string | undefined {
  if (first === undefined) return undefined;
  const subject = others.length === 0 ? `${first.id} does` : `${first.id} and ${formatCount(others.length)} more do`;
  return `router ${subject} not follow this cluster: ${first.id} ${heldInWords(first)}`;
}

function heldInWords({ reason, clusterId, position }: Objection): string {
  switch (reason) {
    case 'other-cluster':
      return `belongs to another cluster of this name (cluster id ${clusterId})`;
    case 'other-timeline':
      return `is on the timeline ${position.timeline.id} (epoch ${position.timeline.epoch}), which this cluster does not have`;
    case 'ahead':
      return `has changes up to ${formatPosition(position)}, which this cluster does not have`;
  }
}
