/** Describes the writes that a command or a dialog intends, and their author. */

import type { NatsConnection } from '../../../messaging/nats/connection.js';
import { multiplexerOf } from '../../../messaging/nats/requests/multiplexer.js';
import { patchBetween } from '../../../messaging/rules/model/patch.js';
import type { PendingWrite } from '../../../messaging/rules/rollout-policy/pending-writes.js';
import type { QuorateError } from '../../../messaging/wire/errors.js';
import type { Position } from '../../../messaging/wire/position.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { UnquotedText } from '../../model-files/unquoted.js';
import type { FoundAccess } from '../../presentation/access.js';
import { accessOf, type Operator } from '../../session/access.js';
import type { DescribedConfigs } from '../reconcile/described-configs.js';
import type { Step } from '../reconcile/step.js';
import type { UnfinishedRollout } from '../rollout/drive/unfinished.js';
import type { Change } from '../rollout/plan/edit-plan.js';
import type { RolloutComparison } from '../rollout/plan/left-to-rollouts.js';
import type { Delivery, DeliveryOptions } from '../rollout/plan/plan-delivery.js';
import type { RolloutState } from '../rollout/plan/rollout-state.js';

/** The `id` of an update may be a name. */
export interface IntendedWrite extends PendingWrite {
  /** The texts that had no quotes in the operator's YAML. */
  readonly unquoted?: readonly UnquotedText[] | undefined;
}

export interface Intent extends Pick<DeliveryOptions, 'staging' | 'isCopy' | 'retry'> {
  readonly writes: readonly IntendedWrite[];
  /** The writes as steps on the whole model, which stages need. Without it, only the necessary kinds are read. */
  readonly change?: Omit<Change, 'input'> | undefined;
  /** A hash of the command's input. A rollout stores it, so that a later run recognises the same change. */
  readonly input?: string | undefined;
  /** Whether an unfinished rollout with this input is continued. */
  readonly mayContinue?: boolean | undefined;
  /** Set if the writes only restore values that were stored before. */
  readonly isUndo?: boolean;
  /** Keys of further entities that the write needs. An override aborts a rollout that has locked one of them. */
  readonly claims?: readonly string[];
  /** For files that describe the wanted state: the model with its staged data, and the entities that already match. */
  readonly files?: {
    readonly held: readonly Entity[];
    readonly position: Position;
    readonly unchanged: readonly Entity[];
    /**
     * The comparison of the files with each unfinished rollout. The writes omit the changes that a rollout delivers, unless it
     * is replaced.
     */
    readonly comparisons: readonly RolloutComparison[];
    readonly replaced?: UnfinishedRollout | undefined;
    /** Set if the files replace further rollouts. The write is then planned again for those. */
    readonly isPartial?: boolean | undefined;
  };
  /** The configs that the files describe. Their faults fail a run without changes, and cause warnings in any other run. */
  readonly described?: DescribedConfigs;
}

export interface Author extends Pick<DeliveryOptions, 'args'> {
  /** Returns the author's access level. This needs a request to NATS, so call it only if the answer matters. */
  access(): Promise<FoundAccess>;
  readonly hasStaticKey: boolean;
  /** The `max_payload` of the NATS server. */
  readonly payloadBytesMax?: number | undefined;
  /** Whether a rollout that is in the way may be aborted. */
  readonly mayAbort?: boolean;
  readonly isNow?: boolean | undefined;
}

export function authorOf(connection: NatsConnection, operator: Operator): Author {
  const hasStaticKey = multiplexerOf(connection)?.options.nkeySeedFile !== undefined;
  return { access: () => accessOf(connection, operator), hasStaticKey, payloadBytesMax: connection.info?.max_payload };
}

export function writeOfStep({ type, kind, entity, before }: Step): PendingWrite {
  return { type, kind, id: entity.id, patch: before ? patchBetween(before, entity) : entity };
}

/** The input of the checks of a write. */
export interface Facts {
  readonly state: RolloutState;
  readonly intent: Intent;
  readonly change: Change;
  readonly delivery: Delivery;
  readonly author: Author;
}

export type Findings = readonly (string | QuorateError)[];
