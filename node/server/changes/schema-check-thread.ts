/** The worker thread of `SchemaChecks`. It answers requests in the order in which they arrive. */
import { parentPort } from 'node:worker_threads';
import { SchemaChecker, type SchemaQuestion } from '../../../messaging/rules/model/json-schema.js';

const checker = new SchemaChecker();

parentPort?.on('message', (questions: readonly SchemaQuestion[]) => {
  for (const answers of checker.checkAll(questions)) parentPort?.postMessage(answers);
});
