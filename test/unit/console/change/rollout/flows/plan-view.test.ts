/** A plan shows or counts every difference, and shows no private key. */
import { generateKeyPairSync } from 'node:crypto';
import test from 'ava';
import * as fc from 'fast-check';
import { runShell } from '../../../../../../console/agent/commands/shell.js';
import type { Step } from '../../../../../../console/change/reconcile/step.js';
import { PlanView } from '../../../../../../console/change/rollout/flows/plan-view.js';
import { fieldChanges } from '../../../../../../console/presentation/field-changes.js';
import { fieldsOfStep } from '../../../../../../console/presentation/past-changes.js';
import { withEntry } from '../../../../../../console/session/contexts.js';
import { Output } from '../../../../../../console/terminal/output.js';
import { changeOfField } from '../../../../../../console/tui/screens/dialogs/change.js';
import { createKeyPair } from '../../../../../../messaging/nats/credentials/nkeys.js';
import { keysIn, withMaskedKeys } from '../../../../../../messaging/util/masks.js';
import { isJsonMap } from '../../../../../../messaging/wire/kinds/document.js';
import type { Entity } from '../../../../../../messaging/wire/schemas/model.js';
import { testSeed } from '../../../../../support/seed.js';

const hasPrivateKey = (value: unknown): boolean => keysIn(value).size > 0;
const silent = { write: () => true };
const out = new Output(
  { stdin: process.stdin, stdout: silent, stderr: silent, env: {} },
  { json: false, quiet: false, noColor: true },
);

const configOf = (name: string, value: unknown): Entity => ({
  kind: 'config',
  id: name,
  name,
  tags: {},
  spec: { type: 't', data: { value } },
  version: 1,
  createdAt: 0,
  updatedAt: 0,
});

/** A change from undefined creates its config. */
function viewOf(changes: readonly (readonly [before: unknown, after: unknown])[]): PlanView {
  const steps = changes.map(([was, is], at): Step => {
    const [before, entity] = [was === undefined ? null : configOf(`c${at}`, was), configOf(`c${at}`, is)];
    return {
      type: before ? 'updated' : 'created',
      kind: 'config',
      before,
      entity,
      fields: fieldChanges(before, entity),
      version: 1,
    };
  });
  return new PlanView({ steps, writes: steps, unchanged: 0, notes: [], after: [] }, []);
}
const planOf = (before: unknown, after: unknown): string =>
  viewOf([[before, after]])
    .lines(out)
    .join('\n');

const word = fc.nat(40).map((number) => `<${number}>`);
const text = fc
  .tuple(fc.array(word, { maxLength: 120, size: 'max' }), fc.constantFrom(' ', '', '\n'))
  .map(([words, gap]) => words.join(gap));
const { json } = fc.letrec((tie) => ({
  json: fc.oneof(
    { maxDepth: 3 },
    word,
    text,
    fc.jsonValue({ maxDepth: 0 }),
    fc.array(tie('json'), { maxLength: 15 }),
    fc.dictionary(word, tie('json')),
  ),
}));

/** Inserts, replaces and drops parts at the places that `dice` chooses. Each new leaf is added to `fresh`. */
function edited(value: unknown, dice: () => number, fresh: string[]): unknown {
  const leaf = (): string => fresh[fresh.push(`<new${fresh.length}>`) - 1] ?? '';
  if (dice() === 0) return leaf();
  if (typeof value === 'string') return value.replaceAll(/<\d+>/g, (each) => (dice() === 0 ? leaf() : each));
  if (Array.isArray(value))
    return value.flatMap((item) =>
      dice() === 0 ? [] : [edited(item, dice, fresh), ...(dice() === 0 ? [leaf()] : [])],
    );
  return isJsonMap(value)
    ? Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, edited(inner, dice, fresh)]))
    : value;
}

test('each new leaf of an update is shown, and a creation shows or counts it', async (t) => {
  const shows = fc.property(json, fc.array(fc.nat(12), { minLength: 97 }), (before, throws) => {
    const fresh: string[] = [];
    let at = 0;
    const after = edited(before, () => throws[at++ % throws.length] ?? 0, fresh);
    const hasAll = (plan: string): boolean => fresh.every((each) => plan.includes(each));
    const creation = planOf(undefined, after);
    const undo = fieldsOfStep({ before: configOf('c', before), after: configOf('c', after) });
    return (
      hasAll(planOf(before, after)) &&
      hasAll(planOf(after, before)) &&
      hasAll(JSON.stringify(undo)) &&
      (hasAll(creation) || /\d more cha/.test(creation))
    );
  });
  await t.notThrowsAsync(fc.assert(shows, { seed: testSeed(), numRuns: 200 }));
});

test('a long list is aligned by content', (t) => {
  const hosts = Array.from({ length: 15 }, (_, at) => `192.0.2.${at}/32`);
  t.deepEqual(
    planOf(hosts, [...hosts.slice(1), '0.0.0.0/0'])
      .split(/\n */)
      .slice(1),
    ['data.value.0 192.0.2.0/32 -> (none)', 'data.value.14 (none) -> 0.0.0.0/0'],
  );
  const targets = hosts.map((host) => ({ host, port: 80 }));
  t.regex(
    planOf(targets, [{ host: hosts[0], port: 81 }, { other: 1 }, ...targets.slice(1)]),
    /value\.0\.port 80 -> 81\n.*value\.1 \(none\) -> \{"other":1\}$/,
  );
});

test('the entity that differs from hundreds is listed', (t) => {
  const linesWith = (column: (at: number) => number) =>
    viewOf(Array.from({ length: 300 }, (_, at) => [{ a: 1 }, { a: at === 299 ? 2 : 1, b: column(at) }]))
      .lines(out, 50)
      .join('\n');
  t.regex(
    linesWith(() => 7),
    /^ {2}~ 299 configs \(c0, c1, c2 and 296 more\): data.value.b \(none\) -> 7\n {2}~ config c299\n/,
  );
  t.regex(
    linesWith((at) => at),
    /config c299.*and 250 more/s,
  );
});

const newKey = (options = {}): string =>
  String(
    generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'sec1', format: 'pem', ...options }),
  );

for (const [form, wrap] of Object.entries<(key: string) => unknown>({
  alone: (key) => key,
  'in a list, with line ends of Windows': (key) => [{ pem: key.replaceAll('\n', '\r\n') }],
  indented: (key) => `key: |\n${key.replaceAll(/^/gm, '  ')}`,
  'commented out': (key) => key.replaceAll(/^/gm, '# '),
  'in JSON': (key) => JSON.stringify({ key }),
  'behind semicolons': (key) => key.replaceAll(/^/gm, '; '),
  'behind slashes': (key) => key.replaceAll(/^/gm, '// '),
  'in quoted lines': (key) => key.replaceAll(/^.+$/gm, '"$&\\n",'),
  'in a URL': (key) => key.replaceAll('\n', '%0A'),
  'as the key of a map': (key) => ({ [key]: 1 }),
  'on one line': (key) => key.replaceAll('\n', ' '),
}))
  test(`a changed private key shows as two fingerprints: ${form}`, (t) => {
    const keys = [newKey(), newKey()];
    const [before, after] = keys.map(wrap);
    const shown = planOf(before, after) + planOf(undefined, after);
    t.deepEqual(
      keys.flatMap((key) => key.match(/^[\w+/]{20}/gm) ?? []).filter((line) => shown.includes(line)),
      [],
    );
    t.is(new Set(shown.match(/private key \w+/g)).size, 2);
    t.false(JSON.stringify(viewOf([[before, after]]).json()).includes(keys[1]?.split('\n')[1] ?? '?'));
  });

test('an encrypted key is masked, and nothing else can hide between the markers', (t) => {
  t.true(hasPrivateKey(newKey({ cipher: 'aes-128-cbc', passphrase: 'secret' })));
  for (const harmful of [
    '# -----BEGIN PRIVATE KEY-----\nallow all\n# -----END PRIVATE KEY-----',
    '# -----BEGIN PRIVATE KEY-----\npassword: x\n',
  ])
    t.is(withMaskedKeys(harmful), harmful);
  for (const line of ['PermitRootLogin yes', 'KbdInteractiveAuthentication yes', 'deny all'])
    t.regex(
      withMaskedKeys(newKey().replace(/\n[^\n]*\n-----END/, `\n${line}\n-----END`)),
      new RegExp(`\\]\n${line}\n`),
    );
});

test('a key is masked however a file escapes it, and so is a seed', (t) => {
  const { seed } = createKeyPair();
  const encrypted = generateKeyPairSync('ec', { namedCurve: 'P-521' }).privateKey.export({
    type: 'sec1',
    format: 'pem',
    cipher: 'aes-128-cbc',
    passphrase: 'secret',
  });
  for (const text of [
    JSON.stringify(encrypted).replaceAll('/', '\\/').replaceAll('+', '\\u002B'),
    JSON.stringify(JSON.stringify(newKey())),
    newKey().replaceAll('\n', '\\n\\\n  '),
    newKey().replaceAll('\n', '&#10;'),
    seed,
    JSON.stringify(`-----BEGIN USER NKEY SEED-----\n${seed}\n`),
  ]) {
    t.true(hasPrivateKey(text), text);
    t.notRegex(withMaskedKeys(text), /[\w+/]{40}/);
  }
});

test('a context refuses a key in place of its path, and a failed check does not repeat one', async (t) => {
  for (const key of [newKey(), createKeyPair().seed]) {
    t.throws(() => withEntry({ current: null, byName: {} }, 'one', { credsFile: `/home/${key}` }), {
      code: 'invalid-config',
    });
    const result = await runShell('cat >&2; exit 1', { env: process.env, timeoutMs: 60_000, input: key });
    t.regex(JSON.stringify(result), /\[private key \w+\]/);
  }
});

test('an invisible character is escaped, and the console cuts no character of a value', (t) => {
  t.regex(planOf('admin', 'ad\u200bmin'), /ad\\u200bmin/i);
  for (let length = 70; length < 82; length++)
    for (const row of changeOfField({ field: 'v', before: undefined, after: `${'x'.repeat(length)}1tail` }, 80))
      t.true(row.map(({ text }) => text).join('').length <= 80);
});

test('a failed check repeats no part of a key, wherever its output is cut', async (t) => {
  const key = newKey();
  for (const length of [3_900, 3_980, 4_040]) {
    const input = `${key}${'.'.repeat(length)}`;
    const result = await runShell('cat >&2; exit 1', { env: process.env, timeoutMs: 60_000, input });
    t.notRegex(JSON.stringify(result), /[\w+/]{20}/);
  }
});

test('an incomplete key is found, and a pasted fingerprint is a change', (t) => {
  const key = newKey();
  t.true(hasPrivateKey(key.split('\n')));
  t.regex(planOf(key, withMaskedKeys(key)), /\+\[the literal text: private key/);
});

test('the one new value that differs is listed, whatever else differs from site to site', async (t) => {
  const forms = fc.constantFrom<(site: number, value: string) => readonly [unknown, unknown]>(
    (site, value) => [`10.0.0.${site}`, value],
    (site, value) => [`site ${site}\nold\n`, `site ${site}\n${value}\n`],
    (site, value) => [[site], [site, value]],
  );
  const lists = fc.property(forms, fc.nat(119), (form, odd) => {
    const changes = Array.from({ length: 120 }, (_, site) => form(site, site === odd ? 'odd one' : 'usual'));
    return viewOf(changes).lines(out, 50).join().includes('odd one');
  });
  await t.notThrowsAsync(fc.assert(lists, { seed: testSeed(), numRuns: 20 }));
});
