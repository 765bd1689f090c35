/** Creates, updates, edits and deletes entities. */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import { merge } from '../../messaging/rules/model/patch.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { nthRequestId } from '../../messaging/wire/identifiers.js';
import { formatPosition } from '../../messaging/wire/position.js';
import type { Entity, EntityPatch } from '../../messaging/wire/schemas/model.js';
import { EditFile } from '../local/editor.js';
import type { PlacedDocument } from '../model-files/apply/entity-files.js';
import {
  type EntityDocument,
  entityYaml,
  parseEdited,
  patchOf,
  tagsOfNew,
} from '../model-files/formats/entity-document.js';
import { withoutKeyTags, withoutSetTag } from '../model-files/formats/key-tags.js';
import { editFileName, keptEditText, submitCommand } from '../presentation/kept-edit.js';
import { clean } from '../presentation/text.js';
import type { Edit } from '../rollout/edit-plan.js';
import { abortForEdits, abortForOverride, abortNotice, rolloutBlockingDeletion } from '../rollout/flows/override.js';
import { checkedCreations, checkedWrites, type StageFlags } from '../rollout/flows/plan.js';
import { rollOutEdits, stagingOfEdits } from '../rollout/flows/staged-edits.js';
import { prepareWait, type WaitSettings, waitForRouters } from '../rollout/flows/wait.js';
import { readRolloutState, type WritePlan } from '../rollout/plan-write.js';
import { requireAccess } from '../session/access.js';
import { type ClientSettings, type Session, withSession } from '../session/session.js';
import { confirm } from '../terminal/confirm.js';
import { type CommandContext, inTarget, usageError } from '../terminal/context.js';
import { mergedData, parseSets, parseTags, readFiles, setsWithinData, unquotedInSets } from './input.js';
import {
  configTypeOf,
  type PrecheckOptions,
  precheckCreates,
  precheckUpdates,
  type Update,
  warnOfUnquoted,
} from './precheck.js';
import { getEntity, kinds, type Written } from './read.js';
import { warnOfValidKeys } from './router-keys.js';

export interface WriteSettings extends ClientSettings, WaitSettings {
  readonly yes: boolean;
  readonly overridePolicy?: string;
  /** The version that the entity must still have. */
  readonly version?: number;
}

/** Entities from a file, or one from flags. */
export interface Input extends WriteSettings {
  readonly kind?: string;
  readonly ref?: string;
  readonly id?: string;
  readonly name?: string;
  readonly tags: readonly string[];
  readonly sets: readonly string[];
  readonly file?: string;
}

type Named = WriteSettings & { readonly kind: string; readonly ref: string };

export async function createEntities(context: CommandContext, given: Input): Promise<void> {
  const documents = await documentsOf(context, given);
  const drafts = documents.map((each) => {
    const kind = kindOf(each, given.kind);
    if (each.name === undefined)
      throw usageError(`a new ${kind} needs a name`, 'Give it with --name, or as `name:` in the file.');
    const { tags, warnings } =
      given.file === undefined ? { tags: merge({}, each.tags ?? {}), warnings: [] } : tagsOfNew(each.tags);
    for (const warning of warnings) context.out.warn(clean(`${each.placeOf()}: ${warning}`));
    return { kind, id: each.id, name: each.name, tags, spec: each.spec ?? {} };
  });
  return withSession(context, given, async ({ client }) => {
    if (drafts.length > 1) {
      const checking = precheckCreates(drafts, precheckOptions(context, client, given, documents));
      await context.out.during('Checking the file', checking);
    }
    const plan = await checkedCreations(context, client, given, drafts);
    const report = await reporter(context, client, given, drafts.length, plan);
    for (const [place, draft] of drafts.entries()) {
      context.signal.throwIfAborted();
      await warnOfUnquoted(context.out, client, documents[place]?.unquoted, draft.spec);
      const created = client.request('model.create', draft);
      await report('created', await context.out.during(`Creating ${draft.kind} ${draft.name}`, created));
    }
  });
}

export async function updateEntities(context: CommandContext, given: Input & StageFlags): Promise<void> {
  const documents = await documentsOf(context, given);
  let updates = documents.map((each): Update => {
    const kind = kindOf(each, given.kind);
    const ref = given.ref ?? each.id ?? each.name;
    if (ref === undefined)
      throw usageError(
        `the name or id of the ${kind} to change is missing`,
        'Name it after the kind, or give its id in the file.',
      );
    const tags = given.file === undefined ? each.tags : each.tags && withoutSetTag(withoutKeyTags(kind, each.tags));
    const patch = { name: each.name, tags, spec: each.spec };
    return { kind, ref, version: given.version ?? each.version, patch, unquoted: each.unquoted };
  });
  return withSession(context, given, async ({ client }) => {
    let state = await readRolloutState(client, given);
    const staging = stagingOfEdits(given, updates, state.policy);
    if (updates.length > 1) {
      const checking = precheckUpdates(updates, precheckOptions(context, client, given, documents));
      await context.out.during('Checking the file', checking);
    }
    const editAt = (update: Update, place: number): Promise<Edit & { readonly name: string }> =>
      editOf(context, client, update, given.requestId && nthRequestId(given.requestId, place + 1), given.sets);
    const readEdits = () => Promise.all(updates.map(editAt));
    if (await abortForEdits(context, state, given, readEdits)) {
      updates = updates.map((update) => ({ ...update, version: undefined }));
      state = { ...state, unfinished: null };
    }
    // Of several updates, one may name an entity that an earlier one renames, so each is resolved in its turn.
    const single = updates.length === 1 ? await readEdits() : undefined;
    const tried = staging && (await rollOutEdits(context, state, single ?? (await readEdits()), staging, given));
    if (tried === 'done') return;
    const writes = single ?? updates.map(({ kind, ref, patch }) => ({ kind, id: ref, patch }));
    const plan =
      tried ??
      (await checkedWrites(
        context,
        state,
        given,
        writes.map((each) => ({ ...each, type: 'updated' })),
      ));
    const report = await reporter(context, client, given, updates.length, plan);
    for (const [place, update] of updates.entries()) {
      context.signal.throwIfAborted();
      const { name, ...edit } = single?.[0] ?? (await editAt(update, place));
      const updated = client.request('model.update', edit);
      await report('updated', await context.out.during(`Updating ${edit.kind} ${name}`, updated));
    }
  });
}

/** An editor that returns this quickly may only have opened a window, in which the file is saved later. */
const detachedEditorMaxMs = 3_000;

export async function editEntity(
  context: CommandContext,
  given: Named & StageFlags,
  { client }: Session,
): Promise<void> {
  // Refuse wrong flags before the editor opens.
  stagingOfEdits(given, [given], (await readRolloutState(client, given)).policy);
  const { entity } = await context.out.during('Asking the leader', getEntity(client, given.kind, given.ref));
  await prepareWait(client, given);
  const before = entityYaml(entity);
  const file = new EditFile(editFileName(given.kind, entity.id), before);
  const isGuarded = given.stages !== undefined || given.undoOnReject;
  const kept = `${keptEditText(file.path)}${isGuarded ? ' Give your flags for stages or --undo-on-reject again.' : ''}`;
  // An interrupted command does not print its error.
  const onAbort = (): void => void (file.isChanged && context.out.warn(kept));
  context.signal.addEventListener('abort', onAbort);
  try {
    const beganAtMs = performance.now();
    const after = await file.edit(before, context.env);
    if (after !== before) {
      await storeEdit(context, given, client, entity, parseEdited(after, 'the edited file'));
      return file.discard();
    }
    context.out.note('Nothing was changed.');
    if (performance.now() - beganAtMs > detachedEditorMaxMs) return void file.keepIfChanged();
    context.out.note(
      `If the editor is still open, it needs a flag such as --wait. After you save: \`${submitCommand(file.path)}\``,
    );
  } catch (error) {
    if (!file.keepIfChanged()) throw error;
    const { remedy, details, ...rest } = toQuorateError(error).toWire();
    throw QuorateError.fromWire({
      ...rest,
      remedy: `${remedy}\n${kept}`.trimStart(),
      details: { ...details, keptIn: file.path },
    });
  } finally {
    context.signal.removeEventListener('abort', onAbort);
  }
}

async function storeEdit(
  context: CommandContext,
  given: Named & StageFlags,
  client: ApiClient,
  entity: Entity,
  document: EntityDocument,
): Promise<void> {
  await warnOfUnquoted(context.out, client, document.unquoted, document.spec ?? {});
  const patch = patchOf(entity, document);
  const { kind, id } = entity;
  const found = await readRolloutState(client, given);
  const hasAborted = await abortForEdits(context, found, given, async () => [{ ...entity, patch }]);
  const version = hasAborted ? undefined : entity.version;
  const state = hasAborted ? { ...found, unfinished: null } : found;
  const staging = stagingOfEdits(given, [given], state.policy);
  const tried =
    staging && (await rollOutEdits(context, state, [{ kind, id, version, patch }], staging, { retry: given.retry }));
  if (tried === 'done') return;
  const plan = tried ?? (await checkedWrites(context, state, given, [{ type: 'updated', kind, id, patch }]));
  const report = await reporter(context, client, given, 1, plan);
  await report('updated', await client.request('model.update', { kind, id, version, patch }));
}

export async function deleteEntity(context: CommandContext, given: Named, session: Session): Promise<void> {
  const { client, connection } = session;
  const { kind, ref, requestId } = given;
  const { entity } = await context.out.during('Asking the leader', entityToChange(client, kind, ref, { requestId }));
  const state = await readRolloutState(client, given);
  const writes = [{ type: 'deleted', kind, id: entity.id, patch: {} }] as const;
  const plan = await checkedWrites(context, state, {}, writes);
  await warnOfValidKeys(context, state, given, writes);
  const report = await reporter(context, client, given, 1, plan);
  const isExpected = (given.version ?? entity.version) === entity.version;
  const inTheWay = isExpected ? await rolloutBlockingDeletion(context, state, given, entity) : null;
  if (inTheWay !== null) context.out.note(abortNotice(inTheWay));
  if (!given.yes) await requireAccess('deploy', connection, given);
  const recheck = async () => {
    const now = (await entityToChange(client, kind, entity.id, { requestId })).entity;
    return now.version === entity.version
      ? []
      : [`${kind} ${entity.name} was changed: version ${now.version} instead of ${entity.version}`];
  };
  await confirm(context, {
    action: 'delete',
    word: entity.name,
    purpose: `delete this ${given.kind}${inTarget(context)}`,
    yes: given.yes,
    recheck,
  });
  // Delete only the version that the operator confirmed, not a newer one.
  const version = given.version ?? (given.yes ? undefined : entity.version);
  if (inTheWay !== null) await abortForOverride(context, state, inTheWay);
  const deleted = client.request('model.delete', { kind, id: entity.id, version: inTheWay ? undefined : version });
  await report('deleted', await context.out.during('Deleting', deleted));
}

/** Finds the entity of an update, and builds its patch. `name` is the entity's name before the update. */
async function editOf(
  { out }: CommandContext,
  client: ApiClient,
  { kind, ref, version: asked, patch: wanted, unquoted }: Update,
  requestId: string | undefined,
  sets: readonly string[],
): Promise<Edit & { readonly name: string }> {
  const { entity } = await entityToChange(client, kind, ref, { requestId, newName: wanted.name });
  const patch: EntityPatch = { ...wanted, name: wanted.name === entity.name ? undefined : wanted.name };
  const isWithinData = setsWithinData(sets);
  // A patch replaces `data` as a whole. When merging into it, require the version that was read, so that a concurrent
  // change is not overwritten.
  const version = asked ?? (isWithinData ? entity.version : undefined);
  if (isWithinData && patch.spec !== undefined) {
    const { data } = entity.spec;
    // Only the meaning of a value with several lines can depend on the schema.
    const needsSchema = sets.some((each) => each.includes('\n'));
    const type = needsSchema ? await configTypeOf(client, { ...entity.spec, ...patch.spec }) : undefined;
    patch.spec = {
      ...patch.spec,
      data: mergedData(data, parseSets(sets, { data, schema: type?.spec['schema'] })['data']),
    };
  }
  await warnOfUnquoted(out, client, unquoted, { ...entity.spec, ...patch.spec });
  return { kind, id: entity.id, name: entity.name, version, patch };
}

/**
 * Finds the entity to change. If the command is a retry with the same request id, its first run may have renamed or
 * deleted the entity, so the entity is then looked up by that request id.
 */
async function entityToChange(
  client: ApiClient,
  kind: string,
  ref: string,
  { requestId, newName }: { readonly requestId: string | undefined; readonly newName?: string | undefined },
): Promise<Written> {
  try {
    return await getEntity(client, kind, ref);
  } catch (error) {
    if (requestId === undefined || toQuorateError(error).code !== 'not-found') throw error;
    const changed = await client.request('model.get', { kind, changedBy: requestId }).catch(() => null);
    if (changed !== null && [ref, newName].some((each) => each === changed.entity.name || each === changed.entity.id))
      return changed;
    throw error;
  }
}

async function documentsOf({ out }: CommandContext, given: Input): Promise<readonly PlacedDocument[]> {
  const hasFlags = given.name !== undefined || given.tags.length > 0 || given.sets.length > 0 || given.id !== undefined;
  if (given.file !== undefined) {
    if (hasFlags)
      throw usageError(
        '--file cannot be combined with flags that set values',
        'Give either --file or --name, --id, --tag and --set.',
      );
    const { documents, notes } = await readFiles([given.file], { kind: given.kind });
    for (const note of notes) out.warn(clean(note));
    return documents;
  }
  if (!hasFlags) throw usageError('there is nothing to write', 'Give --name, --tag and --set, or --file.');
  return [
    {
      id: given.id,
      name: given.name,
      tags: given.tags.length === 0 ? undefined : parseTags(given.tags),
      spec: given.sets.length === 0 ? undefined : parseSets(given.sets),
      unquoted: unquotedInSets(given.sets),
      placeOf: () => 'the command line',
    },
  ];
}

function precheckOptions(
  { signal }: CommandContext,
  client: ApiClient,
  { requestId }: Input,
  documents: readonly PlacedDocument[],
): PrecheckOptions {
  const placeOf = (at: number): string => documents[at]?.placeOf() ?? '';
  return { client, signal, placeOf, requestId };
}

function kindOf(document: EntityDocument, given: string | undefined): string {
  if (given !== undefined && document.kind !== undefined && given !== document.kind)
    throw usageError(
      `the file says ${document.kind}, the command line says ${given}`,
      'Leave the kind out on the command line, or correct the file.',
    );
  const kind = given ?? document.kind;
  if (kind === undefined)
    throw usageError('KIND is missing: kind of entity', `Give one of ${kinds.join(', ')}, or \`kind:\` in the file.`);
  return kind;
}

/**
 * Returns a function that prints the outcome of each write, and waits for the routers after the last one. Must be
 * called before the first write.
 */
async function reporter(
  context: CommandContext,
  client: ApiClient,
  given: WaitSettings,
  writes: number,
  { stopping, lostServices }: WritePlan,
): Promise<(verb: string, written: Written) => Promise<void>> {
  const { out } = context;
  await prepareWait(client, given);
  let reported = 0;
  return async (verb, { entity, position }) => {
    reported += 1;
    const details = `id ${entity.id}, version ${entity.version}, position ${formatPosition(position)}`;
    if (!out.json) out.print(`${entity.kind} ${entity.name} ${verb}${inTarget(context)}  ${out.style('dim', details)}`);
    const routers =
      reported === writes ? await waitForRouters(context, client, { ...given, stopping }, position) : undefined;
    if (out.json && writes === 1) out.printJson({ entity, position, routers, lostServices });
    else if (out.json) out.printJsonLine({ entity, position, routers, lostServices });
  };
}
