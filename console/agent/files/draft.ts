/** The steps of a change that touch none of the program's files. The agent and its dry run share them. */
import type { ApplyCall } from '../../../messaging/clients/router/config/config-handler.js';
import { noConfig } from '../../../messaging/clients/router/config/guard-state.js';
import { systemFailureOf } from '../../../messaging/util/system-errors.js';
import type { RuleCommands } from '../commands/commands.js';
import type { SavedSet } from '../record/record.js';
import { differingPaths, type FileSet, hasOtherContents, readSet } from './file-version.js';
import type { SiteFiles } from './site-files.js';

export type DraftCall = Pick<ApplyCall, 'revision' | 'passed' | 'good' | 'stable' | 'isUndo'> & {
  readonly signal: AbortSignal;
};

export interface Draft {
  /** Only the files that are rendered from the data. */
  readonly rendered: FileSet;
  readonly set: SavedSet;
  /** Every file of the rule after the change, and before it. */
  readonly wanted: FileSet;
  readonly present: FileSet;
  /** Whether the program has yet to load these files. That includes files that it has read before the agent took them over. */
  readonly isNew: boolean;
  /** Whether the files equal those of a set that has passed before, as after an undo. */
  readonly isReturn: boolean;
}

const haveSameContents = (one: FileSet, other: FileSet): boolean =>
  !hasOtherContents(one, other) && !hasOtherContents(other, one);

/** Renders the data, and decides what happens to each file that the data lacks. @throws StepError */
export async function draftOf(site: SiteFiles, commands: RuleCommands, data: unknown, call: DraftCall): Promise<Draft> {
  const { revision, signal } = call;
  const { sets, held, loaded } = site.record;
  const delivery = commands.deliveryOf(data);
  const { emptyFolders } = delivery;
  const present = site.read([...delivery.files.keys()]);
  // If somebody has replaced one of the agent's files with a link, the link does not belong to the agent.
  const own = held.filter((path) => present[path]?.link === undefined || site.hasWrittenLink(path));
  commands.refuseObstacles(delivery, { files: new Set(own), folders: site.removableFolders });
  const passed = call.passed.flatMap((key) => sets[key] ?? []).reverse();
  const earlier = [
    present,
    site.loaded?.revision ? site.loaded.files : undefined,
    site.loaded?.files,
    ...passed.map(({ files }) => files),
  ];
  const rendered = await commands.render(data, earlier, { signal, revision });
  const [good, stable] = [call.good, call.stable].map((key) => sets[key ?? '']);
  const { deleted, undecided, early } = site.holdings.takenOver(site.record, rendered, good, stable);
  // A file that somebody else has written is deleted only if the change is known not to be an undo.
  const isRemoval = undecided.length + early.length > 0 && (await call.isUndo?.()) === false;
  const files = { ...readSet([...deleted, ...(isRemoval ? [...undecided, ...early] : [])], () => null), ...rendered };
  const wanted = site.filesOf({ revision, files });
  const running = loaded === noConfig.key ? {} : (site.loaded?.files ?? {});
  const set = {
    data,
    revision,
    files,
    ...(emptyFolders.length > 0 && { emptyFolders: [...emptyFolders] }),
    ...(isRemoval && early.length > 0 && { deletedEarly: early }),
  };
  return {
    rendered,
    set,
    wanted,
    present,
    isNew: differingPaths(wanted, present).length > 0 || hasOtherContents(wanted, running) || site.hasOtherFolders(set),
    isReturn: passed.some((set) => set.revision && haveSameContents(wanted, site.filesOf(set))),
  };
}

/** Runs `check`. Going back must work on a full disk, so files that have passed before skip the check if it finds no room. */
export async function checkDraft(site: SiteFiles, commands: RuleCommands, draft: Draft, call: DraftCall) {
  const { signal, revision } = call;
  await commands.check(draft.wanted, { signal, revision }, site.layoutFor(draft.set)).catch((error: unknown) => {
    if (!draft.isReturn || systemFailureOf(error)?.code !== 'storage-full') throw error;
  });
}
