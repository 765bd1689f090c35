/** Imports an export of Quorate or OpenZiti, a snapshot, a table, or the saved models of routers. */

import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { nameOfGiven } from '../../../messaging/files/given-file.js';
import { whyUnreadable } from '../../../messaging/files/source.js';
import { isSqliteFile } from '../../../messaging/files/sqlite-header.js';
import { shellWord } from '../../../messaging/util/shell-word.js';
import { someNames } from '../../../messaging/util/words.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import { formatPosition, type Position } from '../../../messaging/wire/position.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { later, pagesOf, readModel } from '../../client/read-model.js';
import { takeSavedBlocks } from '../../contents/copies.js';
import { entityRules } from '../../model-files/entity-rules.js';
import { linesOfFile, linesOfText } from '../../model-files/export-stream.js';
import { readTextOrSnapshot } from '../../model-files/snapshot-file.js';
import { type Remark, type AnySource as Source, withoutUnrelatedConfigs } from '../../model-files/source.js';
import { countsInWords, formatCount, formatDuration, plural } from '../../presentation/format.js';
import { clean } from '../../presentation/text.js';
import { type ClientSettings, withSession } from '../../session/session.js';
import {
  type ConfirmFlags,
  namedInScript,
  type Question,
  refuseUnnamed,
  refuseWrongName,
} from '../../terminal/confirm.js';
import { type CommandContext, type ExitCode, followUp, inTarget, usageError } from '../../terminal/context.js';
import type { Output } from '../../terminal/output.js';
import { ProgressLine } from '../../terminal/progress.js';
import { type AwaitRouters, intentToCreate, runWrite } from '../index.js';
import { withoutLostFiles } from '../input/import/lost-files.js';
import { mergeSaved, readSaved } from '../input/import/merge-saved.js';
import { readSource, sourceOfSnapshot, streamSource } from '../input/import/read-source.js';
import type { SavedModel } from '../input/import/saved-order.js';
import {
  entitiesByKind,
  type ImportPlan,
  missingAfter,
  phasesOf,
  planImport,
  type ReadKind,
} from '../reconcile/import-plan.js';
import { onlyInModelNote } from '../reconcile/only-in-model.js';
import { type ImportOutcome, runImport } from '../reconcile/run-import.js';
import { unfinishedRollouts } from '../rollout/drive/unfinished.js';
import type { WaitSettings } from '../rollout/flows/wait.js';
import { isRulesConfig } from '../rollout/plan/delivered-rules.js';
import { creationOf } from '../rollout/plan/edit-plan.js';
import { compareWithRollout, stillChangingWarning } from '../rollout/plan/left-to-rollouts.js';
import type { StageFlags } from '../rollout/plan/stage-flags.js';
import { baselineRefusal } from '../write/baseline-refusal.js';
import { holdsKey } from '../write/private-keys.js';
import { uploadFiles } from '../write/upload-files.js';

export interface ImportOptions
  extends ClientSettings,
    WaitSettings,
    ConfirmFlags,
    Pick<StageFlags, 'stages' | 'defaultStages'> {
  readonly files: readonly string[];
  readonly kind?: string;
}

export async function importFiles(context: CommandContext, given: ImportOptions): Promise<ExitCode> {
  const [first = '', ...others] = given.files;
  const where = others.length === 0 ? nameOfGiven(first) : 'the merged files';
  const file = await (others.length === 0 ? readFile(first, given.kind) : readFiles(given.files, given.kind));
  takeSavedBlocks(given.files, entitiesByKind(file).get('config') ?? []);
  const settings = { ...given, overridePolicy: given.understood === given.cluster ? given.cluster : undefined };
  return withSession(context, settings, async (session) => {
    const { client } = session;
    const { out, signal } = context;
    const leader = await client.request('status.get', {}, { node: 'leader', signal });
    const source = await withoutUnrelatedConfigs(await withoutLostFiles(file, client, where), async function* () {
      for await (const { entities } of pagesOf(client, 'config', signal)) yield entities;
    });
    const rules = await entityRules(leader, entitiesByKind(source).keys());
    const { result: plan } = await reading(context, client, leader, (read) => planImport(source, read, rules, where));
    const widensAccess = source.mayWidenAccess === true;
    const lines = [
      ...planLines(out, source, plan),
      ...remarkLines(out, 'Will be refused', plan.refused),
      ...keptLines(context, given, source, plan),
    ];
    const refusal = plan.kinds.length > 0 ? await baselineRefusal(client, leader) : undefined;
    await warnOfRollout(context, client, leader, source);
    const count = sumOf(plan.create);
    const routers = Array.from(entitiesByKind(source).get('router') ?? [], creationOf);
    // Besides routers, the checks need only the entities that contain a private key or delivered rules.
    const holders = phasesOf(plan).flatMap((phase) => [
      ...Iterator.from(phase).filter((each) => each.kind !== 'router' && (holdsKey(each) || isRulesConfig(each))),
    ]);
    const isCopy = source.isWholeModel === true || source.isPart === true;
    const { routersTimeline } = source;
    await runWrite(context, session, given, async () => ({
      ...(await intentToCreate(client, settings, [...routers, ...holders.map(creationOf)], isCopy)),
      otherTimeline: routersTimeline === leader.position?.timeline.id ? undefined : routersTimeline,
      preview() {
        const inScript = widensAccess ? [`  To skip the question: ${namedInScript(withoutPostureChecks)}`] : [];
        if (out.json) out.printJson(planJson(source, plan));
        else out.print([...lines, '', 'Nothing was changed.', ...inScript].join('\n'));
        if (refusal !== undefined) throw refusal;
        if (widensAccess) refuseWrongName(given.understood, withoutPostureChecks);
        if (plan.refused.length > 0) throw wouldBeRefused(plan.refused);
      },
      announce() {
        if (refusal !== undefined) throw refusal;
        out.noteData(lines.join('\n'));
        return count > 0 ? questionOf(context, given, { count, widensAccess }) : undefined;
      },
      async writeAtOnce(_plan, awaitRouters) {
        await uploadFiles(
          context,
          client,
          phasesOf(plan)
            .values()
            .flatMap((phase) => phase),
        );
        const outcome = await carryOut(context, client, plan);
        if (!signal.aborted) await report(context, client, awaitRouters, { source, plan, outcome });
      },
    }));
    return signal.aborted ? 1 : 0;
  });
}

/**
 * Warns if an unfinished rollout is changing entities of the file. This is no reason to refuse, because an import overwrites
 * nothing.
 */
async function warnOfRollout(
  context: CommandContext,
  client: ApiClient,
  leader: NodeStatus,
  source: Source,
): Promise<void> {
  const rollouts = await unfinishedRollouts(client, leader);
  if (rollouts.length === 0) return;
  const { entities } = await readModel({ client, kinds: [], signal: context.signal });
  const described = new Set(entitiesOf(source).map(entityKey)).intersection(new Set(entities.map(entityKey)));
  for (const each of rollouts)
    for (const warning of stillChangingWarning(
      compareWithRollout(each, { held: entities, after: entities, described }),
    ))
      context.out.warn(clean(warning));
}

function entitiesOf(source: Source) {
  return entitiesByKind(source)
    .values()
    .flatMap((ofKind) => ofKind);
}

const unreadable = { code: 'import-invalid', remedy: 'Correct the path; - reads standard input.' } as const;

/**
 * Reads the file to import. An export in a regular file is streamed. Other files, and input from a pipe, are first read
 * into memory completely.
 */
async function readFile(file: string, kind: string | undefined): Promise<Source> {
  const where = nameOfGiven(file);
  const isFile = file !== '-' && whyUnreadable(file) === null;
  const streamed = isFile && kind === undefined && !isSqliteFile(file) ? streamSource(linesOfFile(file), where) : null;
  if (streamed !== null) return streamed;
  const content = await readTextOrSnapshot(file, unreadable);
  if (typeof content !== 'string') return sourceOfSnapshot(content, kind);
  return (
    (isFile || kind !== undefined ? null : streamSource(linesOfText(content), where)) ??
    readSource(content, where, kind)
  );
}

async function readFiles(files: readonly string[], kind: string | undefined): Promise<Source> {
  if (kind !== undefined) throw usageError('--kind is for a single table (CSV)', 'Import tables one at a time.');
  const saved: SavedModel[] = [];
  for (const file of new Set(files)) {
    const where = nameOfGiven(file);
    const content = await readTextOrSnapshot(file, unreadable);
    saved.push(typeof content === 'string' ? readSaved(content, where) : { ...content, where });
  }
  return mergeSaved(saved);
}

function sumOf(counts: Readonly<Record<string, number>>): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0);
}

function wouldBeRefused(refused: readonly Remark[]): QuorateError {
  return new QuorateError('import-incomplete', `${plural(refused.length, 'entity')} of the file would be refused`, {
    remedy: 'Rename or delete the entities in the model that conflict with those that are left out.',
    details: { refused: refused.slice(0, 100) },
  });
}

/**
 * The word that confirms an import which drops posture checks. It is a separate word, so that a script cannot confirm
 * the loss unknowingly.
 */
const withoutPostureChecks = 'without-posture-checks';

function questionOf(
  context: CommandContext,
  given: ImportOptions,
  { count, widensAccess }: { readonly count: number; readonly widensAccess: boolean },
): Omit<Question, 'yes'> {
  const what = `import ${plural(count, 'entity')}${inTarget(context)}`;
  if (!widensAccess) return { action: 'import', word: given.cluster, purpose: what };
  refuseUnnamed(
    given,
    'import policies that lose their posture checks, and may grant more access than before',
    withoutPostureChecks,
  );
  return {
    action: 'import',
    word: withoutPostureChecks,
    purpose: `${what}, although its policies may grant more access than before`,
    inScript: namedInScript(withoutPostureChecks),
  };
}

/**
 * Runs `work` with a function that reads the model, and shows a progress line. Returns the result and the position of
 * the newest page that was read.
 */
async function reading<Result>(
  { out, signal }: CommandContext,
  client: ApiClient,
  leader: NodeStatus,
  work: (read: ReadKind) => Promise<Result>,
): Promise<{ readonly result: Result; readonly position: Position }> {
  if (leader.position === null) throw new QuorateError('not-a-member');
  const progress = new ProgressLine(out, 'Reading the model');
  const total = sumOf(leader.storage?.entities ?? {});
  let position = leader.position;
  let done = 0;
  try {
    const result = await work(async function* (kind) {
      for await (const page of pagesOf(client, kind, signal)) {
        position = later(position, page.position);
        done += page.entities.length;
        progress.show(done, Math.max(total, done));
        yield page.entities;
      }
    });
    return { result, position };
  } finally {
    progress.end();
  }
}

type TimedOutcome = ImportOutcome & { readonly tookMs: number; readonly perSecond: number };

async function carryOut({ out, signal }: CommandContext, client: ApiClient, plan: ImportPlan): Promise<TimedOutcome> {
  const progress = new ProgressLine(out, 'Importing');
  try {
    const total = sumOf(plan.create);
    const onProgress = (done: number): void => progress.show(done, total);
    const outcome = await runImport(phasesOf(plan), { client, signal, onProgress, total });
    return { ...outcome, tookMs: Math.round(progress.tookMs()), perSecond: progress.perSecond() };
  } finally {
    progress.end();
  }
}

/** Reports success only if every imported entity was read back from the model unchanged. */
async function report(
  context: CommandContext,
  client: ApiClient,
  awaitRouters: AwaitRouters,
  { source, plan, outcome }: { readonly source: Source; readonly plan: ImportPlan; readonly outcome: TimedOutcome },
): Promise<void> {
  const { out, signal } = context;
  const { imported, existed, refused, tookMs, perSecond } = outcome;
  const leader = await client.request('status.get', {}, { node: 'leader', signal });
  const { result: missing, position } = await reading(context, client, leader, (read) => missingAfter(plan, read));
  const verified = missing.count === 0;
  if (!out.json) {
    const there = sumOf(plan.there) + existed;
    out.print(
      `${out.style(verified ? 'good' : 'bad', verified ? '✔' : '✖')} ${formatCount(imported)} imported${inTarget(context)}, ${formatCount(there)} already existed${plan.leftOut.length === 0 ? '' : `, ${formatCount(plan.leftOut.length)} left out`}; position ${formatPosition(position)}`,
    );
    if (imported > 0) out.print(out.style('dim', `in ${formatDuration(tookMs)}, ${formatCount(perSecond)} a second`));
    for (const line of remarkLines(out, 'Refused', refused)) out.print(line);
  }
  const routers = verified ? await awaitRouters(outcome.written, entitiesOf(source)) : undefined;
  const done = { imported, existed, refused, verified, position, tookMs, routers };
  if (out.json) out.printJson(Object.assign(planJson(source, plan), done));
  if (verified) return;
  const [first] = missing.first;
  throw new QuorateError(
    'import-incomplete',
    `${plural(missing.count, 'entity')} of the file ${missing.count === 1 ? 'is' : 'are'} not in the model, such as the ${first?.kind} ${first?.name}`,
    { details: { missing: missing.first.map(({ kind, id }) => ({ kind, id })) } },
  );
}

function planJson(source: Source, plan: ImportPlan): Record<string, unknown> {
  return {
    source: source.title,
    create: plan.create,
    there: plan.there,
    leftOut: plan.leftOut,
    changed: source.changed,
    notes: source.notes,
    ...(plan.onlyInModel.length > 0 && { onlyInModel: plan.onlyInModel }),
  };
}

function planLines(out: Output, source: Source, plan: ImportPlan): readonly string[] {
  const counted = (counts: Readonly<Record<string, number>>): string => countsInWords(counts) || 'nothing';
  const leftOut = [...Map.groupBy(plan.leftOut, ({ kind }) => kind)].map(([kind, each]) => [kind, each.length]);
  return [
    `The file is ${clean(source.title)}.`,
    `  ${out.style('bold', 'new')}                ${counted(plan.create)}`,
    `  ${out.style('bold', 'already exist')}      ${counted(plan.there)}`,
    `  ${out.style('bold', 'left out')}           ${counted(Object.fromEntries(leftOut))}`,
    ...remarkLines(out, 'Left out', plan.leftOut),
    ...remarkLines(out, 'Imported with changes', source.changed),
    ...(source.notes.length === 0 ? [] : ['Notes', ...source.notes.map((note) => `  ${out.aimed(clean(note))}`)]),
  ];
}

/** Describes the differences that an import leaves in the model, and suggests the commands that resolve them. */
function keptLines(context: CommandContext, { files }: ImportOptions, source: Source, plan: ImportPlan): string[] {
  const file = files.length === 1 ? shellWord(files.join()) : 'FILE';
  const notes: string[] = [];
  // `apply` reads Quorate's own files, but not those of OpenZiti.
  if (plan.differing > 0 && source.isForeign !== true)
    notes.push(
      `an import overwrites nothing. To see what differs: \`${followUp(context, `diff -f ${file}`)}\``,
      `to take the values of the file, which also reverts later changes: \`${followUp(context, `apply -f ${file} --overwrite`)}\``,
    );
  if (plan.onlyInModel.length > 0)
    notes.push(onlyInModelNote(plan.onlyInModel, followUp(context, 'model delete KIND NAME')));
  return notes.length === 0 ? [] : ['Stays as it is', ...notes.map((note) => `  ${clean(note)}`)];
}

/** Maximum number of names shown for each reason; the rest are only counted. `--json` lists all names. */
const namesShownMax = 5;

function remarkLines(out: Output, title: string, remarks: readonly Remark[]): readonly string[] {
  if (remarks.length === 0) return [];
  const groups = Map.groupBy(remarks, ({ kind, why }) => `${kind}: ${why}`);
  return [
    title,
    ...[...groups].flatMap(([reason, same]) => {
      const names = same.slice(0, namesShownMax).map(({ name }) => clean(name));
      const named = someNames(names, namesShownMax, { total: same.length, and: ', and ' });
      return [`  ${out.aimed(clean(reason))}`, `    ${out.style('dim', named)}`];
    }),
  ];
}
