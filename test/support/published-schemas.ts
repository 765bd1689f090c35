/** Validates values against the files in docs/schemas, as a user's program would. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { checkoutRoot } from './checkout.js';

export const schemaFiles = ['protocol.json', 'commands.json'].map((name) => ({
  name,
  schema: JSON.parse(readFileSync(path.join(checkoutRoot, 'docs/schemas', name), 'utf8')),
}));

export const validator = new Ajv2020({ strict: false, validateFormats: false, validateSchema: false });
for (const { name, schema } of schemaFiles) validator.addSchema(schema, name);

/** Empty if the value matches the definition. */
export const problemsOf = (file: string, name: string, value: unknown): string =>
  validator.validate(`${file}#/$defs/${name}`, value) ? '' : validator.errorsText();
