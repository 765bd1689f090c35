/** Replaces the worker thread in which a leader validates configs, because a real thread would answer in real time. */
import { EventEmitter } from 'node:events';
import { SchemaChecker } from '../../../../messaging/kinds/json-schema.js';
import type { SchemaQuestion } from '../../../../node/server/api/schema-checks.js';

const checkMs = 2;
const checker = new SchemaChecker();

export class SchemaThread extends EventEmitter {
  postMessage({ schema, data }: SchemaQuestion): void {
    const problem = data === undefined ? checker.checkSchema(schema) : checker.checkData(schema, data);
    setTimeout(() => this.emit('message', problem), checkMs);
  }

  ref(): void {}

  unref(): void {}

  async terminate(): Promise<void> {}
}
