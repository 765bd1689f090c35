/** The JSON Schema files of docs/schemas. */
import type * as z from 'zod';
import { errorOutputSchema, jsonOutputs } from './json-output.js';
import { jsonSchemaOf, protocolDefinitions } from './protocol-parts.js';

function outputDefinitions(): Readonly<Record<string, object>> {
  const warnings = { type: 'array', items: { type: 'string' } };
  const of = (source: string, schema: z.ZodType) => {
    const own: { readonly properties?: object } = jsonSchemaOf(source, schema, 'output', 'protocol.json');
    return { ...own, properties: { warnings, ...own.properties } };
  };
  const commands = Object.entries(jsonOutputs).flatMap(
    ([words, { source, schema, withFlag = {}, withoutArguments }]) => {
      const name = words.replaceAll(' ', '.');
      return [
        [name, of(source, schema)],
        ...Object.entries(withFlag).map(([flag, other]) => [`${name}--${flag.replace(/^-+/, '')}`, of(source, other)]),
        ...(withoutArguments === undefined ? [] : [[`${name}.without-arguments`, of(source, withoutArguments)]]),
      ];
    },
  );
  return { error: of('errorOutputSchema', errorOutputSchema), ...Object.fromEntries(commands) };
}

/** A field without inner fields takes one line. */
function printed(value: unknown, indent = ''): string {
  const line = JSON.stringify(value);
  if (typeof value !== 'object' || value === null || !line.includes('"properties":')) return line;
  const inner = `${indent} `;
  const items = Object.entries(value).flatMap(([key, each]) => {
    const name = Array.isArray(value) ? '' : `${JSON.stringify(key)}: `;
    return each === undefined
      ? []
      : `${inner}${name}${key === 'properties' ? fields(each, inner) : printed(each, inner)}`;
  });
  const [open, close] = Array.isArray(value) ? '[]' : '{}';
  return `${open}\n${items.join(',\n')}\n${indent}${close}`;
}

function fields(properties: object, indent: string): string {
  const lines = Object.entries(properties).map(([key, each]) => `\n${indent} "${key}": ${printed(each, `${indent} `)}`);
  return `{${lines.join(',')}\n${indent}}`;
}

export function schemaFiles(): Readonly<Record<string, string>> {
  const file = (title: string, $defs: object) =>
    `${printed({ $schema: 'https://json-schema.org/draft/2020-12/schema', title, $defs })}\n`;
  return {
    'docs/schemas/protocol.json': file('The messages of Quorate', protocolDefinitions()),
    'docs/schemas/commands.json': file('The JSON output of the commands of Quorate', outputDefinitions()),
  };
}
