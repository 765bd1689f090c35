/** The worker thread of `SchemaChecks`. It answers requests in the order in which they arrive. */

import { parentPort } from 'node:worker_threads';
import { expandData, schemaView } from '../../../messaging/contents/expand.js';
import { verifiedBlocks } from '../../../messaging/contents/read.js';
import { SchemaChecker, type SchemaQuestion } from '../../../messaging/rules/model/json-schema.js';
import { readsTexts } from '../../../messaging/rules/model/schema-reach.js';

const checker = new SchemaChecker();

function withFiles(question: SchemaQuestion): SchemaQuestion {
  const { schema, data, blocks } = question;
  if (blocks === undefined) return question;
  const read = verifiedBlocks((hash) => blocks.get(hash));
  return { ...question, data: expandData(data, read, schemaView, (path) => readsTexts(schema, path)) };
}

parentPort?.on('message', (questions: readonly SchemaQuestion[]) => {
  for (const answers of checker.checkAll(questions.map(withFiles))) parentPort?.postMessage(answers);
});
