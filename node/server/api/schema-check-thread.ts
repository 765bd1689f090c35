/** The worker thread of `SchemaChecks`. It answers requests in the order in which they arrive. */
import { parentPort } from 'node:worker_threads';
import { SchemaChecker } from '../../../messaging/kinds/json-schema.js';
import type { SchemaQuestion } from './schema-checks.js';

const checker = new SchemaChecker();

parentPort?.on('message', ({ schema, data }: SchemaQuestion) => {
  parentPort?.postMessage(data === undefined ? checker.checkSchema(schema) : checker.checkData(schema, data));
});
