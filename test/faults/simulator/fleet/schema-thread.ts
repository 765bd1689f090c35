/** Replaces the worker thread in which a leader validates configs, because a real thread would answer in real time. */
import { EventEmitter } from 'node:events';
import { SchemaChecker, type SchemaQuestion } from '../../../../messaging/rules/model/json-schema.js';

const checkMs = 2;
const checker = new SchemaChecker();

export class SchemaThread extends EventEmitter {
  postMessage(questions: readonly SchemaQuestion[]): void {
    const answers = [...checker.checkAll(questions)].flat();
    setTimeout(() => this.emit('message', answers), checkMs);
  }

  ref(): void {}

  unref(): void {}

  async terminate(): Promise<void> {}
}
