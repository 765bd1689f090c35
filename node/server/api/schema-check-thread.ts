/** The thread of `SchemaChecks`. It answers the questions in their order. */
import { parentPort } from 'node:worker_threads';
import { SchemaChecker } from '../../../messaging/kinds/json-schema.js';
import type { SchemaQuestion } from './schema-checks.js';

const checker = new SchemaChecker();

parentPort?.on('message', ({ schema, data }: SchemaQuestion) => {
  parentPort?.postMessage(data === undefined ? checker.checkSchema(schema) : checker.checkData(schema, data));
});
