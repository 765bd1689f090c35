/**
 * The examples in docs/reference/protocol.md, which are messages of a real cluster. Each is between
 * `<!-- captured: SCHEMA WHAT -->` and `<!-- end -->`. `npm run docs -- --examples` captures them again, and
 * `fresh.test.ts` validates each against its schema.
 */
import { randomUUID } from 'node:crypto';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { startCluster } from '../../support/cluster.js';
import { patiently } from '../../support/wait.js';

/** Captures the examples from a new cluster. The keys are `SCHEMA WHAT`, as in the markers. */
export async function captureExamples(): Promise<ReadonlyMap<string, unknown>> {
  const cluster = await startCluster({ timing: 'shipped', name: 'demo', controllers: 1 });
  const subject = subjectsOf(cluster.name).api('leader', 'alice', 'model.create');
  const ask = async (body: unknown) =>
    (await cluster.connection.request(subject, JSON.stringify(body), patiently)).json();
  const params = { kind: 'service', id: 'billing', name: 'billing', spec: { roleAttributes: ['public'] } };
  const request = { v: 1, requestId: randomUUID(), params };
  try {
    return new Map([
      ['apiRequestSchema model.create', request],
      ['apiResponseSchema model.create', await ask(request)],
      ['apiResponseSchema refusal', await ask({ v: 1, requestId: randomUUID(), params: { ...params, id: 'other' } })],
    ]);
  } finally {
    await cluster.end();
  }
}

// --------------------------------------------------------------------------------------------------------- in the document

const marked = /<!-- captured: (\S+) ([^>]+) -->\n(?:```json\n([\s\S]*?)\n```\n)?<!-- end -->/g;

/** The document with its examples replaced. */
export function withExamples(document: string, examples: ReadonlyMap<string, unknown>): string {
  return document.replace(marked, (_whole, schema: string, what: string) => {
    const name = `${schema} ${what}`;
    const example = examples.get(name);
    if (example === undefined) throw new Error(`no example is called ${name}`);
    return `<!-- captured: ${name} -->\n\`\`\`json\n${laidOut(example)}\n\`\`\`\n<!-- end -->`;
  });
}

export interface ExampleInDocument {
  readonly schema: string;
  readonly what: string;
  /** Undefined if the marker has no example yet. */
  readonly text: string | undefined;
}

export function examplesIn(document: string): readonly ExampleInDocument[] {
  return [...document.matchAll(marked)].map(([, schema = '', what = '', text]) => ({ schema, what, text }));
}

const lineMax = 120;

/** Formats JSON, and keeps each object or array on one line if it fits. */
function laidOut(value: unknown, indent = ''): string {
  const flat = oneLine(value);
  if (typeof value !== 'object' || value === null || indent.length + flat.length <= lineMax) return flat;
  const inner = `${indent}  `;
  const parts = Array.isArray(value)
    ? value.map((item) => laidOut(item, inner))
    : Object.entries(value).map(([key, item]) => `${JSON.stringify(key)}: ${laidOut(item, inner)}`);
  const [open, close] = Array.isArray(value) ? '[]' : '{}';
  return `${open}\n${parts.map((part) => inner + part).join(',\n')}\n${indent}${close}`;
}

function oneLine(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(oneLine).join(', ')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'null';
  const fields = Object.entries(value).map(([key, item]) => `${JSON.stringify(key)}: ${oneLine(item)}`);
  return fields.length === 0 ? '{}' : `{ ${fields.join(', ')} }`;
}
