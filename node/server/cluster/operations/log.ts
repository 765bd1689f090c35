/** Logs operations: one line for each step that begins or ends, with the operation's id. */
import type { Operation } from '../../../../messaging/wire/schemas/operations.js';
import type { Log } from '../../log/index.js';

export class OperationLog {
  readonly #log: Log;
  #last: Readonly<Record<'id' | 'state' | 'step' | 'stepState', string | undefined>> | undefined;

  constructor(log: Log) {
    this.#log = log;
  }

  /** Logs the changes in a newly written record. Progress within a step is left out. */
  note({ id, parameters, requestedBy, state, steps, verifications, error }: Operation): void {
    const parts = [...steps, ...verifications];
    const step = parts.findLast((each) => each.state !== 'pending' && each.state !== 'skipped');
    const last = this.#last;
    const isNewState = last?.id !== id || last.state !== state;
    if (!isNewState && last.step === step?.step && last.stepState === step?.state) return;
    const ofOperation = { workflow: parameters.workflow, state };
    const ofStep = { step: step?.step, stepState: step?.state };
    this.#last = { id, state, ...ofStep };
    this.#log.info('operation', {
      operationId: id,
      // The fields that have changed come first, because a narrow screen cuts the line.
      ...(isNewState ? { ...ofOperation, ...ofStep } : { ...ofStep, ...ofOperation }),
      requestedBy,
      detail: step?.detail,
      error: error?.message,
    });
  }
}
