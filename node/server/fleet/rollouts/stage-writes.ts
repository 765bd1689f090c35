/**
 * Makes the writes of one stage of a rollout, and of its undo. They are ordinary changes with request ids that follow
 * from the plan, so another leader or another command can repeat them safely.
 */

import { grantsAccess } from '../../../../messaging/rules/registers/key-register.js';
import { keyTags, revokedTag } from '../../../../messaging/rules/registers/revocation.js';
import { inheritedFieldOf } from '../../../../messaging/rules/rollout/inheritance.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { isRetryable, QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import { automaticIdOf, nthRequestId, revertIdOf } from '../../../../messaging/wire/identifiers.js';
import {
  configIdsOf,
  type NextData,
  nextOfConfig,
  rulesType,
  typeOfConfig,
} from '../../../../messaging/wire/kinds/config.js';
import { isJsonMap } from '../../../../messaging/wire/kinds/document.js';
import { withoutField } from '../../../../messaging/wire/kinds/kind.js';
import { changedConfigsBetween, patchFor, setsOnly } from '../../../../messaging/wire/model/changed-configs.js';
import { canonicalJson } from '../../../../messaging/wire/model/entity-hash.js';
import { entityKey } from '../../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import {
  earlyRouters,
  type PlannedWrite,
  type RolloutPlan,
  type StagedRollout,
} from '../../../../messaging/wire/schemas/stages.js';
import { commandIdOf } from '../../../model/entity-history.js';
import {
  contentBefore,
  type EntityCommand,
  type ModelStore,
  prepareCreate,
  prepareDelete,
  prepareUpdate,
  type Stamp,
  subjectOf,
  writerOf,
} from '../../../model/index.js';
import { keyEntries } from '../../../model/keys.js';
import type { ChangeRow } from '../../../model/store.js';
import { partOfStamp } from '../../changes/entity-writes.js';
import { changesBack, firstOf, matching } from '../../changes/past-changes.js';
import { needsSchemaCheck, type SchemaChecks } from '../../changes/schema-checks.js';
import { planUndo } from '../../changes/undo.js';
import { isInherited, originalsIn } from './participants.js';

export interface StageWriteDeps {
  readonly model: ModelStore;
  readonly schemas: SchemaChecks;
  /** Proposes a command that has passed `schemas`, and throws if the state machine refuses it. */
  readonly write: (command: EntityCommand) => Promise<unknown>;
}

/** Maximum number of writes in flight. */
const inFlightMax = 256;
const keptListedMax = 20;

/** Converts a planned write to a command. The entity is locked, so the command expects no version. */
export function commandOf({ type, kind, id, patch }: PlannedWrite, stamp: Stamp): EntityCommand {
  if (type === 'deleted') return prepareDelete({ kind, id }, stamp);
  if (type === 'updated') return prepareUpdate({ kind, id, patch }, stamp);
  const { name = '', spec = {} } = patch;
  const tags = Object.entries(patch.tags ?? {}).filter((tag): tag is [string, string] => tag[1] !== null);
  return prepareCreate({ kind, id, name, tags: Object.fromEntries(tags), spec }, stamp);
}

function endingStages(command: EntityCommand): EntityCommand {
  if (command.type !== 'update' || command.kind !== 'config') return command;
  return { ...command, patch: { ...command.patch, spec: { ...command.patch.spec, next: null } } };
}

/** Removes a field of the spec from an update, and drops the update if nothing else is left. */
function without(command: EntityCommand, field: string): EntityCommand | [] {
  if (command.type !== 'update' || command.patch.spec?.[field] === undefined) return command;
  const patch = { ...command.patch, spec: withoutField(command.patch.spec, field) };
  return setsOnly(patch) ? [] : { ...command, patch };
}

export class StageWrites {
  readonly #deps: StageWriteDeps;
  readonly #rollout: StagedRollout;
  readonly #plan: RolloutPlan;
  readonly #author: Pick<Stamp, 'at' | 'by'>;

  constructor(deps: StageWriteDeps, rollout: StagedRollout, plan: RolloutPlan, author: Pick<Stamp, 'at' | 'by'>) {
    this.#deps = deps;
    this.#rollout = rollout;
    this.#plan = plan;
    this.#author = author;
  }

  /** Makes the writes of all stages up to the current one that are not complete yet. */
  async writeStage(): Promise<void> {
    const { stage, written } = this.#rollout;
    const due = this.#plan.writes.flatMap((planned, at) =>
      planned.stage > written && planned.stage <= stage ? [this.#commandAt(planned, at)] : [],
    );
    // A router that joins a changed config must not run its old data, even briefly. Nor may it try new data under old rules.
    if (stage < this.#plan.stages.length) await this.#widen(this.#joinedConfigs(written).union(this.#rulesConfigs()));
    // Each batch has one kind, because the check of a config needs its type in the model.
    let batch: EntityCommand[] = [];
    for (const command of due) {
      if (batch.length === inFlightMax || subjectOf(batch[0] ?? command).kind !== subjectOf(command).kind) {
        await this.#writeAll(batch);
        batch = [];
      }
      batch.push(command);
    }
    await this.#writeAll(batch);
    if (stage < this.#plan.stages.length) await this.#widen();
  }

  /**
   * Takes the staged data of the rollout `replaced` from these routers. The writes count as an automatic undo of that
   * rollout, so a router that fails with the stable data goes back to what worked.
   */
  async returnToStable(replaced: string, returning: ReadonlySet<string>): Promise<void> {
    const undo = revertIdOf(replaced);
    for (const [at, { kind, id }] of this.#plan.writes.entries()) {
      const next = kind === 'config' ? nextOfConfig(this.#deps.model.get(kind, id) ?? { spec: {} }) : undefined;
      if (!next?.routers.some((router) => returning.has(router))) continue;
      const routers = next.routers.filter((router) => !returning.has(router));
      const command = this.#setNext(id, routers.length > 0 ? { ...next, routers } : null, at);
      const requestId = nthRequestId(automaticIdOf(undo), at + 1);
      await this.#deps.write({ ...command, requestId, partOf: partOfStamp(requestId, undo) });
    }
  }

  /** Reverts the writes so far. Returns the changes that had to stay, each with the cause. */
  async undo(): Promise<readonly string[]> {
    const { model, write } = this.#deps;
    const kept: string[] = [];
    const keep = (error: unknown): void => {
      if (isRetryable(error)) throw error;
      kept.push(toQuorateError(error).message);
    };
    for (const command of this.#inheritedInverses(keep)) await this.#writeAll([command]).catch(keep);
    // Routers leave a config before it returns to its old data.
    const assigned = new Set([...this.#assignments().values()].flatMap((each) => configIdsOf(each)));
    const isLate = (each: EntityCommand) =>
      Number(
        each.type === 'update' && each.kind === 'config' && each.patch.name === undefined && assigned.has(each.id),
      );
    const commands = ((await this.#inverses(keep).catch(keep)) ?? []).toSorted(
      (one, other) => isLate(one) - isLate(other),
    );
    const assigning = new Map(
      this.#plan.writes.flatMap((each) => (each.changedConfigs ? [[entityKey(each), each]] : [])),
    );
    const revert = async (command: EntityCommand): Promise<unknown> => {
      const router = command.type === 'delete' && command.kind === 'router' && model.get('router', command.id);
      if (!router || !this.#hasKeys(router))
        return this.#writeUnlessRetired(
          this.#preservingConcurrentChanges(command, assigning.get(entityKey(subjectOf(command)))),
        );
      throw new QuorateError('still-referenced', `the new router ${router.name} stays, because it records keys`);
    };
    for (let from = 0; from < commands.length; from += inFlightMax)
      await Promise.all(commands.slice(from, from + inFlightMax).map((command) => revert(command).catch(keep)));
    // The staged data must go even if the journal no longer has the rollout's writes.
    for (const [at, { kind, id }] of this.#plan.writes.entries())
      if (kind === 'config' && model.get('config', id)?.spec['next'] !== undefined)
        await write(this.#setNext(id, null, at));
    return kept.slice(0, keptListedMax);
  }

  /** The writes that give routers back what they had before the rollouts that this one has replaced. */
  #inheritedInverses(keep: (error: unknown) => void): readonly EntityCommand[] {
    const { model } = this.#deps;
    const originalOf = originalsIn({ rollout: this.#rollout, plan: this.#plan, model });
    const typesOf = (ids: readonly string[] = []) =>
      ids.flatMap((id) => model.get('config', id) ?? []).map(typeOfConfig);
    return this.#plan.writes.flatMap((planned, at): EntityCommand | [] => {
      const { kind, id } = planned;
      const [requestId, held] = [this.#rollout.inherited?.writes[entityKey(planned)], model.get(kind, id)];
      if (requestId === undefined || held === undefined) return [];
      const row = model.outcomeOf(requestId);
      if (row === undefined || row.type === 'refused' || contentBefore(row) === undefined) {
        keep(new QuorateError('not-found', `the history no longer has the change of the ${kind} ${id}`));
        return [];
      }
      const original: Pick<Entity, 'spec'> = originalOf(kind, id) ?? { spec: {} };
      const field = inheritedFieldOf(planned);
      // Other rollouts may have changed the router's references of other types.
      const own = typesOf([...changedConfigsBetween(original, row.entity), ...(planned.changedConfigs ?? [])]);
      const changedConfigs = changedConfigsBetween(original, held).filter((each) =>
        own.includes(typesOf([each])[0] ?? ''),
      );
      const patch = { spec: { [field]: original.spec[field] ?? null } };
      return {
        type: 'update',
        ...this.#extraStamp(2, at),
        kind,
        id,
        version: null,
        patch,
        ...(kind === 'router' && { changedConfigs }),
      };
    });
  }

  #hasKeys({ id, tags }: Entity): boolean {
    return (
      keyTags.some((tag) => Object.hasOwn(tags, tag)) ||
      keyEntries(this.#deps.model, { role: 'router', name: id }).some((entry) => grantsAccess(entry, this.#author.at))
    );
  }

  /** @param keep is called with the cause of each write that has no inverse */
  async #inverses(keep: (error: unknown) => void): Promise<readonly EntityCommand[]> {
    const { model, schemas } = this.#deps;
    const { id, written } = this.#rollout;
    const entities = new Set(this.#plan.writes.map(entityKey));
    const isOwn = (each: ChangeRow): boolean => commandIdOf(each) === id && entities.has(entityKey(each.entity));
    const row = await firstOf(matching(changesBack(model, { requestText: id }), isOwn));
    for (const [at, planned] of this.#plan.writes.entries())
      if (
        planned.stage <= written &&
        !this.#isRetired(planned) &&
        model.outcomeOf(nthRequestId(id, at + 1)) === undefined
      )
        keep(
          new QuorateError('not-found', `the history no longer has the change of the ${planned.kind} ${planned.id}`),
        );
    if (row === undefined) return [];
    // The entities are locked, so a later change can only be that of a router's keys, which the undo leaves alone.
    const params = { change: row.requestId, only: false, overwrite: Number.MAX_SAFE_INTEGER };
    const { commands, plan } = await planUndo(model, params, this.#stamp(1), schemas);
    const covered = new Set(commands.map((command) => entityKey(subjectOf(command))));
    for (const obstacle of plan.obstacles)
      if (!covered.has(entityKey(obstacle)) && !this.#isRetired(obstacle)) keep(QuorateError.fromWire(obstacle.error));
    // The window stays, because other changes may be waiting for it. Neither the inherited nor the staged data of a rollout that
    // this one has replaced may return.
    return commands
      .filter((command) => !this.#isRetired(subjectOf(command)))
      .flatMap((command) => without(command, 'window'))
      .flatMap((command) =>
        isInherited(this.#rollout, subjectOf(command))
          ? without(command, inheritedFieldOf(subjectOf(command)))
          : command,
      )
      .map((command) => (subjectOf(command).spec?.['next'] == null ? command : endingStages(command)));
  }

  /** Whether this is a router that somebody else has deleted. The lock allows that only to `quorate routers retire`. */
  #isRetired({ kind, id }: { readonly kind: string; readonly id: string }): boolean {
    const { model } = this.#deps;
    if (kind !== 'router' || model.get(kind, id) !== undefined) return false;
    const at = this.#plan.writes.findIndex((each) => each.kind === kind && each.id === id && each.type === 'deleted');
    return (
      at < 0 ||
      model.outcomeOf(nthRequestId(this.#rollout.id, at + 1))?.type === 'refused' ||
      this.#rollout.stage < this.#plan.stages.length
    );
  }

  async #writeUnlessRetired(command: EntityCommand): Promise<void> {
    await this.#deps.write(command).catch((error: unknown) => {
      if (subjectOf(command).kind !== 'router' || toQuorateError(error).code !== 'not-found') throw error;
    });
  }

  #commandAt(planned: PlannedWrite, at: number): EntityCommand {
    const command = this.#preservingConcurrentChanges(commandOf(planned, this.#stamp(at + 1)), planned);
    const hasStagedData = planned.shared || (planned.kind === 'config' && this.#rollout.replaced !== undefined);
    return hasStagedData ? endingStages(command) : command;
  }

  /**
   * Adjusts a write, so that a router keeps the config references that others have changed during the rollout, and stays
   * disabled if it was revoked.
   */
  #preservingConcurrentChanges(given: EntityCommand, planned: PlannedWrite | undefined): EntityCommand {
    const { model } = this.#deps;
    if (given.type !== 'update' || given.kind !== 'router' || given.patch.spec === undefined) return given;
    const changedConfigs = planned?.changedConfigs;
    const command = changedConfigs ? { ...given, changedConfigs, version: null } : given;
    if (model.get('router', given.id)?.tags[revokedTag] === undefined) return command;
    return { ...command, patch: { ...given.patch, spec: withoutField(given.patch.spec, 'disabled') } };
  }

  /** The specs that the stages so far, from the one after `from`, give to routers whose configs they change. */
  #assignments(from = 0): ReadonlyMap<string, Pick<Entity, 'spec'>> {
    const due = this.#plan.writes.filter(
      ({ kind, stage }) => kind === 'router' && stage > from && stage <= this.#rollout.stage,
    );
    return new Map(
      due.flatMap((write) => {
        if (write.patch.spec?.['configs'] === undefined) return [];
        return [[write.id, { spec: patchFor(this.#deps.model.get('router', write.id), write).spec ?? {} }]];
      }),
    );
  }

  #joinedConfigs(from: number): ReadonlySet<string> {
    const held = (router: string) => configIdsOf(this.#deps.model.get('router', router) ?? { spec: {} });
    return new Set(
      [...this.#assignments(from)].flatMap(([router, next]) =>
        configIdsOf(next).filter((id) => !held(router).includes(id)),
      ),
    );
  }

  #rulesConfigs(): ReadonlySet<string> {
    // Preselect by the key `signature`, because the plan does not name the config types, and reading every shared config would
    // be slow.
    const signed = this.#plan.writes.filter(
      ({ shared, patch }) => shared && isJsonMap(patch.spec?.['data']) && 'signature' in patch.spec['data'],
    );
    const configs = signed.flatMap(({ id }) => this.#deps.model.get('config', id) ?? []);
    return new Set(configs.flatMap((config) => (typeOfConfig(config) === rulesType ? config.id : [])));
  }

  /** Gives the new data of each shared config to its routers in the stages so far. */
  async #widen(only?: ReadonlySet<string>): Promise<void> {
    if (only?.size === 0) return;
    const { model, schemas, write } = this.#deps;
    const assigned = this.#assignments();
    const references = this.#plan.stages
      .slice(0, this.#rollout.stage)
      .flat()
      .flatMap((router) =>
        configIdsOf(assigned.get(router) ?? model.get('router', router) ?? { spec: {} }).map((id) => ({ id, router })),
      );
    const holders = Map.groupBy(references, ({ id }) => id);
    const commands: EntityCommand[] = [];
    for (const [at, planned] of this.#plan.writes.entries()) {
      if (only?.has(planned.id) === false) continue;
      const config = planned.shared && model.get('config', planned.id);
      const data = planned.patch.spec?.['data'];
      const routers = holders.get(planned.id)?.map(({ router }) => router) ?? [];
      if (!config || !isJsonMap(data)) continue;
      const next = nextOfConfig(config) ?? { data, routers: [] };
      if (routers.join() === next.routers.join() && canonicalJson(data) === canonicalJson(next.data)) continue;
      await schemas.checked(model, commandOf(planned, this.#stamp(1)));
      commands.push(this.#setNext(planned.id, { data, routers }, at));
    }
    await Promise.all(commands.map(write));
  }

  #setNext(id: string, next: NextData | null, at: number): EntityCommand {
    return { type: 'update', ...this.#extraStamp(1, at), kind: 'config', id, version: null, patch: { spec: { next } } };
  }

  /** Each stage, and each addition to one, has its own range of request numbers after the planned writes. An undo uses two. */
  #extraStamp(range: 1 | 2, at: number): Stamp {
    const { stage, early } = this.#rollout;
    return this.#stamp((stage + earlyRouters({ early }).length + range) * this.#plan.writes.length + at + 1);
  }

  async #writeAll(commands: readonly EntityCommand[]): Promise<void> {
    const { model, schemas } = this.#deps;
    const open = commands.filter(({ requestId }) => (model.outcomeOf(requestId)?.type ?? 'refused') === 'refused');
    for (const command of open) this.#refuseLateEnrolment(command);
    const checked = await Promise.all(
      open.map((each) => (needsSchemaCheck(each) ? schemas.checked(model, each) : each)),
    );
    await Promise.all(checked.map((command) => this.#writeUnlessRetired(command)));
  }

  /** The plan could not know of a key that was issued after it, and a deletion would leave that key valid. */
  #refuseLateEnrolment(command: EntityCommand): void {
    if (command.type !== 'delete' || command.kind !== 'router') return;
    const entries = keyEntries(this.#deps.model, { role: 'router', name: command.id });
    if (entries.some((entry) => entry.issuedAt > this.#rollout.startedAt && grantsAccess(entry, this.#author.at)))
      throw new QuorateError(
        'still-referenced',
        `the router ${command.id} was enrolled during the rollout that deletes it`,
        {
          remedy: `Keep it in the files, or remove it with \`quorate routers retire ${shellOperands(command.id)}\`.`,
        },
      );
  }

  #stamp(number: number): Stamp {
    const rollout = writerOf(this.#rollout);
    const isAutomatic = this.#rollout.state === 'undoing' && this.#rollout.reason !== undefined;
    const requestId = nthRequestId(isAutomatic ? automaticIdOf(rollout) : rollout, number);
    const { message, undoes } = this.#rollout.state === 'undoing' ? {} : this.#rollout;
    return { ...this.#author, requestId, partOf: partOfStamp(requestId, rollout), rollout, message, undoes };
  }
}
