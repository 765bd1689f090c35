/** The agent's saved copies, and its repair of a program that does not run the loaded files. */
import * as fs from 'node:fs';
import test from 'ava';
import { inlineBytesMax } from '../../../../console/agent/record/record.js';
import { machine, never } from '../../../system/agent/support/machine.js';

const padding = 'y\n'.repeat(inlineBytesMax);

function withLargeFile() {
  const made = machine({
    render: `tr -d '"'; yes | head -n ${inlineBytesMax}`,
    reload: 'head -n 1 "$QUORATE_FILE" >>"$HERE/loads"',
  });
  const copies = () => fs.readdirSync(made.at('data/contents')).map((name) => made.at(`data/contents/${name}`));
  return { ...made, copies };
}

test('large contents are private files, which are kept only while the agent may return to them', async (t) => {
  const { start, copies, read, writeByHand, site, at } = withLargeFile();
  writeByHand(`original\n${padding}`);
  for (const word of ['one', 'two', 'three', 'four']) await start().apply(word);
  const kept = copies().map((copy) => fs.readFileSync(copy, 'utf8').replace(`\n${padding}`, ''));
  t.deepEqual(kept.sort(), ['four', 'original', 'three', 'two']);
  t.true([at('data/contents'), ...copies()].every((each) => (fs.statSync(each).mode & 0o077) === 0));
  t.true(read('data/files.json').length < 2_000);
  await start({ render: 'false' }).apply('three');
  t.true(site() === `three\n${padding}`);
  await start().apply(undefined);
  t.true(site() === `original\n${padding}`);
});

for (const [state, spoil] of [
  ['damaged', (copy: string) => fs.writeFileSync(copy, `bad\n${padding}`)],
  ['missing', (copy: string) => fs.rmSync(copy)],
] as const) {
  test(`a ${state} copy is never installed, and its data is rendered and checked again`, async (t) => {
    const { start, copies, loads, writeByHand } = withLargeFile();
    writeByHand(`original\n${padding}`);
    for (const word of ['one', 'two']) await start().apply(word);
    copies().forEach(spoil);
    await t.throwsAsync(start({ check: 'false' }).apply('one'), { message: /^check failed/ });
    await start().apply('one');
    await t.throwsAsync(start().apply(undefined), { message: /site.conf is missing or damaged/ });
    await start().apply('three');
    t.deepEqual(loads(), ['one', 'two', 'one', 'three']);
  });

  test(`a ${state} copy of the running file is made again before a change`, async (t) => {
    const { start, copies, loads } = withLargeFile();
    await start().apply('one');
    copies().forEach(spoil);
    await start().apply('two');
    await start({ render: 'false' }).apply('one');
    t.deepEqual(loads(), ['one', 'two', 'one']);
  });
}

test('large contents in a record of release 0.5.0 move to files without a reload', async (t) => {
  const { start, copies, loads, at, file } = withLargeFile();
  for (const word of ['one', 'two']) await start().apply(word);
  const files = (word: string) => ({ [file]: { base64: btoa(`${word}\n${padding}`), mode: 0o644, uid: -1, gid: -1 } });
  const sets = { '"one"': { revision: 'r1', files: files('one') }, '"two"': { revision: 'r1', files: files('two') } };
  const record = { originals: files('original'), sets, loaded: '"two"', isReloadDue: false };
  fs.rmSync(at('data/contents'), { recursive: true });
  fs.writeFileSync(at('data/files.json'), JSON.stringify(record));
  const call = { signal: never, key: '"two"', passed: Object.keys(sets), revision: 'r1' };
  await start().managed.apply('two', { ...call, reason: 'start' });
  t.is(copies().length, 3);
  for (const word of ['one', undefined]) await start({ render: 'false' }).apply(word);
  t.deepEqual(loads(), ['one', 'two', 'one', 'original']);
});

test('small contents stay where release 0.5.0 reads them, and are verified too', async (t) => {
  const { start, read, at, file, site } = machine();
  for (const word of ['one', 'two']) await start().apply(word);
  t.is(JSON.parse(read('data/files.json')).sets['"one"'].files[file].base64, btoa('one\n'));
  fs.writeFileSync(at('data/files.json'), read('data/files.json').replace(btoa('one\n'), btoa('bad\n')));
  await start().apply('one');
  t.is(site(), 'one\n');
});

test('a retry reloads a program once, and only if it is unhealthy', async (t) => {
  for (const [command, expected] of [
    ['true', ['one']],
    ['false', ['one', 'one']],
  ] as const) {
    const { start, loads } = machine({ health: command });
    const { apply, managed, health } = start();
    await apply('one');
    managed.retry();
    for (const _check of [1, 2]) await health().catch(() => undefined);
    t.deepEqual(loads(), [...expected]);
  }
});

test('a program that went back while render failed is loaded again once render works', async (t) => {
  const { start, at, read } = machine({
    render: ': >"$HERE/key"; test ! -e "$HERE/outage" && tee "$HERE/key"',
    reload: 'cp "$HERE/key" "$HERE/running"',
    health: 'test -s "$HERE/running"',
  });
  const { apply, health } = start();
  for (const word of ['one', 'two']) await apply(word);
  fs.writeFileSync(at('outage'), '');
  await apply('one');
  await t.throwsAsync(health());
  fs.rmSync(at('outage'));
  await health();
  t.is(read('running'), '"one"\n');
});

test('a fix stays if a supervisor starts the dead program just after its reload has failed', async (t) => {
  const { start, at, site, writeByHand } = machine({
    reload: `cd "$HERE"; if test -e up; then grep -q fix "$QUORATE_FILE" || rm up; exit 0; fi
        echo >>failed; test $(wc -l <failed) -eq 2 && grep -q fix "$QUORATE_FILE" && touch up; exit 1`,
    health: 'false',
  });
  writeByHand('fatal\n');
  const { apply, health } = start();
  await t.throwsAsync(health());
  t.like(await t.throwsAsync(apply('fix')), { step: 'reload' });
  t.deepEqual([site(), fs.existsSync(at('up'))], ['fix\n', true]);
  await apply('fix').catch(() => undefined);
  t.is(site(), 'fix\n');
});

for (const step of ['render', 'check', 'reload'] as const)
  test(`a failure of ${step} names its step`, async (t) => {
    const { apply } = machine({ [step]: 'false' }).start();
    t.like(await t.throwsAsync(apply('one')), { step, ending: { type: 'exit', code: 1 } });
  });
