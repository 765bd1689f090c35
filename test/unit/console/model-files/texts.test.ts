/** Every writer is paired with its readers, and no pair may change a text. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { parse } from 'yaml';
import { ManagedFiles } from '../../../../console/agent/managed-files.js';
import { type Plan, readPlan, writePlan } from '../../../../console/auth/folder/plan-file.js';
import { AuthStore } from '../../../../console/auth/folder/store.js';
import { parseSets, readFiles } from '../../../../console/change/flows/input.js';
import { readEntityFile } from '../../../../console/change/input/apply/entity-files.js';
import { readSource, streamSource } from '../../../../console/change/input/import/read-source.js';
import { withSettings } from '../../../../console/formats/yaml/config-edit.js';
import { toJson, toYaml } from '../../../../console/formats/yaml/serialize.js';
import { parseYaml } from '../../../../console/formats/yaml/typed-yaml.js';
import { EditFile } from '../../../../console/local/editor.js';
import { entityYaml, parseEdited } from '../../../../console/model-files/entity-document.js';
import { type ExportSyntax, makeExport, writeExport } from '../../../../console/model-files/export-file.js';
import { linesOfText } from '../../../../console/model-files/export-stream.js';
import { fieldChanges, inDetail } from '../../../../console/presentation/field-changes.js';
import {
  editFileName,
  keptEditText,
  withErrorNote,
  withoutErrorNote,
} from '../../../../console/presentation/kept-edit.js';
import { harmlessLines } from '../../../../console/presentation/text.js';
import { readContexts, storeContext } from '../../../../console/session/contexts.js';
import { decodeText } from '../../../../messaging/files/text-file.js';
import type { Entity } from '../../../../messaging/index.js';
import { tryOr } from '../../../../messaging/util/try-or.js';
import { quickCount } from '../../../support/sample.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { drawn, fileText } from '../../../support/texts.js';

const folder = temporaryDirectory('texts');
const configOf = (text: string): Entity => ({
  kind: 'config',
  id: 'web',
  name: 'web',
  version: 1,
  tags: {},
  spec: { type: 'text.v1', data: { port: 1111, list: [text, { text }], byText: { [text]: 1 }, conf: text } },
  createdAt: 0,
  updatedAt: 0,
});
const exported = (entity: Entity, syntax: ExportSyntax, softwareVersion = '0.10.0'): string => {
  const position = { timeline: { id: 'a'.repeat(32), epoch: 1 }, indexType: 'raft', index: 1 } as const;
  const head = { cluster: 'test', clusterId: null, position, exportedAt: '2027-01-01T00:00:00Z', softwareVersion };
  return decodeText(Buffer.from([...writeExport(makeExport(head, [entity]), syntax)].join('')), 'export');
};

function forTexts(title: string, runs: number, check: (text: string) => unknown): void {
  test(title, (t) =>
    t.notThrowsAsync(
      fc.assert(
        fc.asyncProperty(fileText, async (text) => void (await check(text))),
        drawn(quickCount(runs)),
      ),
    ),
  );
}

forTexts('YAML is read back by our parser, and as YAML 1.1 and 1.2', 1500, (text) => {
  const value = { list: [text], last: text };
  const yaml = toYaml(value);
  for (const read of [parseYaml(yaml), parse(yaml), parse(yaml, { version: '1.1' })]) assert.deepEqual(read, value);
});

forTexts('no block of YAML begins with a tab, which libyaml refuses', 300, (text) => {
  for (const start of ['\t', '\n\t', '\n\n\t']) assert.match(toYaml({ conf: start + text }), /^conf: "/);
});

for (const syntax of ['json', 'yaml', 'csv'] as const)
  forTexts(`an export as ${syntax} is read back by import and apply`, 200, async (text) => {
    const entity = configOf(text);
    const file = exported(entity, syntax);
    const imported = [await readSource(file, 'standard input', undefined)];
    if (syntax !== 'csv') imported.push(streamSource(linesOfText(file), 'export') ?? assert.fail('not streamed'));
    for (const { wanted } of imported) assert.deepEqual([...wanted][0]?.spec, entity.spec);
    assert.deepEqual(readEntityFile(file, 'standard input', undefined).documents[0]?.spec, entity.spec);
  });

forTexts('the printed forms of `model get` are read back by apply', 200, (text) => {
  const entity = configOf(text);
  for (const printed of [harmlessLines(entityYaml(entity)), toYaml({ entity }), toJson({ entity }, 2)])
    assert.deepEqual(readEntityFile(printed, 'standard input', undefined).documents[0]?.spec, entity.spec);
});

forTexts('an edit of another value changes no text', 40, async (text) => {
  const entity = configOf(text);
  const file = new EditFile('web.yaml', '');
  const noted = withErrorNote(entityYaml(entity), { code: 'usage', message: text, remedy: text });
  const saved = await file.edit(noted, { EDITOR: 'sed -i.old s/1111/2222/' }).finally(() => file.discard());
  const changes = inDetail(fieldChanges(entity, parseEdited(withoutErrorNote(saved), 'edit')));
  assert.deepEqual(changes, [{ field: 'spec.data.port', before: 1111, after: 2222 }]);
});

test('a line that is added below a long one stays a line of its own', (t) => {
  const long = `# ${'word '.repeat(30)}end\n`;
  t.deepEqual(parseYaml(`${toYaml({ conf: long })}  deny all;\n`), { conf: `${long}deny all;\n` });
});

forTexts('--set keeps a quoted text, and never turns several lines into another text', 600, (text) => {
  assert.deepEqual(parseSets([`data.conf=${toJson(text)}`]), { data: { conf: text } });
  if (!text.trim().includes('\n') || /^\s*(?:["'|>]|!!)/.test(text)) return;
  const read: unknown = tryOr(() => Object(parseSets([`data.conf=${text}`])['data']).conf, undefined);
  if (typeof read === 'string' || read === null) assert.equal(read, text);
});

forTexts('--set with only comments empties a list or a map, and stays a text elsewhere', 100, (text) => {
  const comments = text.replaceAll(/[^ -~\n]/g, '').replaceAll(/^/gm, '# ');
  const data = { list: [1], map: { inner: [{}] }, text: 'old' };
  const properties = {
    absent: { type: 'array' },
    either: { type: ['array', 'string'] },
    referred: { $ref: '#/definitions/list' },
  };
  const list = { anyOf: [{ type: 'array' }, { type: 'null' }, properties.referred] };
  const schema = { properties, definitions: { list } };
  for (const value of ['\n', '---\n', '  # first\n'].map((start) => `${start}${comments}\n`)) {
    const read = (key: string): unknown =>
      key.split('.').reduce((held, name) => Object(held)[name], parseSets([`${key}=${value}`], { data, schema }));
    for (const key of ['roleAttributes', 'configs', 'schema', 'data', 'data.list', 'data.map.inner.0', 'data.absent'])
      assert.equal(read(key), null, key);
    assert.equal(read('data.referred'), null);
    assert.equal(read('data.new'), value.startsWith('---') ? null : value);
    for (const key of ['data.text', 'data.either', 'schema.description']) assert.equal(read(key), value, key);
  }
});

forTexts('a context keeps its values', 60, (text) => {
  const file = path.join(folder, 'contexts.yaml');
  storeContext(file, 'one', { credsFile: `/${text}` });
  assert.equal(readContexts(file).byName['one']?.credsFile, `/${text}`);
});

forTexts('a changed config file keeps its old and its new commands', 400, (text) => {
  const changed = withSettings(toYaml({ router: { old: text } }), 'router.yaml', { 'router.apply': { reload: text } });
  assert.deepEqual(parseYaml(decodeText(Buffer.from(changed), 'file')), {
    router: { old: text, apply: { reload: text } },
  });
});

forTexts('the plan of a deployment keeps its values', 30, (image) => {
  const store = new AuthStore(folder);
  const plan: Plan = {
    platform: 'kubernetes',
    namespace: 'no',
    image,
    natsImage: image,
    replicas: 3,
    externalHosts: [],
  };
  writePlan(store, plan);
  assert.deepEqual(readPlan(store), plan);
});

forTexts('a file arrives through !file and field byte for byte', 40, async (text) => {
  const site = temporaryDirectory('site');
  const at = (name: string): string => path.join(site, name);
  writeFileSync(at('source.yaml'), text);
  writeFileSync(at('web.yaml'), 'spec: { data: { conf: !file source.yaml } }');
  const { documents } = await readFiles([site], { kind: 'config' });
  const rule = {
    types: 'text.v1',
    files: [{ path: at('out'), field: 'conf' }],
    reload: 'true',
    timeout: 60_000,
    healthDelay: 0,
  };
  const context = { name: 'text.v1', folder: at('agent'), routerId: 'shop', env: {}, log: () => undefined };
  const call = { signal: new AbortController().signal, key: 'one', passed: [], revision: 'r1' };
  await new ManagedFiles(rule, context).apply(documents[0]?.spec?.['data'], { ...call, reason: 'change' });
  assert.deepEqual(readFileSync(at('out')), readFileSync(at('source.yaml')));
});

test('only a YAML export of an earlier release is suspected of having altered a text', async (t) => {
  for (const [syntax, version, message] of [
    ['yaml', '0.9.0', /or Quorate 0\.9\.0 altered a text/],
    ['yaml', '0.10.0', /was changed after the export: /],
    ['json', '0.9.0', /was changed after the export: /],
  ] as const) {
    const file = exported(configOf('before'), syntax, version).replace('before', 'after');
    await t.throwsAsync(readSource(file, 'export', undefined), { message });
    t.throws(() => streamSource(linesOfText(file), 'export'), { message });
  }
});

test('an emptied editor keeps the earlier edit, and a new entity is never submitted with apply', async (t) => {
  const file = new EditFile(editFileName('config', undefined), 'template');
  t.teardown(() => file.discard());
  t.is(await file.edit('earlier work', { EDITOR: ': >' }), '');
  t.is(readFileSync(file.path, 'utf8'), 'earlier work');
  t.regex(keptEditText(file.path), /model create -f/);
  t.regex(keptEditText(editFileName('config', 'new')), /apply -f/);
});
