/** The steps of one change of a rule's files. If the reload fails, finds out whether the new files are to blame. */
import assert from 'node:assert';
import { isDeepStrictEqual } from 'node:util';
import { blame } from '../../messaging/clients/router/config/blame.js';
import { changedKeysByType, keysByType } from '../../messaging/clients/router/config/data-by-type.js';
import { abortAfter, CommandError, endingOf, type RuleCommands } from './commands/commands.js';
import { effectsOf, effectsOfOneType } from './effects.js';
import { checkDraft, type Draft, draftOf } from './files/draft.js';
import { hasOtherContents } from './files/file-version.js';
import type { SiteFiles } from './files/site-files.js';
import type { Call, Probe, Program } from './program.js';
import type { SavedSet } from './record/record.js';
import type { ApplyRule } from './rules/rule.js';

export interface RuleParts {
  readonly rule: ApplyRule;
  readonly site: SiteFiles;
  readonly commands: RuleCommands;
  readonly program: Program;
}

/** A change whose files are in place. */
interface Attempt extends Probe {
  readonly set: SavedSet;
  readonly previousKey: string;
  readonly isNew: boolean;
  /** Whether the program had any file before the change. A program without files passes its health check untested. */
  readonly hadFiles: boolean;
  readonly suspects: ReturnType<typeof suspectsOf>;
}

const suspectsMax = 64;

export async function change(parts: RuleParts, data: unknown, call: Call): Promise<void> {
  const { site, commands, program } = parts;
  const hasMoved = site.watchPlaces();
  const first = await draftOf(site, commands, data, call);
  if (first.isNew) await checkDraft(site, commands, first, call);
  const effects = await findEffects(parts, first, call);
  const hadFiles = Object.values(site.loaded ? site.filesOf(site.loaded) : first.present).some(Boolean);
  const probe = first.isNew ? await program.probe(hadFiles, call) : { wasRunning: false };
  const draft = await renderLast(parts, first, hasMoved(), call);
  const attempt = { ...probe, hadFiles, ...(await install(parts, draft, effects, probe, call)) };
  await reload(parts, attempt, call).catch(async (error: unknown) => {
    throw await afterFailure(parts, attempt, error, call);
  });
}

async function findEffects({ rule, site, commands }: RuleParts, { set, rendered, isNew }: Draft, call: Call) {
  const { types } = rule;
  const { data, revision } = set;
  if (typeof types === 'string') return effectsOfOneType(types, set, isNew, site.loaded);
  const signal = AbortSignal.any([call.signal, abortAfter(rule.files.length * rule.timeout)]);
  const differs = (other: unknown) => commands.rendersDifferently(other, rendered, { signal, revision });
  return effectsOf({ types, data, previous: call.previousData ?? null, hasNewFiles: isNew, differs }, site.loaded);
}

/**
 * Renders again if other data was rendered since the first draft. A `render` may write further files, so the last `render` before
 * a check or a reload must get the data that is being loaded.
 * @param hasMoved whether a link was switched meanwhile, so that the first draft describes other files
 */
async function renderLast({ site, commands }: RuleParts, first: Draft, hasMoved: boolean, call: Call): Promise<Draft> {
  const { data, revision } = first.set;
  if (!hasMoved && commands.hasRenderedLast(data, revision)) return first;
  await site.followLinks();
  const draft = await draftOf(site, commands, data, call);
  if (hasMoved || hasOtherContents(draft.wanted, first.wanted)) await checkDraft(site, commands, draft, call);
  return { ...draft, isNew: first.isNew || draft.isNew };
}

async function install(parts: RuleParts, draft: Draft, effects: Partial<SavedSet>, probe: Probe, call: Call) {
  const { site } = parts;
  const { isNew } = draft;
  const set = { ...draft.set, ...effects };
  const suspects = suspectsOf(parts, set.data, call);
  const fields = {
    isReloadDue: isNew || site.record.isReloadDue,
    suspects: probe.wasRunning ? suspects.all : suspects.known,
  };
  call.signal.throwIfAborted();
  const previousKey = await site.begin(call.key, set, call.passed, fields, draft.isReturn ? 'optional' : 'required');
  return { set, isNew, suspects, previousKey };
}

/**
 * The keys of the configs that may have harmed the program: `own` are changed by this data, `known` are suspects from earlier
 * changes, and `all` has both.
 */
function suspectsOf({ rule: { types }, site }: RuleParts, data: unknown, { key, passed, previousData = null }: Call) {
  const parts = changedKeysByType(types, data, previousData);
  const own = parts.length > 0 ? parts : [key];
  const cleared = [...passed, ...keysByType(types, previousData)];
  const known = site.record.suspects?.filter((each) => !cleared.includes(each)) ?? [];
  return { own, known, all: [...new Set([...known, ...own])].slice(-suspectsMax) };
}

async function reload({ site, commands, program }: RuleParts, attempt: Attempt, call: Call): Promise<void> {
  const { key, signal, revision } = call;
  await program.load(key, 'wrote', signal);
  if (!attempt.wasRunning) await site.save({ ...site.record, suspects: attempt.suspects.all });
  // A reload that only sends a signal succeeds even if it kills the program. Only a second reload fails in that case.
  if (attempt.wasRunning !== false && attempt.hadFiles && program.isUnhealthy)
    await program.health(signal).catch(() => commands.reload({ signal, revision }));
}

/**
 * Restores the previous files, unless the program was already down and the new files may fix it. Returns the error with which the
 * change is rejected.
 */
async function afterFailure(parts: RuleParts, attempt: Attempt, error: unknown, call: Call): Promise<unknown> {
  const { site, commands, program } = parts;
  const { set, previousKey, isNew, wasRunning, hadFiles, suspects } = attempt;
  const { signal, revision } = call;
  const ending = error instanceof CommandError && !signal.aborted ? error.ending : undefined;
  // A program that had no files may have been down only for lack of them, so `mayHaveHarmed` does not count for it.
  const isSuspected = (): boolean =>
    (call.mayHaveHarmed === true && hadFiles) || suspects.own.some((each) => site.record.suspects?.includes(each));
  // The previous files have just failed too. Restoring them could kill a program that a supervisor has started meanwhile.
  if (isNew && wasRunning === false && ending !== undefined && !isSuspected())
    return program.leaveAsFix(set, error, signal);
  // Repeat the reload to see whether the new files killed the program. If it was down all along, the exit code stays the same.
  const isUnknown = wasRunning === undefined && ending !== undefined;
  const again = isUnknown ? await endingOf(commands.reload({ signal, revision })) : null;
  const previous = site.record.sets[previousKey];
  assert(previous !== undefined);
  const revertHelped = await program.goBack(previousKey, previous, signal);
  const hasDied =
    (again !== null && !isDeepStrictEqual(again, ending)) ||
    (isUnknown && !hadFiles && !isDeepStrictEqual(attempt.health, await endingOf(program.health(signal))));
  if (ending === undefined || signal.aborted) return error;
  if (hasDied) await site.save({ ...site.record, suspects: suspects.all });
  const isFix = blame({ workedBefore: !program.isUnhealthy, wasSuspected: isSuspected() }, revertHelped) === 'none';
  return isFix ? program.leaveAsFix(set, error, signal) : error;
}
