import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import type { PeerVerb } from '../../../node/member/transport/index.js';
import { checkoutRoot } from '../../support/checkout.js';
import { madeDocuments, parts, refreshed } from './documents.js';
import { examplesIn } from './examples.js';
import { schemaNamed } from './protocol-parts.js';

const protocol = readFileSync(path.join(checkoutRoot, 'docs', 'reference', 'protocol.md'), 'utf8');

const made = madeDocuments();

for (const { name, written, wanted } of made) {
  test(`the generated sections of ${name} are up to date`, (t) => {
    t.is(written, wanted, 'stale: run `npm run docs`');
  });
}

test('every generated section appears in a document, and an unknown section name is an error', (t) => {
  const all = made.map(({ written }) => written).join();
  for (const name of Object.keys(parts)) t.true(all.includes(`<!-- made from the code: ${name} -->`), name);
  t.throws(() => refreshed('<!-- made from the code: nothing -->\n<!-- end -->'), { message: /nothing/ });
});

test('each example in docs/reference/protocol.md is present, and matches its schema', (t) => {
  const examples = examplesIn(protocol);
  t.is(examples.length, 3);
  for (const { schema, what, text } of examples) {
    if (text === undefined) {
      t.fail(`${schema} ${what} is missing: run \`npm run docs -- --examples\``);
      continue;
    }
    const known = schemaNamed(schema);
    if (known === undefined) {
      t.fail(`there is no schema ${schema}`);
      continue;
    }
    const parsed = known.safeParse(JSON.parse(text));
    t.true(parsed.success, `${schema} ${what}: ${parsed.error?.message}`);
  }
});

test('a comment describes its own field, and not a nested one of the same name', (t) => {
  const rows = parts['outputs']?.().split('\n') ?? [];
  t.true(rows.includes('| `node` | string | The surviving controller on which the cluster is recovered. |'));
  t.true(rows.includes('| `survivors[].node` | string |'));
});

test('each variant of a message has the comments of its own fields', (t) => {
  const rows = parts['syncReplySchema']?.().split('\n') ?? [];
  const positions = rows.filter((row) => row.startsWith('| `position`'));
  t.is(new Set(positions).size, 3);
});

test('a field keeps its comment in a schema that includes it', (t) => {
  t.regex(parts['verbs']?.() ?? '', /^\| `createdBy` \| string or null \| The controller that wrote/m);
  t.regex(parts['alertEventSchema']?.() ?? '', /^\| `event_src_id` \| string \| The controller that published/m);
});

test('docs/reference/protocol.md lists every verb that controllers send to each other', (t) => {
  // The type makes the build fail until a new verb is added here.
  const verbs: Record<PeerVerb, true> = {
    'snapshot.describe': true,
    'snapshot.chunk': true,
    'restore.ask': true,
    'restore.discard': true,
    'restore.backup': true,
    'routers.known': true,
    'candidate.probe': true,
    'candidate.prepare': true,
    'candidate.release': true,
    'bootstrap.promise': true,
    'bootstrap.begin': true,
    'member.return': true,
    'recovery.claim': true,
    'history.read': true,
    'stop.reserve': true,
    'stop.release': true,
    'host.uninstalled': true,
    'membership.ask': true,
  };
  const section = protocol.split('### Requests between controllers')[1]?.split('\n## ')[0] ?? '';
  const listed = [...section.matchAll(/^\| `([^`]+)` \|/gm)].map(([, verb]) => verb);
  t.deepEqual(new Set(listed), new Set(Object.keys(verbs)));
});
