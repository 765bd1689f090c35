/**
 * The kill points: every step and every verification of every workflow, combined with each victim. They are derived
 * from the workflow definitions, so a new step is covered automatically, and a new workflow does not compile without a
 * scenario.
 */
import type { KeyParameters, WorkflowName } from '../../../messaging/wire/schemas/operations.js';
import { recoverSteps } from '../../../node/storage/index.js';
import { workflows } from '../../../node/workflows/index.js';

/**
 * The process that is killed:
 * - `leader`: the controller that runs the operation.
 * - `target`: the controller that the operation is about, or the candidate. It is restarted soon afterwards.
 * - `target for good`: the same controller, but it is restarted only when the operation has ended.
 * - `terminal`: the operator's command.
 */
export type Victim = 'leader' | 'target' | 'target for good' | 'terminal';

/** Workflows for keys need NATS in operator mode. Their kills are in test/system/security/key-operations.long.test.ts. */
export type KilledWorkflow = Exclude<WorkflowName, KeyParameters['workflow']>;

export interface Cell {
  readonly workflow: KilledWorkflow | 'recover';
  /** Name of the step or verification. */
  readonly at: string;
  readonly victim: Victim;
}

/**
 * The victims of each workflow. Workflows that need the same kind of cluster are adjacent, so that each cluster is
 * started once.
 */
const victims: Readonly<Record<Cell['workflow'], readonly Victim[]>> = {
  join: ['leader', 'target', 'target for good', 'terminal'],
  remove: ['leader', 'target', 'target for good', 'terminal'],
  replace: ['leader', 'target', 'target for good', 'terminal'],
  promote: ['leader', 'target', 'target for good', 'terminal'],
  demote: ['leader', 'target', 'target for good', 'terminal'],
  transfer: ['leader', 'target', 'target for good', 'terminal'],
  restore: ['leader', 'target', 'target for good', 'terminal'],
  adopt: ['leader', 'terminal'],
  upgrade: ['leader', 'target', 'terminal'],
  rollback: ['leader', 'target', 'target for good', 'terminal'],
  migrate: ['leader', 'terminal'],

  recover: ['target', 'terminal'],
};

/** Explains, for the report, why a workflow is not tested with some victims. */
export const leftOut: Readonly<Partial<Record<Cell['workflow'], string>>> = {
  upgrade:
    'No *target for good*: the step `restart` waits up to an hour for the target to return, which is too long for a test.',
  migrate: 'No *target*: the only controller runs the operation, and is restarted after the kill.',
  adopt: 'No *target*: the workflow concerns routers, which follow the cluster when they return.',
  recover: 'No *leader*: there is none. No *target for good*: the survivor is the only controller left.',
};

export const cellNames = Object.keys(victims) as readonly (keyof typeof victims)[];

export function cellsOf(workflow: Cell['workflow']): readonly Cell[] {
  const names =
    workflow === 'recover'
      ? recoverSteps
      : [...workflows[workflow].steps, ...workflows[workflow].verifications].map(({ name }) => name);
  return names.flatMap((at) => victims[workflow].map((victim) => ({ workflow, at, victim })));
}

/** Selects one step for each workflow and victim. Incrementing `rotation` selects the next step of each. */
export function selection(rotation: number): readonly Cell[] {
  return cellNames.flatMap((name) =>
    // Skip `target for good`. Those cells wait half a minute for the lost controller, so only the long run has them.
    victims[name]
      .filter((victim) => victim !== 'target for good')
      .flatMap((victim, place) => {
        const cells = cellsOf(name).filter((cell) => cell.victim === victim);
        return cells[(rotation + 2 * place) % cells.length] ?? [];
      }),
  );
}

export function nameOf({ workflow, at, victim }: Cell): string {
  return `${workflow} / ${at} / ${victim}`;
}
