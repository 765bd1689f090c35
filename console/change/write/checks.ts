/**
 * The checks of every write. Each returns warnings as strings and refusals as errors. Only the first refusal, in the order of
 * `writeChecks`, is reported.
 */

import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { referencesOf } from '../../../messaging/contents/references.js';
import { hasLargeData, stagedSizeRefusal } from '../../../messaging/rules/model/large-data.js';
import { plainReaderRefusal } from '../../../messaging/rules/model/plain-readers.js';
import { adminTags, deployRefusal, mayEnable } from '../../../messaging/rules/registers/deploy-access.js';
import { overlapError } from '../../../messaging/rules/rollout/report-verdict.js';
import { namesText } from '../../../messaging/rules/rollout/reports.js';
import { parseStages } from '../../../messaging/rules/rollout/stage-sizes.js';
import { routersById } from '../../../messaging/rules/rollout-policy/allowance.js';
import { afterWrites } from '../../../messaging/rules/rollout-policy/pending-writes.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { formatCount, plural } from '../../../messaging/util/words.js';
import { softwareVersion } from '../../../messaging/version.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { typeOfConfig } from '../../../messaging/wire/kinds/config.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { allOfKind, allRouters, enrolledRouters } from '../../client/read-routers.js';
import { loadFiles } from '../../contents/download.js';
import { entityRules } from '../../model-files/entity-rules.js';
import { uncheckedTexts } from '../../model-files/unquoted.js';
import { readPlainReaders } from '../reconcile/plain-readers.js';
import { isRulesConfig } from '../rollout/plan/delivered-rules.js';
import { affectsRouters, changeOfWrites } from '../rollout/plan/edit-plan.js';
import { enablingRefusal } from '../rollout/plan/enabled-routers.js';
import { replacementWarnings } from '../rollout/plan/replace.js';
import { hasDefaults } from '../rollout/plan/rollout-state.js';
import { baselineRefusal } from './baseline-refusal.js';
import { handEditWarnings } from './hand-edits.js';
import type { Facts, Findings, IntendedWrite } from './intent.js';
import { holdsKey, privateKeyFindings } from './private-keys.js';
import { mayWriteRules, rulesOnSites, rulesRefusals } from './rules-checks.js';
import { formatRefusals, hasNewFormat } from './schema-formats.js';
import { hasWindow, windowFindings } from './window-checks.js';

interface Check {
  /**
   * Whether the check applies to the creation of this entity. If no check does, `create` and `import` skip the reads for the
   * checks.
   */
  concernsNew(write: IntendedWrite): boolean;
  run(facts: Facts): Findings | Promise<Findings>;
}

const never = (): boolean => false;
const isTaggedRouter = ({ kind, patch }: IntendedWrite): boolean =>
  kind === 'router' && Object.keys(patch.tags ?? {}).length > 0;
const isLarge = ({ kind, patch }: IntendedWrite): boolean => hasLargeData(kind, patch.spec);
const hasUnquotedData = ({ kind, unquoted = [] }: IntendedWrite): boolean => kind === 'config' && unquoted.length > 0;

export const writeChecks = {
  baseline: { concernsNew: never, run: baseline },
  'pending-rollout': { concernsNew: never, run: pendingRollout },
  'large-data': { concernsNew: isLarge, run: largeData },
  'plain-readers': { concernsNew: never, run: plainReaders },
  windows: { concernsNew: hasWindow, run: windowFindings },
  'enabled-routers': { concernsNew: never, run: enabledRouters },
  rules: { concernsNew: mayWriteRules, run: deliveredRules },
  'rules-on-sites': { concernsNew: never, run: rulesOnSites },
  delivery: {
    concernsNew: affectsRouters,
    run: ({ delivery: { warnings, refusal } }) => [...warnings, refusal ?? []].flat(),
  },
  replacement: { concernsNew: never, run: replacement },
  'admin-access': { concernsNew: isTaggedRouter, run: adminAccess },
  'valid-keys': { concernsNew: never, run: validKeys },
  'unquoted-text': { concernsNew: hasUnquotedData, run: unquotedText },
  'private-key': { concernsNew: ({ patch }) => holdsKey(patch), run: privateKeys },
  'schema-format': {
    concernsNew: hasNewFormat,
    run: ({ intent }) => (intent.isUndo ? [] : formatRefusals(intent.writes)),
  },
  'first-stage': { concernsNew: isTaggedRouter, run: firstStage },
  'hand-edits': { concernsNew: never, run: handEdits },
  'rejected-files': { concernsNew: never, run: rejectedFiles },
} satisfies Readonly<Record<string, Check>>;

export const isCheckedWhenNew = (write: IntendedWrite): boolean =>
  Object.values<Check>(writeChecks).some((check) => check.concernsNew(write));

async function baseline({ state: { client, leader }, intent }: Facts): Promise<Findings> {
  const writes = intent.isUndo === true || intent.writes.length > 0;
  return writes ? [(await baselineRefusal(client, leader)) ?? []].flat() : [];
}

async function enabledRouters({ state, change }: Facts): Promise<Findings> {
  return hasDefaults(state) ? [(await enablingRefusal(state.client, change)) ?? []].flat() : [];
}

function replacement({ intent: { files }, change, delivery: { staged } }: Facts): Findings {
  return files?.replaced && change.replacement && staged ? replacementWarnings(files.replaced, staged.planned) : [];
}

/** Refuses files that contradict an unfinished rollout, even if they match the model until the rollout completes. */
function pendingRollout({ state, intent: { files }, change }: Facts): Findings {
  return (files?.comparisons ?? []).flatMap(({ unfinished, contradicted: [key] }) => {
    const stays = state.unfinished.includes(unfinished) && unfinished.rollout.id !== change.replacement?.replaces;
    return stays && key !== undefined ? overlapError(unfinished.rollout, `the ${key.replace('/', ' ')}`) : [];
  });
}

/** Refuses oversized data before the first write. The leader would refuse it only after part of the change was written. */
function largeData({ change, delivery: { staged }, author }: Facts): Findings {
  const configOf = (id: string) => change.before.find((each) => each.kind === 'config' && each.id === id);
  return [
    (staged && stagedSizeRefusal(staged.planned.plan, configOf, author.payloadBytesMax ?? Infinity)) ?? [],
  ].flat();
}

/**
 * Refuses to give a stored file to a reader that cannot fetch it. The leader would refuse only after part of the change was
 * written.
 */
async function plainReaders({ state: { client }, change: { steps, before, after } }: Facts): Promise<Findings> {
  if (steps.length === 0 || !after.some((entity) => referencesOf(entity).length > 0)) return [];
  const routers = await readPlainReaders(client);
  return [plainReaderRefusal(before, after, (id) => routers.has(id)) ?? []].flat();
}

/** Refuses writes that a `deploy` key may not make. The leader checks each write separately, and would stop halfway. */
async function adminAccess({ state: { client }, intent, author }: Facts): Promise<Findings> {
  const suspects = intent.writes.filter(
    ({ kind, type, patch }) =>
      kind === 'router' &&
      (type === 'deleted' ||
        (type === 'updated' && mayEnable(patch)) ||
        adminTags.some((tag) => patch.tags?.[tag] !== undefined)),
  );
  if (suspects.length === 0) return [];
  const enrolled = await enrolledRouters(client);
  const routers = (await allOfKind(client, 'router')).map((router) => ({ ...router, hasKey: enrolled.has(router.id) }));
  const byId = new Map(routers.map((router) => [router.id, router]));
  const byName = new Map(routers.map((router) => [router.name, router]));
  const refusals = suspects.flatMap((write) => {
    const held = byId.get(write.id) ?? byName.get(write.id);
    // An import leaves an existing router as it is.
    return write.type === 'created' && held !== undefined ? [] : (deployRefusal(write, held) ?? []);
  });
  return refusals.length > 0 && (await author.access()) === 'deploy' ? refusals : [];
}

/**
 * Refuses to delete an enrolled router. A deletion revokes no key, so the old machine would receive the data of a new router
 * with the same id. With static keys there is no register to consult, so every deletion causes a warning instead. An undo also
 * only warns, so that it is never blocked.
 */
async function validKeys({ state: { client }, intent, author }: Facts): Promise<Findings> {
  const deleted = intent.writes.filter(({ type, kind }) => type === 'deleted' && kind === 'router').map(({ id }) => id);
  if (deleted.length === 0) return [];
  const enrolled = author.hasStaticKey ? undefined : await enrolledRouters(client);
  const routers = deleted.filter((id) => enrolled?.has(id) ?? true);
  const [first] = routers;
  if (first === undefined) return [];
  const names = namesText(routers, routers.length);
  if (enrolled !== undefined && !intent.isUndo)
    return [
      new QuorateError(
        'check-failed',
        `the key of the enrolled router ${names} would stay valid after the deletion`,
        `Nothing was changed. Revoke its keys and delete it with \`quorate routers retire ${shellOperands(first)}\`.`,
      ),
    ];
  return [
    `any key of ${names} stays valid after the deletion. Before an id is used again, an administrator must run \`quorate routers retire ID\``,
  ];
}

/** Warns of unquoted YAML values that were read as text, if the schema does not require text there. */
async function unquotedText({ state: { client }, intent: { writes } }: Facts): Promise<Findings> {
  const suspects = writes.filter(hasUnquotedData);
  if (suspects.length === 0) return [];
  const rules = await entityRules({ version: softwareVersion }, ['config']);
  const newTypes = afterWrites(
    [],
    writes.filter(({ kind }) => kind === 'configType'),
  );
  const warnings: string[] = [];
  for (const { type, id, patch, unquoted = [] } of suspects) {
    const spec = { ...(type === 'created' ? {} : (await findEntity(client, 'config', id))?.spec), ...patch.spec };
    const typeId = typeOfConfig({ spec });
    const configType = newTypes.find((each) => each.id === typeId) ?? (await findEntity(client, 'configType', typeId));
    if (configType !== undefined) warnings.push(...uncheckedTexts(unquoted, spec['data'], configType, rules));
  }
  return warnings;
}

/** Warns if a change of tags puts most routers into the policy's first stage. The policy itself does not limit changes of tags. */
function firstStage({ state: { policy }, change: { before, after } }: Facts): Findings {
  const [size] = (policy && parseStages(policy.stages)) ?? [];
  if (size?.type !== 'selector') return [];
  const shareIn = (model: readonly Entity[]) => {
    const routers = [...routersById(model).values()];
    const selected = routers.filter(size.selects).length;
    return { selected, all: routers.length, isWide: selected > Math.max(1, routers.length / 2) };
  };
  const [was, will] = [shareIn(before), shareIn(after)];
  if (!will.isWide || (was.isWide && will.selected <= was.selected)) return [];
  return [
    `after this change, the policy's first stage (${size.text}) holds ${formatCount(will.selected)} of ${plural(will.all, 'router')}, which then all get a change at once`,
  ];
}

async function handEdits({ state, intent }: Facts): Promise<Findings> {
  if (state.leader.routers.drifted === undefined) return [];
  const change = intent.change ?? (await changeOfWrites(state, intent.writes, { readsConfigs: true }));
  return handEditWarnings(await allRouters(state.client), change);
}

/** Warns of routers that reject unchanged entities of the files. A wait covers only this change, and would not report them. */
async function rejectedFiles({ state: { client, leader }, intent: { files } }: Facts): Promise<Findings> {
  if (files === undefined || !leader.routers.rejecting) return [];
  const unchanged = new Set(files.unchanged.map(entityKey));
  const { rejections } = await client
    .request('routers.rollout', { allRejections: true })
    .catch(() => ({ rejections: [] }));
  const found = rejections.filter((each) => unchanged.has(entityKey(each)));
  if (found.length === 0) return [];
  const named = found.map(({ router, kind, name }) => `${router} (${kind} ${name})`).join(', ');
  return [`routers still reject earlier changes of these files: ${named}. See \`quorate routers --offline\``];
}

async function privateKeys(facts: Facts): Promise<Findings> {
  const { writes, isUndo, isCopy } = facts.intent;
  const suspects = writes.filter(({ type, patch }) => type !== 'deleted' && holdsKey(patch));
  return privateKeyFindings(await versionsOf(facts, suspects), isUndo || isCopy);
}

/**
 * Refuses invalid delivered rules. An undo or a copy of a model only restores rules that were stored before, so it gets a
 * warning instead.
 */
async function deliveredRules(facts: Facts): Promise<Findings> {
  const { writes, isUndo, isCopy } = facts.intent;
  const written = (await versionsOf(facts, writes.filter(mayWriteRules)))
    .map(({ after }) => after)
    .filter(isRulesConfig);
  await loadFiles(facts.state.client, written);
  const refusals = await rulesRefusals(written);
  return isUndo || isCopy ? refusals.map(({ message }) => message) : refusals;
}

/** The entity of each write, before and after it. */
async function versionsOf({ state: { client }, intent, change }: Facts, suspects: readonly IntendedWrite[]) {
  if (suspects.length === 0) return [];
  const known = new Map((intent.files?.held ?? change.before).map((entity) => [entityKey(entity), entity]));
  const writes: { before: Entity | null; after: Entity }[] = [];
  for (const write of suspects) {
    const before =
      write.type === 'created'
        ? undefined
        : (known.get(entityKey(write)) ?? (await findEntity(client, write.kind, write.id)));
    const [after] = afterWrites(before ? [before] : [], [{ ...write, id: before?.id ?? write.id }]);
    if (after !== undefined) writes.push({ before: before ?? null, after });
  }
  return writes;
}

/** If an entity cannot be read, the write that follows reports the cause. */
function findEntity(client: ApiClient, kind: string, ref: string): Promise<Entity | undefined> {
  return client
    .request('model.get', { kind, id: ref })
    .catch(() => client.request('model.get', { kind, name: ref }))
    .then(
      ({ entity }) => entity,
      () => undefined,
    );
}
