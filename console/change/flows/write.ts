/** Creates, updates, edits and deletes entities. */

import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { merge } from '../../../messaging/rules/model/patch.js';
import { referencesOf } from '../../../messaging/rules/model/rules.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { nthRequestId } from '../../../messaging/wire/identifiers.js';
import { entityKey, nameKey } from '../../../messaging/wire/model/entity-key.js';
import type { Entity, EntityPatch } from '../../../messaging/wire/schemas/model.js';
import { getEntity, kinds, type Written } from '../../client/read-entities.js';
import { readModel } from '../../client/read-model.js';
import { loadAllFiles } from '../../contents/download.js';
import { withEditableFiles } from '../../contents/views.js';
import { EditFile } from '../../local/editor.js';
import {
  type EntityDocument,
  entityYaml,
  parseEdited,
  patchOf,
  refuseSelector,
  tagsOfNew,
} from '../../model-files/entity-document.js';
import type { Draft } from '../../model-files/entity-rules.js';
import { withoutApplyTags, withoutKeyTags } from '../../model-files/key-tags.js';
import { editFileName, keptEditText, submitCommand } from '../../presentation/kept-edit.js';
import { clean } from '../../presentation/text.js';
import { type ClientSettings, type Session, withSession } from '../../session/session.js';
import { type CommandContext, inTarget, usageError } from '../../terminal/context.js';
import { intentToCreate, runWrite } from '../index.js';
import type { PlacedDocument } from '../input/apply/entity-files.js';
import { refuseUndoneRequest, type WaitSettings } from '../rollout/flows/wait.js';
import type { Edit } from '../rollout/plan/edit-plan.js';
import { creationOf } from '../rollout/plan/edit-plan.js';
import { readRolloutState } from '../rollout/plan/rollout-state.js';
import type { StageFlags } from '../rollout/plan/stage-flags.js';
import { abortNotice } from '../write/override.js';
import { Settler } from '../write/settler.js';
import { runUpdates, stagingOfEdits } from './edits.js';
import { mergedData, parseSets, parseTags, readFiles, setsWithinData, unquotedInSets } from './input.js';
import { oneByOne } from './one-by-one.js';
import { configTypeOf, type PrecheckOptions, precheckCreates, precheckUpdates, type Update } from './precheck.js';

export interface WriteSettings extends ClientSettings, WaitSettings, Pick<StageFlags, 'stages' | 'defaultStages'> {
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

export async function createEntities(context: CommandContext, given: Input & Omit<StageFlags, 'retry'>): Promise<void> {
  const documents = await documentsOf(context, given);
  const read = documents.map((each) => {
    const kind = kindOf(each, given.kind);
    if (each.name === undefined)
      throw usageError(`a new ${kind} needs a name`, 'Give it with --name, or as `name:` in the file.');
    const { tags, warnings } =
      given.file === undefined ? { tags: merge({}, each.tags ?? {}), warnings: [] } : tagsOfNew(each.tags);
    for (const warning of warnings) context.out.warn(clean(`${each.placeOf()}: ${warning}`));
    return { kind, id: each.id, name: each.name, tags, spec: each.spec ?? {} };
  });
  return withSession(context, given, async (session) => {
    const { client } = session;
    const settler = new Settler(context.out, client, read);
    const drafts: Draft[] = [];
    for (const [at, draft] of read.entries()) {
      const { spec } = await settler.settle(draft.kind, { ...documents[at], spec: draft.spec }, [draft.name]);
      drafts.push({ ...draft, spec });
    }
    if (drafts.length > 1) {
      const checking = precheckCreates(drafts, precheckOptions(context, client, given, documents));
      await context.out.during('Checking the file', checking);
    }
    const writes = drafts.map((draft, at) => ({ ...creationOf(draft), unquoted: documents[at]?.unquoted }));
    await runWrite(context, session, given, async () => ({
      ...(await intentToCreate(client, given, writes)),
      writeAtOnce: oneByOne(context, 'created', drafts, (draft) =>
        context.out.during(`Creating ${draft.kind} ${draft.name}`, client.request('model.create', draft)),
      ),
    }));
  });
}

export async function updateEntities(context: CommandContext, given: Input & StageFlags): Promise<void> {
  const documents = await documentsOf(context, given);
  const read = documents.map((each): Update => {
    const kind = kindOf(each, given.kind);
    const ref = given.ref ?? each.id ?? each.name;
    if (ref === undefined)
      throw usageError(
        `the name or id of the ${kind} to change is missing`,
        'Name it after the kind, or give its id in the file.',
      );
    const tags = given.file === undefined ? each.tags : each.tags && withoutApplyTags(withoutKeyTags(kind, each.tags));
    const patch = { name: each.name, tags, spec: each.spec };
    return { kind, ref, version: given.version ?? each.version, patch, unquoted: each.unquoted };
  });
  return withSession(context, given, async (session) => {
    const { client } = session;
    const settler = new Settler(context.out, client);
    const firstRefs = new Map(
      read.map(({ kind, ref, patch: { name = '' } }) => [nameKey({ kind, name }), ref] as const).reverse(),
    );
    const updates: Update[] = [];
    for (const [at, update] of read.entries()) {
      const { kind, ref, patch } = update;
      // An earlier run, or an earlier document, may rename the entity.
      const refs = [ref, patch.name, firstRefs.get(nameKey({ kind, name: ref }))];
      // Individual values within the data can be validated only after they are merged with the stored data.
      const { spec } = setsWithinData(given.sets) ? patch : await settler.settle(kind, { ...documents[at] }, refs);
      updates.push({ ...update, patch: { ...patch, spec } });
    }
    const precheck = () =>
      context.out.during(
        'Checking the file',
        precheckUpdates(updates, precheckOptions(context, client, given, documents)),
      );
    const resolve = (update: Update, place: number) =>
      editOf(client, update, given.requestId && nthRequestId(given.requestId, place + 1), given.sets, settler);
    await runUpdates(context, session, given, {
      updates,
      resolve,
      precheck: updates.length > 1 ? precheck : undefined,
    });
  });
}

/** An editor that returns this quickly may only have opened a window, in which the file is saved later. */
const detachedEditorMaxMs = 3_000;

export async function editEntity(context: CommandContext, given: Named & StageFlags, session: Session): Promise<void> {
  const { client } = session;
  // Refuse wrong flags before the editor opens.
  stagingOfEdits(given, [given], await readRolloutState(client, given));
  const { entity } = await context.out.during('Asking the leader', getEntity(client, given.kind, given.ref));
  await refuseUndoneRequest(client, given);
  await context.out.during('Fetching its files', loadAllFiles(client, entity));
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
      await storeEdit(context, given, session, entity, parseEdited(after, 'the edited file'));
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
  session: Session,
  entity: Entity,
  edited: EntityDocument,
): Promise<void> {
  const { kind, id, name } = entity;
  const document = await new Settler(context.out, session.client).settle(kind, edited, [name]);
  const updates = [
    { kind, ref: id, version: entity.version, patch: patchOf(entity, document), unquoted: document.unquoted },
  ];
  await runUpdates(context, session, given, {
    updates,
    resolve: async ({ version, patch }) => ({ kind, id, name, version, patch }),
  });
}

export async function deleteEntity(context: CommandContext, given: Named, session: Session): Promise<void> {
  const { out, signal } = context;
  const { client } = session;
  const { kind, ref, requestId } = given;
  const { entity } = await out.during('Asking the leader', entityToChange(client, kind, ref, { requestId }));
  const { id, name } = entity;
  const recheck = async () => {
    const now = (await entityToChange(client, kind, id, { requestId })).entity;
    return now.version === entity.version
      ? []
      : [`${kind} ${name} was changed: version ${now.version} instead of ${entity.version}`];
  };
  const question = { action: 'delete', word: name, purpose: `delete this ${kind}${inTarget(context)}`, recheck };
  /** Whether the leader would accept the deletion. A rollout must not be aborted for a deletion that is then refused. */
  const wouldPass = async (): Promise<boolean> => {
    const { entities } = await readModel({ client, kinds: [], signal });
    const used = entities.flatMap((each) => referencesOf(each.kind, each.spec).map(entityKey));
    return (given.version ?? entity.version) === entity.version && !used.includes(entityKey(entity));
  };
  await runWrite(context, session, given, async (hasAborted) => {
    const state = await readRolloutState(client, given);
    const claims = state.isOverride && state.unfinished.length > 0 && (await wouldPass()) ? [entityKey(entity)] : [];
    // Delete only the version that the operator confirmed, not a newer one.
    const version = hasAborted ? undefined : (given.version ?? (given.yes ? undefined : entity.version));
    return {
      state,
      intent: { writes: [{ type: 'deleted', kind, id, patch: {} }], claims },
      announce({ aborts }) {
        if (aborts) out.note(abortNotice(aborts));
        return hasAborted ? undefined : question;
      },
      writeAtOnce: oneByOne(context, 'deleted', [{ kind, id, version }], (params) =>
        out.during('Deleting', client.request('model.delete', params)),
      ),
    };
  });
}

/** Finds the entity of an update, and builds its patch. `name` is the entity's name before the update. */
async function editOf(
  client: ApiClient,
  { kind, ref, version: asked, patch: wanted, unquoted }: Update,
  requestId: string | undefined,
  sets: readonly string[],
  settler: Settler,
): Promise<Edit & { readonly name: string }> {
  const { entity } = await entityToChange(client, kind, ref, { requestId, newName: wanted.name });
  const patch: EntityPatch = { ...wanted, name: wanted.name === entity.name ? undefined : wanted.name };
  const isWithinData = setsWithinData(sets);
  // A patch replaces `data` as a whole. When merging into it, require the version that was read, so that a concurrent
  // change is not overwritten.
  const version = asked ?? (isWithinData ? entity.version : undefined);
  if (isWithinData && patch.spec !== undefined) {
    await loadAllFiles(client, entity);
    const { data } = withEditableFiles(entity.spec);
    // The schema is needed only to interpret a multi-line value.
    const needsSchema = sets.some((each) => each.includes('\n'));
    const type = needsSchema ? await configTypeOf(client, { ...entity.spec, ...patch.spec }) : undefined;
    const spec = {
      ...patch.spec,
      data: mergedData(data, parseSets(sets, { data, schema: type?.spec['schema'] })['data']),
    };
    patch.spec = (await settler.settle(kind, { spec, unquoted }, [entity.name])).spec;
  }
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
    for (const each of documents) refuseSelector(each, each.placeOf('routers'));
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
